//! `runner status`

use std::path::PathBuf;

use runner_core::message::Message;
use runner_core::terms::Severity;
use runner_core::{message, runner};
use runner_node::member::seal::describe_seals;
use runner_node::state::unfinished::{UnfinishedRun, find_unfinished};

use self::reading::Reading;

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use runner_node::workflows::inquiry::Inquiry;

mod list;
mod reading;
mod watch;

/// Arguments of `runner status`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXIT_STATUS)]
pub(crate) struct Args {
    /// End with an exit status for monitoring: 0 if all is well, 4 after a warning, 5 after an error
    #[arg(long)]
    check: bool,
    /// Keep looking until Ctrl-C: redraw on a terminal, and otherwise print each change
    #[arg(long, short, conflicts_with = "check")]
    watch: bool,
    /// Show one line for each cluster in this file of `runner watch --clusters`, the worst first
    #[arg(
        long,
        value_name = "FILE",
        conflicts_with_all = ["watch", "pki_dir", "CertificateArgs", "user", "password_file", "kubeconfig", "kubernetes", "node_name"]
    )]
    clusters: Option<PathBuf>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

const EXIT_STATUS: &str = "\
It needs no quorum, changes nothing, and ends with the next step. With -v, it shows the steps for each problem.

Exit status: 0 if the endpoints lead to one cluster with a quorum, whatever else is wrong; otherwise 13. With --check: 0 if \
nothing is wrong, 4 if there are warnings, 5 if there is an error such as a lost quorum, and 13 if no member can be read. \
With --clusters, the worst cluster counts.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    if let Some(file) = &args.clusters {
        return list::run(file, &args, context).await;
    }
    // This node's own runs come first. They need neither etcd nor certificates, and matter most if etcd does not
    // answer.
    let folder = args.state.resolve(&context.defaults)?;
    let (runs, unreadable) = find_unfinished(&folder);
    describe_seals(&folder, &context.defaults).iter().for_each(|seal| context.printer.print_warning(seal));
    unreadable.iter().for_each(|failure| context.printer.print_warning(&context.render(&failure.message)));
    if args.watch {
        return watch::run(&args, context).await;
    }
    let is_json = context.global.output == Output::Json;
    for run in runs.iter().filter(|_| !is_json) {
        context.printer.print_warning(&context.render(&describe_run(run)));
    }

    let inquiry = Inquiry::prepare(args.cluster.to_request(&args.state), context).await.inspect_err(|failure| {
        if is_json {
            let known = serde_json::json!({ "error": context.render(&failure.message), "unfinishedRuns": runs });
            let _ = context.printer.data(&format!("{known:#}"));
        }
    })?;
    let reading = Reading::take(&inquiry, runs, true, context).await;
    let has_members = reading.diagnosis.view.is_some();
    if let Some(warning) = reading.describe_kubernetes_error() {
        context.printer.print_warning(&warning);
    }
    // It is not an error if nothing reads stdout any more.
    if is_json {
        let _ = context.printer.data(&format!("{:#}", reading.render_json()));
    } else if has_members {
        let _ = context.printer.data(&reading.render_text(context.printer.stdout, context));
    } else {
        context.printer.say(&reading.render_text(context.printer.stderr, context));
    }

    if args.check && has_members {
        return Ok(match reading.diagnosis.severity() {
            Some(Severity::Error) => ExitStatus::Errors,
            Some(Severity::Warning) => ExitStatus::Warnings,
            Some(Severity::Info) | None => ExitStatus::Success,
        });
    }
    match reading.failure {
        None => Ok(ExitStatus::Success),
        Some(failure) if is_json => Err(failure),
        // The text has the cause already.
        Some(failure) => Ok(failure.outcome.into()),
    }
}

fn describe_run(UnfinishedRun { member, run, is_recovery, .. }: &UnfinishedRun) -> Message {
    match is_recovery {
        true => {
            message!(
                "the recovery of {member} (run {run}) is unfinished: unless it still runs, {} finishes it",
                runner!(Resume)
            )
        }
        false => message!(
            "the join of {member} (run {run}) is unfinished: {} continues it, {} undoes it",
            runner!(Resume),
            runner!(Rollback)
        ),
    }
}
