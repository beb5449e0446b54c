//! `runner status`

use super::cluster_args::ClusterArgs;
use super::context::{CommandResult, Context, Output};
use super::exit_status::ExitStatus;
use super::joins;
use super::state_dir::StateArgs;
use crate::clock;
use crate::cluster::View;
use crate::kubernetes::{self, Api};
use crate::pipeline::{Failure, Outcome};
use crate::report::status;

/// Arguments of `runner status`.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    // This node's own runs come first. They need neither etcd nor certificates, and matter most if etcd does not
    // answer.
    let runs = unfinished(&args.state, context)?;
    for (name, run) in runs.iter().filter(|_| context.global.output == Output::Text) {
        context.printer.print_warning(&format!(
            "the join of {name} (run {run}) is unfinished: `runner resume` continues it, `runner rollback` undoes it"
        ));
    }
    match cluster(args, &runs, context).await {
        Err(failure) if context.global.output == Output::Json => {
            let known = serde_json::json!({ "error": failure.message, "unfinishedRuns": listed(&runs) });
            let _ = context.printer.data(&format!("{known:#}"));
            Err(failure)
        }
        shown => shown,
    }
}

/// Shows the cluster's members, and the joins that Kubernetes knows of.
async fn cluster(mut args: Args, runs: &[(String, String)], context: &Context) -> CommandResult {
    args.cluster.use_own_member(&args.state, &context.defaults).await?;
    // Without a node's name, discovery leaves out no pod: this node is not joining.
    let settings = args.cluster.kubernetes.settings(&context.defaults, "", false)?;
    let endpoints = args.cluster.found(settings.as_ref()).await?.endpoints;
    let cluster = args.cluster.trust.reader(&context.defaults)?;
    let view = View::observe(&*cluster, &endpoints)
        .await
        .map_err(|error| Failure { outcome: Outcome::Unreachable, ..Failure::cluster("cannot read the cluster", &error) })?;
    let (now, names) = (clock::now(), &context.defaults.kubernetes);
    let seen = match settings.map(|settings| Api::new(settings.kubeconfig)) {
        Some(api) => kubernetes::joins(&api, names, now).await.map(Some),
        None => Ok(None),
    };
    let shown = match context.global.output {
        Output::Text => {
            let (style, width) = (context.printer.stdout.style, context.printer.stdout.width);
            let under_way = seen.as_ref().ok().and_then(Option::as_ref);
            let under_way = under_way.map(|joins| joins::text(joins, names, now, style, width.unwrap_or(usize::MAX)));
            let table = status::text(&view, style, width);
            [table].into_iter().chain(under_way.into_iter().flatten()).collect::<Vec<_>>().join("\n")
        }
        Output::Json => {
            let mut value = status::json(&view);
            value["unfinishedRuns"] = listed(runs);
            value["joins"] = serde_json::json!(seen.as_ref().ok());
            format!("{value:#}")
        }
    };
    // It is not an error if nothing reads stdout any more.
    let _ = context.printer.data(&shown);
    if let Err(error) = &seen {
        context.printer.print_warning(&format!("cannot read from Kubernetes whether a join is in progress: {error}"));
    }
    Ok(ExitStatus::Success)
}

fn listed(runs: &[(String, String)]) -> serde_json::Value {
    runs.iter().map(|(name, run)| serde_json::json!({ "member": name, "run": run })).collect()
}

/// Returns this node's unfinished runs that no process is working on. Warns about a journal that cannot be read, and
/// goes on with the others.
fn unfinished(state: &StateArgs, context: &Context) -> Result<Vec<(String, String)>, Failure> {
    let mut found = Vec::new();
    let folder = state.resolve(&context.defaults)?;
    for name in folder.members() {
        match folder.member(&name).peek() {
            Ok(Some(seen)) if !seen.busy && seen.state.unfinished() => {
                found.extend(seen.state.begun.map(|(plan, _)| (name, plan.run)));
            }
            Ok(_) => {}
            Err(failure) => context.printer.print_warning(&failure.message),
        }
    }
    Ok(found)
}
