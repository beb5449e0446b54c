//! A part of the step check: asks the health checks, and decides what their answers mean.

use std::sync::Arc;

use futures::future::join_all;

use crate::Problem;
use crate::clock::{self, Moment};
use crate::cluster::View;
use crate::decision::{Ruling, conclude_checks};
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::run::Run;
use crate::pipeline::{Answer, Failure, Finding, Newcomer, monitor};
use crate::terms::{Mode, Outcome, Severity, VerdictKind};

/// The health checks' answers, or why the plugins cannot be used.
pub(super) type Answers = Result<Vec<Answer<Vec<Finding>>>, Problem>;

/// Starts to ask the plugins in monitor mode. Returns the question to the enforced ones, which
/// does not borrow the run, so that other checks can run beside it.
pub(super) fn ask(run: &mut Run, view: &View) -> impl Future<Output = Answers> + use<> {
    let kind = run.workflow.change_kind();
    let is_needed = run.is_judged(view);
    let (view, newcomer) = describe_question(run, view);
    if let Some(monitors) = run.services.monitors.as_ref().filter(|monitors| is_needed && monitors.is_asked_about(kind)) {
        run.reports.monitored.ask_checks(monitors, &view, &newcomer);
    }

    let engines: Vec<_> = std::iter::once(&run.services.policy).chain(&run.services.monitors).map(Arc::clone).collect();
    let judges: Vec<_> = run.judges().filter(|judge| is_needed && judge.is_asked_about(kind)).map(Arc::clone).collect();
    async move {
        // A plugin that cannot be used is reported before anything is changed, whatever its mode.
        for engine in engines {
            engine.ready().await?;
        }
        Ok(join_all(judges.iter().map(|judge| judge.check(&view, &newcomer))).await.into_iter().flatten().collect())
    }
}

/// Asks the enforced plugins again. Of those that the run began with, it reports only the ones that no longer pass.
pub(super) async fn repeat(run: &mut Run, view: &View) -> Result<(), Failure> {
    let (view, newcomer) = describe_question(run, view);
    let kind = run.workflow.change_kind();
    let judges: Vec<_> = run.judges().filter(|judge| judge.is_asked_about(kind)).map(Arc::clone).collect();
    let answers = run.unless_interrupted(join_all(judges.iter().map(|judge| judge.check(&view, &newcomer)))).await?;
    run.checks.answered_at = Some(Moment::present());

    let judge = |answer| Ruling::of_check(answer, Mode::Enforce, &view.list(), clock::now());
    let rulings: Vec<_> = answers.into_iter().flatten().map(judge).collect();
    let is_amended = run.amendment.is_some();
    for ruling in rulings.iter().filter(|ruling| is_amended || ruling.verdict != VerdictKind::Pass) {
        findings::tell_ruling(run, ruling);
    }
    conclude_checks(&rulings, None).map_or(Ok(()), Err)
}

/// Returns the cluster and the newcomer as health checks see them. The learner that this run has added is left out, so that a
/// rule about the members gives the same answer before and after the add.
fn describe_question(run: &Run, view: &View) -> (Arc<View>, Newcomer) {
    let mut view = View::clone(&run.joined_cluster(&Arc::new(view.clone())));
    let added = run.ours(&view.list()).filter(|_| run.journal.state().adopted.is_none());
    view.members.retain(|seen| seen.member.voter() || Some(seen.member.id) != added);

    let newcomer = match run.workflow.adds_member() {
        true => run.plan.newcomer(run.services.launcher.version().filter(|_| !run.checks.is_for_worker)),
        false => Newcomer { name: String::new(), peer_urls: Vec::new(), client_urls: Vec::new(), version: None },
    };
    (Arc::new(view), newcomer)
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
    run.checks.answered_at = Some(Moment::present());
    let rulings: Vec<_> =
        answers.into_iter().map(|answer| findings::take(run, view, answer, Mode::Enforce, counts)).collect();
    findings::tell_monitored(run, monitor::GRACE).await;
    conclude_checks(&rulings, refused).map_or(Ok(()), Err)
}
