//! What becomes of the etcd member of a node that `runner kubeadm-join` joins.

use runner_node::workflows::kubeadm_join::purpose::NodePurpose;

/// Arguments about the member's place in the cluster.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Member")]
pub(crate) struct PurposeArgs {
    /// Leave the member a learner, which keeps up and has no vote. The node's API server works once the member has one
    #[arg(long, conflicts_with_all = ["mark_control_plane", "replace"])]
    pub(crate) standby: bool,
    /// Join in the place of this member (a name or an id), which leaves the cluster for good: see `runner replace`
    #[arg(long, value_name = "MEMBER")]
    pub(crate) replace: Option<String>,
    /// Do not ask before a member is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
    /// End after kubeadm's preflight, its files and runner's checks; start nothing, and add no member
    #[arg(long, conflicts_with = "print", help_heading = "kubeadm")]
    prepare_only: bool,
}

impl PurposeArgs {
    pub(crate) fn resolve(&self) -> NodePurpose {
        NodePurpose { standby: self.standby, replace: self.replace.clone(), yes: self.yes, prepares_only: self.prepare_only }
    }
}
