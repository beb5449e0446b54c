//! `runner leave`

use async_trait::async_trait;
use runner_core::cluster::MemberId;
use runner_core::pipeline::{Failure, Outcome};
use runner_node::setup::trust::Trust;
use runner_node::workflows::leave::{Departure, Leaving, Parting};
use runner_node::workflows::managed_cluster::ManagedCluster;

use super::remove::{RemovalRequest, remove_member};
use crate::cli::args::change::ChangeArgs;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::print::confirm::confirm_departure;
use crate::cli::print::output::print_result;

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

/// The cluster as the arguments name it.
struct NamedCluster<'a> {
    cluster: ManagedCluster,
    has_endpoints: bool,
    yes: bool,
    is_dry_run: bool,
    context: &'a Context,
}

pub(crate) async fn run(mut args: Args, context: &Context) -> CommandResult {
    let folder = args.state.resolve(&context.defaults)?;
    let parting = match &args.give_up_recovery {
        Some(run) => Parting::GiveUp(run),
        None if args.after_removal => Parting::AfterRemoval,
        None if args.after_recovery => Parting::AfterRecovery,
        None if args.only_here => Parting::OnlyHere,
        None => Parting::Removal,
    };
    let connection = |stored: Option<&Trust>| args.cluster.trust.merge(stored, &context.defaults);
    let Some(leaving) = Leaving::open(&folder, args.name, args.ignore_newer, parting, &connection, context).await? else {
        print_result(Outcome::Removed, "this node's member has already left".to_owned(), false, context);
        return Ok(ExitStatus::Success);
    };

    args.cluster.trust.fall_back_to(leaving.trust());
    let has_endpoints = args.cluster.has_endpoints();
    let mut cluster = ChangeArgs::new(args.cluster, args.plugins, args.state).prepare(context)?;
    cluster.checks_endpoint &= !args.departure.ignore_api_endpoint;
    let mut cluster = NamedCluster { cluster, has_endpoints, yes: args.yes, is_dry_run: args.dry_run, context };
    Ok(leaving.run(&mut cluster, parting, context).await?.into())
}

#[async_trait(?Send)]
impl Departure for NamedCluster<'_> {
    fn trust(&self) -> &Trust {
        &self.cluster.trust
    }

    fn has_endpoints(&self) -> bool {
        self.has_endpoints
    }

    fn requires_kubernetes(&self) -> bool {
        self.cluster.kubernetes.as_ref().is_some_and(|settings| settings.required)
    }

    fn has_policy(&self) -> bool {
        self.cluster.has_policy()
    }

    fn is_dry_run(&self) -> bool {
        self.is_dry_run
    }

    async fn find(&mut self) -> Result<Vec<String>, Failure> {
        self.cluster.find().await.map(|()| self.cluster.endpoints.clone())
    }

    async fn remove(&mut self, id: MemberId, peer_urls: &[String], endpoints: Vec<String>) -> Result<Outcome, Failure> {
        self.cluster.endpoints = endpoints;
        let who = id.to_string();
        let request = RemovalRequest { who: &who, own_peer_urls: peer_urls, yes: self.yes, is_dry_run: self.is_dry_run };
        remove_member(&self.cluster, request, self.context).await
    }

    fn confirm(&self, question: &str, name: &str) -> Result<(), Failure> {
        if self.yes || self.is_dry_run() { Ok(()) } else { confirm_departure(question, name, "remove") }
    }

    fn report_gone(&self, message: String) {
        let message = if self.is_dry_run() { format!("dry run: {message}") } else { message };
        print_result(Outcome::Removed, message, !self.is_dry_run(), self.context);
    }
}
