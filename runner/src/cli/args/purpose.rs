//! What becomes of the etcd member of a node that `runner kubeadm-join` joins.

use runner_config::policy::HumanDuration;
use runner_kubeadm::successor::proof::ProofTerms;
use runner_node::workflows::kubeadm_join::purpose::NodePurpose;

use super::departure::DepartureArgs;

/// Arguments about the member's place in the cluster.
#[derive(Debug, clap::Args)]
#[command(next_help_heading = "Member")]
pub(crate) struct PurposeArgs {
    /// Leave the member a learner, which keeps up and has no vote. The node's API server works once the member has one
    #[arg(long, conflicts_with_all = ["mark_control_plane", "replace"])]
    pub(crate) standby: bool,
    /// Join in the place of this member (a name or an id), which leaves the cluster permanently: see `runner replace`
    #[arg(long, value_name = "MEMBER")]
    pub(crate) replace: Option<String>,
    /// Do not ask before a member is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
    /// Exit with 0 once this node works, and keep the replaced member. `runner resume` then removes that member
    #[arg(long, requires = "replace", conflicts_with = "print")]
    pause_before_removal: bool,
    /// Remove the replaced member although this node lacks the old node's static pod of this name. Can be repeated
    #[arg(long, value_name = "NAME", value_delimiter = ',', requires = "replace", conflicts_with = "print")]
    ignore_static_pod: Vec<String>,
    /// Remove the replaced member although this node's Node is not Ready
    #[arg(long, requires = "replace", conflicts_with = "print")]
    ignore_node_not_ready: bool,
    /// Replace a working member although its etcd or its API server has flags that this node lacks
    #[arg(long, requires = "replace", conflicts_with = "print")]
    ignore_missing_flags: bool,
    /// How long to wait for this node to work before the replaced member leaves [default: 6m]
    #[arg(long, value_name = "DURATION", requires = "replace", conflicts_with = "print")]
    node_timeout: Option<HumanDuration>,
    /// End after kubeadm's preflight, its files and runner's checks; start nothing, and add no member
    #[arg(long, conflicts_with = "print", help_heading = "kubeadm")]
    prepare_only: bool,
    #[command(flatten)]
    departure: DepartureArgs,
}

impl PurposeArgs {
    pub(crate) fn resolve(&self) -> NodePurpose {
        let proof = ProofTerms {
            ignored_pods: self.ignore_static_pod.clone(),
            ignores_readiness: self.ignore_node_not_ready,
            timeout: self.node_timeout.map(|timeout| timeout.0),
            pauses: self.pause_before_removal,
        };
        NodePurpose {
            standby: self.standby,
            replace: self.replace.clone(),
            yes: self.yes,
            prepares_only: self.prepare_only,
            proof,
            ignores_missing_flags: self.ignore_missing_flags,
            ignores_api_endpoint: self.departure.ignore_api_endpoint,
        }
    }
}
