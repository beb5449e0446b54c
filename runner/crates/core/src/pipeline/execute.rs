//! Begins a run, lets its workflow do the work, and closes it.

use std::sync::Arc;

use serde_json::Value;
use tokio::time::Instant;

use super::describe::describe_plan;
use super::journal::{Beginning, Journal, Record};
use super::outcome::Conclusion;
use super::plan::workflow::{Join, Promotion, Removal, Workflow};
use super::run::{Interrupt, Run, journal_failure};
use super::step::{begin, finish};
use super::workflows::{Ending, Trial, check, describe_end, join, promote, remove};
use super::{RunPlan, Services, history, steps, summary};
use crate::event::{Event, EventKind};
use crate::ports::Launcher;
use crate::terms::{RunKind, Step};

/// What a process does with a join.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Start a new join.
    Join,
    /// Continue the join in the journal to its end, or its undo if that had begun.
    Resume,
    /// Undo the join in the journal.
    Rollback,
}

/// What every run needs. Each method executes one operation, and returns how it ended.
pub struct Pipeline {
    /// The member, the endpoints and the limits.
    pub plan: RunPlan,
    /// The cluster, the policy and the receiver of the events.
    pub services: Services,
    /// The operator's signals.
    pub interrupt: Interrupt,
    /// When the command began to prepare the run.
    pub started: Instant,
}

impl Pipeline {
    /// Adds this node's member. The journal must be empty for [`Operation::Join`], and hold an unfinished run for the other
    /// operations. A new journal keeps `setup` for the command's own use.
    pub async fn join(
        self,
        operation: Operation,
        join: Join,
        launcher: Arc<dyn Launcher>,
        mut journal: Journal,
        setup: Value,
    ) -> Conclusion {
        let mut begun = Ok(());
        if operation == Operation::Join {
            let beginning = Beginning { plan: self.plan.clone(), join: join.clone(), setup };
            begun = journal.write(Record::Begun(Box::new(beginning)));
        }

        let role = join.role;
        let (mut run, interrupt) = self.open(Workflow::Join(join), Some(Arc::clone(&launcher)), journal);
        // An earlier process of this run may have left its place in the lock's queue.
        run.queued = operation != Operation::Join;
        run.is_resumed = operation == Operation::Resume;
        let kind = match operation {
            Operation::Join => RunKind::Join,
            Operation::Resume => RunKind::Resume,
            Operation::Rollback => RunKind::Rollback,
        };
        report_start(&mut run, kind);

        let ending = match begun {
            Ok(()) => Box::pin(join::run(&mut run, operation, role, &*launcher, &interrupt)).await,
            Err(error) => Ending::without_change(journal_failure(&error)),
        };
        Box::pin(close(run, ending, &interrupt)).await
    }

    /// Gives a vote to a learner that runs already. A promotion keeps no journal, because it can be repeated.
    pub async fn promote(self, promotion: Promotion) -> Conclusion {
        let (mut run, interrupt) = self.open(Workflow::Promote(promotion.clone()), None, Journal::transient());
        report_start(&mut run, RunKind::Promote);
        let ending = Box::pin(promote::run(&mut run, promotion, &interrupt)).await;
        Box::pin(close(run, ending, &interrupt)).await
    }

    /// Removes a member. A removal keeps no journal, because the change is a single request.
    pub async fn remove(self, removal: Removal) -> Conclusion {
        let (mut run, interrupt) = self.open(Workflow::Remove(removal.clone()), None, Journal::transient());
        report_start(&mut run, RunKind::Remove);
        let ending = Box::pin(remove::run(&mut run, &removal, &interrupt)).await;
        Box::pin(close(run, ending, &interrupt)).await
    }

    /// Runs only the checks and the policy. Changes nothing, and calls no notifier. With a launcher, it also checks this node.
    pub async fn check(self, trial: Trial, launcher: Option<Arc<dyn Launcher>>) -> Conclusion {
        let (mut run, _) = self.open(trial.to_workflow(), launcher, Journal::transient());
        run.checks.is_dry_run = true;
        run.checks.is_for_worker = trial == Trial::Worker;
        report_start(&mut run, RunKind::Check);
        Box::pin(check::run(&mut run, &trial)).await
    }

    fn open(self, workflow: Workflow, launcher: Option<Arc<dyn Launcher>>, journal: Journal) -> (Run, Interrupt) {
        let Self { plan, services, interrupt, started } = self;
        let mut run = Run::new(plan, workflow, services, launcher, journal, interrupt.undo.clone());
        run.started = started;
        (run, interrupt)
    }
}

fn report_start(run: &mut Run, operation: RunKind) {
    run.emit(EventKind::RunStarted { run: run.plan.run.clone(), operation, member: run.plan.name.clone() });
    describe_plan(run);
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
        tracing::warn!("{}", failure.message.quote());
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
