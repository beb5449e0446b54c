//! Arguments about the Kubernetes API, and the discovery of etcd through it.

use std::path::PathBuf;

use super::defaults::Defaults;
use super::paths::absolute;
use super::urls::check_url;
use crate::kubernetes::{Api, ApiError, KubernetesSettings, client, discover};
use crate::pipeline::{Failure, Finding, Outcome, Severity};

/// Arguments about Kubernetes.
#[derive(Clone, Debug, clap::Args)]
#[command(next_help_heading = "Kubernetes")]
pub(super) struct KubernetesArgs {
    /// The kubeconfig [default: those in KUBECONFIG, else /etc/kubernetes/admin.conf, else this pod's service account]
    #[arg(long, value_name = "FILE")]
    kubeconfig: Option<PathBuf>,
    /// Whether to use the Kubernetes API: to find etcd, check nodes, and show the join as a Lease, Events and a
    /// ConfigMap entry
    #[arg(long, value_enum, default_value_t)]
    kubernetes: Use,
    /// This node's name in Kubernetes [default: the member's name]
    #[arg(long, value_name = "NAME")]
    pub(super) node_name: Option<String>,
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

/// What Kubernetes knows about etcd.
#[derive(Debug, Default)]
pub(super) struct Found {
    /// The client URLs of the other nodes' members.
    pub(super) endpoints: Vec<String>,
    /// The images that etcd's pods run, without duplicates.
    pub(super) images: Vec<String>,
    /// Findings to report.
    pub(super) notes: Vec<Finding>,
}

impl KubernetesArgs {
    /// Uses this kubeconfig, or no API at all.
    pub(super) fn only(kubeconfig: Option<PathBuf>) -> Self {
        Self { kubernetes: if kubeconfig.is_some() { Use::Auto } else { Use::Off }, kubeconfig, node_name: None }
    }

    /// Returns a client of the API, or `None` if the API is not used or no kubeconfig is found. Sends no request.
    pub(super) fn api(&self, defaults: &Defaults) -> Result<Option<Api>, Failure> {
        // The node's name does not matter for reading.
        Ok(self.settings(defaults, "", false)?.map(|settings| Api::new(settings.kubeconfig)))
    }

    /// Returns the settings for a run, or `None` if the API is not used. Sends no request.
    pub(super) fn settings(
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
                Err(Failure::bad_input(format!("{flag}: no kubeconfig was found")).hint("give --kubeconfig"))
            }
            None => Ok(None),
        }
    }
}

/// Finds the endpoints through etcd's pods, if the operator gave none.
pub(super) async fn discovered(settings: Option<&KubernetesSettings>, insecure: bool) -> Result<Found, Failure> {
    let Some(settings) = settings else {
        return Err(Failure::bad_input("--endpoints is not given, and runner cannot find etcd without the Kubernetes API")
            .hint("give --endpoints, or --kubeconfig to find etcd as kubeadm does"));
    };
    let api = Api::new(settings.kubeconfig.clone());
    let pods = discover(&api, &settings.node).await.map_err(|error| not_found(&error))?;
    let mut found = Found { images: pods.images, ..Found::default() };
    let mut passed_over = pods.passed_over;
    for url in pods.endpoints {
        match check_url(&url, "an etcd pod's annotation", insecure) {
            Ok(()) => found.endpoints.push(url),
            Err(failure) => passed_over.push(failure.problem.message),
        }
    }
    if found.endpoints.is_empty() {
        let others = if pods.pods == 0 { "no etcd pod" } else { "no usable etcd pod of another node" };
        let text = format!("--endpoints is not given, and Kubernetes knows {others} (component=etcd,tier=control-plane)");
        let mut failure = Failure::new(Outcome::Unreachable, text);
        failure.hints = passed_over;
        return Err(failure.hint("give --endpoints: an etcd that runs outside of Kubernetes has no pods"));
    }
    found.notes.push(Finding {
        severity: Severity::Info,
        code: "endpoints-discovered".to_owned(),
        message: format!("etcd was found through its pods: {}", found.endpoints.join(", ")),
        remedy: None,
        member: None,
    });
    found.notes.extend(passed_over.into_iter().map(|message| Finding {
        severity: Severity::Warning,
        code: "etcd-pod-passed-over".to_owned(),
        message,
        remedy: Some("check the pod's annotations; kubeadm writes them into /etc/kubernetes/manifests/etcd.yaml".to_owned()),
        member: None,
    }));
    Ok(found)
}

/// Fails if the API does not answer, for `--kubernetes require`.
pub(super) async fn answers(settings: &KubernetesSettings) -> Result<(), Failure> {
    let version = Api::new(settings.kubeconfig.clone()).version().await;
    version
        .map(drop)
        .map_err(|error| Failure::new(Outcome::Unreachable, format!("--kubernetes require: {error}")).hint(error.hint()))
}

fn not_found(error: &ApiError) -> Failure {
    Failure::new(
        Outcome::Unreachable,
        format!("--endpoints is not given, and etcd cannot be found through Kubernetes: {error}"),
    )
    .hint(error.hint())
    .hint("give --endpoints: then Kubernetes is not needed")
}
