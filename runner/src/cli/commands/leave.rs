//! `runner leave`

use runner_node::workflows::leave::{self, LeaveRequest, Parting};

use crate::cli::args::change::ChangeArgs;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner leave`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The member's name; needed only if this node has several members
    #[arg(long)]
    name: Option<String>,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long)]
    dry_run: bool,
    /// Remove no member: fail unless this node's member is out of its cluster already
    #[arg(long, conflicts_with_all = ["after_recovery", "only_here", "give_up_recovery"])]
    after_removal: bool,
    /// The cluster was restored by hand without this node: ask only the given --endpoints, and none of the old members
    #[arg(long)]
    after_recovery: bool,
    /// This machine is a copy of the member's: clean it, and keep the member, which must be running on the original
    #[arg(long, conflicts_with = "after_recovery")]
    only_here: bool,
    /// Go back to an old node's data: stop this member of the cluster that this recovery has made, and ask no cluster
    #[arg(long, value_name = "RUN", conflicts_with_all = ["after_recovery", "only_here"])]
    give_up_recovery: Option<String>,
    /// Go on although this node has writes that the recovered cluster lacks, or may have
    #[arg(long)]
    ignore_newer: bool,
    #[command(flatten)]
    cluster: ClusterArgs,
    #[command(flatten)]
    plugins: PluginArgs,
    #[command(flatten)]
    state: StateArgs,
    #[command(flatten)]
    departure: DepartureArgs,
}

const EXAMPLES: &str = "\
On the node that leaves, or whose member was removed, replaced, or left behind by a recovery:
  runner leave

If the member is still listed, it is removed as by `runner remove`. Only then does runner stop its \
etcd, take away its manifest or unit (another tool's unit is only disabled), and move the data aside. No data is deleted, and the \
command can be repeated. Endpoints and certificates are those that the node knows, unless given.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let parting = match &args.give_up_recovery {
        Some(run) => Parting::GiveUp(run),
        None if args.after_removal => Parting::AfterRemoval,
        None if args.after_recovery => Parting::AfterRecovery,
        None if args.only_here => Parting::OnlyHere,
        None => Parting::Removal,
    };
    let mut change = ChangeArgs::new(args.cluster, args.plugins, args.state).to_request()?;
    change.ignores_api_endpoint = args.departure.ignore_api_endpoint;
    let request = LeaveRequest {
        change,
        name: args.name,
        parting,
        ignores_newer: args.ignore_newer,
        yes: args.yes,
        is_dry_run: args.dry_run,
    };
    Ok(leave::run(request, context).await?.into())
}
