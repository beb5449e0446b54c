//! Runs the pipeline for this node's member.

use runner_core::cluster::View;
use runner_core::diagnosis::OldMembers;
use runner_core::pipeline::{Failure, JoinPlan, Journal, JournalState, Operation, Outcome};
use runner_launch::PodRestart;

use crate::host::{Host, OpenRun};
use crate::member::installed::forbid_bootstraps;
use crate::member::lost_starter::{Caller, warn_if_still_lost};
use crate::member::restart::Restart;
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
        let is_repeated = self.check_restart(host).await?;
        let journal = self.run_config.fresh_journal(&self.state)?;
        let outcome = execute_run(Operation::Join, self.plan.clone(), &self.run_config, journal, &self.state, host).await?;
        if is_repeated {
            warn_if_still_lost(self.run_config.launcher.installation().as_ref(), host);
        }
        Ok(outcome)
    }

    /// Makes the check before a start if the join will take over the member in the data directory. Returns whether it will.
    async fn check_restart(&self, host: &dyn Host) -> Result<bool, Failure> {
        let Some(installation) = self.run_config.launcher.installation() else { return Ok(false) };
        let cluster = self.run_config.cluster_without_quorum()?;
        let restart = Restart {
            launcher: installation.get_launcher(),
            cluster: &*cluster,
            plan: &self.plan,
            state: &JournalState::default(),
            folder: &self.state,
            installation: Some(&installation),
            caller: Caller::Join,
            is_data_confirmed: true,
        };
        let Some(own) = restart.read_own_identity().await else { return Ok(false) };
        installation.check_sees_certificate().await.map_err(|problem| problem.into_failure(Outcome::BadInput))?;
        if !restart.is_needed().await && installation.find_missing_starter().is_none() {
            return Ok(true);
        }
        // The run itself refuses a cluster without a quorum, and the data of a member that the cluster does not list.
        let view = View::read(&*cluster, &self.plan.endpoints).await;
        let has_member = |view: &View| view.members.iter().any(|listed| listed.member.id == own.member_id);
        if view.is_ok_and(|view| view.cluster_id != own.cluster_id || !has_member(&view)) {
            return Ok(false);
        }
        restart.check(&[]).await?.iter().for_each(|warning| host.warn(warning));
        Ok(true)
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
    // A resumed join begins by starting its member.
    if operation == Operation::Resume && journal.state().start_intended && !journal.state().undo_intended {
        let (launcher, cluster) = (run_config.launcher.build(None, host.announcer()), run_config.cluster_without_quorum()?);
        let installation = run_config.launcher.installation();
        let restart = Restart {
            launcher: &*launcher,
            cluster: &*cluster,
            plan: &plan,
            state: journal.state(),
            folder: state,
            installation: installation.as_ref(),
            caller: Caller::Resume,
            is_data_confirmed: false,
        };
        let checked = restart.check(&[]).await;
        for warning in checked.map_err(|refusal| refusal.with_outcome(Outcome::Stuck))? {
            host.warn(&warning);
        }
    }
    forbid_bootstraps(state, (&plan, run_config), PodRestart::IfSafe, host).await;
    let endpoints = [plan.client_urls.clone(), plan.endpoints.clone()].concat();
    let outcome = host.execute(OpenRun { operation, plan, run_config, journal, state }).await?;
    if let (Outcome::Joined | Outcome::StandingBy, Ok(cluster)) = (outcome, run_config.cluster_without_quorum())
        && let Ok(old) = OldMembers::read_first(&*cluster, &endpoints).await
    {
        old.take_off_succeeded(&*cluster).await;
    }
    Ok(outcome)
}
