//! Whether a command uses the Kubernetes API, and with which kubeconfig.

use std::path::PathBuf;

use runner_core::Failure;
use runner_kubernetes::{Api, KubernetesSettings, client};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;

/// What a command says about Kubernetes.
#[derive(Clone, Debug, Default)]
pub struct KubernetesRequest {
    pub kubeconfig: Option<PathBuf>,
    pub api_use: ApiUse,
    /// This node's name in Kubernetes, if it is not the member's name.
    pub node_name: Option<String>,
}

/// Whether the API is used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum ApiUse {
    /// If a kubeconfig is found.
    #[default]
    Auto,
    Off,
    /// The command fails without it.
    Require,
}

impl KubernetesRequest {
    /// Uses this kubeconfig, or no API at all.
    pub fn only(kubeconfig: Option<PathBuf>) -> Self {
        Self { api_use: if kubeconfig.is_some() { ApiUse::Auto } else { ApiUse::Off }, kubeconfig, node_name: None }
    }

    /// Whether the operator has forbidden the API, which also waives the checks that need it.
    pub fn is_off(&self) -> bool {
        self.api_use == ApiUse::Off
    }

    /// Returns a client of the API, or `None` if the API is not used or no kubeconfig is found. Sends no request.
    pub fn api(&self, defaults: &Defaults) -> Result<Option<Api>, Failure> {
        // The node's name does not matter for reading.
        Ok(self.settings(defaults, "", false)?.map(|settings| Api::new(settings.kubeconfig)))
    }

    /// Returns the settings for a run, or `None` if the API is not used. Sends no request.
    pub fn settings(&self, defaults: &Defaults, member: &str, mark: bool) -> Result<Option<KubernetesSettings>, Failure> {
        let settings = |kubeconfig: Option<PathBuf>| {
            let node = self.node_name.clone().unwrap_or_else(|| member.to_owned());
            let required = self.api_use == ApiUse::Require;
            let taints = defaults.node.taints.clone();
            Some(KubernetesSettings { kubeconfig, node, names: defaults.kubernetes.clone(), mark, taints, required })
        };
        if self.api_use == ApiUse::Off {
            let flag = if self.kubeconfig.is_some() { "--kubeconfig" } else { "--mark-control-plane" };
            if self.kubeconfig.is_some() || mark {
                let text = format!("{flag} needs the Kubernetes API, but --kubernetes off forbids it");
                return Err(Failure::bad_input(text).hint("omit one of them"));
            }
            return Ok(None);
        }
        match &self.kubeconfig {
            Some(path) if !path.is_file() => {
                Err(Failure::bad_input(format!("--kubeconfig: there is no file {}", path.display()))
                    .hint(format!("kubeadm writes its kubeconfig to {}", client::ADMIN)))
            }
            Some(path) => Ok(settings(Some(absolute(path.clone())))),
            None if client::known(&defaults.kubeconfig) => {
                Ok(settings(client::only_kubeconfig(&defaults.kubeconfig).map(absolute)))
            }
            None if self.api_use == ApiUse::Require || mark => {
                let flag = if mark { "--mark-control-plane" } else { "--kubernetes require" };
                Err(Failure::bad_input(format!("{flag}: no kubeconfig was found")).hint("pass --kubeconfig"))
            }
            None => Ok(None),
        }
    }
}
