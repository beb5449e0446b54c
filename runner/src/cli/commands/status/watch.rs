//! `runner status --watch`

use std::io::{self, Write as _};
use std::os::fd::AsFd as _;
use std::time::Duration;

use runner_core::terms::Outcome;
use runner_core::{Failure, clock};
use runner_node::state::unfinished::find_unfinished;
use runner_report::{Printer, Stream};
use tokio::io::Interest;
use tokio::net::unix::pipe::Sender;

use super::reading::Reading;
use super::{Args, describe_run};
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::signals;
use runner_node::workflows::inquiry::Inquiry;

/// The pause between two looks at the cluster.
const POLL_INTERVAL: Duration = Duration::from_secs(2);

/// Moves the cursor to the top left corner, and erases the screen from there.
const CLEAR_SCREEN: &str = "\x1b[H\x1b[J";

pub(super) async fn run(args: &Args, context: &Context) -> CommandResult {
    signals::begin();
    tokio::select! {
        () = signals::stop_requested() => {}
        () = wait_for_closed_pipe() => {}
        ended = follow(args, context) => ended?,
    }
    Ok(ExitStatus::Success)
}

async fn follow(args: &Args, context: &Context) -> Result<(), Failure> {
    let is_json = context.global.output == Output::Json;
    let redraws = !is_json && context.printer.stdout.terminal && std::env::var_os("TERM").is_none_or(|term| term != "dumb");
    let prepare = || Inquiry::prepare(args.cluster.to_request(&args.state), context);
    let mut inquiry = prepare().await?;
    let mut shown = None;
    loop {
        let (runs, _) = find_unfinished(&args.state.resolve(&context.defaults)?);
        let reading = Reading::take(&inquiry, runs, false, context).await;
        let summary = Some(reading.summarize());
        if redraws || summary != shown {
            // The terminal may have been resized.
            let stream = Printer::detect(context.global.color).stdout;
            let text = match (is_json, redraws) {
                (true, _) => reading.render_json().to_string(),
                (false, true) => format!("{CLEAR_SCREEN}{}", render_frame(&reading, stream, context)),
                (false, false) => format!("{}\n", render_frame(&reading, stream, context)),
            };
            match writeln!(io::stdout(), "{text}") {
                Err(error) if error.kind() == io::ErrorKind::BrokenPipe => return Ok(()),
                Err(error) => return Err(Failure::new(Outcome::RolledBack, format!("cannot write to stdout: {error}"))),
                Ok(()) => shown = summary,
            }
        }
        tokio::time::sleep(POLL_INTERVAL).await;

        // Members and certificates change meanwhile. If Kubernetes fails with etcd, the last endpoints still serve.
        let last_list = reading.diagnosis.view.map(|view| view.list()).or_else(|| inquiry.known.list.clone());
        inquiry = prepare().await.unwrap_or(inquiry);
        if inquiry.known.own.is_none() {
            inquiry.known.list = last_list;
        }
    }
}

fn render_frame(reading: &Reading, stream: Stream, context: &Context) -> String {
    let mut lines = vec![stream.style.dim(&format!("{:.0}", clock::today())), reading.render_text(stream, context)];
    let runs = reading.runs.iter().map(|run| context.render(&describe_run(run)));
    let warnings = runs.chain(reading.describe_kubernetes_error());
    lines.extend(warnings.map(|warning| stream.style.yellow(&stream.style.clean(&format!("warning: {warning}")))));
    lines.join("\n")
}

/// Returns when the reader of stdout has gone. A write would show that, too, but the next change may be days away.
async fn wait_for_closed_pipe() {
    // The checked constructor would make stdout non-blocking. A file cannot be polled, and is never closed.
    let stdout = io::stdout().as_fd().try_clone_to_owned().and_then(Sender::from_owned_fd_unchecked);
    let Ok(stdout) = stdout else { return std::future::pending().await };
    let _ = stdout.ready(Interest::ERROR).await;
}
