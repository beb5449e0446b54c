//! What follows the promotion, in a join and in a promotion alike. Nothing here can be undone.

use super::ending::Ending;
use crate::Failure;
use crate::pipeline::run::{Run, journal_failure};
use crate::pipeline::step::{run_steps, undo_step};
use crate::pipeline::steps;
use crate::terms::Outcome;

/// How far a run has come after its promotion.
pub(super) enum Settled {
    Done,
    /// The member that it replaces stays for now, as the operator has asked.
    Paused,
}

/// Verifies the new voter, removes the working member that it replaces, and releases the lock.
pub(super) async fn settle(run: &mut Run) -> Result<Settled, Failure> {
    let result = verify_and_replace(run).await;
    // The lock is held until the end, so that the next join begins with a cluster that has settled.
    let _ = undo_step(run, &steps::Lock).await;
    result
}

async fn verify_and_replace(run: &mut Run) -> Result<Settled, Failure> {
    run_steps(run, &[&steps::Verify]).await?;
    steps::joined(run).await;
    let Some(old) = run.leaves_last().cloned() else { return Ok(Settled::Done) };
    run_steps(run, &[&steps::ProveNode(&old)]).await?;

    let has_left = run.view.as_ref().is_some_and(|view| view.get(old.id).is_none());
    if run.pauses() && !has_left {
        run.journal.write_pause().map_err(|error| journal_failure(&error).with_outcome(Outcome::Stuck))?;
        return Ok(Settled::Paused);
    }
    run_steps(run, &[&steps::ReplaceLast(old)]).await?;
    Ok(Settled::Done)
}

/// Ends a run whose member is a verified voter.
pub(super) fn succeed(run: &Run) -> Ending {
    let name = &run.plan.name;
    let (message, departed) = match run.workflow.leaving_member() {
        Some(old) if run.journal.state().replace_given_up => {
            (format!("{name} is a voter, and {} stays a member", old.label()), None)
        }
        Some(old) => (format!("{name} is a voter in the place of {}", old.label()), Some(old)),
        None => (format!("{name} is a voter"), None),
    };
    Ending::succeed(run, Outcome::Joined, message, departed)
}
