//! A part of the step sync: asks the promotion plugins once the built-in gate is open. Their approval must be
//! unanimous.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::add_learner::removed_by_other;
use super::policy;
use crate::cluster::{MemberId, View};
use crate::pipeline::describe::describe_change;
use crate::pipeline::run::Run;
use crate::pipeline::run::state::Due;
use crate::pipeline::{Timeouts, findings, notices};
use crate::policy::Sample;
use crate::policy::change::{InitiatorKind, Notice};
use crate::policy::decision::{Round, Ruling, conclude_round};
use crate::terms::{Mode, OnApprovalTimeout, Outcome};
use crate::{Failure, message, runner};

/// The longest time for which a watcher does not ask plugins that name no time themselves.
const MAX_WATCHER_PAUSE: Duration = Duration::from_secs(1);

/// The wait for the plugins' approval.
#[derive(Default)]
pub(super) struct Approval {
    /// When the gate first opened.
    opened: Option<Instant>,
    /// Until when a plugin does not want to be asked. Nobody is asked before, as all must approve
    /// in the same round.
    due: Option<Instant>,
    /// What the plugins last waited for.
    reasons: Vec<String>,
}

impl Approval {
    /// Whether the plugins may be asked now. Fails if they may not, and the time for their
    /// approval is over.
    pub(super) fn is_due(&mut self, run: &Run) -> Result<bool, Failure> {
        self.opened.get_or_insert_with(Instant::now);
        if self.due.is_none_or(|due| Instant::now() >= due) {
            return Ok(true);
        }
        self.require_time_left(run).map(|_| false)
    }

    /// Asks every promotion plugin. Returns whether all approve.
    pub(super) async fn ask(&mut self, run: &mut Run, view: &Arc<View>, id: MemberId) -> Result<bool, Failure> {
        if view.get(id).is_none() {
            return Err(removed_by_other(id));
        }
        // The gate may be stricter now.
        if policy::follow(run, run.is_judged(view)).await {
            return Ok(false);
        }
        match ask_round(run, view, id).await? {
            Round::Approved => return Ok(true),
            Round::Refused(failure) => return Err(failure),
            Round::Waiting { pause, reasons } => {
                self.due = Some(Instant::now() + if pause.is_zero() { self.choose_pause(run) } else { pause });
                run.checks.due = Due::Checks;
                self.reasons = reasons;
            }
        }

        let left_ms = u64::try_from(self.require_time_left(run)?.as_millis()).unwrap_or(u64::MAX);
        notices::send(run, Notice::ApprovalAwaited { reason: self.reasons.join("; "), left_ms });
        Ok(false)
    }

    /// A watcher may wait for months, and every question is recorded.
    fn choose_pause(&self, run: &Run) -> Duration {
        match (run.workflow.initiator_kind(), self.opened) {
            (InitiatorKind::Watcher, Some(opened)) => MAX_WATCHER_PAUSE.min(opened.elapsed() / 10),
            _ => Duration::ZERO,
        }
    }

    /// Returns how long the run still waits for the approval. Fails if that time is over.
    fn require_time_left(&self, run: &Run) -> Result<Duration, Failure> {
        let waited = self.opened.map(|opened| opened.elapsed()).unwrap_or_default();
        let left = choose_timeout(run).saturating_sub(waited);
        if left.is_zero() { Err(not_approved(run, &self.reasons)) } else { Ok(left) }
    }
}

/// Asks every promotion plugin once, and reports the answers.
pub(super) async fn ask_round(run: &mut Run, view: &Arc<View>, id: MemberId) -> Result<Round, Failure> {
    describe_change(run, view).await?;
    let window: Arc<[Sample]> = run.member.window.to_vec().into();
    findings::tell_monitored(run, Duration::ZERO).await;
    let grace = run.reports.monitored.ask_promotion(&run.services.policy, &run.facts, view, id, &window);

    let answers = run.services.policy.evaluate(Mode::Enforce, &run.facts, view, id, &window).await;
    let rulings: Vec<_> = answers.into_iter().map(|answer| Ruling::of_promotion(answer, Mode::Enforce)).collect();
    rulings.iter().for_each(|ruling| findings::tell_ruling(run, ruling));
    findings::tell_monitored(run, grace).await;
    Ok(conclude_round(&rulings))
}

/// Returns how long the plugins may take. A timeout that runner itself has chosen outlasts every metric's window.
fn choose_timeout(run: &Run) -> Duration {
    /// The plugins' time once the window is full.
    const MARGIN: Duration = Duration::from_secs(30);

    let planned = run.plan.limits.timeouts.approval;
    let is_own = run.workflow.initiator_kind() == InitiatorKind::Watcher || planned == Timeouts::default().approval;
    let queries = run.policy().select(Mode::Enforce).flat_map(|plugin| plugin.metrics.values());
    let windows = queries.map(|query| query.window + MARGIN);
    windows.filter(|_| is_own).fold(planned, Duration::max)
}

fn not_approved(run: &Run, reasons: &[String]) -> Failure {
    let limit = humantime::format_duration(choose_timeout(run));
    let text = format!("not approved within {limit}: {}", reasons.join("; "));
    match run.plan.limits.on_approval_timeout {
        OnApprovalTimeout::Undo => Failure::new(Outcome::TimedOut, text),
        OnApprovalTimeout::Leave => run.offer_recovery(
            Failure::new(Outcome::Stuck, format!("{text}; the learner stays, without a vote")),
            &message!(
                "{} asks the plugins again, {} undoes the join; until then, a watcher may promote the learner \
                 under its own policy",
                runner!(Resume),
                runner!(Rollback)
            ),
        ),
    }
}
