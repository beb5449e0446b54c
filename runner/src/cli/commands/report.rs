//! `runner report`

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use runner_core::{Failure, whole_file};
use runner_policy::paths::absolute;
use runner_report::html::{PAGE_START, render_page};

use super::runs::read_history;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner report`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The run's id, or its beginning; `runner runs` lists them [default: the newest run]
    run: Option<String>,
    /// The file to write, or `-` for stdout [default: report-RUN.html]
    #[arg(long, value_name = "FILE")]
    to: Option<PathBuf>,
    #[command(flatten)]
    state: StateArgs,
}

pub(crate) fn run(args: Args, context: &Context) -> CommandResult {
    let history = read_history(&args.state.resolve(&context.defaults)?, context)?;
    let run = history.find(args.run.as_deref()).map_err(Failure::bad_input)?;
    let program = &context.defaults.distribution;
    let page = render_page(run, &format!("{} {}", program.name(), program.version())).map_err(Failure::bad_input)?;

    if args.to.as_deref() == Some(Path::new("-")) {
        context.printer.data(&page).map_err(|error| Failure::bad_input(format!("cannot write the page: {error}")))?;
        return Ok(ExitStatus::Success);
    }
    // The id comes from a file, and must not lead to another folder.
    let id = run.run.replace(|character: char| !character.is_ascii_alphanumeric(), "-");
    let path = absolute(args.to.unwrap_or_else(|| format!("report-{id}.html").into()));
    write_page(&path, &page).map_err(|error| {
        Failure::bad_input(format!("cannot write {}: {error}", path.display()))
            .hint("give another file with --to, or `--to -` for stdout")
    })?;

    if context.global.output == Output::Json {
        let _ =
            context.printer.data(&format!("{:#}", serde_json::json!({ "run": run.run, "file": path.to_string_lossy() })));
    }
    let text = format!("wrote {}: {} {}, {}", path.display(), run.operation, run.member, run.describe_outcome());
    context.printer.say(&context.printer.stderr.style.clean(&text));
    Ok(ExitStatus::Success)
}

/// Writes the whole page or nothing. Replaces an earlier page, but no other file.
fn write_page(path: &Path, page: &str) -> io::Result<()> {
    if path.symlink_metadata().is_ok_and(|existing| !existing.is_file() || !is_page(path)) {
        return Err(io::Error::other("it exists, and is not the report of a run"));
    }
    whole_file::write_public(path, page.as_bytes())
}

fn is_page(path: &Path) -> bool {
    let mut start = [0; PAGE_START.len()];
    File::open(path).and_then(|mut file| file.read_exact(&mut start)).is_ok() && start == PAGE_START.as_bytes()
}
