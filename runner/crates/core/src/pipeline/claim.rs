//! Determines what a run may still do with its member after some time has passed. The member may have become a voter,
//! or other operators or tools may have changed the node.
//!
//! Between two commands, they may have removed our member, wiped its data and joined the node by other means, or
//! promoted the member themselves. The journal only says what this run did.

use tokio::time::Instant;

use super::backoff::Backoff;
use super::run::Run;
use crate::cluster::remedy::Remedy;
use crate::cluster::{Member, MemberId, MemberList};
use crate::message::{Message, Only};
use crate::ports::{DataDir, Identity, Launcher};
use crate::terms::{Outcome, Step};
use crate::{Failure, Problem, message, runner};

/// What a run may still do with its member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Claim {
    /// The member has no vote, or is no longer in the member list: the run may go on, or be undone.
    Open,
    /// The member is a learner that this run has added, but another operator or tool starts it now. The run may go on,
    /// but an undo would also undo their work. The text says what shows that, as a clause.
    Shared(MemberId, String),
    /// The member is a voter, even if this run has not promoted it: the join can no longer be undone.
    Voter(MemberId),
    /// The node now belongs to another member or to another join: nothing is left for this run to do. The text says
    /// why, as a clause.
    Overtaken(Message),
}

/// Returns what the run may still do, by the member list and the data on this node. Waits for a cluster that does not
/// answer, for as long as an undo may take.
///
/// # Errors
///
/// Fails if the cluster or the node's data cannot be read. Nothing is known then.
pub(super) async fn claim(run: &mut Run, launcher: &dyn Launcher) -> Result<Claim, Failure> {
    let mut backoff = Backoff::new(Step::Undo, run.plan.limits.timeouts.undo);
    loop {
        match run.member_list().await {
            Ok(list) => {
                let dir = launcher.data_dir().await.map_err(Failure::launch)?;
                let path = launcher.data_dir_name();
                let mut claim = judge(run, &list, &dir, &path);
                if let (Claim::Open, Some(id)) = (&claim, added_learner(run, &list)) {
                    let whose = Identity { cluster_id: list.cluster_id, member_id: id };
                    let shows = launcher.taken_over(&whose).await.map_err(Failure::launch)?;
                    claim = shows.map_or(Claim::Open, |shows| Claim::Shared(id, shows));
                }
                // An add without an answer may still take effect, and no other run would remove the new member.
                match run.add.settles_at.filter(|until| Instant::now() < *until) {
                    Some(until) if matches!(claim, Claim::Overtaken(_)) => backoff.prolong(until),
                    _ => return Ok(claim),
                }
                backoff
                    .wait(run, "making sure that an unanswered request to add the member does not take effect late")
                    .await?;
            }
            Err(error) => {
                let text = format!("cannot tell whether the member is a voter: {error}");
                backoff.wait(run, &text).await.map_err(|failure| {
                    Problem { message: text.into(), hints: failure.problem.hints }.into_failure(failure.outcome)
                })?;
            }
        }
    }
}

/// Returns the learner in the list that an undo would remove.
fn added_learner(run: &Run, list: &MemberList) -> Option<MemberId> {
    let id = run.ours(list).filter(|id| run.journal.state().adopted != Some(*id))?;
    list.get(id).filter(|member| member.learner).map(|member| member.id)
}

fn judge(run: &Run, list: &MemberList, dir: &DataDir, path: &str) -> Claim {
    let state = run.journal.state();
    let ours = run.ours(list);
    if let Some(member) = ours.and_then(|id| list.get(id)) {
        return if member.voter() { Claim::Voter(member.id) } else { Claim::Open };
    }
    let known = |member: &Member| state.before.as_ref().is_some_and(|(before, _)| before.get(member.id).is_some());
    let at_our_url = list.using_peer_url(&run.plan.peer_urls).filter(|member| !known(member));
    if let (None, Some(learner)) = (state.member(), at_our_url.filter(|member| member.learner)) {
        // It may be the result of our own add, but now it belongs to the operator or tool that has started it.
        return Claim::Overtaken(message!(
            "the learner {} ({}) with this node's peer URL was started by another operator or tool (a new {} takes it over; or, \
             {})",
            learner.label(),
            learner.id,
            runner!(Join),
            Remedy::remove(learner.id, Only::NobodyJoins)
        ));
    }
    let gone = match state.member() {
        Some(id) => format!("its member {id} is no longer in the member list"),
        None if state.add_intents > 0 => "its member was never added".to_owned(),
        None => return Claim::Open,
    };
    if let Some(theirs) = dir.identify() {
        // Data from before this run does not count. Any other data is not ours if our member was never added.
        let before = run.data_dir_before() == Some(dir);
        if run.identity() != Some(theirs) && !before {
            return Claim::Overtaken(message!("{gone}, and {path} holds the data of member {}", theirs.member_id));
        }
    }
    match at_our_url {
        Some(other) => Claim::Overtaken(message!("{gone}, and {} ({}) has its peer URL", other.label(), other.id)),
        None => Claim::Open,
    }
}

/// Returns why a run is over if another operator or tool starts its learner now.
pub(super) fn shared(id: MemberId, shows: &str) -> Message {
    message!(
        "another operator or tool is joining this run's learner {id}: {shows} (if the learner catches up, a new {} takes it \
         over; or, {})",
        runner!(Join),
        Remedy::remove(id, Only::NobodyJoins)
    )
}

/// Returns the failure of a run whose member or node was taken over by another operator or tool.
pub(super) fn overtaken(why: impl Into<Message>) -> Failure {
    let why = why.into();
    Failure::new(Outcome::Overtaken, message!("the run is over: {}; nothing was touched", why))
}
