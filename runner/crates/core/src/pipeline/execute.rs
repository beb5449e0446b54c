//! Begins a run, lets its workflow do the work, and closes it.

use tokio::time::Instant;

use super::describe::describe_plan;
use super::journal::{Journal, Record};
use super::outcome::Conclusion;
use super::plan::workflow::Workflow;
use super::run::{Interrupt, Run, journal_failure};
use super::step::{begin, finish};
use super::workflows::{Ending, describe_end, join, promote, remove};
use super::{JoinPlan, Services, history, steps, summary};
use crate::event::{Event, EventKind};
use crate::printed_command::render_plainly;
use crate::terms::{RunKind, Step};

/// What a run is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Start a new run.
    Join,
    /// Continue the run in the journal to its end, or its undo if that had begun.
    Resume,
    /// Undo the run in the journal.
    Rollback,
}

/// Executes a run and returns how it ended. `setup` is kept in the journal for the command's own use. `started` is when the command
/// began to prepare the run.
///
/// The journal must be empty for [`Operation::Join`], and hold an unfinished run for the others. A
/// promotion or a removal has nothing to undo: resuming repeats it, and a rollback only closes it.
pub async fn execute(
    started: Instant,
    operation: Operation,
    plan: JoinPlan,
    setup: serde_json::Value,
    services: Services,
    journal: Journal,
    interrupt: Interrupt,
) -> Conclusion {
    Box::pin(execute_workflow(started, operation, plan, setup, services, journal, interrupt)).await
}

async fn execute_workflow(
    started: Instant,
    operation: Operation,
    plan: JoinPlan,
    setup: serde_json::Value,
    services: Services,
    mut journal: Journal,
    interrupt: Interrupt,
) -> Conclusion {
    let workflow = match Workflow::parse(&plan) {
        Ok(workflow) => workflow,
        Err(failure) => return failure.conclude(),
    };
    let begun = match operation {
        Operation::Join => journal.write(Record::Begun { plan: Box::new(plan.clone()), setup }),
        Operation::Resume | Operation::Rollback => Ok(()),
    };

    let mut run = Run::new(plan, workflow.clone(), services, journal, interrupt.undo.clone());
    run.started = started;
    // An earlier process of this run may have left its place in the lock's queue.
    run.queued = operation != Operation::Join;
    run.is_resumed = operation == Operation::Resume;
    let kind = match (operation, &workflow) {
        (Operation::Join, Workflow::Join { .. }) => RunKind::Join,
        (Operation::Join, Workflow::Promote { .. }) => RunKind::Promote,
        (Operation::Join, Workflow::Remove { .. }) => RunKind::Remove,
        (Operation::Resume, _) => RunKind::Resume,
        (Operation::Rollback, _) => RunKind::Rollback,
    };
    run.emit(EventKind::RunStarted { run: run.plan.run.clone(), operation: kind, member: run.plan.name.clone() });
    describe_plan(&mut run);

    let ending = match (begun, workflow, operation) {
        (Err(error), ..) => Ending::without_change(journal_failure(&error)),
        (Ok(()), Workflow::Join { role, .. }, Operation::Join) => join::start(&mut run, role, &interrupt).await,
        (Ok(()), Workflow::Join { role, .. }, Operation::Resume) => join::resume(&mut run, role, &interrupt).await,
        (Ok(()), Workflow::Join { role, .. }, Operation::Rollback) => join::roll_back(&mut run, role, &interrupt).await,
        (Ok(()), _, Operation::Rollback) => Ending::without_undo(&mut run).await,
        (Ok(()), Workflow::Promote { initiator, .. }, _) => promote::run(&mut run, initiator, &interrupt).await,
        (Ok(()), Workflow::Remove { member, condition }, _) => remove::run(&mut run, &member, condition, &interrupt).await,
    };
    close(run, ending, &interrupt).await
}

/// Writes the end to the journal, and tells everybody.
async fn close(mut run: Run, ending: Ending, interrupt: &Interrupt) -> Conclusion {
    let has_entry = history::is_due(&run);
    let members = interrupt.leave.run_until_cancelled(summary::read_members(&run)).await.flatten();
    // Before the journal ends, so that a resumed run completes the entry of one that is killed here.
    if has_entry {
        Box::pin(history::complete(&mut run, &ending, members.clone(), interrupt)).await;
    }

    let Ending { conclusion, is_changed, stays_open } = ending;
    if !stays_open && let Err(failure) = run.record(Record::Finished { outcome: conclusion.outcome }) {
        tracing::warn!("{}", render_plainly(&failure.message));
    }

    let mut finished = Event::now(describe_end(&run, &conclusion, is_changed));
    let began = begin(&mut run, Step::Announce);
    if !run.checks.is_redundant {
        steps::announce(&mut run, &finished).await;
    }
    finish(&mut run, Step::Announce, began, String::new());
    if let EventKind::RunFinished { details, .. } = &mut finished.kind {
        details.summary = Some(Box::new(summary::build(&run, members.map(|(_, list)| list))));
    }
    run.services.sink.emit(finished);
    conclusion
}
