//! Runs a join, a resume or a rollback: the steps in their order, and the handling of failures.
//!
//! The promotion is the point of no return, and the types reflect that: [`Unpromoted`] can be undone, [`Promoted`] has
//! no method for it.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

use super::claim::{Claim, claim, overtaken, shared};
use super::ended::Ended;
use super::gate::Window;
use super::journal::Journal;
use super::journal::Record;
use super::outcome::{Conclusion, Failure};
use super::own_status::OwnStatus;
use super::run::{Interrupt, Run, journal_failure};
use super::services::Services;
use super::step::{Reversible, UndoError, begin, fail, finish};
use super::steps::{CheckFor, RightBefore};
use super::{FromData, Guarded, JoinPlan, Purpose, findings, start_from_data, steps};
use crate::Problem;
use crate::cluster::MemberId;
use crate::cluster::remedy::{Only, Remedy};
use crate::event::EventKind;
use crate::terms::{Outcome, RunKind, Step};

/// The steps that can be undone, in order.
const BEFORE: [&dyn Reversible; 11] = [
    &steps::Discover,
    &steps::Check(CheckFor::Member),
    &steps::Backup(RightBefore::Add),
    &steps::Copy,
    &steps::Lock,
    &steps::Replace(RightBefore::Add),
    &steps::AddLearner,
    &steps::StartMember,
    &steps::Sync,
    &steps::Backup(RightBefore::Promotion),
    &steps::Replace(RightBefore::Promotion),
];

/// The steps that an undo goes through, in order. The member is removed from the list *before* its process is stopped:
/// a promotion whose answer was lost may still be applied, and a voter that is down weakens the quorum, while a removed
/// one does not. A copy is removed before all of these, because that does not need the cluster.
const UNDO: [&dyn Reversible; 3] = [&steps::AddLearner, &steps::StartMember, &steps::Lock];

/// How long `check` waits for plugins in monitor mode. The limit of a single call is far lower.
const MONITORED: Duration = Duration::from_secs(60);

/// What a run is to do.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    /// Start a new run.
    Join,
    /// Continue the run in the journal to its end, or its undo if that had begun.
    Resume,
    /// Undo the run in the journal.
    Rollback,
}

/// Executes a run and returns how it ended. `setup` is kept in the journal for the command's own use.
///
/// The journal must be empty for [`Operation::Join`], and hold an unfinished run for the others.
pub async fn execute(
    operation: Operation,
    plan: JoinPlan,
    setup: serde_json::Value,
    services: Services,
    mut journal: Journal,
    interrupt: Interrupt,
) -> Conclusion {
    let begun = match operation {
        Operation::Join => journal.write(Record::Begun { plan: Box::new(plan.clone()), setup }),
        Operation::Resume | Operation::Rollback => Ok(()),
    };
    let undoing = journal.state().undo_intended;
    let mut run = Run::new(plan, services, journal, interrupt.undo.clone());
    // An earlier process of this run may have left its place in the lock's queue.
    run.queued = operation != Operation::Join;
    let kind = match operation {
        Operation::Join if run.plan.purpose == Purpose::Promotion => RunKind::Promote,
        Operation::Join if run.plan.purpose.removes() => RunKind::Remove,
        Operation::Join => RunKind::Join,
        Operation::Resume => RunKind::Resume,
        Operation::Rollback => RunKind::Rollback,
    };
    let (id, member) = (run.plan.run.clone(), run.plan.name.clone());
    run.emit(EventKind::RunStarted { run: id, operation: kind, member });

    let unpromoted = Unpromoted { run };
    let ended = match begun {
        Err(error) => Ended { failure: Some(journal_failure(&error)), run: unpromoted.run, undone: true },
        Ok(()) if kind == RunKind::Remove => {
            let mut run = unpromoted.run;
            Ended { failure: steps::removal(&mut run, &interrupt).await.err(), run, undone: true }
        }
        Ok(()) if operation == Operation::Rollback => unpromoted.undo(asked_for(), &interrupt).await,
        Ok(()) if operation == Operation::Resume => unpromoted.again(undoing, &interrupt).await,
        Ok(()) => unpromoted.forward(&interrupt).await,
    };
    ended.conclude(undoing && operation == Operation::Resume, operation != Operation::Join).await
}

