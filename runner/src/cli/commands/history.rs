//! `runner history`

use std::path::PathBuf;

use runner_core::cluster::history::{HistoryEntry, MemberRole};
use runner_node::workflows::history::{read_cluster, read_snapshot};

use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::table::print_table;
use runner_node::workflows::inquiry::Inquiry;

/// Arguments of `runner history`.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Read this snapshot, or a stopped member's member/snap/db, and ask no cluster
    #[arg(long, value_name = "FILE")]
    snapshot: Option<PathBuf>,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let report = match &args.snapshot {
        Some(path) => read_snapshot(path)?,
        None => {
            let inquiry = Inquiry::prepare(args.cluster.to_request(&args.state), context).await?;
            read_cluster(&*inquiry.client, &inquiry.known).await?
        }
    };
    report.warnings.iter().for_each(|warning| context.printer.print_warning(warning));
    if context.global.output == Output::Json {
        let _ = context.printer.data(&format!("{:#}", serde_json::json!(report)));
    } else if report.entries.is_empty() {
        context.printer.say("the history has no entry; it begins when runner next changes the members or the policies");
    } else {
        let rows = report.entries.iter().map(|entry| format_row(entry, format!("{:.0}", entry.time)));
        let rows = rows.chain(report.difference.iter().chain(&report.policy_difference).map(format_difference));
        print_table(["TIME", "OPERATION", "CHANGE", "BY", "OUTCOME", "NOTES"], rows, context);
    }
    Ok(ExitStatus::Success)
}

fn format_difference(entry: &HistoryEntry) -> [String; 6] {
    let [time, operation, change, mut author, outcome, notes] = format_row(entry, "no entry yet".to_owned());
    // A join writes its entry only before the promotion.
    let changes = entry.list_changes();
    if !changes.is_empty() && changes.iter().all(|change| change.role == MemberRole::Learner) {
        "an unfinished join, or another tool".clone_into(&mut author);
    }
    [time, operation, change, author, outcome, notes]
}

fn format_row(entry: &HistoryEntry, time: String) -> [String; 6] {
    let mut notes: Vec<_> = entry.labels.iter().map(|(key, value)| format!("{key}={value}")).collect();
    notes.extend(entry.override_reason.iter().map(|reason| format!("policy overridden: {reason}")));
    notes.extend(entry.since.map(|since| format!("after {since:.0}")));
    let latest = entry.get_latest_time();
    notes.extend((latest.duration_since(entry.time).as_mins() > 0).then(|| format!("until {latest:.0}")));
    notes.extend(entry.is_cut.then(|| "long texts were cut".to_owned()));
    let outcome = entry.outcome.as_deref().unwrap_or(if entry.author.is_none() { "-" } else { "unfinished" });
    [
        time,
        entry.operation.to_string(),
        entry.describe_change(),
        entry.describe_author(),
        outcome.to_owned(),
        notes.join(", "),
    ]
}
