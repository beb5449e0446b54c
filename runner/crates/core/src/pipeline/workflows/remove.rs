//! A removal: `discover → check → (backup) → remove`. There is nothing to undo or to resume, as the
//! change is a single request.

use super::ending::Ending;
use crate::Failure;
use crate::pipeline::plan::workflow::Removal;
use crate::pipeline::run::Run;
use crate::pipeline::step::{Action, run_steps};
use crate::pipeline::{Interrupt, steps};
use crate::terms::Outcome;

/// Removes the member if the condition still holds.
pub(in crate::pipeline) async fn run(run: &mut Run, removal: &Removal, interrupt: &Interrupt) -> Ending {
    let (member, condition) = (&removal.member, removal.condition);
    let steps: [&dyn Action; 4] = [
        &steps::Discover,
        &steps::CheckRemoval(member),
        &steps::BackupBefore::Removal,
        &steps::Remove { member, condition, interrupt },
    ];
    let result = run_steps(run, &steps).await;
    // The notifiers hear of an interrupted run, too.
    run.cancel = interrupt.leave.clone();

    match result {
        Ok(()) => Ending::succeed(run, Outcome::Removed, format!("{} is no longer a member", run.plan.name), Some(member)),
        Err(failure) if failure == Failure::interrupted() => Ending::without_change(failure),
        Err(failure) => {
            let is_stuck = failure.outcome == Outcome::Stuck;
            Ending { conclusion: failure.conclude(), is_changed: is_stuck, stays_open: false }
        }
    }
}
