//! Executes each kind of run, from the opening of its report to its record.

use std::sync::Arc;

use runner_core::Failure;
use runner_core::pipeline::{Interrupt, Journal, Operation, Pipeline, RunPlan, Services, Trial};
use runner_core::ports::{Launcher, Platform};
use runner_core::terms::Outcome;
use runner_core::workflow::{Join, Promotion, Removal, Workflow};
use runner_host::Recorder;
use runner_kubernetes::KubernetesSession;
use runner_launch::blocking;
use runner_policy::{builtins, large_settings};
use serde_json::Value;
use tokio::time::Instant;

use super::order::{Observers, RunOrder};
use crate::host::{Host, Interruptible, RunOutline, RunReport};
use crate::member::launcher::locate_version_file;
use crate::member::setup::MemberSetup;
use crate::state::MemberState;

/// Starts the join of this node's member, resumes it or undoes it, and shows how that ended.
pub(crate) async fn execute_join(
    operation: Operation,
    plan: &RunPlan,
    join: Join,
    setup: &MemberSetup,
    state: &MemberState,
    journal: Journal,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let order = RunOrder::of_member(plan, setup, state);
    let report = order.open_report(journal.state().begun.as_ref().map(|begun| &begun.setup), host);
    let recorder = Some(order.start_recording(&*report, host));
    let session = order.open_session(operation != Operation::Join, &*report);
    let sink = match &session {
        Some(session) => report.add_outside_reader(session.reporter()),
        None => report.get_sink(),
    };
    let observers = Observers { report: &report, sink, recorder };
    let services = order.create_services(&Workflow::Join(join.clone()), session.as_ref(), observers, host)?;
    let launcher = build_launcher(setup, host);

    let mut kept = setup.clone();
    large_settings::keep_apart(&mut kept.run.policy.plugins, state.folder());
    let mut kept = kept.encode()?;
    report.store_flags(&mut kept);

    let interrupt = host.listen(Interruptible::Join);
    let pipeline = Pipeline { plan: plan.clone(), services, interrupt, started: report.take_start_time() };
    let conclusion = pipeline.join(operation, join, launcher, journal, kept).await;
    if let Some(session) = session {
        // A journal that cannot be read counts as unfinished, as the operator has to look at it.
        session.close(state.may_have_unfinished_run()).await;
    }
    order.close(report, host).await;
    Ok(conclusion.outcome)
}

impl RunOrder<'_> {
    /// Runs only the checks and the policy, and shows their answer.
    pub async fn check(self, trial: Trial, host: &dyn Host) -> Result<Outcome, Failure> {
        let report = self.open_report(None, host);
        // The session's reporter stays unused, because a check writes nothing to Kubernetes.
        let session = self.open_session(false, &*report);
        let observers = Observers { report: &report, sink: report.get_sink(), recorder: None };
        let services = self.create_services(&trial.to_workflow(), session.as_ref(), observers, host)?;
        let launcher = self.member.map(|setup| build_launcher(setup, host));

        let pipeline = Pipeline {
            plan: self.plan.clone(),
            services,
            interrupt: host.listen(Interruptible::Join),
            started: Instant::now(),
        };
        let conclusion = pipeline.check(trial, launcher).await;
        report.flush();
        Ok(conclusion.outcome)
    }

    /// Promotes the plan's learner, and shows how that ended. A watcher brings its own `platform`. `listen` is called right
    /// before the run.
    pub(crate) async fn promote(
        self,
        promotion: Promotion,
        platform: Option<Arc<dyn Platform>>,
        listen: impl FnOnce() -> Interrupt,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        let (report, mut services) = self.open_without_journal(&Workflow::Promote(promotion.clone()), host)?;
        if platform.is_some() {
            services.platform = platform;
        }
        let pipeline =
            Pipeline { plan: self.plan.clone(), services, interrupt: listen(), started: report.take_start_time() };
        let conclusion = pipeline.promote(promotion).await;
        self.close(report, host).await;
        Ok(conclusion.outcome)
    }

    /// Removes the member, and shows how that ended. `listen` is called right before the run.
    pub(crate) async fn remove(
        self,
        removal: Removal,
        listen: impl FnOnce() -> Interrupt,
        host: &dyn Host,
    ) -> Result<Outcome, Failure> {
        let (report, services) = self.open_without_journal(&Workflow::Remove(removal.clone()), host)?;
        let pipeline =
            Pipeline { plan: self.plan.clone(), services, interrupt: listen(), started: report.take_start_time() };
        let conclusion = pipeline.remove(removal).await;
        self.close(report, host).await;
        Ok(conclusion.outcome)
    }

    fn open_without_journal(self, workflow: &Workflow, host: &dyn Host) -> Result<(Arc<dyn RunReport>, Services), Failure> {
        let report = self.open_report(None, host);
        let recorder = Some(self.start_recording(&*report, host));
        let observers = Observers { report: &report, sink: report.get_sink(), recorder };
        let services = self.create_services(workflow, None, observers, host)?;
        Ok((report, services))
    }

    fn open_report(self, earlier_setup: Option<&Value>, host: &dyn Host) -> Arc<dyn RunReport> {
        let Self { plan, trust, settings, state, .. } = self;
        host.open_report(RunOutline { plan, trust, state, earlier_setup, has_policy: settings.policy.has_rules() })
    }

    /// Keeps copies of the built-in plugins, which an upgrade of runner would replace, and starts to record the plugins' calls.
    fn start_recording(self, report: &dyn RunReport, host: &dyn Host) -> Arc<dyn Recorder> {
        let plugins = &self.settings.policy.plugins;
        builtins::keep_copies(plugins.iter().map(|plugin| &plugin.path), self.state.folder(), |text| report.warn(text));
        self.state.keep_components(&self.settings.policy, host.defaults());
        report.start_recording(!plugins.is_empty())
    }

    async fn close(self, report: Arc<dyn RunReport>, host: &dyn Host) {
        // The run may have fetched the store's first policy.
        self.state.keep_components(&self.settings.policy, host.defaults());
        // A slow disk must not hold up the runs of other clusters.
        blocking(move || report.close()).await;
    }

    /// Returns `None` if the Kubernetes API is not used. Sends no request yet.
    fn open_session(self, is_resumed: bool, report: &dyn RunReport) -> Option<KubernetesSession> {
        let settings = self.settings.kubernetes.clone()?;
        Some(KubernetesSession::new(settings, &self.plan.run, is_resumed, report.get_sink()))
    }
}

fn build_launcher(setup: &MemberSetup, host: &dyn Host) -> Arc<dyn Launcher> {
    let version_file = setup.run.plugin_cache.as_deref().and_then(locate_version_file);
    host.get_backend().create_launcher(&setup.launcher, version_file, host.announcer())
}
