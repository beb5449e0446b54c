//! `runner check`

use runner_core::workflow::dry_run;

use super::context::{CommandResult, Context};
use super::join::{JoinArgs, Prepared, warn_insecure};
use super::output::Readers;
use super::run_config::RunConfig;
use super::signals;
use crate::pipeline::{Failure, JoinPlan, Outcome, check_for_worker, check_only};

/// Arguments of `runner check`: those of a join.
#[derive(Debug, clap::Args)]
pub(super) struct Args {
    /// The kind of node that is to join; a worker needs no arguments about a member
    #[arg(long = "for", value_enum, default_value_t)]
    role: NodeRole,
    #[command(flatten)]
    join: JoinArgs,
}

/// Which kind of node is to join.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(super) enum NodeRole {
    /// This node, with an etcd member
    #[default]
    ControlPlane,
    /// A node without an etcd member: checks that the control-plane nodes and all etcd members are healthy
    Worker,
}

pub(super) async fn run(args: Args, context: &Context) -> CommandResult {
    warn_insecure(&args.join, context);
    let prepared = match args.role {
        NodeRole::ControlPlane => args.join.prepare(false, context).await?,
        NodeRole::Worker => args.join.prepare_for_worker(&context.defaults).await?,
    };
    Ok(check(prepared, args.role, context).await?.into())
}

/// Checks whether this node, or any worker, would be accepted now.
pub(super) async fn check(prepared: Prepared, role: NodeRole, context: &Context) -> Result<Outcome, Failure> {
    try_plan(prepared.plan, &prepared.run_config, Some(role), context).await
}

/// Runs the checks for a node that is to join, or without one for whatever the plan changes.
pub(super) async fn try_plan(
    plan: JoinPlan,
    run_config: &RunConfig,
    role: Option<NodeRole>,
    context: &Context,
) -> Result<Outcome, Failure> {
    let readers = Readers::new(context, &context.commands.for_run(&plan.endpoints, &run_config.trust));
    let printer = context.printer;
    // Nothing is written to Kubernetes: a check changes nothing there, either.
    let session = run_config.session(&plan, false, readers.sink.clone());
    let services =
        run_config.services(&plan, &context.defaults, readers.sink.clone(), None, session.as_ref(), move |text| {
            printer.say(&text)
        })?;
    let interrupt = signals::listen(printer);
    let conclusion = match role {
        None => dry_run(plan, services, interrupt).await,
        Some(NodeRole::ControlPlane) => check_only(plan, services, interrupt).await,
        Some(NodeRole::Worker) => check_for_worker(plan, services, interrupt).await,
    };
    readers.flush();
    Ok(conclusion.outcome)
}
