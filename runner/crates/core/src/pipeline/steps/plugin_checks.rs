//! A part of the step check: asks the health checks, and decides what their answers mean.

use std::sync::Arc;

use super::policy;
use crate::clock::{self, Moment};
use crate::cluster::View;
use crate::code::Code;
use crate::pipeline::findings::{self, Counts};
use crate::pipeline::run::Run;
use crate::pipeline::{monitor, repair};
use crate::policy::change::ChangeKind;
use crate::policy::decision::{Ruling, conclude_checks};
use crate::policy::summary::UnusablePlugin;
use crate::policy::{Answer, Newcomer};
use crate::ports::Readiness;
use crate::terms::{Mode, Outcome, VerdictKind};
use crate::{Failure, Finding, PluginFinding, Problem, message, runner};

/// The fewest voters that survive the loss of one.
const MIN_TOLERANT_VOTERS: usize = 3;

/// What the plugins have said.
pub(super) struct Answers {
    /// The plugins that cannot be used and that the change can do without, or else those that stop it.
    left_out: Result<Vec<Problem>, Problem>,
    answers: Vec<Answer<Vec<PluginFinding>>>,
}

/// Starts to ask the plugins in monitor mode. Returns the question to the enforced ones, which
/// does not borrow the run, so that other checks can run beside it.
pub(super) fn ask(run: &mut Run, view: &View) -> impl Future<Output = Answers> + use<> {
    let is_needed = run.is_judged(view);
    let can_wait = !policy::is_overridden(run) && !may_be_needed(run, view);
    let (view, newcomer) = describe_question(run, view);
    let (policy, facts, change) = (Arc::clone(&run.services.policy), run.facts.clone(), run.change());
    if is_needed {
        run.reports.monitored.ask_checks(&policy, &facts, &view, &newcomer);
    }

    async move {
        let (mut stopping, mut left_out): (Vec<Problem>, Vec<Problem>) = (Vec::new(), Vec::new());
        for UnusablePlugin { problem, has_say, is_required } in policy.wait_until_loaded(&change).await.unusable {
            let problems = if has_say || (is_required && can_wait) { &mut stopping } else { &mut left_out };
            if !problems.contains(&problem) {
                problems.push(problem);
            }
        }
        if let Some(problem) = stopping.into_iter().reduce(Problem::and) {
            return Answers { left_out: Err(problem), answers: Vec::new() };
        }
        let mut answers = Vec::new();
        if is_needed && policy.summary().asks(Mode::Enforce, &change) {
            answers = policy.check(Mode::Enforce, &facts, &view, &newcomer).await;
        }
        Answers { left_out: Ok(left_out), answers }
    }
}

/// Whether the cluster may need this change. Only a join into a cluster that lacks no voter can always wait.
fn may_be_needed(run: &Run, view: &View) -> bool {
    let voters = view.voters().count();
    run.workflow.change_kind() != ChangeKind::Join || voters < MIN_TOLERANT_VOTERS || voters.is_multiple_of(2)
}

/// Asks the enforced plugins again. Unless the policies or the history have changed, it reports only the ones that no longer pass.
pub(super) async fn repeat(run: &mut Run, view: &View) -> Result<(), Failure> {
    review_loaded_plugins(run, view).await?;
    let (view, newcomer) = describe_question(run, view);
    let answers = run.unless_interrupted(run.services.policy.check(Mode::Enforce, &run.facts, &view, &newcomer)).await?;
    let is_first_answer = run.checks.answered_at.replace(Moment::present()).is_none();

    let judge = |answer| Ruling::of_check(answer, Mode::Enforce, &view.list(), clock::now());
    let rulings: Vec<_> = answers.into_iter().map(judge).collect();
    for ruling in rulings.iter().filter(|ruling| is_first_answer || ruling.verdict != VerdictKind::Pass) {
        findings::tell_ruling(run, ruling);
    }
    conclude_checks(&rulings, None).map_or(Ok(()), Err)
}

