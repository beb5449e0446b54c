//! What every subcommand receives and returns.

use super::defaults::Defaults;
use super::exit_status::ExitStatus;
use super::printed_commands::PrintedCommands;
use super::telemetry::Telemetry;
use crate::pipeline::Failure;
use crate::report::{ColorChoice, Printer};

/// Options of every subcommand.
#[derive(Clone, Copy, Debug, clap::Args)]
pub(super) struct Global {
    /// How results and events are written to stdout; messages go to stderr
    #[arg(long, short, value_enum, default_value_t, global = true)]
    pub(super) output: Output,
    /// When to use colour
    #[arg(long, value_enum, default_value_t, global = true)]
    pub(super) color: ColorChoice,
    /// Show more: plugins' debug lines and passing verdicts; give it twice to see runner's own trace, too
    #[arg(long, short, action = clap::ArgAction::Count, global = true)]
    pub(super) verbose: u8,
}

/// The form of the output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum Output {
    /// Readable text
    #[default]
    Text,
    /// JSON: one event per line, or one document
    Json,
}

/// What every subcommand receives: the global options, the printer and the defaults.
#[derive(Clone)]
pub(super) struct Context {
    pub(super) global: Global,
    pub(super) printer: Printer,
    pub(super) defaults: Defaults,
    pub(super) commands: PrintedCommands,
    pub(super) telemetry: Telemetry,
}

/// How a subcommand ended. A failure is printed once, at the end of the program.
pub(super) type CommandResult = Result<ExitStatus, Failure>;
