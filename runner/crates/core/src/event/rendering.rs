//! Turns the messages of events into text.

use std::sync::Arc;

use super::{Event, EventKind, EventSink};
use crate::message::{Message, Renderer};

/// Renders each event, and passes it on to a reader.
pub struct RenderingSink {
    renderer: Arc<dyn Renderer>,
    reader: Arc<dyn EventSink>,
}

impl RenderingSink {
    /// Puts the renderer in front of the reader.
    pub fn new(renderer: Arc<dyn Renderer>, reader: Arc<dyn EventSink>) -> Self {
        Self { renderer, reader }
    }
}

impl EventSink<Message> for RenderingSink {
    fn emit(&self, event: Event<Message>) {
        self.reader.emit(event.render(&*self.renderer));
    }
}

impl Event<Message> {
    /// Returns the event as this renderer's reader gets it.
    pub fn render(self, renderer: &dyn Renderer) -> Event {
        Event { at: self.at, kind: self.kind.render(renderer) }
    }
}

impl EventKind<Message> {
    /// See [`Event::render`].
    pub fn render(self, renderer: &dyn Renderer) -> EventKind {
        let render = |message: Message| renderer.render(&message);
        match self {
            Self::RunStarted { run, operation, member } => EventKind::RunStarted { run, operation, member },
            Self::PluginCompiling { plugin, bytes } => EventKind::PluginCompiling { plugin, bytes },
            Self::PluginLoaded { plugin, roles, digest, notes } => EventKind::PluginLoaded { plugin, roles, digest, notes },
            Self::PluginLog { plugin, level, message } => EventKind::PluginLog { plugin, level, message },
            Self::PluginVerdict { plugin, verdict, would, reason, usage } => {
                EventKind::PluginVerdict { plugin, verdict, would, reason, usage }
            }
            Self::StepStarted { step } => EventKind::StepStarted { step },
            Self::StepFinished { step, duration, summary } => {
                EventKind::StepFinished { step, duration, summary: render(summary) }
            }
            Self::StepFailed { step, error } => EventKind::StepFailed { step, error: render(error) },
            Self::Finding { source, severity, code, message, remedy, member, waived, monitored } => {
                let (message, remedy) = (render(message), remedy.map(render));
                EventKind::Finding { source, severity, code, message, remedy, member, waived, monitored }
            }
            Self::Waiting { step, reason, left } => EventKind::Waiting { step, reason: render(reason), left },
            Self::Forecast(forecast) => EventKind::Forecast(forecast.render(renderer)),
            Self::MemberAdded { id } => EventKind::MemberAdded { id },
            Self::SyncProgress(progress) => EventKind::SyncProgress(progress),
            Self::Undoing { step } => EventKind::Undoing { step },
            Self::Undone { step, summary } => EventKind::Undone { step, summary: render(summary) },
            Self::UndoFailed { step, error, remedy } => {
                EventKind::UndoFailed { step, error: render(error), remedy: render(remedy) }
            }
            Self::RunFinished { outcome, exit_status, message, hints, duration, details } => {
                let (message, hints) = (render(message), renderer.render_all(&hints));
                EventKind::RunFinished { outcome, exit_status, message, hints, duration, details }
            }
        }
    }
}
