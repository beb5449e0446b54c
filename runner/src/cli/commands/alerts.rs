//! `runner alerts`

use crate::cli::help::program_name::replace_name;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

const RULES: &str = include_str!("../../../manifests/alerts.yaml");

/// Arguments of `runner alerts`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {}

/// Prints the rules. Sends no request.
pub(crate) fn run(_: &Args, context: &Context) -> CommandResult {
    let rules = replace_name(RULES, context.defaults.get_program_name());
    // It is not an error if nothing reads stdout any more.
    let _ = context.printer.data(rules.trim_end());
    Ok(ExitStatus::Success)
}
