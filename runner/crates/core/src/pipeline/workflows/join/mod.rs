//! The join of this node's member, also in the place of another member.
//!
//! The promotion is the point of no return. Only an [`Unpromoted`] join can be undone, and what
//! follows the promotion consumes it. One exception is a replacement that owes a proof of its node:
//! while the old voter is still there, the operator can take the new voter out again.

use self::message::{JoinEnd, Process};
use super::ending::Ending;
use super::voter::{self, Settled};
use crate::Failure;
use crate::cluster::history::{MemberRequest, MemberRole};
use crate::pipeline::plan::workflow::JoinRole;
use crate::pipeline::run::Run;
use crate::pipeline::step::{Action, run_steps, undo_step};
use crate::pipeline::steps::{self, CheckFor};
use crate::pipeline::{Interrupt, Operation, history};
use crate::ports::Launcher;
use crate::terms::Outcome;

mod message;
mod resume;
mod undo;

/// Starts a new join, continues the one in the journal, or undoes it.
pub(in crate::pipeline) async fn run(
    run: &mut Run,
    operation: Operation,
    role: JoinRole,
    launcher: &dyn Launcher,
    interrupt: &Interrupt,
) -> Ending {
    let was_undoing = run.journal.state().undo_intended;
    let join = Unpromoted { run, role, launcher, interrupt };
    let (end, process) = match operation {
        Operation::Join => (join.forward().await, Process::First),
        Operation::Resume => (join.resume(was_undoing).await, Process::Later { resumes_undo: was_undoing }),
        Operation::Rollback => (join.undo(undo::describe_request()).await, Process::Later { resumes_undo: false }),
    };

    let mut ending = end.describe(run, process).await;
    if operation == Operation::Rollback && ending.conclusion.outcome == Outcome::Joined && run.leaves_last().is_some() {
        ending.conclusion.message.push("; nothing was undone, because that member had already left");
    }
    ending
}

/// Whether a resumed join is refused by something that it did not begin with. It then stays as it is, so that the operator can
/// resume it with the right policy or an override.
fn is_held_by_todays_policy(run: &Run, failure: &Failure) -> bool {
    let is_by_plugin =
        run.policy().has_added_rules && matches!(failure.outcome, Outcome::PluginRefused | Outcome::PluginFailed);
    run.is_resumed && !run.member.promotion_sent && (run.checks.is_unadmitted || is_by_plugin)
}

/// A join whose member is not a voter, as far as is known.
struct Unpromoted<'a> {
    run: &'a mut Run,
    role: JoinRole,
    launcher: &'a dyn Launcher,
    interrupt: &'a Interrupt,
}

impl Unpromoted<'_> {
    async fn forward(mut self) -> JoinEnd {
        let until_synced: [&dyn Action; 8] = [
            &steps::Discover,
            &steps::Check(CheckFor::Member),
            &steps::BackupBefore::Add,
            &steps::Lock,
            &steps::ReplaceBeforeAdd,
            &steps::AddLearner,
            &steps::StartMember(self.launcher),
            &steps::Sync(self.role),
        ];
        if let Err(failure) = run_steps(self.run, &until_synced).await {
            return self.fail(failure).await;
        }

        if self.role == JoinRole::Standby && self.stand_by().await {
            let _ = undo_step(self.run, &steps::Lock).await;
            return JoinEnd::Done;
        }
        match run_steps(self.run, &[&steps::Promote { max_voters: None }]).await {
            Ok(()) => self.finish().await,
            Err(failure) => self.fail(failure).await,
        }
    }

    /// Undoes the join, unless the failed step has left the decision to the operator.
    async fn fail(self, failure: Failure) -> JoinEnd {
        let is_left = failure.outcome == Outcome::Stuck || is_held_by_todays_policy(self.run, &failure);
        if is_left { self.leave(failure).await } else { self.undo(failure).await }
    }

    /// Finishes the join of a member that is known to be a voter.
    async fn finish(self) -> JoinEnd {
        match voter::settle(self.run).await {
            Ok(Settled::Done) => JoinEnd::Done,
            Ok(Settled::Paused) => JoinEnd::Paused,
            Err(failure) => JoinEnd::Left(failure),
        }
    }

    /// Records the learner while the run still holds the lock. Returns `false` if somebody else has promoted the member. If that
    /// cannot be read, the member has no vote as far as is known.
    async fn stand_by(&mut self) -> bool {
        history::prefetch(self.run).await;
        let Ok(list) = self.run.member_list().await else { return true };
        let state = self.run.journal.state();
        let has_vote = state.member().and_then(|id| list.get(id)).is_some_and(|member| member.voter());
        if let Some(id) = state.added.filter(|_| !has_vote) {
            history::open(self.run, list, MemberRequest { id, role: MemberRole::Learner }, false).await;
        }
        !has_vote
    }
}
