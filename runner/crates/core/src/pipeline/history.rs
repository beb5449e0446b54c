//! Writes a run's entry in the cluster's history. A failure here is only a warning, because the run may be a repair.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use super::run::{Interrupt, Run};
use super::workflows::Ending;
use super::{findings, repair, summary};
use crate::clock;
use crate::cluster::history::{ClusterHistory, HistoryEntry, MemberRequest, MemberRole, Scope};
use crate::cluster::{Class, ClusterError, MemberList, Reason, Result};
use crate::code::Code;
use crate::policy::change::ChangeKind;
use crate::terms::Outcome;

/// How long the history may delay a change, and the end of a run.
const WRITE_TIMEOUT: Duration = Duration::from_secs(5);

/// How often a call that has failed is made again, and after which pause.
const MAX_RETRIES: usize = 2;
const RETRY_DELAY: Duration = Duration::from_millis(200);

/// A member list that is newer than the run's copy of the history, and a voter to write at.
pub(super) type FreshList = (String, MemberList);

/// Reads the history ahead of a member list that the run reads anyway. The write reports a failure.
pub(super) async fn prefetch(run: &mut Run) {
    if let Some(endpoint) = run.endpoints.first().filter(|_| run.history.read.is_none() && !run.checks.is_redundant) {
        let read = run.unless_interrupted(ClusterHistory::read_recent(&*run.services.cluster, endpoint)).await;
        run.history.read = read.ok().and_then(Result::ok);
    }
}

/// Writes the open entry with which the run gives this member this role. Call it under the lock, before the proof.
///
/// `is_judged` says that the plugins' answers must hold for the history to which the entry is added. Returns `false` if they must be
/// asked again: somebody else has written since they have seen it, or the write has failed and so proves nothing.
pub(super) async fn open(run: &mut Run, list: MemberList, request: MemberRequest, is_judged: bool) -> bool {
    if run.history.opened_for != Some(request) && run.history.failure.is_none() {
        let mut draft = describe_run(run, &list);
        draft.requests.extend((!draft.requests.contains(&request)).then_some(request));

        // The view of a removal may be older than the history that was read for its plugins.
        let is_fresh = request.role != MemberRole::Absent || run.history.read.is_none();
        let fresh = run.endpoints.first().filter(|_| is_fresh).map(|endpoint| (endpoint.clone(), list));
        let is_conditional = is_judged && run.history.shown_with.is_some() && matches!(run.facts.history, Some(Ok(_)));
        let cancel = run.cancel.clone();
        let written = cancel.run_until_cancelled(write(run, &draft, fresh, Scope::Members, is_conditional)).await;
        // The end of the run tries again, and warns.
        run.history.failure = written.clone().and_then(Result::err);
        if is_conditional && written.is_some_and(|written| written != Ok(true)) {
            run.history.shown_with = None;
            return false;
        }
    }
    run.history.may_have_removed |= request.role == MemberRole::Absent;
    run.history.opened_for = Some(request);
    true
}

/// Whether the run may have changed a member, or has begun its entry.
pub(super) fn is_due(run: &Run) -> bool {
    run.history.has_entry || run.journal.state().replace_intended || !list_requests(run).is_empty()
}

/// Completes the run's entry. `fresh` is `None` if no voter answers.
pub(super) async fn complete(run: &mut Run, ending: &Ending, fresh: Option<FreshList>, interrupt: &Interrupt) {
    let outcome = ending.conclusion.outcome;
    run.history.may_have_removed &= outcome != Outcome::Overtaken || run.workflow.adds_member();
    let complete = async {
        let (_, list) = fresh.as_ref().ok_or("no voter answers")?;
        let (mut draft, state) = (describe_run(run, list), run.journal.state());
        (draft.outcome, draft.finished) = (Some(outcome.name().to_owned()), Some(clock::today()));
        draft.is_undone = state.undo_intended && state.added.is_some_and(|id| list.get(id).is_none());
        // The lock is released, and the next join may have added its learner.
        write(run, &draft, fresh, Scope::Voters, false).await
    };
    if let Some(Err(why)) = interrupt.leave.run_until_cancelled(complete).await {
        findings::warn(run, Code::HistoryNotWritten, format!("the cluster's history may lack this run, or its end: {why}"));
    }
}

fn describe_run(run: &Run, list: &MemberList) -> HistoryEntry {
    let mut entry = HistoryEntry::of_run(&summary::build(run, None), list);
    (entry.run, entry.member, entry.requests) =
        (Some(run.plan.run.clone()), Some(run.plan.name.clone()), list_requests(run));
    entry.is_planned = run.workflow.change_kind() == ChangeKind::Remove && !repair::is_known_urgent(run);
    entry
}

/// Lists what the run may have asked etcd for. If an earlier process has removed the member that leaves, only its entry says so.
pub(super) fn list_requests(run: &Run) -> Vec<MemberRequest> {
    let state = run.journal.state();
    let leaving = run.workflow.leaving_member().map(|member| member.id);
    let requests = [
        (leaving.filter(|_| run.history.may_have_removed), MemberRole::Absent),
        (state.added, MemberRole::Learner),
        (state.member().filter(|_| run.member.promotion_sent), MemberRole::Voter),
        (state.added.filter(|_| state.undo_intended), MemberRole::Absent),
    ];
    requests.into_iter().filter_map(|(id, role)| Some(MemberRequest { id: id?, role })).collect()
}

/// Returns `false` if somebody else has written first, and the write `is_conditional` on the history that the run has read.
async fn write(
    run: &mut Run,
    draft: &HistoryEntry,
    mut fresh: Option<FreshList>,
    scope: Scope,
    is_conditional: bool,
) -> Result<bool, String> {
    run.history.has_entry = true;
    let repeat = async {
        let mut retries = 0..MAX_RETRIES;
        loop {
            match try_write(run, draft, fresh.take(), scope).await {
                Ok(false) if !is_conditional => {}
                Ok(is_written) => return Ok(is_written),
                Err(error) if error.class() == Class::Fatal || retries.next().is_none() => return Err(error.to_string()),
                Err(_) => sleep(RETRY_DELAY).await,
            }
        }
    };
    timeout(WRITE_TIMEOUT, repeat).await.unwrap_or_else(|_| Err("etcd has not answered in time".to_owned()))
}

/// Returns `false` if somebody else has written first.
async fn try_write(run: &mut Run, draft: &HistoryEntry, fresh: Option<FreshList>, scope: Scope) -> Result<bool> {
    let cluster = &*run.services.cluster;
    let (endpoint, mut list) = match fresh {
        Some(fresh) => fresh,
        None => {
            summary::read_members(run).await.ok_or_else(|| ClusterError::new(Reason::Unreachable, "no voter answers", ""))?
        }
    };
    let before = match run.history.read.clone() {
        Some(history) => history,
        None => {
            let history = ClusterHistory::read_recent(cluster, &endpoint).await?;
            list = cluster.member_list(&endpoint).await?;
            history
        }
    };
    if Some(list.cluster_id) != run.cluster {
        return Err(ClusterError::new(Reason::Unreachable, "this endpoint now belongs to another cluster", endpoint));
    }

    let mut after = before.clone();
    after.record(draft, &list, scope);
    if let Some(write) = before.plan_write(&after) {
        let Some(revision) = cluster.write_history(&endpoint, &write).await? else {
            run.history.read = None;
            return Ok(false);
        };
        after.revision = revision;
    }
    run.history.read = Some(after);
    Ok(true)
}
