//! Promotes and removes members on any machine: what `runner promote` and `runner remove` do once, and `runner watch` again and
//! again.

use std::sync::Arc;

use runner_core::cluster::policy_keys::StoredEntry;
use runner_core::pipeline::{Interrupt, RunLimits, RunPlan, Trial};
use runner_core::policy::change::ChangeKind;
use runner_core::ports::Platform;
use runner_core::terms::Outcome;
use runner_core::workflow::{Promotion, Removal, Workflow};
use runner_core::{Failure, Finding};
use runner_kubernetes::KubernetesSettings;
use runner_policy::defaults::Defaults;
use runner_policy::effective::GivenTimeout;
use runner_policy::set::{Files, PolicySet};
use runner_policy::site::PluginSite;
use runner_supply::ProgressFn;

use crate::connection::discovery::EndpointSearch;
use crate::connection::trust::Trust;
use crate::host::Host;
use crate::run::RunOrder;
use crate::run::plugin_site::open_quiet_site;
use crate::run::settings::RunSettings;
use crate::state::MemberState;

/// The connection to a cluster, and the policies under which this machine changes its members.
#[derive(Clone)]
pub struct ManagedCluster {
    pub trust: Trust,
    pub search: EndpointSearch,
    /// Where the cluster was found. Empty until it has been looked for.
    pub endpoints: Vec<String>,
    /// What the search has found to report.
    pub notes: Vec<Finding>,
    pub policies: PolicySet,
    /// The folder of the runs' records.
    pub state: MemberState,
    /// The way to the cluster's Kubernetes API, if there is one.
    pub kubernetes: Option<KubernetesSettings>,
    /// Whether the API's endpoint is checked before a working member leaves.
    pub checks_endpoint: bool,
    pub defaults: Defaults,
}

impl ManagedCluster {
    /// Whether this node's policy has any rules.
    pub(crate) fn has_policy(&self) -> bool {
        self.policies.sources.own.has_rules()
    }

    /// Shows which policy applies and which plugins are not asked, to an operator who is about to confirm this change.
    pub(crate) fn report_policy(&self, change: ChangeKind, host: &dyn Host) {
        host.report_policy_notes(&self.policies.sources.own.list_notes(change, &self.defaults.distribution));
    }

    /// Finds the cluster's endpoints.
    pub(crate) async fn find(&mut self, host: &dyn Host) -> Result<(), Failure> {
        let found = self.search.find(self.kubernetes.as_ref(), host).await?;
        (self.endpoints, self.notes) = (found.endpoints, found.notes);
        Ok(())
    }

    /// Returns where the plugins run outside of a run.
    pub(crate) fn open_site(&self, endpoints: Vec<String>, host: &dyn Host) -> Result<PluginSite, Failure> {
        open_quiet_site(&self.trust, endpoints, self.kubernetes.as_ref(), host)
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

    /// Returns the limits of a run.
    pub(crate) fn get_limits(&self) -> RunLimits {
        // The run follows a stored gate itself, and so notices its deletion.
        RunLimits { gate: self.policies.sources.own.limits.gate, ..self.policies.limits }
    }

    /// Runs only the checks and the policy of a change.
    pub(crate) async fn dry_run(&self, plan: &RunPlan, workflow: Workflow, host: &dyn Host) -> Result<Outcome, Failure> {
        self.to_order(plan, &self.to_settings()).check(Trial::DryRun(workflow), host).await
    }

    /// Promotes the plan's learner. A watcher brings its own `platform`. `listen` is called right before the run.
    pub(crate) async fn promote(
        &self,
        plan: &RunPlan,
        promotion: Promotion,
        platform: Option<Arc<dyn Platform>>,
        listen: impl FnOnce() -> Interrupt,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        self.state.create()?;
        self.to_order(plan, &self.to_settings()).promote(promotion, platform, listen, host).await
    }

    /// Removes a member. `listen` is called right before the run.
    pub(crate) async fn remove(
        &self,
        plan: &RunPlan,
        removal: Removal,
        listen: impl FnOnce() -> Interrupt,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        // A removal may be urgent. Without the folder, the run warns that it has no record.
        let _ = self.state.create();
        self.to_order(plan, &self.to_settings()).remove(removal, listen, host).await
    }

    fn to_order<'a>(&'a self, plan: &'a RunPlan, settings: &'a RunSettings) -> RunOrder<'a> {
        RunOrder { plan, trust: &self.trust, settings, state: &self.state, member: None }
    }

    fn to_settings(&self) -> RunSettings {
        let sources = &self.policies.sources;
        let mut settings = RunSettings::new(&self.defaults, sources.own.clone(), self.kubernetes.clone());
        // This machine's Node has no part in the change.
        settings.kubernetes = None;
        settings.notes.clone_from(&self.notes);
        if !self.checks_endpoint {
            settings.endpoint_check = None;
        }
        // A watcher shortens the time for each of its runs, after it has applied the cluster's policies.
        if sources.request.as_ref().is_some_and(|request| request.watch.is_some()) {
            settings.policy.input.approval_timeout = Some(GivenTimeout::ByCommand);
        }
        settings
    }
}
