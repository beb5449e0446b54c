//! The step add-learner: adds the member to the list, without a vote.
//!
//! An add whose answer was lost may still have been applied. So the intent is first written to the journal, with the
//! current member list. Our member is then the one with our peer URLs that was not in that list.

use async_trait::async_trait;
use tokio::time::Instant;

use super::{check, lock};
use crate::cluster::oracle::MemberChange;
use crate::cluster::remedy::Remedy;
use crate::cluster::{Class, ClusterError, Member, MemberId, MemberList, Reason};
use crate::event::EventKind;
use crate::message::{Message, Only};
use crate::pipeline::adoption::Adoption;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::journal::Record;
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::proof::{Proof, VoterChange, prove};
use crate::pipeline::run::Run;
use crate::pipeline::step::{Action, Reversible, UndoError};
use crate::pipeline::{data_source, forecast};
use crate::terms::{Outcome, StaleLearner, Step};
use crate::{Failure, message, runner};

/// Adds the learner; the undo removes it by its id.
pub(in crate::pipeline) struct AddLearner;

/// Makes a learner that runs already the run's member. Events call this step add-learner, too.
pub(in crate::pipeline) struct AdoptLearner;

#[async_trait]
impl Action for AddLearner {
    fn name(&self) -> Step {
        Step::AddLearner
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.add);
        let mut slot = Backoff::new(self.name(), run.plan.limits.timeouts.learner_slot);
        // The learners that were in the list when etcd refused another one. Until they change, it will refuse again.
        let mut full: Option<Vec<MemberId>> = None;
        let mut checked = true;
        if run.has_yet_to_start_member() {
            data_source::move_leadership(run).await?;
        }
        loop {
            run.check_interrupt()?;
            let list = match run.member_list().await {
                Ok(list) => list,
                Err(error) => {
                    backoff.wait_out(run, "cannot read the member list", &error).await?;
                    continue;
                }
            };
            if let Some(done) = already(run, &list).await? {
                return Ok(done);
            }
            let learners: Vec<MemberId> = list.learners().map(|m| m.id).collect();
            if full.is_some() && full.as_ref() != Some(&learners) {
                full = None;
                backoff.renew();
            }
            let blocked = full.is_some() || run.plan.limits.stale_learner == StaleLearner::Fail;
            if let Some(other) = others_learner(run, &list).filter(|_| blocked) {
                let text = taken_slot(other);
                if run.plan.limits.stale_learner == StaleLearner::Fail {
                    return Err(slot_failure(&text, other));
                }
                slot.wait(run, &text).await.map_err(|f| match f.outcome {
                    Outcome::TimedOut => slot_failure(&f.message, other),
                    _ => f,
                })?;
                checked &= !lock::give_way(run, self.name()).await?;
                continue;
            }
            checked &= !lock::ensure_held(run, self.name()).await?;
            if !checked {
                check::again(run).await?;
                checked = true;
                backoff.renew();
                continue;
            }
            let data_dir = run.read_data_dir().await?;
            let was_there = |id| list.get(id).is_some();
            let (before, data_dir) = (list.clone(), data_dir);
            // The number of these records shows whether an add had no answer, so the next add needs a record of its
            // own.
            let unanswered = run.add.settles_at.is_some();
            if unanswered || run.add.last_intent.as_ref() != Some(&(before.clone(), data_dir.clone())) {
                run.add.last_intent = Some((before.clone(), data_dir.clone()));
                run.record(Record::AddIntended { before, data_dir })?;
            }
            match add(run).await {
                // This answer is not trusted, because the member that counts as ours is removed if the join fails. The
                // member list shows what happened.
                Ok(id) if was_there(id) => {
                    backoff.wait(run, &format!("etcd answered that it added {id}, which was a member before")).await?;
                }
                Ok(id) => return added(run, id),
                // Either an earlier try of ours was applied, or another join has just added a member: the member list
                // shows which.
                Err(error) if error.reason == Reason::PeerUrlExists || error.reason == Reason::MemberExists => {
                    backoff.wait(run, &error.to_string()).await?;
                }
                // etcd computes an id from the peer URLs and the time in whole seconds (`computeMemberID`). The id of
                // this second was removed with an earlier run's member and can never be used again; that of the next
                // second can.
                Err(error) if error.reason == Reason::MemberNotFound => {
                    backoff.wait(run, "the id that etcd would give the member was removed a moment ago").await?;
                }
                Err(error) if error.class() == Class::WaitForOther => {
                    full = Some(learners);
                    slot.wait(run, &format!("etcd: {error}")).await?;
                }
                Err(error) => {
                    let doing = doing(run, error.reason);
                    backoff.wait_out(run, &doing, &error).await?;
                }
            }
        }
    }
}

