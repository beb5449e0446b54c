//! The events that every run has: its start, its steps and its end.
//!
//! [`EventKind`] has no words for `init` and `recover`. So those commands emit milestones, and
//! the record and the spans of every run are made from milestones.

use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;

use crate::event::{EventKind, millis};
use crate::{Problem, clock};

/// An [`EventKind`] of the same name and with the same JSON, but with any word for the operation, the step and the outcome.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "camelCase")]
#[expect(missing_docs, reason = "EventKind has them")]
pub enum Milestone {
    RunStarted {
        run: String,
        operation: &'static str,
        member: String,
    },
    StepStarted {
        step: &'static str,
    },
    StepFinished {
        step: &'static str,
        duration: Duration,
        summary: String,
    },
    StepFailed {
        step: &'static str,
        error: String,
    },
    /// A finding of runner itself, whose code is the operation.
    Warning {
        message: String,
    },
    RunFinished {
        outcome: &'static str,
        exit_status: u8,
        message: String,
        hints: Vec<String>,
        #[serde(serialize_with = "millis", rename = "durationMs")]
        duration: Duration,
    },
}

/// The milestones that a command has emitted.
#[derive(Clone, Debug)]
pub struct Milestones {
    /// The run's id.
    pub run: String,
    /// Each one with its time, the oldest first.
    pub list: Vec<(Timestamp, Milestone)>,
    /// The step that is under way, with its start and its summary.
    step: Option<(&'static str, Timestamp, String)>,
}

impl Milestone {
    /// Returns `None` for an event that is no milestone.
    pub fn of(event: &EventKind) -> Option<Self> {
        Some(match event.clone() {
            EventKind::RunStarted { run, operation, member } => {
                Self::RunStarted { run, operation: operation.name(), member }
            }
            EventKind::StepStarted { step } => Self::StepStarted { step: step.name() },
            EventKind::StepFinished { step, duration, summary } => {
                Self::StepFinished { step: step.name(), duration, summary }
            }
            EventKind::StepFailed { step, error } => Self::StepFailed { step: step.name(), error },
            EventKind::RunFinished { outcome, exit_status, message, hints, duration, .. } => {
                Self::RunFinished { outcome: outcome.name(), exit_status, message, hints, duration }
            }
            _ => return None,
        })
    }
}

impl Milestones {
    /// Starts a run.
    pub fn start(run: String, operation: &'static str, member: String) -> Self {
        let started = Milestone::RunStarted { run: run.clone(), operation, member };
        Self { run, list: vec![(clock::now(), started)], step: None }
    }

    /// Adds a milestone that is reached now.
    pub fn emit(&mut self, milestone: Milestone) {
        self.list.push((clock::now(), milestone));
    }

    /// Finishes the present step, and starts the next.
    pub fn start_step(&mut self, step: &'static str, summary: &str) {
        self.finish_step();
        self.emit(Milestone::StepStarted { step });
        self.step = Some((step, clock::now(), summary.to_owned()));
    }

    /// Ends the last step and the run.
    pub fn finish(&mut self, outcome: &'static str, exit_status: u8, Problem { message, hints }: Problem) {
        if exit_status == 0 {
            self.finish_step();
        } else if let Some((step, ..)) = self.step.take() {
            self.emit(Milestone::StepFailed { step, error: message.clone() });
        }
        let duration = measure_since(self.list[0].0);
        self.emit(Milestone::RunFinished { outcome, exit_status, message, hints, duration });
    }

    fn finish_step(&mut self) {
        if let Some((step, started, summary)) = self.step.take() {
            self.emit(Milestone::StepFinished { step, duration: measure_since(started), summary });
        }
    }
}

fn measure_since(start: Timestamp) -> Duration {
    clock::now().duration_since(start).unsigned_abs()
}
