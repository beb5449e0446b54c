//! Asks the plugins in monitor mode. They get the same questions as the other plugins, but in the background, and their
//! answers are only reported. They never refuse a join, and the run waits at most [`GRACE`] for the answer to each
//! question.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, timeout_at};
use tokio_util::task::AbortOnDropHandle;

use crate::PluginFinding;
use crate::cluster::{MemberId, View};
use crate::policy::call_facts::CallFacts;
use crate::policy::{Answer, Newcomer, Sample, Verdict};
use crate::ports::PolicyEngine;
use crate::terms::Mode;

/// The questions that are still open. Dropping them ends the calls.
#[derive(Default)]
pub(super) struct Monitored {
    checks: Option<(Arc<View>, Call<Vec<PluginFinding>>)>,
    promotion: Option<Call<Verdict>>,
    /// Until when a promotion plugin does not want to be asked.
    due: Option<Instant>,
}

/// The plugins' answers to one question.
pub(super) enum Answers {
    /// The results of the health checks, and the observation that was checked.
    Checks(Arc<View>, Vec<Answer<Vec<PluginFinding>>>),
    /// The verdicts about the promotion.
    Promotion(Vec<Answer<Verdict>>),
}

type Call<T> = AbortOnDropHandle<Vec<Answer<T>>>;

/// How long the run waits for an answer although it could go on. A plugin of ordinary speed answers within a
/// millisecond, so its answer is reported with the step that it is about.
pub(super) const GRACE: Duration = Duration::from_millis(50);

impl Monitored {
    /// Starts to ask the health checks.
    pub(super) fn ask_checks(
        &mut self,
        policy: &Arc<dyn PolicyEngine>,
        facts: &CallFacts,
        view: &Arc<View>,
        newcomer: &Newcomer,
    ) {
        if !policy.summary().asks(Mode::Monitor, &facts.change_or_join()) {
            return;
        }
        let (policy, facts, seen, newcomer) = (Arc::clone(policy), facts.clone(), Arc::clone(view), newcomer.clone());
        let call = tokio::spawn(async move { policy.check(Mode::Monitor, &facts, &seen, &newcomer).await });
        self.checks = Some((Arc::clone(view), AbortOnDropHandle::new(call)));
    }

    /// Starts to ask the promotion criteria, unless their last question is still open. Returns how long to wait for the
    /// answers. The run never waits twice for the same answer, so a slow plugin delays it only once for each of its
    /// answers.
    pub(super) fn ask_promotion(
        &mut self,
        policy: &Arc<dyn PolicyEngine>,
        facts: &CallFacts,
        view: &Arc<View>,
        candidate: MemberId,
        window: &Arc<[Sample]>,
    ) -> Duration {
        let has_monitors = policy.summary().select(Mode::Monitor).next().is_some();
        if !has_monitors || self.promotion.is_some() || self.due.is_some_and(|due| Instant::now() < due) {
            return Duration::ZERO;
        }
        let (policy, facts, view, window) = (Arc::clone(policy), facts.clone(), Arc::clone(view), Arc::clone(window));
        let call = tokio::spawn(async move { policy.evaluate(Mode::Monitor, &facts, &view, candidate, &window).await });
        self.promotion = Some(AbortOnDropHandle::new(call));
        GRACE
    }

    /// Returns the answers to one question that have arrived, or arrive until then. The other questions stay open, also
    /// if the caller stops waiting.
    pub(super) async fn next(&mut self, until: Instant) -> Option<Answers> {
        if let Some((view, call)) = &mut self.checks
            && let Ok(answers) = timeout_at(until, call).await
        {
            let view = Arc::clone(view);
            self.checks = None;
            return Some(Answers::Checks(view, answers.unwrap_or_default()));
        }
        let answers = timeout_at(until, self.promotion.as_mut()?).await.ok()?.unwrap_or_default();
        self.promotion = None;
        let pauses = answers.iter().filter_map(|answer| match &answer.result {
            Ok(Verdict::Wait { retry_after, .. }) => *retry_after,
            _ => None,
        });
        self.due = pauses.max().map(|pause| Instant::now() + pause);
        Some(Answers::Promotion(answers))
    }
}
