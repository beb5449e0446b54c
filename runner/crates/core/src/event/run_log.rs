//! Collects the events of a command that does not go through the pipeline: `init`, `recover` and a change of policies.

use std::time::Duration;

use jiff::Timestamp;

use crate::event::{EndDetails, Event, EventKind, describe_warning};
use crate::message::{Message, Renderer};
use crate::terms::{Outcome, RunKind, Step};
use crate::{Problem, clock};

/// The events of one run. Its record, its spans and its notification are made from them.
#[derive(Clone, Debug)]
pub struct RunLog {
    /// The run's id.
    pub run: String,
    /// The oldest first.
    events: Vec<Event<Message>>,
    operation: RunKind,
    open_step: Option<OpenStep>,
}

#[derive(Clone, Debug)]
struct OpenStep {
    step: Step,
    started: Timestamp,
    summary: Message,
}

impl RunLog {
    /// Starts a run.
    pub fn start(run: String, operation: RunKind, member: String) -> Self {
        let started = EventKind::RunStarted { run: run.clone(), operation, member };
        Self { run, events: vec![Event::now(started)], operation, open_step: None }
    }

    /// Finishes the present step, and starts the next.
    pub fn start_step(&mut self, step: Step, summary: impl Into<Message>) {
        self.finish_step();
        self.emit(EventKind::StepStarted { step });
        self.open_step = Some(OpenStep { step, started: clock::now(), summary: summary.into() });
    }

    /// Adds a warning, whose code is the operation.
    pub fn warn(&mut self, message: impl Into<Message>) {
        self.emit(describe_warning(self.operation.name(), message.into()));
    }

    /// Ends the last step and the run.
    pub fn finish(&mut self, outcome: Outcome, exit_status: u8, Problem { message, hints }: Problem, is_changed: bool) {
        if exit_status == 0 {
            self.finish_step();
        } else if let Some(OpenStep { step, .. }) = self.open_step.take() {
            self.emit(EventKind::StepFailed { step, error: message.clone() });
        }
        let duration = measure_since(self.events[0].at);
        let details = EndDetails { changed: is_changed, ..EndDetails::default() };
        self.emit(EventKind::RunFinished { outcome, exit_status, message, hints, duration, details });
    }

    /// Returns all events, the oldest first.
    pub fn render(&self, renderer: &dyn Renderer) -> Vec<Event> {
        self.events.iter().cloned().map(|event| event.render(renderer)).collect()
    }

    /// Returns the start and the end of the run, which is all that notifiers learn of it.
    pub fn render_ends(&self, renderer: &dyn Renderer) -> Vec<Event> {
        let ends = self.events.first().into_iter().chain(self.events.last());
        ends.cloned().map(|event| event.render(renderer)).collect()
    }

    fn finish_step(&mut self) {
        if let Some(OpenStep { step, started, summary }) = self.open_step.take() {
            self.emit(EventKind::StepFinished { step, duration: measure_since(started), summary });
        }
    }

    fn emit(&mut self, kind: EventKind<Message>) {
        self.events.push(Event::now(kind));
    }
}

fn measure_since(start: Timestamp) -> Duration {
    clock::now().duration_since(start).unsigned_abs()
}
