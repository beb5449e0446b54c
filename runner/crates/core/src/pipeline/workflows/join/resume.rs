//! Continues a join that an earlier process has left unfinished.

use tokio::time::Instant;

use super::undo::describe_request;
use super::{JoinEnd, Unpromoted};
use crate::cluster::MemberId;
use crate::pipeline::claim::{Claim, claim, overtaken};
use crate::pipeline::step::{begin, finish, run_steps};
use crate::pipeline::{FromData, Record, start_from_data, steps};
use crate::ports::Guarded;
use crate::terms::{Outcome, Step};
use crate::{Failure, Problem, message};

impl Unpromoted<'_> {
    /// Continues what an earlier process left: its undo if that had begun, otherwise the join. A member that has become
    /// a voter meanwhile is only started and verified: the lock, the checks and the plugins are not needed again.
    pub(super) async fn resume(mut self, undoing: bool) -> JoinEnd {
        if self.run.journal.state().before.is_none() {
            return if undoing { self.undo(describe_request()).await } else { self.forward().await };
        }
        let mut started = false;
        if undoing {
            self.run.cancel = self.interrupt.leave.clone();
        } else {
            match self.start_from_data().await {
                Ok(now) => started = now,
                Err(failure) => return self.leave(failure.with_outcome(Outcome::Stuck)).await,
            }
        }
        match claim(self.run, self.launcher).await {
            Ok(Claim::Overtaken(why)) => {
                // Stop only what was started a moment ago, and only if it is this run's member.
                let mut end = overtaken(&why);
                if let (true, Some(whose)) = (started, self.run.identity()) {
                    end.message.push(match self.launcher.stop(&whose).await {
                        Ok(Guarded::Done(())) => " except its etcd, which was started again a moment ago and is now stopped",
                        Ok(Guarded::NotOurs(_)) | Err(_) => {
                            " except its etcd, which was started again a moment ago and may still be running: stop it"
                        }
                    });
                }
                self.leave(end).await
            }
            Ok(Claim::Voter(id)) if undoing && self.can_take_out(id) => self.undo(describe_request()).await,
            Ok(Claim::Voter(id)) => self.resume_as_voter(id).await,
            Ok(Claim::Open | Claim::Shared(..)) if undoing => self.undo(describe_request()).await,
            Ok(Claim::Open | Claim::Shared(..)) => self.forward().await,
            Err(failure) => {
                let unknown = self.explain_unknown_vote(failure);
                self.leave(unknown).await
            }
        }
    }

    /// Starts the member from its data if an earlier process had started it: the quorum that all later steps need may
    /// depend on it. The member list is read later, and shows whether the member is still ours. Returns whether the
    /// member was started.
    async fn start_from_data(&mut self) -> Result<bool, Failure> {
        // A member that ran before this run must be started by whatever started it then.
        let state = self.run.journal.state();
        if !state.start_intended || state.was_running {
            return Ok(false);
        }
        let cluster = &*self.run.services.cluster;
        let began = Instant::now();
        let started =
            start_from_data(self.launcher, cluster, &self.run.plan, self.run.journal.state()).await? == FromData::Started;
        if started {
            begin(self.run, Step::StartMember);
            finish(self.run, Step::StartMember, began, "the member was started again from its data".to_owned());
        }
        Ok(started)
    }

    /// Continues with a member that is known to be a voter.
    async fn resume_as_voter(mut self, id: MemberId) -> JoinEnd {
        if self.run.journal.state().undo_intended
            && let Some(old) = self.run.leaves_last().map(|old| old.id)
            && let Err(failure) = self.keep(old).await
        {
            return self.leave(failure.with_outcome(Outcome::Stuck)).await;
        }
        let mut missing = Vec::new();
        missing.extend(self.run.journal.state().member().is_none().then_some(Record::Added { id }));
        missing.extend(self.run.journal.state().undo_intended.then_some(Record::UndoGivenUp));
        missing.extend((!self.run.journal.state().promoted).then_some(Record::Promoted));
        for record in missing {
            if let Err(failure) = self.run.record(record) {
                return self.leave(failure.with_outcome(Outcome::Stuck)).await;
            }
        }
        match run_steps(self.run, &[&steps::StartMember(self.launcher)]).await {
            Ok(()) => self.finish().await,
            Err(failure) => {
                let interrupted = failure.outcome == Outcome::Interrupted;
                let outcome = if interrupted { Outcome::Interrupted } else { Outcome::Stuck };
                let message = message!("the member is a voter, but it is not running: {}", failure.message);
                self.leave(Problem { message, hints: failure.problem.hints }.into_failure(outcome)).await
            }
        }
    }
}