#[async_trait]
impl Reversible for AddLearner {
    async fn undo(&self, run: &mut Run) -> Result<Option<String>, UndoError> {
        if run.journal.state().before.is_none() {
            return Ok(None);
        }
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.undo);
        let mut removed = None;
        loop {
            let list = match run.member_list().await {
                Ok(list) => list,
                Err(error) => {
                    let waited = backoff.wait(run, &format!("cannot read the member list: {error}")).await;
                    waited.map_err(|f| by_hand(run, &f.message))?;
                    continue;
                }
            };
            let adopted = run.journal.state().adopted;
            if let Some(voter) = adopted.and_then(|id| list.get(id)).filter(|member| member.voter()) {
                return Err(promoted_by_others(voter.id));
            }
            let ours = run.ours(&list).filter(|id| adopted != Some(*id) && list.get(*id).is_some());
            // An earlier add may take effect after a later one was answered, and undone.
            let ours = ours.or_else(|| run.add.settles_at.and_then(|_| run.came_unanswered(&list)));
            match ours.and_then(|id| list.get(id)) {
                Some(member) => {
                    let id = member.id;
                    if !member.has_peer_urls(&run.plan.peer_urls) {
                        return Err(UndoError {
                            error: message!("member {id} now has different peer URLs: it may no longer belong to this node"),
                            remedy: message!(
                                "find out who changed them; if the member gets its old peer URLs back, run {} again; if \
                                 it keeps the new ones, {} closes the run and changes nothing else",
                                runner!(Rollback),
                                runner!(Rollback, "--abandon")
                            ),
                        });
                    }
                    if member.voter() && !run.member.promotion_sent {
                        return Err(promoted_by_others(id));
                    }
                    removed = Some(id);
                    if run.journal.state().added.is_none() {
                        // So that a second undo finds the member by its id.
                        run.record(Record::Added { id }).map_err(|f| by_hand(run, &f.message))?;
                    }
                    if let Err(error) = remove(run, member).await {
                        let waited = match error.class() {
                            Class::Fatal if error.reason != Reason::MemberNotFound => Err(message!("{error}")),
                            _ => backoff
                                .wait(run, &format!("cannot remove member {id}: {error}"))
                                .await
                                .map_err(|f| f.problem.message),
                        };
                        waited.map_err(|text| by_hand(run, &text))?;
                    }
                }
                None if let Some(until) = run.add.settles_at.filter(|until| Instant::now() < *until) => {
                    // An add without an answer may still be applied, and then only this run would remove the member.
                    backoff.prolong(until);
                    let waited = backoff
                        .wait(run, "making sure that an unanswered request to add the member does not take effect late")
                        .await;
                    waited.map_err(|f| by_hand(run, &f.message))?;
                }
                None => {
                    run.add.settles_at = None;
                    run.add.adopted_stays = adopted.is_some_and(|id| list.get(id).is_some());
                    return Ok(removed
                        .or(run.journal.state().added)
                        .map(|id| format!("member {id} is no longer in the member list")));
                }
            }
        }
    }
}

