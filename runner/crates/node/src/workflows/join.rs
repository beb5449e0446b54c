//! Runs the pipeline for this node's member.

use runner_core::pipeline::{Failure, JoinPlan, Journal, Operation, Outcome};
use runner_launch::PodRestart;

use crate::host::{Host, OpenRun};
use crate::member::installed::forbid_bootstraps;
use crate::setup::run_config::RunConfig;
use crate::state::MemberState;

/// A join with checked arguments and files, ready to run.
pub struct Prepared {
    pub plan: JoinPlan,
    pub run_config: RunConfig,
    pub state: MemberState,
}

impl Prepared {
    /// Begins a new run, and returns how it ended.
    pub async fn join(&self, host: &dyn Host) -> Result<Outcome, Failure> {
        let journal = self.run_config.fresh_journal(&self.state)?;
        execute_run(Operation::Join, self.plan.clone(), &self.run_config, journal, &self.state, host).await
    }
}

/// Executes the run and shows how it ended.
pub(crate) async fn execute_run(
    operation: Operation,
    plan: JoinPlan,
    run_config: &RunConfig,
    journal: Journal,
    state: &MemberState,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    forbid_bootstraps(state, (&plan, run_config), PodRestart::IfSafe, host).await;
    host.execute(OpenRun { operation, plan, run_config, journal, state }).await
}
