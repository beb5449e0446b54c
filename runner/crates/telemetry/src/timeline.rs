//! Reads a run's events as steps and plugin calls, each with its beginning and its end.

use std::time::{Duration, SystemTime};

use jiff::Timestamp;
use parking_lot::Mutex;
use runner_core::event::{Event, EventKind, EventSink, Usage};
use runner_core::terms::VerdictKind;

/// Receives the parts of one run. Steps do not overlap, and every step that begins also ends.
pub(crate) trait Observer: Send {
    fn begin_run(&mut self, _id: String, _operation: &'static str, _member: String, _at: SystemTime) {}

    fn begin_step(&mut self, _name: &str, _at: SystemTime) {}

    fn end_step(&mut self, step: &EndedStep);

    fn end_call(&mut self, call: &PluginCall);

    fn end_run(&mut self, _outcome: &'static str, _exit_status: u8, _at: SystemTime) {}
}

/// A step, or the undo of one.
pub(crate) struct EndedStep {
    /// `sync`, or `undo-add-learner`.
    pub(crate) name: String,
    pub(crate) at: SystemTime,
    pub(crate) duration: Duration,
    pub(crate) has_failed: bool,
}

pub(crate) struct PluginCall {
    pub(crate) plugin: String,
    pub(crate) verdict: VerdictKind,
    /// What the verdict would have been if the plugin were not in monitor mode.
    pub(crate) would: Option<VerdictKind>,
    /// When the run took the answer.
    pub(crate) at: SystemTime,
    pub(crate) usage: Usage,
}

/// The reader of a run's events that feeds an [`Observer`].
pub(crate) struct Timeline<O>(Mutex<State<O>>);

struct State<O> {
    observer: O,
    step: Option<OpenStep>,
    /// The time of the latest event. That of the run's end is taken before the notifiers are told.
    latest: SystemTime,
}

struct OpenStep {
    name: String,
    began: SystemTime,
    is_undo: bool,
}

impl<O> Timeline<O> {
    pub(crate) fn new(observer: O) -> Self {
        Self(Mutex::new(State { observer, step: None, latest: SystemTime::UNIX_EPOCH }))
    }
}

impl<O: Observer> EventSink for Timeline<O> {
    fn emit(&self, event: Event) {
        self.0.lock().take(event);
    }
}

impl<O: Observer> State<O> {
    fn advance_to(&mut self, at: Timestamp) {
        self.latest = self.latest.max(at.try_into().unwrap_or(self.latest));
    }

    fn take(&mut self, event: Event) {
        self.advance_to(event.at);
        match event.kind {
            EventKind::RunStarted { run, operation, member } => {
                self.observer.begin_run(run, operation.name(), member, self.latest);
            }
            EventKind::StepStarted { step } => self.begin_step(step.to_string(), false),
            EventKind::Undoing { step } => self.begin_step(format!("undo-{step}"), true),
            EventKind::StepFinished { .. } | EventKind::Undone { .. } => self.end_step(false),
            EventKind::StepFailed { .. } | EventKind::UndoFailed { .. } => self.end_step(true),
            EventKind::PluginVerdict { plugin, verdict, would, usage, .. } => {
                self.observer.end_call(&PluginCall { plugin, verdict, would, at: self.latest, usage });
            }
            EventKind::RunFinished { outcome, exit_status, .. } => {
                self.end_unreported_step();
                self.observer.end_run(outcome.name(), exit_status, self.latest);
            }
            _ => {}
        }
    }

    fn begin_step(&mut self, name: String, is_undo: bool) {
        self.end_unreported_step();
        self.observer.begin_step(&name, self.latest);
        self.step = Some(OpenStep { name, began: self.latest, is_undo });
    }

    /// No event ends a step that was cut short, or an undo that found nothing to do.
    fn end_unreported_step(&mut self) {
        self.end_step(self.step.as_ref().is_some_and(|step| !step.is_undo));
    }

    fn end_step(&mut self, has_failed: bool) {
        let Some(OpenStep { name, began, .. }) = self.step.take() else { return };
        let duration = self.latest.duration_since(began).unwrap_or_default();
        self.observer.end_step(&EndedStep { name, at: self.latest, duration, has_failed });
    }
}

impl PluginCall {
    /// Whether the plugin failed to answer, whatever that meant for the run.
    pub(crate) fn has_failed(&self) -> bool {
        matches!(self.would.unwrap_or(self.verdict), VerdictKind::Failed | VerdictKind::Ignored)
    }
}
