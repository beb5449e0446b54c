//! `runner plugin remove`

use runner_core::human::count_noun;
use runner_policy::store::{list_usual_state_dirs, prune};

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin
    name: String,
    /// Keep the version that has the name, and remove only the others
    #[arg(long)]
    other_versions: bool,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    let store = args.store.existing(&context.defaults)?;
    if args.other_versions {
        let removed = store.change()?.remove_other_versions(&args.name)?;
        show(context, &format!("removed {} of {}", count_noun(removed.len(), "other version"), args.name), &removed);
    } else {
        let entry = store.change()?.remove(&args.name)?;
        show(context, &format!("{} is no longer accepted", entry.name), &entry);
    }
    prune(&store, &list_usual_state_dirs(&context.defaults));
    Ok(ExitStatus::Success)
}
