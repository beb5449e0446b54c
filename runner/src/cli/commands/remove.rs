//! `runner remove`

use runner_core::change::ChangeKind;
use runner_core::cluster::View;
use runner_core::cluster::oracle::{Change, Situation};
use runner_core::diagnosis::{Links, OldMembers, RecoveryClient, describe_old, explain_refused_removal};
use runner_core::pipeline::{Failure, Outcome, observe_led};
use runner_core::workflow::{RemovalCondition, check_removal, choose_removal_condition, plan_removal};
use runner_node::host::Host as _;
use runner_report::plan;

use super::plan::{is_listed, member};
use crate::cli::args::cluster::ClusterArgs;
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::plugin::PluginArgs;
use crate::cli::args::state::StateArgs;
use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::signals;
use crate::cli::print::confirm::{can_ask, confirm_departure};
use crate::cli::print::output::print_result;
use crate::cli::wiring::promotions::{PromotionArgs, Promotions};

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

pub(crate) async fn run(mut args: Args, context: &Context) -> CommandResult {
    args.cluster.use_own_member(&args.state, context).await?;
    let mut cluster = PromotionArgs::new(args.cluster, args.plugins, args.state).prepare(context)?;
    cluster.is_dry_run = args.dry_run;
    cluster.apply_waiver(args.departure);
    cluster.find().await?;
    let view = observe_led(&*cluster.trust.cluster()?, &cluster.endpoints).await?;
    if !is_listed(&view, &args.member) {
        // An empty name is an unset variable in a script. A script does not know whether an old member's data is gone.
        if args.if_present && !args.member.is_empty() {
            print_result(Outcome::Removed, format!("{} is not a member; nothing was changed", args.member), false, context);
            return Ok(Outcome::Removed.into());
        }
        if take_off_old_member(&cluster, &view, &args.member, args.yes, context).await? {
            return Ok(Outcome::Removed.into());
        }
    }
    Ok(remove_seen(&cluster, &view, &args.member, args.yes, context).await?.into())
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
    cluster: &Promotions,
    view: &View,
    who: &str,
    yes: bool,
    context: &Context,
) -> Result<bool, Failure> {
    let client = cluster.trust.cluster()?;
    let old = read_old_members(&*client, view, context).await;
    let Some(member) = old.choose_gone(&*client, who, |text| context.warn(text)).await? else { return Ok(false) };
    let label = describe_old(member);
    if cluster.is_dry_run {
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

/// Removes the member of this name or id, after a question unless `yes`. `runner leave` uses it, too.
pub(crate) async fn remove_member(
    cluster: &Promotions,
    who: &str,
    yes: bool,
    context: &Context,
) -> Result<Outcome, Failure> {
    let view = observe_led(&*cluster.trust.cluster()?, &cluster.endpoints).await?;
    remove_seen(cluster, &view, who, yes, context).await
}

async fn remove_seen(
    cluster: &Promotions,
    view: &View,
    who: &str,
    yes: bool,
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
    let make_plan = || plan_removal(cluster.new_plan(), seen.member.clone(), condition);
    if !yes && !cluster.is_dry_run {
        // Nobody should answer a question, and be refused afterwards. A script that reads JSON expects a single run.
        if can_ask() && context.global.output == Output::Text {
            let checked = cluster.try_removal(make_plan(), context).await?;
            if checked.exit_status() != 0 {
                return Ok(checked);
            }
            signals::exit_at_signal();
        } else {
            cluster.print_policy_notes(ChangeKind::Remove, context);
        }
        let running = if condition == RemovalCondition::Always { ", which is running," } else { "" };
        let question = format!("Remove {label} ({id}){running} permanently? Its data can never be used again.");
        confirm_departure(&question, &label, "remove")?;
    }

    if !cluster.is_dry_run {
        old.take_off_succeeded(&*client).await;
    }
    cluster.remove(make_plan(), || signals::listen_for_removal(printer), context).await
}
