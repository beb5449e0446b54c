//! `runner policy delete`

use serde_json::json;

use super::{confirm, describe_missing, notify, open_cluster};
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::args::store::show;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The policy, by its `metadata.name`
    name: String,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    state: StateArgs,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    let name = &args.name;
    let (inquiry, mut editor) = open_cluster(args.cluster, &args.state, context).await?;
    let is_stored = editor.keys.find_stored(name).is_some();
    // A repeated command succeeds, and a mistyped name does not.
    if !is_stored && !editor.keys.has_retired(name) {
        return Err(describe_missing(name, &editor.keys));
    }
    // The policy's own notifiers report its end.
    let before = editor.keys.clone();
    if is_stored {
        confirm(&format!("End the policy {name} for all nodes of the cluster {:x}?", editor.view.cluster_id), args.yes)?;
        editor.delete(name).await?;
    }
    let text =
        format!("the cluster no longer stores the policy {name}{}", if is_stored { "" } else { "; nothing was changed" });
    show(context, &text, &json!({ "name": name, "changed": is_stored }));
    notify(inquiry, &editor, &before, context).await;
    Ok(ExitStatus::Success)
}