/// Checks whether a join would be accepted now. Runs only the steps discover and check, changes nothing, and calls no
/// notifier.
pub async fn check_only(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    checked(plan, services, interrupt, CheckFor::Member).await
}

/// Checks whether the cluster is healthy enough for a worker node to join, with the built-in checks that are about the
/// cluster, and with the plugins. Uses only the name, the endpoints and the time limits of the plan, and does not use
/// the launcher.
pub async fn check_for_worker(plan: JoinPlan, services: Services, interrupt: Interrupt) -> Conclusion {
    checked(plan, services, interrupt, CheckFor::Worker).await
}

async fn checked(plan: JoinPlan, services: Services, interrupt: Interrupt, joining: CheckFor) -> Conclusion {
    let lines = Default::default();
    let journal = match Journal::in_memory(&lines) {
        Ok(journal) => journal,
        Err(error) => {
            let Failure { outcome, problem } = journal_failure(&error);
            return Conclusion { outcome, problem };
        }
    };
    let mut run = Run::new(plan, services, journal, interrupt.undo);
    run.only_checked = true;
    let (id, member) = (run.plan.run.clone(), run.plan.name.clone());
    run.emit(EventKind::RunStarted { run: id, operation: RunKind::Check, member });
    let accepted = match joining {
        CheckFor::Member => "a join would be accepted now",
        CheckFor::Worker => "the cluster is healthy enough for a worker to join",
    };
    let mut conclusion = Conclusion { outcome: Outcome::Accepted, problem: Problem::new(accepted) };
    let steps: [&dyn Reversible; 2] = [&steps::Discover, &steps::Check(joining)];
    for step in steps {
        let began = begin(&mut run, step.name());
        match step.run(&mut run).await {
            Ok(summary) => finish(&mut run, step.name(), began, summary),
            Err(failure) => {
                fail(&mut run, step.name(), &failure);
                conclusion = Conclusion { outcome: failure.outcome, problem: failure.problem };
                break;
            }
        }
    }
    // The report is the purpose of a check, so wait for the plugins in monitor mode, too.
    findings::tell_monitored(&mut run, MONITORED).await;
    run.emit(EventKind::RunFinished {
        outcome: conclusion.outcome,
        exit_status: conclusion.outcome.exit_status(),
        message: conclusion.message.clone(),
        hints: conclusion.hints.clone(),
        duration: run.started.elapsed(),
    });
    conclusion
}

/// A run whose member is not a voter, as far as is known.
struct Unpromoted {
    run: Run,
}

/// A run whose member is a voter. It can no longer be undone.
struct Promoted {
    run: Run,
}

impl Unpromoted {
    async fn forward(mut self, interrupt: &Interrupt) -> Ended {
        loop {
            match self.until_the_promotion().await {
                Ok(()) => break,
                Err(failure) if failure.outcome == Outcome::Stuck => return self.leave(failure).await,
                Err(failure) => match self.run.seed_failed.take() {
                    None => return self.undo(failure, interrupt).await,
                    Some(why) => {
                        if let Err(stuck) = self.without_seed(&why, interrupt).await {
                            return self.leave(stuck).await;
                        }
                    }
                },
            }
        }
        if self.run.plan.purpose == Purpose::Standby && !self.has_a_vote().await {
            steps::tidy(&mut self.run).await;
            let _ = undo_step(&mut self.run, &steps::Lock).await;
            return Ended { run: self.run, failure: None, undone: false };
        }
        if self.run.plan.purpose == Purpose::Promotion && self.run.journal.state().replace_intended {
            // The lost voter has left: the cluster needs its successor, so only the second signal stops the promotion.
            self.run.cancel = interrupt.leave.clone();
        }
        let began = begin(&mut self.run, Step::Promote);
        match steps::promote(&mut self.run).await {
            Ok(summary) => {
                finish(&mut self.run, Step::Promote, began, summary);
                Promoted { run: self.run }.forward().await
            }
            Err(failure) => {
                fail(&mut self.run, Step::Promote, &failure);
                if failure.outcome == Outcome::Stuck {
                    return self.leave(failure).await;
                }
                self.undo(failure, interrupt).await
            }
        }
    }

