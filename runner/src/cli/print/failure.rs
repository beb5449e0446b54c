//! Prints why a command has failed: words on stderr, and with `--output json` its code and its suggested commands on stdout.

use std::ffi::OsString;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::Failure;
use runner_core::code::Code;
use runner_core::event::{EndDetails, Event, EventKind, EventSink, FailureFields};
use runner_core::message::{Message, Renderer as _};
use runner_core::terms::{Outcome, Severity};
use runner_report::printer::has_printed_data;
use runner_report::{ColorChoice, Json, Printer};
use serde_json::json;

use crate::cli::invocation::context::{Output, Tally};
use crate::cli::invocation::renderer::CommandRenderer;

/// The subcommands whose JSON is a stream of events.
const STREAMING_SUBCOMMANDS: [&str; 10] =
    ["check", "join", "kubeadm-join", "leave", "promote", "remove", "replace", "resume", "rollback", "watch"];

/// Prints the failure with which a command ends.
pub(crate) struct FailurePrinter {
    pub(crate) printer: Printer,
    pub(crate) output: Output,
    pub(crate) subcommand: String,
    pub(crate) renderer: CommandRenderer,
    pub(crate) tally: Arc<Tally>,
}

/// Gives the last event of a failed run its code and its commands.
pub(super) struct FailureObserver {
    renderer: CommandRenderer,
    tally: Arc<Tally>,
    /// A run reports a refusal as a finding, right before it ends.
    refusal: Mutex<Option<Code>>,
    inner: Arc<dyn EventSink<Message>>,
}

impl FailurePrinter {
    pub(crate) fn print(&self, error: &Failure) {
        let (headline, hints) = (self.renderer.render(&error.write_headline()), self.renderer.render_all(&error.hints));
        self.printer.print_error(&headline, &hints);
        self.print_json(error);
    }

    /// Prints nothing if the command has printed a document already, because a script reads only one.
    fn print_json(&self, error: &Failure) {
        if self.output != Output::Json || has_printed_data() {
            return;
        }
        let fields =
            FailureFields { code: error.name_code(), commands: self.renderer.list_suggested(&error.message, &error.hints) };
        let (message, hints) = (self.renderer.render(&error.message), self.renderer.render_all(&error.hints));
        let (outcome, exit_status) = (error.outcome, error.outcome.exit_status());
        if !STREAMING_SUBCOMMANDS.contains(&self.subcommand.as_str()) {
            let document = json!({
                "outcome": outcome, "exitStatus": exit_status, "code": fields.code, "message": message, "hints": hints,
                "commands": fields.commands,
            });
            let _ = self.printer.data(&document.to_string());
            return;
        }

        let changed = self.tally.is_changed.load(Ordering::Relaxed);
        let details = EndDetails { changed, failure: Some(fields), summary: None };
        let end = EventKind::RunFinished { outcome, exit_status, message, hints, duration: Duration::ZERO, details };
        Json::stdout().emit(Event::now(end));
    }
}

/// Prints the JSON for a command line that cannot be parsed, if its words ask for JSON. clap prints the text.
pub(crate) fn print_usage_json(error: &clap::Error, words: &[OsString], program: &clap::Command) {
    let words: Vec<_> = words.iter().skip(1).filter_map(|word| word.to_str()).take_while(|word| *word != "--").collect();
    let is_json = words.iter().any(|word| ["--output=json", "-o=json", "-ojson"].contains(word))
        || words.windows(2).any(|pair| matches!(pair, ["--output" | "-o", "json"]));
    if !is_json || !error.use_stderr() {
        return;
    }

    let text = error.render().to_string();
    let reason = text.split("\n\n").next().unwrap_or_default().trim_start_matches("error: ");
    let printer = FailurePrinter {
        printer: Printer::detect(ColorChoice::Never),
        output: Output::Json,
        subcommand: words.into_iter().find(|word| program.find_subcommand(word).is_some()).unwrap_or_default().to_owned(),
        renderer: CommandRenderer::default(),
        tally: Arc::default(),
    };
    printer.print_json(&Failure::bad_input(reason.split_whitespace().collect::<Vec<_>>().join(" ")));
}

impl FailureObserver {
    pub(super) fn new(renderer: CommandRenderer, tally: Arc<Tally>, inner: Arc<dyn EventSink<Message>>) -> Self {
        Self { renderer, tally, refusal: Mutex::default(), inner }
    }
}

impl EventSink<Message> for FailureObserver {
    fn emit(&self, mut event: Event<Message>) {
        match &mut event.kind {
            EventKind::Finding { source, severity: Severity::Error, code, .. } if source == "runner" => {
                *self.refusal.lock() = Code::find_refusal(code);
            }
            EventKind::RunFinished { outcome, exit_status, message, hints, details, .. } => {
                self.tally.is_changed.fetch_or(details.changed, Ordering::Relaxed);
                if *exit_status != 0 {
                    let refusal = self.refusal.lock().take().filter(|_| *outcome == Outcome::CheckRefused);
                    let code = refusal.map_or(outcome.name(), Code::name);
                    details.failure = Some(FailureFields { code, commands: self.renderer.list_suggested(message, hints) });
                }
            }
            _ => {}
        }
        self.inner.emit(event);
    }
}
