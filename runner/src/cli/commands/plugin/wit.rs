//! `runner plugin wit`

use std::path::PathBuf;

use runner_core::Failure;
use runner_devkit::authoring::contract;
use runner_supply as supply;

use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner plugin wit`.
#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// Write a binary WIT package to this file instead, as `wkg` publishes it
    #[arg(long, value_name = "FILE")]
    package: Option<PathBuf>,
    /// The version of the contract that your world names
    #[arg(long, value_name = "VERSION", default_value = contract::VERSION, value_parser = contract::PRINTED_VERSIONS)]
    contract: String,
}

pub(super) fn run(args: &Args, context: &Context) -> CommandResult {
    match &args.package {
        None => {
            let _ = context.printer.data(contract::print_text(&args.contract).trim_end());
        }
        Some(file) => {
            supply::write_file(file, &contract::encode_package(&args.contract).map_err(Failure::bad_input)?)?;
            context.printer.say(&format!("wrote runner:plugin@{} to {}", args.contract, file.display()));
        }
    }
    Ok(ExitStatus::Success)
}
