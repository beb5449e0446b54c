//! Runs the pipeline for this node's member.

use runner_core::cluster::View;
use runner_core::diagnosis::OldMembers;
use runner_core::pipeline::{Failure, JoinPlan, Journal, JournalState, Operation, Outcome};

use crate::host::{Host, OpenRun};
use crate::member::NodeMember;
use crate::member::lost_starter::{Caller, warn_if_still_lost};
use crate::member::restart::needs_start;
use crate::setup::run_config::RunConfig;
use crate::state::MemberState;

/// A join with checked arguments and files, ready to run.
pub struct Prepared {
    pub plan: JoinPlan,
    pub run_config: RunConfig,
    pub state: MemberState,
    /// The flags of etcd that the operator has passed to this command.
    pub passed_flags: Vec<String>,
}

impl Prepared {
    /// Begins a new run, and returns how it ended.
    pub async fn join(&self, host: &dyn Host) -> Result<Outcome, Failure> {
        let Self { plan, run_config, state, passed_flags } = self;
        let member = NodeMember::open(plan.clone(), run_config.clone(), state.clone(), JournalState::default(), host).await;
        let is_repeated = check_takeover(&member, host).await?;
        let outcome = execute(Operation::Join, &member, run_config.fresh_journal(state)?, host).await?;
        if is_repeated {
            warn_if_still_lost(member.installation().as_ref(), host);
        }
        // A stopped member was started from its unit or manifest, which the operator may have edited.
        if is_repeated && matches!(outcome, Outcome::Joined | Outcome::StandingBy) {
            run_config.launcher.check_applied(passed_flags)?;
        }
        Ok(outcome)
    }
}

/// Makes the check before a start if the join will take over the member in the data directory. Returns whether it will.
async fn check_takeover(member: &NodeMember, host: &dyn Host) -> Result<bool, Failure> {
    let Some(installation) = member.installation() else { return Ok(false) };
    let (launcher, cluster) = (installation.get_launcher(), member.config.cluster_without_quorum()?);
    let Some(own) = member.read_own_identity(launcher).await else { return Ok(false) };
    installation.check_sees_certificate().await.map_err(|problem| problem.into_failure(Outcome::BadInput))?;
    if !needs_start(launcher).await && installation.find_missing_starter().is_none() {
        return Ok(true);
    }
    // The run itself refuses a cluster without a quorum, and the data of a member that the cluster does not list.
    let view = View::read(&*cluster, &member.plan.endpoints).await;
    let has_member = |view: &View| view.members.iter().any(|listed| listed.member.id == own.member_id);
    if view.is_ok_and(|view| view.cluster_id != own.cluster_id || !has_member(&view)) {
        return Ok(false);
    }
    member.check_start(launcher, Caller::Join, &[]).await?.iter().for_each(|warning| host.warn(warning));
    Ok(true)
}

/// Resumes or undoes the journal's run, and shows how it ended.
pub(crate) async fn execute_run(
    operation: Operation,
    plan: JoinPlan,
    run_config: &RunConfig,
    journal: Journal,
    state: &MemberState,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let run = journal.state();
    if run.copy_intended.is_some() {
        run_config.discard_copy(run).map_err(|error| {
            Failure::new(Outcome::Stuck, format!("cannot remove the run's copy of the database: {error}")).hint(format!(
                "remove `{}` in the member's data directory, and repeat this command",
                runner_launch::UNFINISHED
            ))
        })?;
    }
    let member = NodeMember::open(plan, run_config.clone(), state.clone(), run.clone(), host).await;
    // A resumed join begins by starting its member.
    if operation == Operation::Resume && run.start_intended && !run.undo_intended {
        let checked = member.check_start(&*run_config.launcher.build(None, host.announcer()), Caller::Resume, &[]).await;
        for warning in checked.map_err(|refusal| refusal.with_outcome(Outcome::Stuck))? {
            host.warn(&warning);
        }
    }
    execute(operation, &member, journal, host).await
}

async fn execute(operation: Operation, member: &NodeMember, journal: Journal, host: &dyn Host) -> Result<Outcome, Failure> {
    let (plan, run_config, state) = (member.plan.clone(), &member.config, &member.state);
    let endpoints = [plan.client_urls.clone(), plan.endpoints.clone()].concat();
    let outcome = host.execute(OpenRun { operation, plan, run_config, journal, state }).await?;
    if let (Outcome::Joined | Outcome::StandingBy, Ok(cluster)) = (outcome, run_config.cluster_without_quorum())
        && let Ok(old) = OldMembers::read_first(&*cluster, &endpoints).await
    {
        old.take_off_succeeded(&*cluster).await;
    }
    Ok(outcome)
}
