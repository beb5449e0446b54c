//! `runner status --clusters`

use std::path::Path;

use runner_core::terms::Outcome;
use runner_node::workflows::overview::{ClusterLine, ClusterState, MAX_OPEN_CLUSTERS, read_all};
use serde_json::json;

use super::Args;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::table::print_table;
use runner_node::request::cluster_list::{allow_files, read_entries};

const NOT_CHECKED: &str = "the policies; and where all members answer, their peer ports, their links and their flags";

pub(super) async fn run(file: &Path, args: &Args, context: &Context) -> CommandResult {
    let request = args.cluster.to_request(&args.state);
    let entries = read_entries(file, &request, &context.defaults)?;
    // A cluster with a fault is asked at more ports than a watcher keeps open.
    allow_files(2 * entries.len().min(MAX_OPEN_CLUSTERS))?;
    let clusters = entries.into_iter().map(|entry| {
        let trust = request.of_entry(&entry).trust.trust(&context.defaults);
        (entry, trust)
    });
    let lines = read_all(clusters.collect()).await;

    if context.global.output == Output::Json {
        let _ = context.printer.data(&format!("{:#}", json!({ "clusters": lines, "notChecked": NOT_CHECKED })));
    } else {
        print_table(["CLUSTER", "STATE", "VOTERS", "LEARNERS", "LEADER", "PROBLEM"], lines.iter().map(format_row), context);
        context.printer.say(&format!("not checked: {NOT_CHECKED}"));
        context
            .printer
            .say("for those and for the next steps, give this command one cluster's --endpoints and certificates");
    }
    Ok(match lines.first().map(|worst| worst.state) {
        Some(ClusterState::Error) if args.check => ExitStatus::Errors,
        Some(ClusterState::Warning) if args.check => ExitStatus::Warnings,
        _ if lines.iter().any(|line| line.error.is_some()) => Outcome::Unreachable.into(),
        _ => ExitStatus::Success,
    })
}

fn format_row(line: &ClusterLine) -> [String; 6] {
    let show = |text: Option<String>| text.unwrap_or_else(|| "-".to_owned());
    let more = if line.causes.len() > 1 { format!(" (and {} more)", line.causes.len() - 1) } else { String::new() };
    let problem = line.causes.first().map(|cause| format!("{} [{}]{more}", cause.message, cause.code));
    [
        line.name.clone(),
        json!(line.state).as_str().unwrap_or_default().to_owned(),
        show(line.healthy_voters.zip(line.voters).map(|(healthy, all)| format!("{healthy} of {all}"))),
        show(line.learners.map(|count| count.to_string())),
        show(line.leader.clone()),
        problem.or_else(|| line.error.clone()).unwrap_or_default(),
    ]
}
