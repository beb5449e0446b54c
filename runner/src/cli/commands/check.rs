//! `runner check`

use runner_core::pipeline::Trial;

use crate::cli::args::join::JoinArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner check`: those of a join.
#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// The kind of node that is to join; a worker needs no arguments about a member
    #[arg(long = "for", value_enum, default_value_t)]
    role: NodeRole,
    #[command(flatten)]
    join: JoinArgs,
}

/// Which kind of node is to join.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
enum NodeRole {
    /// This node, with an etcd member
    #[default]
    ControlPlane,
    /// A node without an etcd member: checks that the control-plane nodes and all etcd members are healthy
    Worker,
}

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let request = args.join.to_request()?;
    request.warn_if_insecure(context);
    let outcome = match args.role {
        NodeRole::ControlPlane => request.prepare(false, &context.defaults, context).await?.check(context).await?,
        NodeRole::Worker => {
            let worker = request.prepare_for_worker(context).await?;
            worker.to_order().check(Trial::Worker, context).await?
        }
    };
    Ok(outcome.into())
}
