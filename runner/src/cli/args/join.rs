//! The arguments of a join.

use runner_core::Failure;
use runner_node::request::join::JoinRequest;
use runner_policy::request::PolicyRequest;

use super::cluster::ClusterArgs;
use super::kubeadm::KubeadmArgs;
use super::launcher::LauncherArgs;
use super::limit::LimitArgs;
use super::member::MemberArgs;
use super::plugin::PluginArgs;
use super::state::StateArgs;

/// Arguments of `runner join` and `runner check`.
#[derive(Debug, clap::Args)]
pub(crate) struct JoinArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    kubeadm: KubeadmArgs,
    #[command(flatten)]
    member: MemberArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[command(flatten)]
    launcher: LauncherArgs,
    /// Once the member is a verified voter, label and taint this node as a control-plane node, as kubeadm does
    #[arg(long, help_heading = "Kubernetes")]
    mark_control_plane: bool,
}

impl JoinArgs {
    pub(crate) fn to_request(&self) -> Result<JoinRequest, Failure> {
        Ok(JoinRequest {
            cluster: self.cluster.to_request(&self.state),
            kubeadm: self.kubeadm.to_request(),
            member: self.member.to_request(),
            launcher: self.launcher.to_request(),
            policy: PolicyRequest { spec: self.limits.to_spec(), ..self.plugins.to_request()? },
            marks_control_plane: self.mark_control_plane,
            is_for_kubeadm: false,
        })
    }
}
