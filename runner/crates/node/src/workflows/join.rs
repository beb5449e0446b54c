//! Runs the pipeline for this node's member.

use runner_core::Failure;
use runner_core::cluster::View;
use runner_core::diagnosis::OldMembers;
use runner_core::pipeline::{Journal, JournalState, Operation, RunPlan, Trial};
use runner_core::terms::Outcome;
use runner_core::workflow::{Join, Workflow};

use crate::connection::trust::Trust;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::lost_starter::{Caller, warn_if_still_lost};
use crate::member::restart::needs_start;
use crate::member::setup::MemberSetup;
use crate::run::settings::RunSettings;
use crate::run::{RunOrder, execute_join};
use crate::state::MemberState;

/// A join with checked arguments and files, ready to run.
pub struct Prepared {
    pub plan: RunPlan,
    pub join: Join,
    pub setup: MemberSetup,
    pub state: MemberState,
    /// The flags of etcd that the operator has passed to this command.
    pub passed_flags: Vec<String>,
}

/// A node that starts no member on this machine: a worker, or another machine. Its join can only be checked.
pub struct OtherNode {
    pub plan: RunPlan,
    pub trust: Trust,
    pub settings: RunSettings,
    pub state: MemberState,
}

impl OtherNode {
    pub fn to_order(&self) -> RunOrder<'_> {
        RunOrder { plan: &self.plan, trust: &self.trust, settings: &self.settings, state: &self.state, member: None }
    }
}

impl Prepared {
    pub fn to_order(&self) -> RunOrder<'_> {
        RunOrder::of_member(&self.plan, &self.setup, &self.state)
    }

    /// Checks whether this node would be accepted now, and shows the result.
    pub async fn check(&self, host: &dyn Host) -> Result<Outcome, Failure> {
        self.to_order().check(Trial::ControlPlane(self.join.clone()), host).await
    }

    /// Does the same in the words of `--dry-run`.
    pub async fn dry_run(&self, host: &dyn Host) -> Result<Outcome, Failure> {
        self.to_order().check(Trial::DryRun(Workflow::Join(self.join.clone())), host).await
    }

    /// Begins a new run, and returns how it ended.
    pub async fn execute(&self, host: &dyn Host) -> Result<Outcome, Failure> {
        let Self { plan, join, setup, state, passed_flags } = self;
        let member = NodeMember::open(plan.clone(), setup.clone(), state.clone(), JournalState::default(), host).await;
        let is_repeated = check_takeover(&member, host).await?;
        let outcome = execute(Operation::Join, &member, join.clone(), setup.fresh_journal(state)?, host).await?;
        if is_repeated {
            warn_if_still_lost(member.installation().as_ref(), host);
        }
        // A stopped member was started from its unit or manifest, which the operator may have edited.
        if is_repeated && matches!(outcome, Outcome::Joined | Outcome::StandingBy) {
            setup.launcher.check_applied(passed_flags)?;
        }
        Ok(outcome)
    }
}

/// Makes the check before a start if the join will take over the member in the data directory. Returns whether it will.
async fn check_takeover(member: &NodeMember, host: &dyn Host) -> Result<bool, Failure> {
    let Some(installation) = member.installation() else { return Ok(false) };
    let (launcher, cluster) = (installation.get_launcher(), member.config.connect_without_quorum(host)?);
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
    member.check_start(launcher, Caller::Join, &[], host).await?.iter().for_each(|warning| host.warn(warning));
    Ok(true)
}

/// Resumes or undoes the journal's run, and shows how it ended.
pub(crate) async fn execute_run(
    operation: Operation,
    plan: RunPlan,
    setup: &MemberSetup,
    journal: Journal,
    state: &MemberState,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let run = journal.state();
    if run.copy_intended.is_some() {
        setup.discard_copy(run).map_err(|error| {
            Failure::new(Outcome::Stuck, format!("cannot remove the run's copy of the database: {error}")).hint(format!(
                "remove `{}` in the member's data directory, and repeat this command",
                runner_launch::UNFINISHED
            ))
        })?;
    }
    let member = NodeMember::open(plan, setup.clone(), state.clone(), run.clone(), host).await;
    // A resumed join begins by starting its member.
    if operation == Operation::Resume && run.start_intended && !run.undo_intended {
        let checked = member
            .check_start(
                &*host.get_backend().create_launcher(&setup.launcher, None, host.announcer()),
                Caller::Resume,
                &[],
                host,
            )
            .await;
        for warning in checked.map_err(|refusal| refusal.with_outcome(Outcome::Stuck))? {
            host.warn(&warning);
        }
    }
    let join = run.require_beginning()?.join.clone();
    execute(operation, &member, join, journal, host).await
}

async fn execute(
    operation: Operation,
    member: &NodeMember,
    join: Join,
    journal: Journal,
    host: &dyn Host,
) -> Result<Outcome, Failure> {
    let NodeMember { plan, config: setup, state, .. } = member;
    let endpoints = [plan.client_urls.clone(), plan.endpoints.clone()].concat();
    let outcome = execute_join(operation, plan, join, setup, state, journal, host).await?;
    if let (Outcome::Joined | Outcome::StandingBy, Ok(cluster)) = (outcome, setup.connect_without_quorum(host))
        && let Ok(old) = OldMembers::read_first(&*cluster, &endpoints).await
    {
        old.take_off_succeeded(&*cluster).await;
    }
    Ok(outcome)
}
