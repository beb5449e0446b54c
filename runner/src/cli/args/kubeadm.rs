//! Arguments about kubeadm's own documents.

use std::path::PathBuf;

use runner_node::request::kubeadm::KubeadmRequest;

/// Arguments about kubeadm's configuration.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Member")]
pub(crate) struct KubeadmArgs {
    /// kubeadm's configuration of this node; the command line and a policy override its values
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Only warn of mistakes in --config that kubeadm ignores, such as an unknown key
    #[arg(long)]
    lenient_config: bool,
    /// Without --config, do as kubeadm does: a join uses the cluster's ConfigMap also with
    /// --endpoints, and `init` needs no address
    #[arg(long)]
    kubeadm_defaults: bool,
    /// A directory with kubeadm's patches for static pods, instead of `patches.directory` in --config
    #[arg(long, value_name = "DIR", conflicts_with = "config")]
    patches: Option<PathBuf>,
}

impl KubeadmArgs {
    pub(crate) fn to_request(&self) -> KubeadmRequest {
        KubeadmRequest {
            config: self.config.clone(),
            lenient_config: self.lenient_config,
            kubeadm_defaults: self.kubeadm_defaults,
            patches: self.patches.clone(),
            ..KubeadmRequest::default()
        }
    }
}
