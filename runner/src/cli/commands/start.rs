//! `runner start`

use std::time::Duration;

use runner_node::workflows::start::{self, StartOrder};

use crate::cli::args::cluster::TrustArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;

/// Arguments of `runner start`.
#[derive(Debug, clap::Args)]
#[command(after_help = EXAMPLES)]
pub(crate) struct Args {
    #[command(flatten)]
    state: StateArgs,
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// The data directory holds a snapshot that was restored by hand: take it as this node's member
    #[arg(long)]
    restored: bool,
    /// Time for the member to serve a read; after it, the member keeps running and waits for the other members
    #[arg(long, value_name = "TIME", value_parser = runner_core::human::parse_duration, default_value = "10s", help_heading = "Limits")]
    start_timeout: Duration,
}

const EXAMPLES: &str = "\
After a power cut of all nodes, run this on each of them:
  runner start

It needs no quorum: it starts the member from this node's data, unless another member that it can \
reach says that the member was replaced, and changes nothing in the cluster.

If a majority of the voters has lost its data for good, see `runner recover`.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let connection = |stored: Option<&_>| TrustArgs::default().merge(stored, &context.defaults);
    let order =
        StartOrder { name: args.name, is_restored: args.restored, timeout: args.start_timeout, connection: &connection };
    let (name, is_started) = start::run(&folder, order, context).await?;
    if context.global.output == Output::Json {
        let _ = context.printer.data(&serde_json::json!({ "name": name, "changed": is_started }).to_string());
    }
    Ok(ExitStatus::Success)
}
