//! `runner runs`

use std::time::Duration;

use runner_core::Failure;
use runner_node::state::StateDir;
use runner_report::history::{History, PastRun};
use runner_report::human;

use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::table::print_table;

/// Arguments of `runner runs`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    #[command(flatten)]
    state: StateArgs,
}

pub(crate) fn run(args: &Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let runs = read_history(&folder, context)?.runs;
    if context.global.output == Output::Json {
        let text = serde_json::to_string_pretty(&runs).map_err(|error| Failure::bad_input(error.to_string()))?;
        let _ = context.printer.data(&text);
    } else if runs.is_empty() {
        context.printer.say(&format!("there are no runs in {}", folder.path.display()));
    } else {
        print_table(["RUN", "STARTED", "OPERATION", "MEMBER", "OUTCOME", "DURATION"], runs.iter().map(format_row), context);
    }
    Ok(ExitStatus::Success)
}

/// Reads the node's runs, and warns of the files that cannot be read.
pub(crate) fn read_history(folder: &StateDir, context: &Context) -> Result<History, Failure> {
    let history = History::read(&folder.path).map_err(Failure::bad_input)?;
    history.warnings.iter().for_each(|warning| context.printer.print_warning(warning));
    Ok(history)
}

fn format_row(run: &PastRun) -> [String; 6] {
    [
        run.run.clone(),
        run.started.map_or_else(|| "-".to_owned(), |time| format!("{time:.0}")),
        run.operation.clone(),
        run.member.clone(),
        run.describe_outcome(),
        run.duration_ms.map_or_else(|| "-".to_owned(), |millis| human::duration(Duration::from_millis(millis))),
    ]
}
