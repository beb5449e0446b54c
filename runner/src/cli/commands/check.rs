//! `runner check`

use crate::cli::args::join::{JoinArgs, warn_insecure};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::wiring::trial::{NodeRole, check};

/// Arguments of `runner check`: those of a join.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The kind of node that is to join; a worker needs no arguments about a member
    #[arg(long = "for", value_enum, default_value_t)]
    role: NodeRole,
    #[command(flatten)]
    join: JoinArgs,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    warn_insecure(&args.join, context);
    let prepared = match args.role {
        NodeRole::ControlPlane => args.join.prepare(false, context).await?,
        NodeRole::Worker => args.join.prepare_for_worker(&context.defaults).await?,
    };
    Ok(check(prepared, args.role, context).await?.into())
}
