//! Promotions and removals of members on any machine: what `runner promote` and `runner remove` do once, and `runner watch`
//! again and again.

use runner_config::clusters::ClusterEntry;
use runner_core::change::ChangeKind;
use runner_core::pipeline::Finding;
use runner_core::pipeline::{Failure, Interrupt, JoinPlan, Outcome, Services};
use runner_core::policy_keys::StoredEntry;
use runner_kubernetes::KubernetesSettings;
use runner_launch::UnmanagedLauncher;
use runner_node::host::OpenRun;
use runner_node::setup::launcher::ChosenLauncher;
use runner_node::setup::planned;
use runner_node::setup::planned::Planned;
use runner_node::setup::plugin_site::open_quiet_site;
use runner_node::setup::run_config::{RunConfig, run_config};
use runner_node::setup::trust::Trust;
use runner_node::state::MemberState;
use runner_policy::defaults::Defaults;
use runner_policy::effective::{GivenTimeout, WatchFlags};
use runner_policy::limits::RunLimits;
use runner_policy::request::PolicyRequest;
use runner_policy::set::{Files, PolicySet, Sources};
use runner_policy::site::PluginSite;
use runner_policy::stored_set::StoredSet;
use runner_supply::ProgressFn;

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
    #[arg(skip)]
    pub(crate) watch: Option<WatchFlags>,
}

/// Everything that the promotions of one command have in common.
#[derive(Clone)]
pub(crate) struct Promotions {
    pub(crate) trust: Trust,
    /// Where the cluster was found. Empty before [`Self::find`].
    pub(crate) endpoints: Vec<String>,
    pub(crate) policies: PolicySet,
    /// The peer URLs of this node, if its own member is removed.
    pub(crate) own_peer_urls: Vec<String>,
    /// The folder of the runs' records.
    pub(crate) state: MemberState,
    /// The way to the cluster's Kubernetes API, if there is one.
    pub(crate) kubernetes: Option<KubernetesSettings>,
    /// Whether a run ends after its checks.
    pub(crate) is_dry_run: bool,
    /// The check before a working member leaves, unless the operator has waived it.
    checks_endpoint: bool,
    /// What the search for the cluster has found to report.
    notes: Vec<Finding>,
    cluster: ClusterArgs,
    defaults: Defaults,
}

impl PromotionArgs {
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
    pub(crate) fn prepare(&self, context: &Context) -> Result<Promotions, Failure> {
        let promotions = self.prepare_cluster(None, context.defaults.clone())?;
        if self.cluster.own.as_ref().is_some_and(|own| own.config.policy.has_rules()) && !promotions.has_policy() {
            context.print_warning("this node's member joined under a policy, which applies here only with --policy");
        }
        Ok(promotions)
    }

    /// Does the same for one cluster of a list. It has its own records and backups, and never this machine's kubeconfig
    /// or policy.
    pub(crate) fn prepare_entry(&self, entry: &ClusterEntry, context: &Context) -> Result<Promotions, Failure> {
        self.prepare_cluster(Some(entry), Defaults { standing_policies: Vec::new(), ..context.defaults.clone() })
    }

    fn prepare_cluster(&self, entry: Option<&ClusterEntry>, defaults: Defaults) -> Result<Promotions, Failure> {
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
        Ok(Promotions {
            trust: cluster.trust.trust(&defaults),
            endpoints: Vec::new(),
            own_peer_urls: Vec::new(),
            state: self.state.resolve(&defaults)?.promotions(request.backup_subfolder.as_deref()),
            policies: PolicySet::resolve(Sources { request: Some(request), ..sources }),
            kubernetes,
            is_dry_run: false,
            checks_endpoint: !cluster.kubernetes.is_off(),
            notes: Vec::new(),
            cluster,
            defaults,
        })
    }
}

impl Promotions {
    pub(crate) fn has_policy(&self) -> bool {
        self.policies.sources.own.has_rules()
    }

