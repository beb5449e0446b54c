//! The arguments of the commands that promote or remove members on any machine.

use runner_config::clusters::ClusterEntry;
use runner_core::pipeline::Failure;
use runner_node::workflows::managed_cluster::ManagedCluster;
use runner_policy::defaults::Defaults;
use runner_policy::effective::WatchFlags;
use runner_policy::request::PolicyRequest;
use runner_policy::set::{PolicySet, Sources};
use runner_policy::stored_set::StoredSet;

use super::cluster::ClusterArgs;
use super::limit::LimitArgs;
use super::plugin::PluginArgs;
use super::state::StateArgs;
use crate::cli::invocation::context::Context;

/// Arguments about the cluster and the policy.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ChangeArgs {
    #[command(flatten)]
    pub(crate) cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
    #[arg(skip)]
    pub(crate) watch: Option<WatchFlags>,
}

impl ChangeArgs {
    /// Creates the arguments of a command that has no limits of its own.
    pub(crate) fn new(cluster: ClusterArgs, plugins: PluginArgs, state: StateArgs) -> Self {
        Self { cluster, plugins, state, limits: LimitArgs::default(), watch: None }
    }

    /// Whether the policy is to be overridden.
    pub(crate) fn has_override(&self) -> bool {
        self.plugins.policy.override_policy.is_some()
    }

    /// See [`ClusterArgs::use_own_member`].
    pub(crate) async fn use_own_member(&mut self, context: &Context) -> Result<(), Failure> {
        self.cluster.use_own_member(&self.state, context).await.map(drop)
    }

    /// Checks the arguments and the files that they name. Sends no request.
    pub(crate) fn prepare(&self, context: &Context) -> Result<ManagedCluster, Failure> {
        let cluster = self.prepare_cluster(None, context.defaults.clone())?;
        if self.cluster.own.as_ref().is_some_and(|own| own.config.run.policy.has_rules()) && !cluster.has_policy() {
            context.print_warning("this node's member joined under a policy, which applies here only with --policy");
        }
        Ok(cluster)
    }

    /// Does the same for one cluster of a list. It has its own records and backups, and never this machine's kubeconfig
    /// or policy.
    pub(crate) fn prepare_entry(&self, entry: &ClusterEntry, context: &Context) -> Result<ManagedCluster, Failure> {
        self.prepare_cluster(Some(entry), Defaults { standing_policies: Vec::new(), ..context.defaults.clone() })
    }

    fn prepare_cluster(&self, entry: Option<&ClusterEntry>, defaults: Defaults) -> Result<ManagedCluster, Failure> {
        let cluster = entry.map_or_else(|| self.cluster.clone(), |entry| self.cluster.of_entry(entry));
        let kubernetes = cluster.kubernetes.settings(&defaults, "", false)?;
        let mut request = PolicyRequest {
            spec: self.limits.to_spec(),
            watch: self.watch.clone(),
            is_external: true,
            // Backups are told apart by the cluster's id, which is the same for clusters that began with the same flags.
            backup_subfolder: entry.map(|entry| entry.name.0.clone()),
            ..self.plugins.to_request(&defaults)?
        };
        if let Some(policy) = entry.and_then(|entry| entry.policy.as_deref()) {
            request.replace_files(policy);
        }
        let sources = Sources::new(request.read(&defaults)?, StoredSet::default());
        cluster.trust.check()?;
        Ok(ManagedCluster {
            trust: cluster.trust.trust(&defaults),
            search: cluster.to_search(),
            endpoints: Vec::new(),
            notes: Vec::new(),
            state: self.state.resolve(&defaults)?.promotions(request.backup_subfolder.as_deref()),
            policies: PolicySet::resolve(Sources { request: Some(request), ..sources }),
            kubernetes,
            checks_endpoint: !cluster.kubernetes.is_off(),
            defaults,
        })
    }
}