#[async_trait]
impl Action for AdoptLearner {
    fn name(&self) -> Step {
        Step::AddLearner
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        let mut backoff = Backoff::new(self.name(), run.plan.limits.timeouts.add);
        let list = loop {
            run.check_interrupt()?;
            match run.member_list().await {
                Ok(list) => break list,
                Err(error) => backoff.wait_out(run, "cannot read the member list", &error).await?,
            }
        };
        if let Some(summary) = find_own_member(run, &list)? {
            return Ok(summary);
        }

        match run.adoption(&list).await? {
            Adoption::Resume(id) | Adoption::Voter(id) => {
                adopt(run, &list, id).await?;
                Ok(format!("member {id} runs already"))
            }
            Adoption::Fresh | Adoption::Adopt(_) => Err(describe_lost_member(run)),
            Adoption::Blocked(blocker) => Err(Failure::new(Outcome::CheckRefused, blocker.message).hint(blocker.remedy)),
        }
    }
}

/// Returns a summary if no add is needed, because this node's member is already in the list: added by this run, or by
/// others and now taken over. Returns `None` if the member must be added.
async fn already(run: &mut Run, list: &MemberList) -> Result<Option<String>, Failure> {
    if let Some(summary) = find_own_member(run, list)? {
        return Ok(Some(summary));
    }
    let (id, text) = match run.adoption(list).await? {
        // No plugin was asked about a new member.
        Adoption::Resume(_) if run.checks.is_redundant && run.workflow.is_join_as(JoinRole::Voter) => {
            return Err(Failure::new(
                Outcome::RolledBack,
                format!("{} was added anew by another operator or tool", run.plan.name),
            ));
        }
        Adoption::Fresh | Adoption::Adopt(_) if run.checks.is_redundant => return Err(describe_lost_member(run)),
        Adoption::Fresh => return Ok(None),
        Adoption::Adopt(id) => (id, "was added for this node and has not started"),
        Adoption::Resume(id) => (id, "is a learner with its data on this node"),
        Adoption::Voter(id) => (id, "is a voter with its data on this node"),
        Adoption::Blocked(blocker) => return Err(Failure::new(Outcome::CheckRefused, blocker.message).hint(blocker.remedy)),
    };
    adopt(run, list, id).await?;
    Ok(Some(format!("took over member {id}: it {text}")))
}

/// Returns a summary if this run has added or taken over its member already.
fn find_own_member(run: &mut Run, list: &MemberList) -> Result<Option<String>, Failure> {
    let Some(id) = run.ours(list) else { return Ok(None) };
    let Some(member) = list.get(id) else { return Err(removed_by_other(id)) };
    if run.journal.state().member().is_none() {
        added(run, id)?;
    }
    let role = if member.learner { "learner" } else { "voter" };
    Ok(Some(format!("member {id} is already in the member list as a {role}")))
}

/// Records that the run works on a member that it has not added, and so must never remove.
async fn adopt(run: &mut Run, list: &MemberList, id: MemberId) -> Result<(), Failure> {
    let data_dir = run.read_data_dir().await?;
    run.record(Record::AddIntended { before: list.clone(), data_dir })?;
    run.record(Record::Adopted { id })
}

/// Returns the failure for a member that ran at the checks, and is no longer listed as started.
fn describe_lost_member(run: &Run) -> Failure {
    let text = format!("{} was removed from the cluster, or added anew, by another operator or tool", run.plan.name);
    Failure::new(Outcome::RolledBack, text)
}

fn added(run: &mut Run, id: MemberId) -> Result<String, Failure> {
    run.record(Record::Added { id })?;
    run.emit(EventKind::MemberAdded { id });
    Ok(format!("member {id}"))
}

async fn add(run: &mut Run) -> crate::cluster::Result<MemberId> {
    forecast::tell(run, &MemberChange::AddLearner(run.plan.peer_urls.clone())).await?;
    let endpoint = run.leader().await?;
    let answer = run.services.cluster.add_learner(&endpoint, &run.plan.peer_urls).await;
    if answer.as_ref().is_err_and(|e| e.ambiguous()) {
        run.add_unanswered();
    }
    run.noted(answer)
}