    pub(crate) fn apply_waiver(&mut self, departure: DepartureArgs) {
        self.checks_endpoint &= !departure.ignore_api_endpoint;
    }

    /// Finds the cluster's endpoints. Asks Kubernetes for them only if none were given.
    pub(crate) async fn find(&mut self) -> Result<(), Failure> {
        let found = self.cluster.found(self.kubernetes.as_ref()).await?;
        (self.endpoints, self.notes) = (found.endpoints, found.notes);
        Ok(())
    }

    /// See [`print_policy_notes`].
    pub(crate) fn print_policy_notes(&self, change: ChangeKind, context: &Context) {
        print_policy_notes(&self.policies.sources.own, change, None, context);
    }

    /// Returns the configuration of a run under this node's policy. The run reads the cluster's policies itself.
    fn configure(&self, learner_version: Option<String>) -> RunConfig {
        let launcher = ChosenLauncher::Unmanaged(UnmanagedLauncher { version: learner_version });
        let own = self.policies.sources.own.clone();
        let mut config = run_config(&self.defaults, self.trust.clone(), launcher, own, self.kubernetes.clone());
        config.kubernetes = None;
        config.notes.clone_from(&self.notes);
        if !self.checks_endpoint {
            config.endpoint_check = None;
        }
        // A watcher shortens the time for each of its runs, after it has applied the cluster's policies.
        if self.policies.sources.request.as_ref().is_some_and(|request| request.watch.is_some()) {
            config.policy.input.approval_timeout = Some(GivenTimeout::ByCommand);
        }
        config
    }

    /// Returns where the plugins run outside of a run.
    pub(crate) fn open_site(&self, endpoints: Vec<String>) -> Result<PluginSite, Failure> {
        open_quiet_site(&self.trust, endpoints, self.kubernetes.as_ref(), &self.defaults)
    }

    /// Returns the same under today's policies, or `None` if they have not changed. See [`PolicySet::refresh`].
    pub(crate) async fn refresh(
        &self,
        stored: &[StoredEntry],
        files: Files,
        progress: ProgressFn<'_>,
    ) -> Result<Option<Self>, Failure> {
        let refreshed = self.policies.refresh(stored, files, &self.defaults, progress).await?;
        Ok(refreshed.map(|policies| Self { policies, ..self.clone() }))
    }

    /// Returns a plan with a new id, the endpoints and the limits, to make a promotion or a removal of.
    pub(crate) fn new_plan(&self) -> JoinPlan {
        let planned = Planned { peer_urls: self.own_peer_urls.clone(), ..Planned::nobody(String::new()) };
        // The run follows a stored gate itself, and so notices its deletion.
        let limits = RunLimits { gate: self.policies.sources.own.limits.gate, ..self.policies.limits };
        planned::plan(planned, self.endpoints.clone(), limits)
    }

    /// Executes a promotion. For `begins`, see [`execute_until`].
    pub(crate) async fn promote(
        &self,
        plan: JoinPlan,
        learner_version: Option<String>,
        begins: impl FnOnce(&mut Services) -> Interrupt,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        let run_config = self.configure(learner_version);
        if self.is_dry_run {
            return try_plan(plan, &run_config, &self.state, None, context).await;
        }
        self.state.create()?;
        self.execute(plan, &run_config, begins, context).await
    }

    /// Runs only the checks of a removal.
    pub(crate) async fn try_removal(&self, plan: JoinPlan, context: &Context) -> Result<Outcome, Failure> {
        try_plan(plan, &self.configure(None), &self.state, None, context).await
    }

    /// Executes a removal.
    pub(crate) async fn remove(
        &self,
        plan: JoinPlan,
        listen: impl FnOnce() -> Interrupt,
        context: &Context,
    ) -> Result<Outcome, Failure> {
        if self.is_dry_run {
            return self.try_removal(plan, context).await;
        }
        // A removal may be urgent. Without the folder, the run warns that it has no record.
        let _ = self.state.create();
        self.execute(plan, &self.configure(None), |_| listen(), context).await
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
