//! A check without a change: `discover → check`. It has no journal, and calls no notifier.

use std::time::Duration;

use super::ending::describe_end;
use crate::Problem;
use crate::event::EventKind;
use crate::pipeline::describe::describe_plan;
use crate::pipeline::plan::workflow::Workflow;
use crate::pipeline::run::{Run, journal_failure};
use crate::pipeline::step::run_steps;
use crate::pipeline::steps::{self, CheckFor};
use crate::pipeline::{Conclusion, Failure, Interrupt, JoinPlan, Journal, Services, findings};
use crate::terms::{Outcome, RunKind};

/// How long to wait for plugins in monitor mode. The limit of a single call is far lower.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(60);

/// Checks whether a join would be accepted now. Runs only the steps discover and check, changes nothing, and calls no
/// notifier.
pub async fn check_only(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    check(plan, services, interrupt, Some(CheckFor::Member)).await.unwrap_or_else(Failure::conclude)
}

/// Checks whether the cluster is healthy enough for a worker node to join, with the built-in checks that are about the
/// cluster, and with the plugins. Uses only the name, the endpoints and the time limits of the plan, and does not use
/// the launcher.
pub async fn check_for_worker(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    check(plan, services, interrupt, Some(CheckFor::Worker)).await.unwrap_or_else(Failure::conclude)
}

/// Tries any plan against the checks and the policy. Changes nothing, and calls no notifier.
pub async fn dry_run(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    check(plan, services, interrupt, None).await.unwrap_or_else(Failure::conclude)
}

/// Checks a node that is to join, or without one the plan's own workflow. Fails only if the run cannot begin.
async fn check(
    plan: JoinPlan,
    services: Services,
    interrupt: Interrupt,
    joining: Option<CheckFor>,
) -> Result<Conclusion, Failure> {
    let workflow = Workflow::parse(&plan)?;
    let journal = Journal::in_memory(&Default::default()).map_err(|error| journal_failure(&error))?;
    let mut run = Run::new(plan, workflow.clone(), services, journal, interrupt.undo);
    run.checks.is_dry_run = true;
    run.checks.is_for_worker = joining == Some(CheckFor::Worker);
    run.emit(EventKind::RunStarted { run: run.plan.run.clone(), operation: RunKind::Check, member: run.plan.name.clone() });
    describe_plan(&mut run);

    let check = steps::Check(joining.unwrap_or(CheckFor::Member));
    let (checked, accepted) = match (joining, &workflow) {
        (None, Workflow::Remove { member, .. }) => (
            run_steps(&mut run, &[&steps::Discover, &steps::CheckRemoval(member)]).await,
            "the checks and the policy would accept the removal now; nothing was changed",
        ),
        (None, Workflow::Promote { .. }) => (
            run_steps(&mut run, &[&steps::Discover, &check, &steps::TryPromotion]).await,
            "the checks and the policy do not refuse the promotion now; nothing was changed",
        ),
        (None, Workflow::Join { .. }) => (
            run_steps(&mut run, &[&steps::Discover, &check]).await,
            "the checks would accept the new node now; nothing was changed, and promotion plugins are asked only once its learner runs",
        ),
        (Some(CheckFor::Member), _) => (
            run_steps(&mut run, &[&steps::Discover, &check]).await,
            "a join would be accepted now; promotion plugins are asked only once its learner runs",
        ),
        (Some(CheckFor::Worker), _) => {
            (run_steps(&mut run, &[&steps::Discover, &check]).await, "the cluster is healthy enough for a worker to join")
        }
    };
    let conclusion = match checked {
        Ok(()) => Conclusion { outcome: Outcome::Accepted, problem: Problem::new(accepted) },
        Err(failure) => failure.conclude(),
    };

    // The report is what a check is for, so wait for the plugins in monitor mode, too.
    findings::tell_monitored(&mut run, MONITOR_TIMEOUT).await;
    run.emit(describe_end(&run, &conclusion, false));
    Ok(conclusion)
}
