//! What a step is, and the one loop that runs steps and reports them.

use async_trait::async_trait;
use tokio::time::Instant;

use super::run::Run;
use crate::Failure;
use crate::event::EventKind;
use crate::message::Message;
use crate::terms::Step;

/// Why an undo failed. The operator must act then.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct UndoError {
    /// What went wrong, in one sentence.
    pub(super) error: Message,
    /// What the operator must do.
    pub(super) remedy: Message,
}

/// The work of a step. It checks the current state first, so that a second call changes nothing
/// more.
#[async_trait]
pub(super) trait Action: Sync {
    /// Returns the step's name.
    fn name(&self) -> Step;

    /// Whether this run needs this step.
    fn is_wanted(&self, _run: &Run) -> bool {
        true
    }

    /// Runs the step. Returns a summary of the result.
    async fn run(&self, run: &mut Run) -> Result<String, Failure>;
}

/// A step that can be undone, any number of times.
#[async_trait]
pub(super) trait Reversible: Action {
    /// Whether this run may have changed something in this step, so that its undo is announced.
    fn has_begun(&self, run: &Run) -> bool {
        run.journal.state().before.is_some()
    }

    /// Undoes what this run has done in this step. Returns a summary, or `None` if there was nothing to undo.
    async fn undo(&self, run: &mut Run) -> Result<Option<String>, UndoError>;
}

/// Runs the steps that the run needs, until one fails.
pub(super) async fn run_steps(run: &mut Run, steps: &[&dyn Action]) -> Result<(), Failure> {
    for step in steps {
        if !step.is_wanted(run) {
            continue;
        }
        let began = begin(run, step.name());
        match step.run(run).await {
            Ok(summary) => finish(run, step.name(), began, summary),
            Err(failure) => {
                run.emit(EventKind::StepFailed { step: step.name(), error: failure.message.clone() });
                return Err(failure);
            }
        }
    }
    Ok(())
}

/// Undoes a step, and reports that.
pub(super) async fn undo_step(run: &mut Run, step: &dyn Reversible) -> Result<(), UndoError> {
    let name = step.name();
    if step.has_begun(run) {
        run.emit(EventKind::Undoing { step: name });
    }
    match step.undo(run).await {
        Ok(None) => Ok(()),
        Ok(Some(summary)) => {
            run.emit(EventKind::Undone { step: name, summary: summary.into() });
            Ok(())
        }
        Err(error) => {
            run.emit(EventKind::UndoFailed { step: name, error: error.error.clone(), remedy: error.remedy.clone() });
            Err(error)
        }
    }
}

/// Reports that a step begins.
pub(super) fn begin(run: &mut Run, step: Step) -> Instant {
    run.emit(EventKind::StepStarted { step });
    Instant::now()
}

/// Reports what a step has done.
pub(super) fn finish(run: &mut Run, step: Step, began: Instant, summary: String) {
    run.emit(EventKind::StepFinished { step, duration: began.elapsed(), summary: summary.into() });
}