    /// Whether somebody else has promoted the member. If that cannot be read, it has no vote as far as is known.
    async fn has_a_vote(&mut self) -> bool {
        let member = self.run.journal.state().member();
        let list = self.run.member_list().await;
        list.is_ok_and(|list| member.and_then(|id| list.get(id)).is_some_and(|member| member.voter()))
    }

    /// Runs the steps before the promotion.
    async fn until_the_promotion(&mut self) -> Result<(), Failure> {
        for step in BEFORE {
            if !step.wanted(&self.run) {
                continue;
            }
            let began = begin(&mut self.run, step.name());
            match step.run(&mut self.run).await {
                Ok(summary) => finish(&mut self.run, step.name(), began, summary),
                Err(failure) => {
                    fail(&mut self.run, step.name(), &failure);
                    return Err(failure);
                }
            }
        }
        Ok(())
    }

    /// Removes a member that cannot use its copy, so that the run can continue without a copy. Keeps the lock.
    async fn without_seed(&mut self, why: &str, interrupt: &Interrupt) -> Result<(), Failure> {
        let stuck = |failure: Failure| Failure { outcome: Outcome::Stuck, ..failure };
        self.run.record(Record::SeedGivenUp).map_err(stuck)?;
        findings::warn(
            &mut self.run,
            "copy-given-up",
            &format!("{why}; runner removes the member and adds it again without a copy"),
        );
        self.run.cancel = interrupt.leave.clone();
        let steps: [&dyn Reversible; 3] = [&steps::Copy, &steps::AddLearner, &steps::StartMember];
        for step in steps {
            if let Err(UndoError { error, remedy }) = undo_step(&mut self.run, step).await {
                let outcome = if self.run.cancel.is_cancelled() { Outcome::Interrupted } else { Outcome::Stuck };
                return Err(Failure::new(outcome, format!("{why}; {error}")).hint(remedy));
            }
        }
        self.run.record(Record::SeedUndone).map_err(stuck)?;
        self.run.cancel = interrupt.undo.clone();
        (self.run.copied, self.run.last_intent, self.run.view) = (None, None, None);
        (self.run.moved, self.run.still, self.run.compared) = (false, None, false);
        (self.run.window, self.run.own_status) = (Window::default(), OwnStatus::default());
        Ok(())
    }

    /// Ends the run and leaves everything as it is, so that it can be resumed. Only releases the lock, because no
    /// process works on this member any more, and removes an unused copy, because only the process that made it would
    /// use it.
    async fn leave(mut self, failure: Failure) -> Ended {
        if let Err(UndoError { error, remedy }) = self.without_copy().await {
            findings::warn(&mut self.run, "copy-left", &format!("{error}; {remedy}"));
        }
        let _ = undo_step(&mut self.run, &steps::Lock).await;
        Ended { run: self.run, failure: Some(failure), undone: false }
    }

    /// Removes an unused copy, because only the process that made it would use it, and the run goes no further. Does
    /// this only once.
    async fn without_copy(&mut self) -> Result<(), UndoError> {
        if !self.run.copy_removed {
            undo_step(&mut self.run, &steps::Copy).await?;
            self.run.copy_removed = true;
        }
        Ok(())
    }

