//! The step lock: lets only one run join at a time. etcd itself allows only one learner; the queue makes the wait for
//! that visible and orderly.

use async_trait::async_trait;

use super::check;
use crate::cluster::Class;
use crate::message::Message;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::run::Run;
use crate::pipeline::step::{Action, Reversible, UndoError};
use crate::terms::{Outcome, Step};
use crate::{Failure, message};

/// Takes the join lock, after a wait in its queue if necessary. The undo releases it.
pub(in crate::pipeline) struct Lock;

#[async_trait]
impl Action for Lock {
    fn name(&self) -> Step {
        Step::Lock
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        if run.checks.is_redundant && run.workflow.is_join_as(JoinRole::Voter) {
            return Ok("not needed".to_owned());
        }
        let waited = acquire(run, self.name()).await?;
        // Another run may have come and gone since the checks.
        if waited || run.member_list().await.ok() != run.checks.members {
            check::again(run).await?;
        }
        Ok(if waited { "taken after a wait" } else { "taken" }.to_owned())
    }
}

#[async_trait]
impl Reversible for Lock {
    /// A release is no part of the undo that the operator sees: every run ends with one.
    fn has_begun(&self, _run: &Run) -> bool {
        false
    }

    async fn undo(&self, run: &mut Run) -> Result<Option<String>, UndoError> {
        release(run).await.map(|()| None)
    }
}

/// Waits until this run holds the lock. Returns whether another run was ahead of it.
pub(super) async fn acquire(run: &mut Run, step: Step) -> Result<bool, Failure> {
    let mut backoff = Backoff::new(step, run.plan.limits.timeouts.lock);
    let mut troubled = Backoff::new(step, run.plan.limits.timeouts.add);
    let mut waited = false;
    run.queued = true;
    // Whoever has held the lock meanwhile has closed this run's entry.
    run.history.opened_for = None;
    loop {
        run.check_interrupt()?;
        let tried = match run.leader().await {
            Ok(endpoint) => run.services.lock.try_acquire(&endpoint).await,
            Err(error) => Err(error),
        };
        match run.noted(tried) {
            Ok(None) => return Ok(waited),
            Ok(Some(queue)) => {
                waited = true;
                // The time limit for errors starts anew with every answer, because the wait in the queue may take far
                // longer.
                troubled.renew();
                let others =
                    if queue.before == 1 { String::new() } else { format!(", {} ahead in the queue", queue.before) };
                let text = format!("{} is joining (run {}{others})", queue.node, queue.run);
                backoff.wait(run, &text).await.map_err(|f| {
                    f.hint(format!("it has held the join lock for {}", humantime::format_duration(round(queue.age))))
                })?;
            }
            Err(error) => troubled.wait_out(run, "cannot take the join lock", &error).await?,
        }
    }
}

/// Makes sure, right before a change, that this run still holds the lock. Returns whether another run was ahead of it
/// or may have been: the cluster may then differ from the one that was checked.
pub(in crate::pipeline) async fn ensure_held(run: &mut Run, step: Step) -> Result<bool, Failure> {
    let mut backoff = Backoff::new(step, run.plan.limits.timeouts.add);
    loop {
        run.check_interrupt()?;
        let held = match run.leader().await {
            Ok(endpoint) => run.services.lock.held(&endpoint).await,
            Err(error) => Err(error),
        };
        match run.noted(held) {
            Ok(true) => return Ok(false),
            // The lease has ended, so another run may have held the lock meanwhile.
            Ok(false) => return acquire(run, step).await.map(|_| true),
            Err(error) => backoff.wait_out(run, "cannot tell whether the join lock is still held", &error).await?,
        }
    }
}

/// Lets the next run in the queue go first, if there is one, and queues again. Returns whether it did. For a run that
/// holds the lock but cannot use it because of another learner: the run of that learner may be waiting for the lock.
pub(super) async fn give_way(run: &mut Run, step: Step) -> Result<bool, Failure> {
    let waited_for = match run.leader().await {
        Ok(endpoint) => run.services.lock.waited_for(&endpoint).await,
        Err(error) => Err(error),
    };
    if !matches!(run.noted(waited_for), Ok(true)) {
        return Ok(false);
    }
    release(run).await.map_err(|error| Failure::new(Outcome::Unreachable, error.error))?;
    acquire(run, step).await?;
    Ok(true)
}

/// Releases the lock. If the cluster cannot be reached, the lock expires by itself. Sends no request if this run never
/// asked for the lock.
pub(in crate::pipeline) async fn release(run: &mut Run) -> Result<(), UndoError> {
    if !run.queued {
        return Ok(());
    }
    let mut backoff = Backoff::new(Step::Lock, run.plan.limits.timeouts.undo);
    loop {
        let released = match run.leader().await {
            Ok(endpoint) => run.services.lock.release(&endpoint).await,
            Err(error) => Err(error),
        };
        match run.noted(released) {
            Ok(()) => return Ok(()),
            Err(error) if error.class() == Class::Fatal => return Err(undo_error(error.to_string())),
            Err(error) => backoff.wait(run, &error.to_string()).await.map_err(|f| undo_error(&f.message))?,
        }
    }
}

fn undo_error(error: impl Into<Message>) -> UndoError {
    let error = error.into();
    UndoError {
        error: message!("the join lock could not be released: {}", error),
        remedy: "do nothing: its lease expires by itself within seconds".into(),
    }
}

fn round(age: std::time::Duration) -> std::time::Duration {
    std::time::Duration::from_secs(age.as_secs())
}
