//! Arguments about the Kubernetes API.

use std::path::PathBuf;

use runner_node::request::kubernetes::{ApiUse, KubernetesRequest};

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
    node_name: Option<String>,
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
    pub(crate) fn to_request(&self) -> KubernetesRequest {
        let api_use = match self.kubernetes {
            Use::Auto => ApiUse::Auto,
            Use::Off => ApiUse::Off,
            Use::Require => ApiUse::Require,
        };
        KubernetesRequest { kubeconfig: self.kubeconfig.clone(), api_use, node_name: self.node_name.clone() }
    }
}
