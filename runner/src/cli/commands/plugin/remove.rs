//! `runner plugin remove`

use crate::cli::args::store::{StoreArgs, show};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;

#[derive(Debug, clap::Args)]
pub(in crate::cli) struct Args {
    /// The plugin
    name: String,
    #[command(flatten)]
    store: StoreArgs,
}

pub(super) fn run(args: Args, context: &Context) -> CommandResult {
    let store = args.store.existing(&context.defaults)?;
    let entry = store.change()?.remove(&args.name)?;
    show(context, &format!("{} is no longer accepted", entry.name), &entry);
    Ok(ExitStatus::Success)
}
