//! The readers of a run's events: the terminal or a log, JSON for machines, and the run's record.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::event::{EndDetails, Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::terms::{Outcome, Severity};
use runner_core::{Finding, message};
use runner_report::{Background, Fanout, Json, RunRecord};

use super::failure::FailureObserver;
use crate::cli::invocation::context::{Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::renderer::CommandRenderer;

/// How long a stuck reader may delay the end of the command.
const PATIENCE: Duration = Duration::from_secs(2);

/// Holds events back until the run has started. Plugins are loaded earlier, and may log before the run's first event.
struct StartFirst {
    readers: Arc<dyn EventSink<Message>>,
    /// The events that came too early, or `None` once the run has started.
    early: Mutex<Option<Vec<Event<Message>>>>,
    warnings: Arc<AtomicUsize>,
}

/// The readers of one run.
pub(crate) struct Readers {
    /// The sink that receives the run's events.
    pub(crate) sink: Arc<dyn EventSink<Message>>,
    /// How many warnings were shown since the previous run.
    pub(crate) warnings: Arc<AtomicUsize>,
    record: Arc<RunRecord>,
    background: Arc<Background>,
}

impl Readers {
    /// Creates the readers that the command line asks for.
    pub(crate) fn new(context: &Context, renderer: &CommandRenderer) -> Self {
        let background = Arc::new(match context.global.output {
            Output::Json => Background::spawn(Json::stdout().of_cluster(context.printer.cluster)),
            Output::Text => Background::for_people(&context.printer, context.global.verbose > 0),
        });
        let record = Arc::new(RunRecord::new());
        let sink = Fanout(vec![background.clone() as Arc<dyn EventSink>, record.clone()]);
        let exporters = Fanout(context.telemetry.create_sinks(&context.defaults.distribution, context.printer).collect());
        let (here, outside) = (renderer.before(Arc::new(sink)), renderer.for_outside().before(Arc::new(exporters)));
        let both = Arc::new(Fanout(vec![here, outside]));
        let readers = Arc::new(FailureObserver::new(renderer.clone(), Arc::clone(&context.tally), both));
        let warnings = Arc::new(AtomicUsize::new(context.tally.early_warnings.swap(0, Ordering::Relaxed)));
        let sink = Arc::new(StartFirst { readers, early: Mutex::new(Some(Vec::new())), warnings: Arc::clone(&warnings) });
        Self { sink, warnings, record, background }
    }

    /// Waits until everything is shown.
    pub(crate) fn flush(&self) {
        self.background.flush(PATIENCE);
    }

    /// Waits until everything is shown, and writes the run's record.
    pub(crate) fn close(&self, record: &Path) -> std::io::Result<()> {
        self.flush();
        self.record.write(record)
    }
}

/// Reports the success of a command that needed no run. In JSON it ends like one.
pub(crate) fn print_result(outcome: Outcome, message: impl Into<Message>, is_changed: bool, context: &Context) {
    let message = context.render(&message.into());
    context.printer.say(&context.printer.stderr.style.clean(&message));
    context.tally.is_changed.fetch_or(is_changed, Ordering::Relaxed);
    if context.global.output == Output::Json {
        Json::stdout().emit(Event::now(EventKind::RunFinished {
            outcome,
            exit_status: 0,
            message,
            hints: Vec::new(),
            duration: Duration::ZERO,
            details: EndDetails { changed: is_changed, ..EndDetails::default() },
        }));
    }
}

/// Reports a dry run of a command whose JSON is one document.
pub(crate) fn print_dry_run(message: &str, context: &Context) -> ExitStatus {
    context.printer.say(message);
    if context.global.output == Output::Json {
        let document = serde_json::json!({ "outcome": Outcome::Accepted, "message": message, "changed": false });
        let _ = context.printer.data(&document.to_string());
    }
    ExitStatus::Success
}

/// Reports findings that belong to no run. In JSON they are the same events as a run's.
pub(crate) fn print_findings(findings: &[Finding], context: &Context) {
    for finding in findings {
        if context.global.output == Output::Text {
            let said = Message::join([&finding.message].into_iter().chain(&finding.remedy), "; ");
            context.print_warning(message!("{} [{}]", said, finding.code));
        } else {
            Json::stdout().emit(Event::now(finding.to_event().render(&context.renderer)));
        }
    }
}

impl EventSink<Message> for StartFirst {
    fn emit(&self, event: Event<Message>) {
        if matches!(event.kind, EventKind::Finding { severity: Severity::Warning, waived: None, monitored: false, .. }) {
            self.warnings.fetch_add(1, Ordering::Relaxed);
        }
        // The lock is held while events are passed on, so that no event overtakes the early ones. Readers do not block.
        let mut early = self.early.lock();
        let starts = matches!(event.kind, EventKind::RunStarted { .. });
        match early.as_mut() {
            Some(early) if !starts => early.push(event),
            _ => {
                self.readers.emit(event);
                early.take().into_iter().flatten().for_each(|event| self.readers.emit(event));
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use runner_core::terms::{LogLevel, RunKind};
    use runner_report::Buffer;

    use super::*;

    #[test]
    fn the_run_starts_before_its_plugins_are_loaded() {
        let buffer = Arc::new(Buffer::default());
        let sink = StartFirst {
            readers: CommandRenderer::default().before(buffer.clone()),
            early: Mutex::new(Some(Vec::new())),
            warnings: Arc::default(),
        };
        let log = |message: &str| EventKind::PluginLog {
            plugin: "p".to_owned(),
            level: LogLevel::Info,
            message: message.to_owned(),
        };
        sink.emit(Event::now(log("early")));
        sink.emit(Event::now(EventKind::RunStarted {
            run: "r".to_owned(),
            operation: RunKind::Join,
            member: "cp-2".to_owned(),
        }));
        sink.emit(Event::now(log("later")));
        let names: Vec<String> = buffer.events().iter().map(Event::name).collect();
        assert_eq!(names, ["run-started", "plugin-log", "plugin-log"]);
    }
}
