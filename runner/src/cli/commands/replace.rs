//! `runner replace`

use runner_node::workflows::replace::{self, ReplacementRequest};

use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::join::JoinArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner replace`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The member that leaves, by name or id
    #[arg(value_name = "MEMBER")]
    old: String,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// Only join if the cluster's history shows that this member has left already; the command can then be repeated
    #[arg(long)]
    if_present: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long, help_heading = None)]
    dry_run: bool,
    /// With --dry-run, ask about the node that --name and --advertise-address, or --config, describe. That machine is not checked
    #[arg(long, requires = "dry_run")]
    for_other_node: bool,
    #[command(flatten)]
    join: JoinArgs,
    #[command(flatten)]
    departure: DepartureArgs,
}

const EXAMPLES: &str = "\
On the new node, with the arguments of `runner join`:
  runner replace cp-2 --name cp-4 --advertise-address 10.0.0.4 --endpoints https://10.0.0.1:2379

A voter that works leaves once the new one is a verified voter. Any other member leaves right before the new one is added; all \
checks, and the copy of the database, come before that. A member that has left stays away, however the command ends.

If the old member leads, the leadership moves first, so that the new member gets the other voters' data.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let request = ReplacementRequest {
        join: args.join.to_request()?,
        old: args.old,
        yes: args.yes,
        may_have_left: args.if_present,
        is_dry_run: args.dry_run,
        is_for_other_node: args.for_other_node,
        ignores_api_endpoint: args.departure.ignore_api_endpoint,
    };
    Ok(replace::run(&request, context).await?.into())
}
