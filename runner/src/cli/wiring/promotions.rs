//! Promotions and removals of members on any machine: what `runner promote` and `runner remove` do once, and `runner watch`
//! again and again.

use std::sync::Arc;

use runner_config::clusters::ClusterEntry;
use runner_config::policy::Watch;
use runner_core::change::{ChangeKind, Occasion};
use runner_core::cluster::View;
use runner_core::event::NullSink;
use runner_core::pipeline::{Failure, Gate, Interrupt, JoinPlan, Outcome, PolicyEngine as _, Services};
use runner_core::policy_keys::PolicyKeys;
use runner_core::requirement::AppliedPolicy;
use runner_etcd::EtcdCluster;
use runner_host::{Plugins, RunSettings};
use runner_kubernetes::KubernetesSettings;
use runner_launch::UnmanagedLauncher;
use runner_node::distribution::Distribution;
use runner_node::host::OpenRun;
use runner_node::policy::cluster_policies::ClusterPolicies;
use runner_node::policy::effective::{Effective, Flags, GivenTimeout, WatchFlags};
use runner_node::policy::policy_source::Stamp;
use runner_node::setup::launcher::ChosenLauncher;
use runner_node::setup::planned;
use runner_node::setup::planned::{Planned, RunLimits};
use runner_node::setup::rehearsal::{Rehearsal, Stage};
use runner_node::setup::run_config::{RunConfig, run_config};
use runner_node::setup::run_plugins::PluginPlace;
use runner_node::setup::trust::Trust;
use runner_node::state::MemberState;

use super::execution::execute_until;
use super::trial::try_plan;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::limit::LimitArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::Context;
use crate::cli::print::policy_notes::print_policy_notes;

/// Arguments about promotions.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct PromotionArgs {
    #[command(flatten)]
    pub(crate) cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    limits: LimitArgs,
    /// The arguments of a watcher, and the cluster's policies as it has last read them.
    #[arg(skip)]
    pub(crate) watcher: Option<(WatchFlags, ClusterPolicies)>,
}

/// Everything that the promotions of one command have in common.
#[derive(Clone)]
pub(crate) struct Promotions {
    pub(crate) trust: Trust,
    /// Where the cluster was found. Empty before [`Self::find`].
    pub(crate) endpoints: Vec<String>,
    pub(crate) limits: RunLimits,
    /// The peer URLs of this node, if its own member is removed.
    pub(crate) own_peer_urls: Vec<String>,
    /// What the policy says about `runner watch`.
    pub(crate) watch: Watch,
    /// The folder of the runs' records.
    pub(crate) state: MemberState,
    /// The way to the cluster's Kubernetes API, if there is one.
    pub(crate) kubernetes: Option<KubernetesSettings>,
    /// Whether a run ends after its checks.
    pub(crate) is_dry_run: bool,
    cluster: ClusterArgs,
    run_config: RunConfig,
}