async fn remove(run: &mut Run, member: &Member) -> crate::cluster::Result<()> {
    let id = member.id;
    forecast::tell(run, &MemberChange::Remove(id)).await?;
    let endpoint = if member.learner {
        run.leader().await?
    } else {
        let view = run.observe().await?;
        match prove(&*run.services.cluster, &view, VoterChange { leaves: Some(id), joins: None, successor: None }).await? {
            Proof::Given { leader, .. } => leader,
            Proof::Missing { reason } | Proof::OneWay { reason } => {
                return Err(ClusterError::new(Reason::UnhealthyCluster, reason, String::new()));
            }
            Proof::Refused { reason } => return Err(ClusterError::new(Reason::Other, reason, String::new())),
            Proof::Diverged(refusal) => {
                return Err(ClusterError::new(Reason::Other, refusal.message.quote(), String::new()));
            }
        }
    };
    let answer = run.services.cluster.remove(&endpoint, id).await;
    run.noted(answer)
}

/// Returns what a refused add waits for. etcd only counts voters that have been connected for 5 s (`HealthInterval`).
/// The forecast names a voter that is down, but cannot see that one was connected too recently; that is what an add
/// waits for right after another join.
fn doing(run: &Run, refused: Reason) -> String {
    match (&run.reports.forecast, refused) {
        (Some(forecast), Reason::UnhealthyCluster) if !forecast.accepted() => forecast.why.clone(),
        (_, Reason::UnhealthyCluster) => "etcd adds a member only while its voters have been connected for 5 s".to_owned(),
        _ => "cannot add the member".to_owned(),
    }
}

fn others_learner<'a>(run: &Run, list: &'a MemberList) -> Option<&'a Member> {
    list.learners().find(|m| !m.has_peer_urls(&run.plan.peer_urls))
}

fn taken_slot(other: &Member) -> String {
    format!("{} ({}) is already a learner, and etcd allows only one by default", other.label(), other.id)
}

fn slot_failure(text: impl Into<Message>, other: &Member) -> Failure {
    let text = text.into();
    let failure = Failure::new(Outcome::CheckRefused, text);
    let failure = match other.started() {
        true => failure
            .hint(message!("if it stands by on purpose, give it its vote first: {}", runner!(Promote, other.argument()))),
        false => failure,
    };
    failure.hint(Remedy::remove(other.id, Only::NobodyJoins))
}

/// Returns the failure for a member that another operator or tool has removed. This run must not add it again without
/// their knowledge.
pub(super) fn removed_by_other(id: MemberId) -> Failure {
    Failure::new(Outcome::RolledBack, format!("member {id} was removed from the cluster by another operator or tool"))
        .hint("find out what removes members of this cluster (a cluster controller, another operator) before joining again")
}

/// Returns the error for a member that became a voter before it could be removed, or that this run must not remove. A
/// promotion is only undone if this run has requested it and its answer was lost: as long as its result is not known,
/// the member counts as a learner.
fn promoted_by_others(id: MemberId) -> UndoError {
    UndoError {
        error: message!("member {id} is a voter now"),
        remedy: message!("run {} to verify it; runner does not remove a voter", runner!(Resume)),
    }
}

fn by_hand(run: &Run, error: impl Into<Message>) -> UndoError {
    let error = error.into();
    let what = match run.journal.state().added {
        Some(id) => {
            message!("run {} when the cluster answers again; or, {}", runner!(Rollback), Remedy::remove(id, Only::Learner))
        }
        None => message!(
            "run {} when the cluster answers again: it finds and removes the member that an unanswered request may have added",
            Remedy::Rollback
        ),
    };
    UndoError { error: message!("the member could not be removed: {}", error), remedy: what }
}
