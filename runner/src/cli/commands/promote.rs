//! `runner promote`

use runner_core::change::ChangeKind;
use runner_core::cluster::{Cluster, Member, View};
use runner_core::pipeline::{Failure, Outcome, RunPlan, observe_led};
use runner_core::workflow::{Initiator, Promotion, Workflow, check_lost_voter, check_promotable};
use runner_node::workflows::managed_cluster::ManagedCluster;

use super::plan::member;
use crate::cli::args::change::ChangeArgs;
use crate::cli::invocation::context::{CommandResult, Context};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::signals;
use crate::cli::print::confirm::confirm_departure;
use crate::cli::print::output::print_result;
use crate::cli::print::policy_notes::print_policy_notes;

/// Arguments of `runner promote`.
#[derive(Debug, clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub(crate) struct Args {
    /// The learner, by name or id
    member: String,
    /// Promote it in the place of this voter (a name or an id), which is down, and leaves the cluster permanently right before
    #[arg(long, value_name = "MEMBER")]
    replace: Option<String>,
    /// Do not ask before a voter is replaced
    #[arg(long, short, requires = "replace")]
    yes: bool,
    /// Only run the checks and the policy; change nothing, and call no notifier
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    promotion: ChangeArgs,
}

const EXAMPLES: &str = "\
The learner may run on any machine, and may have been added by any tool:
  runner promote cp-4 --endpoints https://10.0.0.1:2379
  runner promote cp-4 --replace cp-2 --endpoints https://10.0.0.1:2379

It becomes a voter once it has caught up, and has applied an entry that runner writes as a test. Until then, or until the voter that it replaces has left, Ctrl-C leaves everything as it is.";

pub(crate) async fn run(mut args: Args, context: &Context) -> CommandResult {
    args.promotion.use_own_member(context).await?;
    let mut cluster = args.promotion.prepare(context)?;
    cluster.find().await?;
    let client = cluster.trust.cluster()?;
    let view = observe_led(&*client, &cluster.endpoints).await?;
    let seen = member(&view, &args.member)?;
    let learner = &seen.member;
    check_promotable(learner, args.replace.is_some())?;
    if learner.voter() {
        print_result(Outcome::Joined, format!("{} is a voter already", learner.label()), false, context);
        return Ok(ExitStatus::Success);
    }
    let to_confirm = if args.yes || args.dry_run { None } else { Some(&cluster) };
    let lost_voter = match &args.replace {
        Some(old) => Some(choose_lost_voter(&*client, &view, old, learner, to_confirm, context).await?),
        None => None,
    };

    let plan = RunPlan::for_promotion(seen, cluster.endpoints.clone(), cluster.get_limits());
    let promotion = Promotion::new(seen, lost_voter, Initiator::Operator);
    if args.dry_run {
        return Ok(cluster.dry_run(&plan, Workflow::Promote(promotion), context).await?.into());
    }
    let listen = || signals::listen_for_promotion(context.printer);
    Ok(cluster.promote(&plan, promotion, None, listen, context).await?.into())
}

/// Returns the voter of this name or id, if it may leave for the learner and the operator agrees.
async fn choose_lost_voter(
    client: &dyn Cluster,
    view: &View,
    who: &str,
    learner: &Member,
    to_confirm: Option<&ManagedCluster>,
    context: &Context,
) -> Result<Member, Failure> {
    let new = learner.label();
    let seen = member(view, who).map_err(|missing| {
        missing.hint(format!("if it has left already, run the command without --replace: {new} gets its vote"))
    })?;
    check_lost_voter(client, view, seen, learner).await?;

    if let Some(cluster) = to_confirm {
        print_policy_notes(&cluster.policies.sources.own, ChangeKind::Replace, None, context);
        let label = seen.member.label();
        let question =
            format!("{label} ({}) is down. Remove it permanently, right before {new} gets its vote?", seen.member.id);
        confirm_departure(&question, &label, "replace")?;
    }
    Ok(seen.member.clone())
}
