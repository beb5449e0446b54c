//! What every subcommand receives and returns.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};

use runner_core::Failure;
use runner_core::message::{Message, Renderer as _};
use runner_policy::defaults::Defaults;
use runner_report::{ColorChoice, Printer};

use super::exit_status::ExitStatus;
use super::renderer::CommandRenderer;
use super::telemetry::Telemetry;

/// Options of every subcommand.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(crate) struct Global {
    /// How results and events are written to stdout; messages go to stderr
    #[arg(long, short, value_enum, default_value_t, global = true)]
    pub(crate) output: Output,
    /// When to use colour
    #[arg(long, value_enum, default_value_t, global = true)]
    pub(crate) color: ColorChoice,
    /// Show more: every next step, the steps' times and plugins' debug lines; pass it twice for runner's own trace
    #[arg(long, short, action = clap::ArgAction::Count, global = true)]
    pub(crate) verbose: u8,
}

/// The form of the output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum Output {
    /// Readable text
    #[default]
    Text,
    /// JSON: one event per line, or one document
    Json,
}

/// What every subcommand receives: the global options, the printer and the defaults.
#[derive(Clone)]
pub(crate) struct Context {
    pub(crate) global: Global,
    pub(crate) printer: Printer,
    pub(crate) defaults: Defaults,
    pub(crate) renderer: CommandRenderer,
    pub(crate) telemetry: Telemetry,
    pub(crate) tally: Arc<Tally>,
}

/// What a command has reported so far, within its runs and between them.
#[derive(Default)]
pub(crate) struct Tally {
    /// The number of warnings that the next run has to count as its own.
    pub(crate) early_warnings: AtomicUsize,
    /// Whether the members or this node's etcd have changed.
    pub(crate) is_changed: AtomicBool,
}

impl Context {
    /// Prints a warning outside a run, with this invocation's flags in its commands. The summary of the next run counts it.
    pub(crate) fn print_warning(&self, message: impl Into<Message>) {
        self.tally.early_warnings.fetch_add(1, Ordering::Relaxed);
        self.printer.print_warning(&self.render(&message.into()));
    }

    /// Prints a message to stderr, with this invocation's flags in its commands.
    pub(crate) fn say(&self, message: impl Into<Message>) {
        self.printer.say(&self.render(&message.into()));
    }

    /// Does the same for a message that has other people's words in it: it becomes one line without control characters.
    pub(crate) fn say_cleaned(&self, message: impl Into<Message>) {
        self.printer.say(&self.printer.stderr.style.clean(&self.render(&message.into())));
    }

    /// Returns the message as text, with this invocation's flags in its commands.
    pub(crate) fn render(&self, message: &Message) -> String {
        self.renderer.render(message)
    }
}

/// How a subcommand ended. A failure is printed once, at the end of the program.
pub(crate) type CommandResult = Result<ExitStatus, Failure>;
