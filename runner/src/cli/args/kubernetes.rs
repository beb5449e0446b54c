//! Arguments about the Kubernetes API, and the discovery of etcd through it.

use std::path::PathBuf;

use runner_core::pipeline::Failure;
use runner_kubernetes::{Api, KubernetesSettings, client};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;

/// Arguments about Kubernetes.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Kubernetes")]
pub(crate) struct KubernetesArgs {
    /// The kubeconfig [default: those in KUBECONFIG, else /etc/kubernetes/admin.conf, else this pod's service account]
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Whether to use the Kubernetes API: to find etcd, check nodes, and show the join as Events and a ConfigMap entry
    #[arg(long, value_enum, default_value_t)]
    kubernetes: Use,
    /// This node's name in Kubernetes [default: the member's name]
    #[arg(long, value_name = "NAME")]
    pub(crate) node_name: Option<String>,
}

/// Whether the API is used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
enum Use {
    /// If a kubeconfig is found; if the API does not answer, the join warns and continues without it,
    /// unless it needs the API to find etcd or, with --config, to read the cluster's settings
    #[default]
    Auto,
    /// Never
    Off,
    /// Always: a join is refused without it, but once begun continues without it
    Require,
}

impl KubernetesArgs {
    /// Uses this kubeconfig, or no API at all.
    pub(crate) fn only(kubeconfig: Option<PathBuf>) -> Self {
        Self { kubernetes: if kubeconfig.is_some() { Use::Auto } else { Use::Off }, kubeconfig, node_name: None }
    }

    /// Whether the operator has forbidden the API, which also waives the checks that need it.
    pub(crate) fn is_off(&self) -> bool {
        self.kubernetes == Use::Off
    }

    /// Returns a client of the API, or `None` if the API is not used or no kubeconfig is found. Sends no request.
    pub(crate) fn api(&self, defaults: &Defaults) -> Result<Option<Api>, Failure> {
        // The node's name does not matter for reading.
        Ok(self.settings(defaults, "", false)?.map(|settings| Api::new(settings.kubeconfig)))
    }

    /// Returns the settings for a run, or `None` if the API is not used. Sends no request.
    pub(crate) fn settings(
        &self,
        defaults: &Defaults,
        member: &str,
        mark: bool,
    ) -> Result<Option<KubernetesSettings>, Failure> {
        let settings = |kubeconfig: Option<PathBuf>| {
            let node = self.node_name.clone().unwrap_or_else(|| member.to_owned());
            let required = self.kubernetes == Use::Require;
            let taints = defaults.node.taints.clone();
            Some(KubernetesSettings { kubeconfig, node, names: defaults.kubernetes.clone(), mark, taints, required })
        };
        if self.kubernetes == Use::Off {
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
            None if self.kubernetes == Use::Require || mark => {
                let flag = if mark { "--mark-control-plane" } else { "--kubernetes require" };
                Err(Failure::bad_input(format!("{flag}: no kubeconfig was found")).hint("pass --kubeconfig"))
            }
            None => Ok(None),
        }
    }
}