impl PromotionArgs {
    /// Creates the arguments of a command that has no limits of its own.
    pub(crate) fn new(cluster: ClusterArgs, plugins: PluginArgs, state: StateArgs) -> Self {
        Self { cluster, plugins, state, limits: LimitArgs::default(), watcher: None }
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
    pub(crate) fn prepare(&self, context: &Context) -> Result<Promotions, Failure> {
        let defaults = &context.defaults;
        let kubernetes = self.cluster.kubernetes.settings(defaults, "", false)?;
        let mut chosen = self.plugins.chosen(defaults)?;
        let watch = self.watcher.as_ref().map(|(flags, _)| flags.clone());
        let mut effective =
            chosen.combine(&Flags { spec: self.limits.to_spec(None), watch, is_external: true }, defaults)?;
        if let Some((_, stored)) = &self.watcher {
            let own_gate = effective.limits.gate;
            // The watcher shortens the time for each of its runs.
            effective = stored.tighten(effective, chosen.input.approval_timeout.replace(GivenTimeout::ByCommand));
            // The loop needs only the lag. Each run follows the rest of a stored gate itself, and so notices its deletion.
            effective.limits.gate = Gate { max_lag: effective.limits.gate.max_lag, ..own_gate };
        }
        let Effective { limits, watch } = effective;
        self.cluster.trust.check()?;
        let trust = self.cluster.trust.trust(defaults);
        let launcher = ChosenLauncher::Unmanaged(UnmanagedLauncher::default());
        let run_config = run_config(defaults, trust.clone(), launcher, chosen, kubernetes.clone());
        let run_config = RunConfig { kubernetes: None, ..run_config };
        if self.cluster.own.as_ref().is_some_and(|own| own.has_policy) && !run_config.has_policy() {
            context.print_warning("this node's member joined under a policy, which applies here only with --policy");
        }
        let state = self.state.resolve(defaults)?.promotions(None);
        let (cluster, endpoints) = (self.cluster.clone(), Vec::new());
        Ok(Promotions {
            trust,
            endpoints,
            limits,
            own_peer_urls: Vec::new(),
            watch,
            state,
            kubernetes,
            is_dry_run: false,
            cluster,
            run_config,
        })
    }

    /// Does the same for one cluster of a list. It has its own records and backups, and never this machine's kubeconfig
    /// or policy.
    pub(crate) fn prepare_entry(&self, entry: &ClusterEntry, context: &Context) -> Result<Promotions, Failure> {
        let plugins = self.plugins.with_policy(entry.policy.as_deref());
        let mut context = context.clone();
        context.defaults.node_policy = None;
        let mut promotions = Self { cluster: self.cluster.of_entry(entry), plugins, ..self.clone() }.prepare(&context)?;
        let reads = promotions.run_config.plugins.iter().find(|plugin| !plugin.grants.kubernetes.is_empty());
        if let Some(plugin) = reads.filter(|_| entry.kubeconfig.is_none()) {
            let text = format!("the plugin {} reads Kubernetes objects, and this cluster has no `kubeconfig`", plugin.name);
            return Err(Failure::bad_input(text));
        }
        promotions.state = self.state.resolve(&context.defaults)?.promotions(Some(&entry.name.0));
        promotions
            .run_config
            .policy_source
            .iter_mut()
            .for_each(|source| source.backup_subfolder = Some(entry.name.0.clone()));
        for backup in promotions.run_config.backup.iter_mut().chain(&mut promotions.run_config.more_backups) {
            if !backup.folder.is_dir() {
                let text = format!("there is no folder {} for backups", backup.folder.display());
                return Err(Failure::bad_input(text).hint("create it: each cluster of the list gets a folder in it"));
            }
            // Backups are told apart by the cluster's id, which is the same for clusters that began with the same flags.
            backup.folder.push(&entry.name.0);
        }
        Ok(promotions)
    }
}

impl Promotions {
    pub(crate) fn has_policy(&self) -> bool {
        self.run_config.has_policy()
    }

    pub(crate) fn apply_waiver(&mut self, departure: DepartureArgs) {
        if departure.ignore_api_endpoint {
            self.run_config.endpoint_check = None;
        }
    }

    /// Finds the cluster's endpoints. Asks Kubernetes for them only if none were given.
    pub(crate) async fn find(&mut self) -> Result<(), Failure> {
        let found = self.cluster.found(self.kubernetes.as_ref()).await?;
        (self.endpoints, self.run_config.notes) = (found.endpoints, found.notes);
        Ok(())
    }

    /// See [`print_policy_notes`].
    pub(crate) fn print_policy_notes(&self, change: ChangeKind, context: &Context) {
        print_policy_notes(&self.run_config, change, context);
    }

    pub(crate) fn policies(&self) -> &[AppliedPolicy] {
        &self.run_config.policies
    }

    /// Returns what the policy's files held when they were read.
    pub(crate) fn policy_stamp(&self) -> Option<&Stamp> {
        self.run_config.policy_source.as_ref()?.stamp.as_ref()
    }

