//! `runner remove`

use runner_node::workflows::remove::{self, RemovalRequest};

use crate::cli::args::change::ChangeArgs;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};

/// Arguments of `runner remove`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The member, by name or id
    member: String,
    /// Do not ask
    #[arg(long, short)]
    yes: bool,
    /// Succeed if there is no such member
    #[arg(long)]
    if_present: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long)]
    dry_run: bool,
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
To shrink the cluster:
  runner remove cp-2
  runner leave                         afterwards, on the node of cp-2

After a recovery, the command also takes an old member whose data is permanently lost off the cluster's list.

To put another node in its place, use `runner replace`, which checks that node first.

runner refuses unless a quorum of the voters that stay applies a test entry. A leader hands over first. \
Of a policy, the backup and the notifiers apply, and the checks that have `remove` among their `operations`.";

pub(crate) async fn run(args: Args, context: &Context) -> CommandResult {
    let mut change = ChangeArgs::new(args.cluster, args.plugins, args.state).to_request()?;
    change.ignores_api_endpoint = args.departure.ignore_api_endpoint;
    let request = RemovalRequest {
        who: &args.member,
        own_peer_urls: &[],
        yes: args.yes,
        is_dry_run: args.dry_run,
        may_be_absent: args.if_present,
    };
    Ok(remove::run(change, request, context).await?.into())
}
