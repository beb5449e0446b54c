//! Runs the checks of a change without making it.

use std::sync::Arc;

use runner_core::pipeline::{Failure, JoinPlan, Outcome, check_for_worker, check_only};
use runner_core::workflow::dry_run;
use runner_node::setup::run_config::RunConfig;
use runner_node::state::MemberState;
use runner_node::workflows::join::Prepared;

use crate::cli::invocation::context::Context;
use crate::cli::invocation::signals;
use crate::cli::print::output::Readers;

/// Which kind of node is to join.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, clap::ValueEnum)]
pub(crate) enum NodeRole {
    /// This node, with an etcd member
    #[default]
    ControlPlane,
    /// A node without an etcd member: checks that the control-plane nodes and all etcd members are healthy
    Worker,
}

/// Checks whether this node, or any worker, would be accepted now.
pub(crate) async fn check(prepared: Prepared, role: NodeRole, context: &Context) -> Result<Outcome, Failure> {
    try_plan(prepared.plan, &prepared.run_config, &prepared.state, Some(role), context).await
}

/// Runs the checks for a node that is to join, or without one for whatever the plan changes.
pub(crate) async fn try_plan(
    plan: JoinPlan,
    run_config: &RunConfig,
    state: &MemberState,
    role: Option<NodeRole>,
    context: &Context,
) -> Result<Outcome, Failure> {
    let readers = Readers::new(context, &context.commands.for_run(&plan.endpoints, &run_config.trust));
    let printer = context.printer;
    // Nothing is written to Kubernetes: a check changes nothing there, either.
    let session = run_config.session(&plan, false, readers.sink.clone());
    let mut services =
        run_config.services(&plan, &context.defaults, readers.sink.clone(), None, session.as_ref(), move |text| {
            printer.say_verbatim(&text)
        })?;
    services.shown_warnings = Arc::clone(&readers.warnings);
    services.first_seen_file = Some(state.locate_first_seen());
    let interrupt = signals::listen(printer);
    let conclusion = match role {
        None => dry_run(plan, services, interrupt).await,
        Some(NodeRole::ControlPlane) => check_only(plan, services, interrupt).await,
        Some(NodeRole::Worker) => check_for_worker(plan, services, interrupt).await,
    };
    readers.flush();
    Ok(conclusion.outcome)
}