/// Returns the cluster and the newcomer as health checks see them. The learner that this run has added is left out, so that a
/// rule about the members gives the same answer before and after the add.
fn describe_question(run: &Run, view: &View) -> (Arc<View>, Newcomer) {
    let mut view = View::clone(&run.joined_cluster(&Arc::new(view.clone())));
    let added = run.ours(&view.list()).filter(|_| run.journal.state().adopted.is_none());
    // After a pause that member votes. A view without its leader would look like a cluster that has none.
    let is_hidden_voter = run.journal.state().has_paused && view.leader != added;
    view.members.retain(|seen| Some(seen.member.id) != added || (seen.member.voter() && !is_hidden_voter));

    let newcomer = match run.workflow.adds_member() {
        true => run.plan.newcomer(run.member_version()),
        false => Newcomer { name: String::new(), peer_urls: Vec::new(), client_urls: Vec::new(), version: None },
    };
    (Arc::new(view), newcomer)
}

/// Fails if a plugin cannot be used. A repair or an override only gets a warning, unless the plugin has a say in the change.
pub(super) fn require_usable(run: &mut Run, answers: Answers) -> Result<Vec<Answer<Vec<PluginFinding>>>, Failure> {
    run.checks.is_unadmitted |= answers.left_out.is_err() && run.policy().has_added_rules;
    let left_out = answers.left_out.map_err(|problem| problem.into_failure(Outcome::BadInput));
    let left_out = left_out.map_err(|it| if policy::is_overridden(run) { it } else { policy::offer_override(run, it) })?;
    for problem in left_out {
        let finding = Finding {
            remedy: problem.hints.into_iter().next(),
            ..Finding::warning(Code::PluginsUnusable, message!("a plugin is left out: {}", problem.message))
        };
        findings::tell_all(run, &[finding], &mut Counts::default());
    }
    Ok(answers.answers)
}

/// Reports what the plugins say about themselves. Fails if a rule that has a say in the change has a mistake, because it may allow
/// what it was meant to refuse.
async fn review_loaded_plugins(run: &mut Run, view: &View) -> Result<(), Failure> {
    if !run.is_judged(view) {
        return Ok(());
    }
    let Readiness { mistakes, skipped_plugins, mut notes, .. } = run.services.policy.wait_until_loaded(&run.change()).await;
    run.reports.skipped_plugins = skipped_plugins;
    notes.retain(|note| run.checks.warnings.insert(note.message.clone()));
    findings::tell_all(run, &notes, &mut Counts::default());

    let (stopping, others): (Vec<_>, Vec<_>) = mistakes.into_iter().partition(|plugin| plugin.has_say);
    for plugin in others {
        policy::warn_once(run, Code::PolicyUnusable.name(), &plugin.problem.message);
    }
    let Some(problem) = stopping.into_iter().map(|plugin| plugin.problem).reduce(Problem::and) else { return Ok(()) };
    let hint = message!("correct the policy, and test it with {}", runner!(PolicyCheck, "FILE"));
    policy::refuse_unless_urgent(run, view, Failure::refusal(Code::PolicyUnusable, problem).hint(hint)).await
}

/// Reports the answers. Returns the first plugin's failure, or else the first refusal, of which
/// `refused` is runner's own.
pub(super) async fn conclude(
    run: &mut Run,
    view: &View,
    answers: Vec<Answer<Vec<PluginFinding>>>,
    refused: Option<Failure>,
    counts: &mut Counts,
) -> Result<(), Failure> {
    run.checks.answered_at = Some(Moment::present());
    review_loaded_plugins(run, view).await?;
    let rulings: Vec<_> =
        answers.into_iter().map(|answer| findings::take(run, view, answer, Mode::Enforce, counts)).collect();
    findings::tell_monitored(run, monitor::GRACE).await;
    let Some(failure) = conclude_checks(&rulings, run.checks.objection.take().or(refused)) else { return Ok(()) };
    let is_of_plugin = matches!(failure.outcome, Outcome::PluginRefused | Outcome::PluginFailed);
    let refusing = rulings.iter().find(|ruling| ruling.verdict == VerdictKind::Reject);
    let names_override = failure.outcome == Outcome::PluginRefused && refusing.is_some_and(Ruling::advises_override);
    // A dead voter needs a printed way to its repair.
    if is_of_plugin && !names_override && !policy::is_overridden(run) && repair::is_urgent(run, view).await {
        return Err(policy::offer_override(run, failure));
    }
    Err(failure)
}
