//! `runner replace`

use runner_core::change::ChangeKind;
use runner_core::cluster::View;
use runner_core::pipeline::{Failure, Replaced, Trial, observe_led, plan_replacement};
use runner_core::workflow::{Join, Workflow};
use runner_node::run::RunOrder;
use runner_node::workflows::history::check_was_member;
use runner_node::workflows::join::Prepared;

use super::plan::{is_listed, member};
use crate::cli::args::departure::DepartureArgs;
use crate::cli::args::join::{JoinArgs, warn_insecure};
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::print::confirm::confirm_departure;
use crate::cli::print::policy_notes::print_policy_notes;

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
    warn_insecure(&args.join, context);
    if args.for_other_node {
        let mut node = args.join.prepare_for_other_node(context).await?;
        // The endpoint can be moved between a dry run for another node and its join.
        node.settings.endpoint_check = None;
        let join = choose_join(&args, node.to_order(), context).await?;
        return Ok(node.to_order().check(Trial::DryRun(Workflow::Join(join)), context).await?.into());
    }

    let mut prepared = prepare_this_node(&args, context).await?;
    if args.departure.ignore_api_endpoint {
        prepared.setup.run.endpoint_check = None;
    }
    prepared.join = choose_join(&args, prepared.to_order(), context).await?;
    if args.dry_run {
        return Ok(prepared.dry_run(context).await?.into());
    }
    Ok(prepared.execute(context).await?.into())
}

/// Returns the join in the place of the old member, or a plain one if `--if-present` allows that.
async fn choose_join(args: &Args, order: RunOrder<'_>, context: &Context) -> Result<Join, Failure> {
    let view = observe_led(&*order.create_client()?, &order.plan.endpoints).await?;
    if args.if_present && has_left(order, &view, &args.old)? {
        check_was_member(&*order.create_client()?, &view, &args.old).await?;
        let members: Vec<_> = view.members.iter().map(|seen| seen.member.label()).collect();
        let text = format!("there is no {} to replace, so this node only joins {}", args.old, members.join(", "));
        context.printer.say(&context.printer.stderr.style.clean(&text));
        return Ok(Join::default());
    }
    let replaced = agreed(order, &view, &args.old, |_| args.yes || args.dry_run, context).await?;
    Ok(Join { replaces: Some(replaced), ..Join::default() })
}

async fn prepare_this_node(args: &Args, context: &Context) -> Result<Prepared, Failure> {
    match args.join.prepare(!args.dry_run, context).await {
        Ok(prepared) => Ok(prepared),
        // With etcdctl, people replace a member from a healthy node.
        Err(mut failure) if context.defaults.data_dir.join("member").is_dir() => {
            failure
                .hints
                .insert(0, "this node has a member's data: if it is not the new node, run the command there".to_owned());
            Err(failure)
        }
        Err(failure) => Err(failure),
    }
}

/// Whether no member has this name or id, except for a successor of the same name on this node.
fn has_left(order: RunOrder<'_>, view: &View, old: &str) -> Result<bool, Failure> {
    let own = order.state.read_member_id()?;
    let mut others = view.clone();
    others.members.retain(|seen| !(Some(seen.member.id) == own && seen.member.name == old && seen.status.is_ok()));
    Ok(!old.is_empty() && !is_listed(&others, old))
}

/// Finds the member that is to leave, and checks that it may. Then asks, unless the operator `agrees` already. Changes
/// nothing.
pub(crate) async fn agreed(
    order: RunOrder<'_>,
    view: &View,
    old: &str,
    agrees: impl Fn(&Replaced) -> bool,
    context: &Context,
) -> Result<Replaced, Failure> {
    let cluster = order.create_client()?;
    let seen = member(view, old)
        .map_err(|missing| missing.hint("if it has left already, join this node without replacing a member"))?;
    let (label, id, new) = (seen.member.label(), seen.member.id, &order.plan.name);
    let replaced = plan_replacement(&*cluster, view, id).await?;
    let state_of_it = match replaced.first {
        _ if replaced.member.learner => "is a learner",
        true if seen.status.is_ok() => "answers, but does not work with the leader",
        true => "is down",
        false if view.leader == Some(id) => "is running, and as the leader hands over before it leaves",
        false => "is running",
    };
    let when =
        if replaced.first { format!("right before {new} is added") } else { format!("once {new} is a verified voter") };
    let question = format!("{label} ({id}) {state_of_it}. Remove it permanently, {when}?");
    if !agrees(&replaced) {
        print_policy_notes(&order.settings.policy, ChangeKind::Replace, order.locate_log_dir().as_deref(), context);
        confirm_departure(&question, &label, "replace")?;
    }
    Ok(replaced)
}