    /// Returns what they hold now.
    pub(crate) fn take_policy_stamp(&self) -> Option<Stamp> {
        self.run_config.policy_source.as_ref().map(|source| source.take_stamp())
    }

    /// Takes over from the promotions under an earlier policy where the cluster is, and what the notifiers know.
    pub(crate) fn succeeding(mut self, earlier: &Self) -> Self {
        self.endpoints.clone_from(&earlier.endpoints);
        self.run_config.notes.clone_from(&earlier.run_config.notes);
        self.run_config.plugin_input.told = Arc::clone(&earlier.run_config.plugin_input.told);
        self
    }

    /// Fails if a plugin that may refuse a promotion cannot be loaded.
    pub(crate) async fn try_plugins(&self, program: &Distribution) -> Result<(), Failure> {
        let unusable = self.load_outside_run(&self.run_config, program)?.list_unusable(ChangeKind::Promote).await;
        unusable.into_iter().find(|plugin| plugin.has_say).map_or(Ok(()), |plugin| Err(Failure::bad_input(plugin.problem)))
    }

    /// See [`RunConfig::rehearse`].
    pub(crate) async fn rehearse(
        &self,
        client: Arc<EtcdCluster>,
        view: &View,
        keys: &PolicyKeys,
        program: &Distribution,
    ) -> Rehearsal {
        let own = Effective { limits: self.limits, watch: self.watch.clone() };
        self.run_config.rehearse(Stage { client, view, keys, own, is_quick: false }, program).await
    }

    /// Starts to load the notifiers that want to be told on this occasion.
    pub(crate) fn load_notifiers(&self, occasion: Occasion, program: &Distribution) -> Result<Plugins, Failure> {
        self.load_outside_run(&self.run_config.select_notifiers(occasion, program), program)
    }

    fn load_outside_run(&self, config: &RunConfig, program: &Distribution) -> Result<Plugins, Failure> {
        let (cluster, endpoints) = (config.cluster_without_quorum()?, self.endpoints.clone());
        config.load_plugins(
            PluginPlace { cluster, endpoints, sink: Arc::new(NullSink), recorder: None },
            program,
            RunSettings::default(),
        )
    }

    /// Returns a plan with a new id, the endpoints and the limits, to make a promotion or a removal of.
    pub(crate) fn new_plan(&self) -> JoinPlan {
        let planned = Planned { peer_urls: self.own_peer_urls.clone(), ..Planned::nobody(String::new()) };
        planned::plan(planned, self.endpoints.clone(), self.limits)
    }

    /// Executes a promotion. For `begins`, see [`execute_until`].
    pub(crate) async fn promote(
        &self,
        plan: JoinPlan,
        learner_version: Option<String>,
        begins: impl FnOnce(&mut Services) -> Interrupt,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        let launcher = ChosenLauncher::Unmanaged(UnmanagedLauncher { version: learner_version });
        let run_config = RunConfig { launcher, ..self.run_config.clone() };
        if self.is_dry_run {
            return try_plan(plan, &run_config, None, context).await;
        }
        self.state.create()?;
        self.execute(plan, &run_config, begins, context).await
    }

    /// Executes a removal.
    pub(crate) async fn remove(
        &self,
        plan: JoinPlan,
        listen: impl FnOnce() -> Interrupt,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        if self.is_dry_run {
            return try_plan(plan, &self.run_config, None, context).await;
        }
        // A removal may be urgent. Without the folder, the run warns that it has no record.
        let _ = self.state.create();
        self.execute(plan, &self.run_config, |_| listen(), context).await
    }

    async fn execute(
        &self,
        plan: JoinPlan,
        run_config: &RunConfig,
        begins: impl FnOnce(&mut Services) -> Interrupt,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        execute_until(OpenRun::without_journal(plan, run_config, &self.state)?, context, begins).await
    }
}
