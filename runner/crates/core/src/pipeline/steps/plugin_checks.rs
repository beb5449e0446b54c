//! A part of the step check: asks the health checks, and decides what their answers mean.

use std::sync::Arc;

use crate::Problem;
use crate::cluster::View;
use crate::decision::conclude_checks;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::run::Run;
use crate::pipeline::{Answer, Failure, Finding, Newcomer, monitor};
use crate::terms::{Mode, Outcome, Severity};

/// The health checks' answers, or why the plugins cannot be used.
pub(super) type Answers = Result<Vec<Answer<Vec<Finding>>>, Problem>;

/// Starts to ask the plugins in monitor mode. Returns the question to the enforced ones, which
/// does not borrow the run, so that other checks can run beside it.
pub(super) fn ask(run: &mut Run, view: &Arc<View>, newcomer: &Newcomer) -> impl Future<Output = Answers> + use<> {
    let kind = run.workflow.change_kind();
    let is_needed = !run.checks.is_redundant;
    if let Some(monitors) = run.services.monitors.as_ref().filter(|monitors| is_needed && monitors.is_asked_about(kind)) {
        run.reports.monitored.ask_checks(monitors, view, newcomer);
    }

    let engines: Vec<_> = run.engines().map(Arc::clone).collect();
    let policy = Arc::clone(&run.services.policy);
    let view = Arc::clone(view);
    let newcomer = newcomer.clone();
    async move {
        // A plugin that cannot be used is reported before anything is changed, whatever its mode.
        for engine in engines {
            engine.ready().await?;
        }
        Ok(if is_needed && policy.is_asked_about(kind) { policy.check(&view, &newcomer).await } else { Vec::new() })
    }
}

/// Fails if the plugins cannot be used. A removal or an override may be urgent, and only gets a
/// warning if no plugin has a say in it.
pub(super) fn require_usable(run: &mut Run, answers: Answers) -> Result<Vec<Answer<Vec<Finding>>>, Failure> {
    answers.or_else(|problem| {
        let policy = &run.services.policy;
        let is_overridden = policy.input().override_reason.is_some();
        let is_urgent = is_overridden || !run.workflow.adds_member();
        if !is_urgent || policy.is_asked_about(run.workflow.change_kind()) {
            return Err(problem.ends(Outcome::BadInput));
        }
        let effect = if is_overridden { "a plugin is left out" } else { "no notifier is told" };
        let finding = Finding {
            severity: Severity::Warning,
            code: "plugins-unusable".to_owned(),
            message: format!("{effect}: {}", problem.message),
            remedy: problem.hints.into_iter().next(),
            member: None,
        };
        findings::tell_all(run, &[finding], &mut Counts::default());
        Ok(Vec::new())
    })
}

/// Reports the answers. Returns the first plugin's failure, or else the first refusal, of which
/// `refused` is runner's own.
pub(super) async fn conclude(
    run: &mut Run,
    view: &View,
    answers: Vec<Answer<Vec<Finding>>>,
    refused: Option<Failure>,
    counts: &mut Counts,
) -> Result<(), Failure> {
    let rulings: Vec<_> =
        answers.into_iter().map(|answer| findings::take(run, view, answer, Mode::Enforce, counts)).collect();
    findings::tell_monitored(run, monitor::GRACE).await;
    conclude_checks(&rulings, refused).map_or(Ok(()), Err)
}
