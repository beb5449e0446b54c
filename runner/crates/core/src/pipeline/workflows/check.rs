//! A check without a change: `discover → check`. It has no journal, and calls no notifier.

use std::time::Duration;

use super::ending::describe_end;
use crate::Problem;
use crate::pipeline::plan::workflow::{Join, Workflow};
use crate::pipeline::run::Run;
use crate::pipeline::step::run_steps;
use crate::pipeline::steps::{self, CheckFor};
use crate::pipeline::{Conclusion, findings};
use crate::terms::Outcome;

/// How long to wait for plugins in monitor mode. The limit of a single call is far lower.
const MONITOR_TIMEOUT: Duration = Duration::from_secs(60);

/// The question that a check answers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trial {
    /// Would this join of a control-plane node be accepted?
    ControlPlane(Join),
    /// Is the cluster healthy enough for a worker node, which brings no member?
    Worker,
    /// Would this change be accepted?
    DryRun(Workflow),
}

impl Trial {
    /// Returns the change that the policy is asked about.
    pub fn to_workflow(&self) -> Workflow {
        match self {
            Self::ControlPlane(join) => Workflow::Join(join.clone()),
            Self::Worker => Workflow::Join(Join::default()),
            Self::DryRun(workflow) => workflow.clone(),
        }
    }
}

/// Runs the checks, and reports the answer.
pub(in crate::pipeline) async fn run(run: &mut Run, trial: &Trial) -> Conclusion {
    let check = steps::Check(CheckFor::Member);
    let (checked, accepted) = match trial {
        Trial::DryRun(Workflow::Remove(removal)) => (
            run_steps(run, &[&steps::Discover, &steps::CheckRemoval(&removal.member)]).await,
            "the checks and the policy would accept the removal now; nothing was changed",
        ),
        Trial::DryRun(Workflow::Promote(_)) => (
            run_steps(run, &[&steps::Discover, &check, &steps::TryPromotion]).await,
            "the checks and the policy do not refuse the promotion now; nothing was changed",
        ),
        Trial::DryRun(Workflow::Join(_)) => (
            run_steps(run, &[&steps::Discover, &check]).await,
            "the checks would accept the new node now; nothing was changed, and promotion plugins are asked only once its learner runs",
        ),
        Trial::ControlPlane(_) => (
            run_steps(run, &[&steps::Discover, &check]).await,
            "a join would be accepted now; promotion plugins are asked only once its learner runs",
        ),
        Trial::Worker => (
            run_steps(run, &[&steps::Discover, &steps::Check(CheckFor::Worker)]).await,
            "the cluster is healthy enough for a worker to join",
        ),
    };
    let conclusion = match checked {
        Ok(()) => Conclusion { outcome: Outcome::Accepted, problem: Problem::new(accepted) },
        Err(failure) => failure.conclude(),
    };

    // The report is what a check is for, so wait for the plugins in monitor mode, too.
    findings::tell_monitored(run, MONITOR_TIMEOUT).await;
    let end = describe_end(run, &conclusion, false);
    run.emit(end);
    conclusion
}
