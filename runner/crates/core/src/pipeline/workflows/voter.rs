//! What follows the promotion, in a join and in a promotion alike. Nothing here can be undone.

use super::ending::Ending;
use crate::pipeline::run::Run;
use crate::pipeline::seed::removal::tidy;
use crate::pipeline::step::{run_steps, undo_step};
use crate::pipeline::{Failure, steps};
use crate::terms::Outcome;

/// Verifies the new voter, removes the working member that it replaces, and releases the lock.
pub(super) async fn settle(run: &mut Run) -> Result<(), Failure> {
    tidy(run).await;
    let result = verify_and_replace(run).await;
    // The lock is held until the end, so that the next join begins with a cluster that has settled.
    let _ = undo_step(run, &steps::Lock).await;
    result
}

async fn verify_and_replace(run: &mut Run) -> Result<(), Failure> {
    run_steps(run, &[&steps::Verify]).await?;
    steps::joined(run).await;
    match run.leaves_last().cloned() {
        Some(old) => run_steps(run, &[&steps::ReplaceLast(old)]).await,
        None => Ok(()),
    }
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
