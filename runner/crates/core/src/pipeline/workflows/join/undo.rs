//! Takes back what a join has done: all of it, or what must not outlive this process.

use super::{JoinEnd, Unpromoted};
use crate::cluster::MemberId;
use crate::cluster::remedy::Remedy;
use crate::message::{Message, Only};
use crate::pipeline::backoff::observed;
use crate::pipeline::claim::{Claim, claim, overtaken, shared};
use crate::pipeline::removal::check_removal;
use crate::pipeline::step::{Reversible, UndoError, undo_step};
use crate::pipeline::steps::keep_open;
use crate::pipeline::{Record, departure, findings, steps};
use crate::terms::{Outcome, Step};
use crate::{Failure, Problem, message, runner};

impl Unpromoted<'_> {
    /// Undoes everything, unless the member turns out to be a voter or no longer to belong to this run.
    pub(super) async fn undo(mut self, failure: Failure) -> JoinEnd {
        self.run.cancel = self.interrupt.leave.clone();
        // If no promotion was requested, the run will be undone, whenever the cluster answers. Otherwise the member may
        // be a voter, which has to be checked first.
        if !self.run.journal.state().promote_intended
            && let Err(stuck) = self.intend_undo()
        {
            return JoinEnd::Left(stuck);
        }
        let interrupted = failure.outcome == Outcome::Interrupted;
        if self.run.journal.state().before.is_some() {
            match claim(self.run, self.launcher).await {
                Ok(Claim::Open) => {}
                Ok(Claim::Overtaken(why)) => return self.leave(overtaken(&why)).await,
                Ok(Claim::Shared(id, shows)) => {
                    let mut end = overtaken(shared(id, &shows));
                    if failure.outcome != Outcome::RolledBackOnRequest {
                        // The failure's hints are omitted: they are for a node that belongs to this run alone.
                        end.message = message!("{}; {}", failure.message, end.message);
                    }
                    return self.leave(end).await;
                }
                Ok(Claim::Voter(id)) if failure.outcome == Outcome::RolledBackOnRequest && self.can_take_out(id) => {
                    if let Err(refused) = self.prepare_to_take_out(id).await {
                        return self.leave(keep_open(refused, "the new voter stays a member")).await;
                    }
                }
                Ok(Claim::Voter(id)) => {
                    // Recorded so that a later process of this run knows that the member is a voter, and only verifies
                    // it.
                    if let Err(stuck) = self.run.record(Record::Promoted) {
                        return JoinEnd::Left(stuck.with_outcome(Outcome::Stuck));
                    }
                    if failure.outcome == Outcome::RolledBackOnRequest
                        && let Some(old) = self.run.leaves_last().map(|old| old.id)
                    {
                        return match self.keep(old).await {
                            Ok(()) => self.finish().await,
                            Err(stuck) => JoinEnd::Left(stuck.with_outcome(Outcome::Stuck)),
                        };
                    }
                    return JoinEnd::Left(self.explain_kept_voter(id, failure));
                }
                Err(unread) => {
                    let stuck = self.explain_unknown_vote(unread);
                    let outcome =
                        if self.run.cancel.is_cancelled() || interrupted { Outcome::Interrupted } else { stuck.outcome };
                    let message = join_reasons(&failure.message, stuck.problem.message);
                    return JoinEnd::Left(Problem { message, hints: stuck.problem.hints }.into_failure(outcome));
                }
            }
        }
        if let Err(stuck) = self.intend_undo() {
            return JoinEnd::Left(stuck);
        }
        let failed = |UndoError { error, remedy }, interrupted| {
            let outcome = if interrupted { Outcome::Interrupted } else { Outcome::Stuck };
            Failure::new(outcome, join_reasons(&failure.message, error)).hint(remedy)
        };
        let mut stuck = None;
        let mut listed = false;
        // The member is removed from the list *before* its process is stopped: a promotion whose answer was lost may still be
        // applied, and a voter that is down weakens the quorum, while a removed one does not.
        let undos: [&dyn Reversible; 3] = [&steps::AddLearner, &steps::StartMember(self.launcher), &steps::Lock];
        for step in undos {
            // A member that could not be removed keeps its process and its data, or it could never be resumed.
            if listed && step.name() == Step::StartMember {
                continue;
            }
            if let Err(error) = undo_step(self.run, step).await
                && step.name() != Step::Lock
            {
                listed |= step.name() == Step::AddLearner;
                stuck = Some(failed(error, self.run.cancel.is_cancelled()));
            }
        }
        match stuck {
            Some(stuck) => JoinEnd::Left(stuck),
            None => JoinEnd::Undone(failure),
        }
    }

    /// Whether the undo removes this voter: the run has promoted it, and owes a proof of its node to a voter that is still there.
    pub(super) fn can_take_out(&self, id: MemberId) -> bool {
        let (run, state) = (&*self.run, self.run.journal.state());
        let is_listed = |old: MemberId| run.view.as_ref().is_some_and(|view| view.get(old).is_some());
        run.successor().is_some()
            && state.added == Some(id)
            && state.promote_intended
            && run.leaves_last().is_some_and(|old| is_listed(old.id))
    }

    /// Takes the lock, and fails unless the cluster can do without the new voter. No policy is asked.
    async fn prepare_to_take_out(&mut self, id: MemberId) -> Result<(), Failure> {
        steps::ensure_held(self.run, Step::Undo).await?;
        let view = observed(self.run, Step::Undo).await?;
        if !self.can_take_out(id) {
            return Err(Failure::new(Outcome::Stuck, "the member that it replaces has left meanwhile"));
        }
        let Some(seen) = view.get(id) else { return Ok(()) };
        check_removal(&view, id).map_err(|refusal| findings::report(self.run, refusal))?;
        if seen.healthy() {
            departure::check(self.run, &view, &seen.member).await?;
        }
        Ok(())
    }

    /// Returns the failure of a run that cannot be undone because its member votes.
    fn explain_kept_voter(&self, id: MemberId, failure: Failure) -> Failure {
        let before = self.run.journal.state().before.as_ref();
        let was_voter = before.and_then(|(list, _)| list.get(id)).is_some_and(|member| member.voter());
        let is_interrupted = failure.outcome == Outcome::Interrupted;
        let problem = if was_voter && !is_interrupted && failure.outcome != Outcome::RolledBackOnRequest {
            Problem { message: message!("the member is a voter already: {}", failure.message), hints: failure.problem.hints }
        } else {
            Problem::new("the member is a voter: it was promoted before it could be removed")
        };
        problem
            .hint(message!("run {} to verify it; runner does not remove a voter", runner!(Resume)))
            .into_failure(if is_interrupted { Outcome::Interrupted } else { Outcome::Stuck })
    }

    /// Calls off the removal of the member that this one has replaced, unless it is gone already.
    pub(super) async fn keep(&mut self, old: MemberId) -> Result<(), Failure> {
        let list = self.run.member_list().await.map_err(|error| Failure::cluster("cannot read the member list", &error))?;
        if list.get(old).is_some() { self.run.record(Record::ReplaceGivenUp) } else { Ok(()) }
    }

    /// Writes to the journal that the undo begins, unless that is already there.
    fn intend_undo(&mut self) -> Result<(), Failure> {
        if self.run.journal.state().undo_intended {
            return Ok(());
        }
        let written = self.run.record(Record::UndoIntended);
        written.map_err(|failure| failure.with_outcome(Outcome::Stuck))
    }

    /// Completes the failure of a run that must stop because it is not known whether the member has a vote.
    pub(super) fn explain_unknown_vote(&self, failure: Failure) -> Failure {
        let state = self.run.journal.state();
        let outcome = if failure.outcome == Outcome::Interrupted { Outcome::Interrupted } else { Outcome::Stuck };
        let mut failure = failure.with_outcome(outcome);
        if state.start_intended && state.was_running {
            failure = failure.hint(
                "if this node's etcd is not running, start it the way it was started before: the quorum may need its vote",
            );
        } else if state.start_intended {
            failure = failure.hint(message!(
                "if this node's etcd is not running, run {} first: the quorum may need its vote",
                Remedy::Start
            ));
        }
        failure = failure.hint(match state.undo_intended {
            true => message!("after fixing the cause, run {} again", Remedy::Rollback),
            false => {
                message!(
                    "after fixing the cause, run {} to finish the join or {} to undo it",
                    Remedy::Resume,
                    Remedy::Rollback
                )
            }
        });
        failure.hint(message!(
            "{}, which closes this run and changes nothing else",
            Remedy::Abandon { only: Only::ClusterGone }
        ))
    }

    /// Ends the run and leaves everything as it is, so that it can be resumed. Only releases the lock, because no
    /// process works on this member any more.
    pub(super) async fn leave(self, failure: Failure) -> JoinEnd {
        let _ = undo_step(self.run, &steps::Lock).await;
        JoinEnd::Left(failure)
    }
}

/// Returns the reason for an undo that the operator has asked for.
pub(super) fn describe_request() -> Failure {
    Failure::new(Outcome::RolledBackOnRequest, "undoing the join")
}

/// Says why a run and its undo ended. After two signals, both have the same reason.
fn join_reasons(run: &Message, undo: Message) -> Message {
    if *run == undo { undo } else { message!("{}; {}", run, undo) }
}
