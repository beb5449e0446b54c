//! Retries with growing pauses, until a time limit.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::run::Run;
use crate::cluster::{Class, ClusterError, View};
use crate::event::EventKind;
use crate::message::Message;
use crate::terms::{Outcome, Step};
use crate::{Failure, message};

/// The state of a wait with retries. The pauses grow until the time limit, and the reason for the wait is reported.
pub(super) struct Backoff {
    step: Step,
    deadline: Instant,
    limit: Duration,
    delay: Duration,
    said: Option<(Message, Instant)>,
}

/// The pause between the first two tries: about the time that a local etcd takes to apply an entry.
const FIRST_DELAY: Duration = Duration::from_millis(10);
/// The longest pause: too short for the operator to notice.
const LONGEST_DELAY: Duration = Duration::from_millis(400);
/// A wait that is shorter than this is not reported.
const UNSAID: Duration = Duration::from_millis(300);
/// An unchanged reason is reported again after this time, so that the log shows that the run is alive.
const SAY_AGAIN: Duration = Duration::from_secs(10);

impl Backoff {
    pub(super) fn new(step: Step, limit: Duration) -> Self {
        Self { step, deadline: Instant::now() + limit, limit, delay: FIRST_DELAY, said: None }
    }

    /// Extends the time limit beyond `until`, if it would end earlier. For a wait whose own end is known.
    pub(super) fn prolong(&mut self, until: Instant) {
        let least = until + LONGEST_DELAY;
        if self.deadline < least {
            // Whole seconds, because messages contain the limit.
            let more = Duration::from_secs((least - self.deadline).as_secs() + 1);
            (self.limit, self.deadline) = (self.limit + more, self.deadline + more);
        }
    }

    /// Starts the time limit and the pauses anew, because what the run waited for has happened or has changed.
    pub(super) fn renew(&mut self) {
        (self.deadline, self.delay) = (Instant::now() + self.limit, FIRST_DELAY);
    }

    /// Pauses before the next try, and reports the reason. Fails if the time limit has passed or the run was
    /// interrupted.
    pub(super) async fn wait(&mut self, run: &mut Run, reason: impl Into<Message>) -> Result<(), Failure> {
        let reason = reason.into();
        self.wait_for(run, reason, std::future::pending()).await
    }

    /// Waits like [`wait`](Self::wait), but ends the pause as soon as this sign comes.
    pub(super) async fn wait_for(
        &mut self,
        run: &mut Run,
        reason: impl Into<Message>,
        sign: impl Future<Output = ()>,
    ) -> Result<(), Failure> {
        let reason = reason.into();
        let now = Instant::now();
        if now >= self.deadline {
            let text = message!("gave up after {}: {}", humantime::format_duration(self.limit), reason);
            return Err(Failure::new(Outcome::TimedOut, text));
        }
        let fresh = !self.said.as_ref().is_some_and(|(text, at)| *text == reason && now - *at < SAY_AGAIN);
        // The first tries are quick and usually enough, so there is nothing to report yet. The time that the calls took
        // counts, too.
        if fresh && self.limit - (self.deadline - now) > UNSAID {
            self.said = Some((reason.to_owned(), now));
            let left = Some(self.deadline - now);
            run.emit(EventKind::Waiting { step: self.step, reason, left });
        }
        let pause = self.delay.min(self.deadline - now);
        // The pause grows with the time waited so far, so that the end of a wait is noticed at most an eighth too late.
        let waited = self.limit - (self.deadline - now) + pause;
        self.delay = (waited / 8).clamp(FIRST_DELAY, LONGEST_DELAY);
        tokio::select! {
            biased;
            paused = run.pause(pause) => paused,
            () = sign => Ok(()),
        }
    }

    /// Waits like [`wait`](Self::wait) after an error of the cluster. Fails at once if a retry cannot help.
    pub(super) async fn wait_out(&mut self, run: &mut Run, doing: &str, error: &ClusterError) -> Result<(), Failure> {
        if error.class() == Class::Fatal {
            return Err(Failure::cluster(doing, error));
        }
        let waited = self.wait(run, &format!("{doing}: {error}")).await;
        waited.map_err(|failure| match error.advise() {
            Some(advice) if failure.outcome == Outcome::TimedOut => failure.hint(advice),
            _ => failure,
        })
    }
}

/// Makes a new observation of the cluster for this step. Tries again after errors that may pass.
pub(super) async fn observed(run: &mut Run, step: Step) -> Result<Arc<View>, Failure> {
    let mut backoff = Backoff::new(step, run.plan.limits.timeouts.discover);
    loop {
        match run.observe().await {
            Ok(view) => return Ok(view),
            Err(error) => backoff.wait_out(run, "cannot read the cluster", &error).await?,
        }
    }
}
