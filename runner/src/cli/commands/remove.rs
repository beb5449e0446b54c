//! `runner remove`

use runner_core::change::ChangeKind;
use runner_core::cluster::View;
use runner_core::cluster::oracle::{Change, Situation};
use runner_core::diagnosis::{Links, OldMembers, RecoveryClient, describe_old, explain_refused_removal};
use runner_core::pipeline::{Failure, Outcome, RunPlan, observe_led};
use runner_core::workflow::{Removal, RemovalCondition, Workflow, check_removal, choose_removal_condition};
use runner_node::host::Host as _;
use runner_node::workflows::managed_cluster::ManagedCluster;
use runner_report::plan;

use super::plan::{is_listed, member};
use crate::cli::args::change::ChangeArgs;
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::signals;
use crate::cli::print::confirm::{can_ask, confirm_departure};
use crate::cli::print::output::print_result;
use crate::cli::print::policy_notes::print_policy_notes;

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

/// Which member is to be removed, and how.
#[derive(Clone, Copy)]
pub(crate) struct RemovalRequest<'a> {
    /// Its name or id.
    pub(crate) who: &'a str,
    /// The peer URLs of this node, if its own member is removed.
    pub(crate) own_peer_urls: &'a [String],
    /// Whether the operator has agreed already.
    pub(crate) yes: bool,
    pub(crate) is_dry_run: bool,
}

pub(crate) async fn run(mut args: Args, context: &Context) -> CommandResult {
    args.cluster.use_own_member(&args.state, context).await?;
    let mut cluster = ChangeArgs::new(args.cluster, args.plugins, args.state).prepare(context)?;
    cluster.checks_endpoint &= !args.departure.ignore_api_endpoint;
    let request = RemovalRequest { who: &args.member, own_peer_urls: &[], yes: args.yes, is_dry_run: args.dry_run };
    cluster.find().await?;
    let view = observe_led(&*cluster.trust.cluster()?, &cluster.endpoints).await?;
    if !is_listed(&view, &args.member) {
        // An empty name is an unset variable in a script. A script does not know whether an old member's data is gone.
        if args.if_present && !args.member.is_empty() {
            print_result(Outcome::Removed, format!("{} is not a member; nothing was changed", args.member), false, context);
            return Ok(Outcome::Removed.into());
        }
        if take_off_old_member(&cluster, &view, request, context).await? {
            return Ok(Outcome::Removed.into());
        }
    }
    Ok(remove_seen(&cluster, &view, request, context).await?.into())
}

/// Warns, and returns nobody, if the list cannot be read.
async fn read_old_members(client: &dyn RecoveryClient, view: &View, context: &Context) -> OldMembers {
    OldMembers::read_first(client, &view.endpoints()).await.unwrap_or_else(|error| {
        context.warn(&OldMembers::describe_unread(&error));
        OldMembers::default()
    })
}

/// Takes a member that a recovery has left behind off the cluster's list. Returns false if there is no such member.
async fn take_off_old_member(
    cluster: &ManagedCluster,
    view: &View,
    RemovalRequest { who, yes, is_dry_run, .. }: RemovalRequest<'_>,
    context: &Context,
) -> Result<bool, Failure> {
    let client = cluster.trust.cluster()?;
    let old = read_old_members(&*client, view, context).await;
    let Some(member) = old.choose_gone(&*client, who, |text| context.warn(text)).await? else { return Ok(false) };
    let label = describe_old(member);
    if is_dry_run {
        print_result(Outcome::Removed, format!("{label} would be taken off the list of old members"), false, context);
        return Ok(true);
    }
    if !yes {
        let question =
            format!("A recovery has left {label} behind. Is its data permanently lost? Nobody will watch its address.");
        confirm_departure(&question, &label, "remove")?;
    }
    old.take_off(&*client, member)
        .await
        .map_err(|error| Failure::cluster("cannot change the list of old members", &error))?;
    print_result(Outcome::Removed, format!("{label} is off the list of old members"), true, context);
    Ok(true)
}

/// Removes the member, after a question unless the operator has agreed. `runner leave` uses it, too.
pub(crate) async fn remove_member(
    cluster: &ManagedCluster,
    request: RemovalRequest<'_>,
    context: &Context,
) -> Result<Outcome, Failure> {
    let view = observe_led(&*cluster.trust.cluster()?, &cluster.endpoints).await?;
    remove_seen(cluster, &view, request, context).await
}

async fn remove_seen(
    cluster: &ManagedCluster,
    view: &View,
    RemovalRequest { who, own_peer_urls, yes, is_dry_run }: RemovalRequest<'_>,
    context: &Context,
) -> Result<Outcome, Failure> {
    let client = cluster.trust.cluster()?;
    let seen = member(view, who)?;
    let id = seen.member.id;
    if let Err(refusal) = check_removal(view, id) {
        let mut refusal = explain_refused_removal(&*client, view, id, refusal).await;
        context.commands.for_run(&cluster.endpoints, &cluster.trust).bind(&mut refusal);
        return Err(refusal);
    }
    let forecast = Links::observe(&*client, view).await.forecast(&Situation::of(view), &Change::Remove(id));
    let label = seen.member.label();
    let condition = choose_removal_condition(&*client, view, seen).await;

    let printer = context.printer;
    printer.say(&plan::text(&[forecast], printer.stderr.style));
    if condition == RemovalCondition::Always && seen.status.is_err() {
        context.warn(&format!(
            "{label} is running, and the forecast takes it for down only because this machine cannot reach it"
        ));
    }
    let old = read_old_members(&*client, view, context).await;
    if let Some(warning) = old.warn_of_removal() {
        context.warn(&warning);
    }
    if view.leader == Some(id) {
        printer.say(&printer.stderr.style.clean(&format!("{label} is the leader, and hands over to another voter first")));
    }
    let removal = Removal { member: seen.member.clone(), condition };
    let make_plan = || RunPlan {
        peer_urls: own_peer_urls.to_vec(),
        ..RunPlan::for_removal(&seen.member, cluster.endpoints.clone(), cluster.get_limits())
    };
    if is_dry_run {
        return cluster.dry_run(&make_plan(), Workflow::Remove(removal), context).await;
    }
    if !yes {
        // Nobody should answer a question, and be refused afterwards. A script that reads JSON expects a single run.
        if can_ask() && context.global.output == Output::Text {
            let checked = cluster.dry_run(&make_plan(), Workflow::Remove(removal.clone()), context).await?;
            if checked.exit_status() != 0 {
                return Ok(checked);
            }
            signals::exit_at_signal();
        } else {
            print_policy_notes(&cluster.policies.sources.own, ChangeKind::Remove, None, context);
        }
        let running = if condition == RemovalCondition::Always { ", which is running," } else { "" };
        let question = format!("Remove {label} ({id}){running} permanently? Its data can never be used again.");
        confirm_departure(&question, &label, "remove")?;
    }

    old.take_off_succeeded(&*client).await;
    cluster.remove(&make_plan(), removal, || signals::listen_for_removal(printer), context).await
}
