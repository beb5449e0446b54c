//! The arguments of the commands that promote or remove members on any machine.

use runner_core::Failure;
use runner_node::request::change::ChangeRequest;
use runner_policy::request::PolicyRequest;

use super::cluster::ClusterArgs;
use super::limit::LimitArgs;
use super::plugin::PluginArgs;
use super::state::StateArgs;

/// Arguments about the cluster and the policy.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
}

impl ChangeArgs {
    /// Creates the arguments of a command that has no limits of its own.
    pub(crate) fn new(cluster: ClusterArgs, plugins: PluginArgs, state: StateArgs) -> Self {
        Self { cluster, plugins, state, limits: LimitArgs::default() }
    }

    pub(crate) fn to_request(&self) -> Result<ChangeRequest, Failure> {
        let policy = PolicyRequest { spec: self.limits.to_spec(), ..self.plugins.to_request()? };
        Ok(ChangeRequest { cluster: self.cluster.to_request(&self.state), policy, ignores_api_endpoint: false })
    }
}
