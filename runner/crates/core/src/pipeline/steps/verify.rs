//! The step verify: every healthy voter sees the new voter, and the new voter serves a linearizable read.

use std::sync::Arc;

use async_trait::async_trait;
use futures::future::join_all;

use crate::cluster::{MemberId, MemberView, View};
use crate::message::Message;
use crate::pipeline::backoff::Backoff;
use crate::pipeline::run::Run;
use crate::pipeline::step::Action;
use crate::terms::{Outcome, Step};
use crate::{Failure, message, runner};

/// Verifies the new voter. There is no undo: for a voter, the step can only be repeated.
pub(in crate::pipeline) struct Verify;

#[async_trait]
impl Action for Verify {
    fn name(&self) -> Step {
        Step::Verify
    }

    async fn run(&self, run: &mut Run) -> Result<String, Failure> {
        verify(run).await
    }
}

/// Waits until all healthy voters agree.
async fn verify(run: &mut Run) -> Result<String, Failure> {
    let mut backoff = Backoff::new(Step::Verify, run.plan.limits.timeouts.verify);
    loop {
        run.check_interrupt()?;
        let reason = match run.observe().await {
            Ok(view) => match ours(run, &view) {
                Some(id) => match disagreement(run, &view, id).await {
                    None => return Ok(agreement(run, &view)),
                    Some(reason) => reason,
                },
                None => return Err(gone(run)),
            },
            Err(error) => format!("cannot read the cluster: {error}"),
        };
        backoff.wait(run, &reason).await.map_err(|failure| match failure.outcome {
            Outcome::TimedOut => unverified(run, &failure.message),
            _ => failure,
        })?;
    }
}

/// Says how many voters agree.
fn agreement(run: &Run, view: &View) -> String {
    let (all, asked) = (view.voters().count(), view.voters().filter(|m| is_asked(run, m)).count());
    let of = if asked == all { String::new() } else { format!(" of {all}") };
    format!("{} serves reads, and {asked}{of} voters confirm its vote", run.plan.name)
}

/// Whether this voter must see the new one. The run must not depend on a voter that is unwell, or on
/// the one that it replaces.
fn is_asked(run: &Run, voter: &MemberView) -> bool {
    voter.healthy() && run.leaves_last().is_none_or(|old| old.id != voter.member.id)
}

fn ours(run: &Run, view: &View) -> Option<MemberId> {
    run.journal.state().member().filter(|id| view.get(*id).is_some())
}

/// Returns which member does not agree yet, or why the new voter does not serve clients. `None` if all is well.
async fn disagreement(run: &Run, view: &Arc<View>, id: MemberId) -> Option<String> {
    let ours = view.get(id)?;
    if ours.member.learner {
        return Some("the member list still shows the new voter as a learner".to_owned());
    }
    let status = match &ours.status {
        Ok(status) => status,
        Err(error) => return Some(format!("the new voter does not answer: {error}")),
    };
    if status.learner {
        return Some("the new voter still reports that it is a learner".to_owned());
    }
    if status.leader.is_none() {
        return Some("the new voter knows of no leader".to_owned());
    }
    let cluster = &run.services.cluster;
    let url = ours.endpoint.clone().unwrap_or_default();
    let others = view.voters().filter(|m| is_asked(run, m)).filter_map(|m| Some((m.member.label(), m.endpoint.clone()?)));
    let lists = join_all(others.map(|(who, endpoint)| async move { (who, cluster.member_list(&endpoint).await) }));
    let (read, lists) = tokio::join!(cluster.linearizable_read(&url), lists);
    if let Err(error) = read {
        return Some(format!("the new voter does not serve reads yet: {error}"));
    }
    lists.into_iter().find_map(|(who, list)| match list {
        Ok(list) if list.get(id).is_some_and(|m| m.voter()) => None,
        Ok(_) => Some(format!("{who} does not see the new voter yet")),
        Err(error) => Some(format!("{who} does not return its member list: {error}")),
    })
}

fn gone(run: &Run) -> Failure {
    let id = run.journal.state().member().map(|id| id.to_string()).unwrap_or_default();
    run.offer_recovery(
        Failure::new(Outcome::Stuck, format!("member {id} was promoted but is no longer in the member list")),
        &message!(
            "another operator or tool removed it: find out which before joining again; {} moves \
             its data aside and closes the run",
            runner!(Rollback)
        ),
    )
}

/// Returns the failure for a voter that could not be verified.
fn unverified(run: &Run, reason: impl Into<Message>) -> Failure {
    let reason = reason.into();
    run.offer_recovery(
        Failure::new(Outcome::Stuck, message!("the member is a voter, but could not be verified: {}", reason)),
        &message!(
            "runner does not remove a voter; if it is not running, start it with {}; after fixing \
             the cause, verify it with {}",
            runner!(Start),
            runner!(Resume)
        ),
    )
}