    /// Continues what an earlier process left: its undo if that had begun, otherwise the join. A member that has become
    /// a voter meanwhile is only started and verified: the lock, the checks and the plugins are not needed again.
    async fn again(mut self, undoing: bool, interrupt: &Interrupt) -> Ended {
        if self.run.journal.state().before.is_none() {
            return if undoing { self.undo(asked_for(), interrupt).await } else { self.forward(interrupt).await };
        }
        let mut started = false;
        if undoing {
            self.run.cancel = interrupt.leave.clone();
        } else {
            // A member that cannot use its copy is about to be removed.
            let spoilt = self.run.journal.state().seed_undoing;
            match if spoilt { Ok(false) } else { self.start_from_data().await } {
                Ok(now) => started = now,
                Err(failure) => return self.leave(Failure { outcome: Outcome::Stuck, ..failure }).await,
            }
        }
        match claim(&mut self.run).await {
            Ok(Claim::Overtaken(why)) => {
                // Stop only what was started a moment ago, and only if it is this run's member.
                let mut end = overtaken(&why);
                if let (true, Some(whose)) = (started, self.run.identity()) {
                    end.message.push_str(match self.run.services.launcher.stop(&whose).await {
                        Ok(Guarded::Done(())) => " except its etcd, which was started again a moment ago and is now stopped",
                        Ok(Guarded::NotOurs(_)) | Err(_) => {
                            " except its etcd, which was started again a moment ago and may still be running: stop it"
                        }
                    });
                }
                self.leave(end).await
            }
            Ok(Claim::Voter(id)) => self.voter(id).await,
            Ok(Claim::Open | Claim::Shared(..)) if undoing => self.undo(asked_for(), interrupt).await,
            Ok(Claim::Shared(id, shows)) if self.run.journal.state().seed_undoing => {
                self.leave(overtaken(&shared(id, &shows))).await
            }
            Ok(Claim::Open | Claim::Shared(..)) => {
                if self.run.journal.state().seed_undoing
                    && let Err(stuck) = self.without_seed("the member made no progress beyond its copy", interrupt).await
                {
                    return self.leave(stuck).await;
                }
                self.forward(interrupt).await
            }
            Err(failure) => {
                let unknown = self.unknown(failure);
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
        let (launcher, cluster) = (Arc::clone(&self.run.services.launcher), Arc::clone(&self.run.services.cluster));
        let began = Instant::now();
        let started =
            start_from_data(&*launcher, &*cluster, &self.run.plan, self.run.journal.state()).await? == FromData::Started;
        if started {
            begin(&mut self.run, Step::StartMember);
            finish(&mut self.run, Step::StartMember, began, "the member was started again from its data".to_owned());
        }
        Ok(started)
    }

    /// Continues with a member that is known to be a voter.
    async fn voter(mut self, id: MemberId) -> Ended {
        if self.run.journal.state().undo_intended
            && let Some(old) = self.run.leaves_last().map(|old| old.id)
            && let Err(failure) = self.keep(old).await
        {
            return self.leave(Failure { outcome: Outcome::Stuck, ..failure }).await;
        }
        let mut missing = Vec::new();
        missing.extend(self.run.journal.state().member().is_none().then_some(Record::Added { id }));
        missing.extend(self.run.journal.state().undo_intended.then_some(Record::UndoGivenUp));
        missing.extend((!self.run.journal.state().promoted).then_some(Record::Promoted));
        for record in missing {
            if let Err(failure) = self.run.record(record) {
                return self.leave(Failure { outcome: Outcome::Stuck, ..failure }).await;
            }
        }
        let step = &steps::StartMember;
        let began = begin(&mut self.run, step.name());
        match step.run(&mut self.run).await {
            Ok(summary) => {
                finish(&mut self.run, step.name(), began, summary);
                Promoted { run: self.run }.forward().await
            }
            Err(failure) => {
                fail(&mut self.run, step.name(), &failure);
                let interrupted = failure.outcome == Outcome::Interrupted;
                let outcome = if interrupted { Outcome::Interrupted } else { Outcome::Stuck };
                let message = format!("the member is a voter, but it is not running: {}", failure.message);
                self.leave(Problem { message, hints: failure.problem.hints }.ends(outcome)).await
            }
        }
    }

    /// Undoes everything, unless the member turns out to be a voter or no longer to belong to this run.
    async fn undo(mut self, failure: Failure, interrupt: &Interrupt) -> Ended {
        self.run.cancel = interrupt.leave.clone();
        if self.run.plan.purpose == Purpose::Promotion {
            // Nothing was added or started.
            let _ = undo_step(&mut self.run, &steps::Lock).await;
            return Ended { run: self.run, failure: Some(failure), undone: true };
        }
        // First of all, because the journal may need the space that the copy takes.
        let copy_left = self.without_copy().await.err();
        // If no promotion was requested, the run will be undone, whenever the cluster answers. Otherwise the member may
        // be a voter, which has to be checked first.
        if !self.run.journal.state().promote_intended
            && let Err(stuck) = self.intend_undo()
        {
            return self.end(stuck);
        }
        let interrupted = failure.outcome == Outcome::Interrupted;
        if self.run.journal.state().before.is_some() {
            match claim(&mut self.run).await {
                Ok(Claim::Open) => {}
                Ok(Claim::Overtaken(why)) => return self.leave(overtaken(&why)).await,
                Ok(Claim::Shared(id, shows)) => {
                    let mut end = overtaken(&shared(id, &shows));
                    if failure.outcome != Outcome::RolledBackOnRequest {
                        // The failure's hints are omitted: they are for a node that belongs to this run alone.
                        end.message = format!("{}; {}", failure.message, end.message);
                    }
                    return self.leave(end).await;
                }
                Ok(Claim::Voter(_)) => {
                    // Recorded so that a later process of this run knows that the member is a voter, and only verifies
                    // it.
                    if let Err(stuck) = self.run.record(Record::Promoted) {
                        return self.end(Failure { outcome: Outcome::Stuck, ..stuck });
                    }
                    if failure.outcome == Outcome::RolledBackOnRequest
                        && let Some(old) = self.run.leaves_last().map(|old| old.id)
                    {
                        return match self.keep(old).await {
                            Ok(()) => Promoted { run: self.run }.forward().await,
                            Err(stuck) => self.end(Failure { outcome: Outcome::Stuck, ..stuck }),
                        };
                    }
                    let mut stuck = steps_unverified("it was promoted before it could be removed");
                    stuck.outcome = if interrupted { Outcome::Interrupted } else { stuck.outcome };
                    return self.end(stuck);
                }
                Err(unread) => {
                    let stuck = self.unknown(unread);
                    let outcome =
                        if self.run.cancel.is_cancelled() || interrupted { Outcome::Interrupted } else { stuck.outcome };
                    let message = join_reasons(&failure.message, &stuck.message);
                    return self.end(Problem { message, hints: stuck.problem.hints }.ends(outcome));
                }
            }
        }
        if let Err(stuck) = self.intend_undo() {
            return self.end(stuck);
        }
        let failed = |UndoError { error, remedy }, interrupted| {
            let outcome = if interrupted { Outcome::Interrupted } else { Outcome::Stuck };
            Failure::new(outcome, join_reasons(&failure.message, &error)).hint(remedy)
        };
        let (mut stuck, mut listed) = (copy_left.map(|error| failed(error, false)), false);
        for step in UNDO {
            // A member that could not be removed keeps its process and its data, or it could never be resumed.
            if listed && step.name() == Step::StartMember {
                continue;
            }
            if let Err(error) = undo_step(&mut self.run, step).await
                && step.name() != Step::Lock
            {
                listed |= step.name() == Step::AddLearner;
                stuck = Some(failed(error, self.run.cancel.is_cancelled()));
            }
        }
        match stuck {
            Some(stuck) => self.end(stuck),
            None => Ended { run: self.run, failure: Some(failure), undone: true },
        }
    }

    /// Calls off the removal of the member that this one has replaced, unless it is gone already.
    async fn keep(&mut self, old: MemberId) -> Result<(), Failure> {
        let list = self.run.member_list().await.map_err(|error| Failure::cluster("cannot read the member list", &error))?;
        if list.get(old).is_some() { self.run.record(Record::ReplaceGivenUp) } else { Ok(()) }
    }

    /// Writes to the journal that the undo begins, unless that is already there.
    fn intend_undo(&mut self) -> Result<(), Failure> {
        if self.run.journal.state().undo_intended {
            return Ok(());
        }
        let written = self.run.record(Record::UndoIntended);
        written.map_err(|failure| Failure { outcome: Outcome::Stuck, ..failure })
    }

    /// Completes the failure of a run that must stop because it is not known whether the member has a vote.
    fn unknown(&self, failure: Failure) -> Failure {
        let state = self.run.journal.state();
        let outcome = if failure.outcome == Outcome::Interrupted { Outcome::Interrupted } else { Outcome::Stuck };
        let mut failure = Failure { outcome, ..failure };
        if state.start_intended && state.was_running {
            failure = failure.hint(
                "if this node's etcd is not running, start it the way it was started before: the quorum may need its vote",
            );
        } else if state.start_intended {
            failure = failure.hint(format!(
                "if this node's etcd is not running, run {} first: the quorum may need its vote",
                Remedy::Start
            ));
        }
        failure = failure.hint(match state.undo_intended {
            true => format!("after fixing the cause, run {} again", Remedy::Rollback),
            false => {
                format!(
                    "after fixing the cause, run {} to finish the join or {} to undo it",
                    Remedy::Resume,
                    Remedy::Rollback
                )
            }
        });
        failure
            .hint(format!("{}, which closes this run and changes nothing else", Remedy::Abandon { only: Only::ClusterGone }))
    }

    /// Ends the run and leaves everything as it is.
    fn end(self, failure: Failure) -> Ended {
        Ended { run: self.run, failure: Some(failure), undone: false }
    }
}

fn asked_for() -> Failure {
    Failure::new(Outcome::RolledBackOnRequest, "undoing the join")
}

fn steps_unverified(reason: &str) -> Failure {
    Failure::new(Outcome::Stuck, format!("the member is a voter: {reason}"))
        .hint("run `runner resume` to verify it; runner does not remove a voter")
}

impl Promoted {
    async fn forward(mut self) -> Ended {
        steps::tidy(&mut self.run).await;
        let began = begin(&mut self.run, Step::Verify);
        let failure = match steps::verify(&mut self.run).await {
            Ok(summary) => {
                finish(&mut self.run, Step::Verify, began, summary);
                steps::joined(&mut self.run).await;
                self.replace().await.err()
            }
            Err(failure) => {
                fail(&mut self.run, Step::Verify, &failure);
                Some(failure)
            }
        };
        // The lock is held until the end, so that the next join begins with a cluster that has settled.
        let _ = undo_step(&mut self.run, &steps::Lock).await;
        Ended { run: self.run, failure, undone: false }
    }

    /// Removes the member whose place the new voter takes, if that is running.
    async fn replace(&mut self) -> Result<(), Failure> {
        let Some(member) = self.run.leaves_last().cloned() else { return Ok(()) };
        let began = begin(&mut self.run, Step::Replace);
        let removed = steps::replace_last(&mut self.run, &member).await;
        removed.inspect_err(|failure| fail(&mut self.run, Step::Replace, failure)).map(|summary| {
            finish(&mut self.run, Step::Replace, began, summary);
        })
    }
}

async fn undo_step(run: &mut Run, step: &dyn Reversible) -> Result<(), UndoError> {
    let name = step.name();
    let touched = match name {
        Step::Lock => false,
        Step::Copy => run.journal.state().copy_intended.is_some(),
        _ => run.journal.state().before.is_some(),
    };
    if touched {
        run.emit(EventKind::Undoing { step: name });
    }
    match step.undo(run).await {
        Ok(None) => Ok(()),
        Ok(Some(summary)) => {
            run.emit(EventKind::Undone { step: name, summary });
            Ok(())
        }
        Err(error) => {
            run.emit(EventKind::UndoFailed { step: name, error: error.error.clone(), remedy: error.remedy.clone() });
            Err(error)
        }
    }
}

/// Says why a run and its undo ended. After two signals, both have the same reason.
fn join_reasons(run: &str, undo: &str) -> String {
    if run == undo { run.to_owned() } else { format!("{run}; {undo}") }
}
