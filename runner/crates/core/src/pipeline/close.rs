//! Closes runs without asking the cluster: it is gone, this node has lost its certificates, or the
//! run has founded it.

use std::path::Path;

use async_trait::async_trait;

use crate::cluster::remedy::Remedy;
use crate::cluster::{MemberId, MemberList};
use crate::message::{Message, Only};
use crate::pipeline::{Beginning, Journal, JournalState, Operation, Record, RunPlan};
use crate::ports::{DataDir, Identity};
use crate::terms::Outcome;
use crate::workflow::Join;
use crate::{Failure, Problem, message, runner};

/// What the operator is told while a run is closed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClosingNotice {
    /// What was done.
    Info(Message),
    /// What is left to do.
    Warning(Message),
}

/// The files that a join has left on this node.
#[async_trait]
pub trait NodeFiles: Sync {
    /// Removes an unfinished copy of a database. Returns whether there was one.
    ///
    /// # Errors
    ///
    /// Fails if it may still be there. The hints say how to remove it by hand.
    fn discard_copy(&self, state: &JournalState) -> Result<bool, Problem>;

    /// Whether the member's data and whatever starts it are both gone. An unmounted disk hides
    /// only the data.
    ///
    /// # Errors
    ///
    /// Fails if that cannot be read.
    fn is_member_gone(&self) -> Result<bool, Problem>;

    /// Moves what is left of this member's data aside.
    async fn set_data_aside(&self, whose: &Identity) -> Result<(), Problem>;
}

/// Whether the node was reset after the run had started its member, so that the run cannot be
/// resumed. `kubeadm reset` leaves the member listed if the node is not registered yet.
///
/// # Errors
///
/// Fails if the node's files cannot be read.
pub fn was_reset(state: &JournalState, files: &dyn NodeFiles) -> Result<bool, Failure> {
    if !state.start_intended || state.was_running {
        return Ok(false);
    }
    files.is_member_gone().map_err(Failure::launch)
}

/// Closes the run of the member `name` and leaves that member as it is. `discard_copy` is like
/// [`NodeFiles::discard_copy`]; nothing else of the run's settings has to be readable.
///
/// # Errors
///
/// Fails if the journal cannot be written.
pub fn abandon(
    journal: &mut Journal,
    name: &str,
    discard_copy: impl FnOnce(&JournalState) -> Result<bool, Problem>,
    notify: &dyn Fn(ClosingNotice),
) -> Result<(), Failure> {
    let mut untouched = "nothing was changed";
    if journal.state().copy_intended.is_some() {
        // Nothing else would remove the copy. If this cannot, the run is closed all the same, as
        // nothing else would end it either.
        match discard_copy(journal.state()) {
            Ok(false) => {}
            Ok(true) => {
                notify(ClosingNotice::Info("removed the copy of the database that the run had made".into()));
                untouched = "nothing else was changed";
            }
            Err(problem) => notify(ClosingNotice::Warning(message!(
                "cannot remove the copy of the database that the run had made: {}; it holds every secret of the \
                 cluster: {}",
                problem.message,
                Message::join(&problem.hints, "; ")
            ))),
        }
    }

    write(journal, Record::Finished { outcome: Outcome::Overtaken })?;
    notify(ClosingNotice::Info(match journal.state().member() {
        Some(id) => message!(
            "the run of {name} is closed; {untouched}: its member {id}, its etcd and its data are as they were. If \
             its cluster still exists, {} starts it and {} takes it over; while it is a \
             learner, no other node can join",
            runner!(Start),
            runner!(Join)
        ),
        None => message!("the run of {name} is closed; {untouched}"),
    }));
    Ok(())
}

/// Ends a run that cannot ask the cluster because its certificate file `missing` is gone.
///
/// A rollback closes the run if it had not changed the cluster, or if the node was reset and the
/// member never had a vote, as far as the journal knows.
///
/// # Errors
///
/// Fails in every other case, and changes nothing then.
pub async fn close_without_certificate(
    operation: Operation,
    missing: &Path,
    plan: &RunPlan,
    journal: &mut Journal,
    files: &dyn NodeFiles,
    notify: &(dyn Fn(ClosingNotice) + Sync),
) -> Result<Outcome, Failure> {
    let state = journal.state();
    let cause = format!("the join of {} (run {}) is unfinished, and {} is missing", plan.name, plan.run, missing.display());
    if operation == Operation::Rollback && !state.replace_intended && state.before.is_none() {
        return close_before_any_change(&cause, journal, files, notify);
    }

    let may_vote = state.promoted || state.promote_intended;
    if may_vote || !was_reset(state, files)? {
        return Err(ask_for_certificate(&cause, state.member().filter(|_| may_vote)));
    }
    let cause = format!("{cause}, and so are the member's manifest and data");
    if operation == Operation::Resume {
        return Err(Failure::bad_input(format!("{cause}: there is nothing to resume"))
            .hint(message!("close the run with {}; then join the node again", Remedy::Rollback)));
    }

    // `kubeadm reset` leaves a write-ahead log that is apart from the data.
    if let Some(whose) = state.identity() {
        files.set_data_aside(&whose).await.map_err(Failure::launch)?;
    }
    write(journal, Record::Finished { outcome: Outcome::Overtaken })?;
    notify(ClosingNotice::Info(message!("{cause}: the node was reset, and the run is closed")));
    if let Some(warning) = describe_leftover_learner(journal.state(), plan) {
        notify(ClosingNotice::Warning(warning));
    }
    Ok(Outcome::Overtaken)
}

/// Writes the finished run of a cluster's first member to an empty journal, so that later commands
/// know the member. `setup` is kept for their use.
///
/// # Errors
///
/// Fails if the journal cannot be written.
pub fn record_founding(
    journal: &mut Journal,
    plan: RunPlan,
    setup: serde_json::Value,
    members: MemberList,
    founder: Identity,
) -> Result<(), Failure> {
    let data_dir = DataDir::Member { cluster_id: founder.cluster_id, member_id: founder.member_id };
    write(journal, Record::Begun(Box::new(Beginning { plan, join: Join::default(), setup })))?;
    write(journal, Record::AddIntended { before: members, data_dir })?;
    write(journal, Record::Adopted { id: founder.member_id })?;
    write(journal, Record::Finished { outcome: Outcome::Joined })
}

fn close_before_any_change(
    cause: &str,
    journal: &mut Journal,
    files: &dyn NodeFiles,
    notify: &dyn Fn(ClosingNotice),
) -> Result<Outcome, Failure> {
    let is_removed = files.discard_copy(journal.state()).map_err(|problem| {
        Failure::bad_input(message!("{cause}, and its copy of the database cannot be removed: {}", problem.message)).hint(
            message!(
                "the copy holds every secret of the cluster: run {} again when the disk can be written to",
                runner!(Rollback)
            ),
        )
    })?;
    write(journal, Record::Finished { outcome: Outcome::RolledBackOnRequest })?;

    let copy = if is_removed { "its copy of the database is removed, and " } else { "" };
    notify(ClosingNotice::Info(message!("{cause}; it had not changed the cluster yet: {copy}the run is closed")));
    Ok(Outcome::RolledBackOnRequest)
}

fn ask_for_certificate(cause: &str, possible_voter: Option<MemberId>) -> Failure {
    let mut failure = Failure::bad_input(format!("{cause}: runner cannot read the cluster without it"))
        .hint("restore the file from a backup or another control-plane node, and run the same command again");
    if let Some(id) = possible_voter {
        failure = failure.hint(message!(
            "its member {id} may have a vote: check with {} on another control-plane node; {}",
            runner!(Status).elsewhere(),
            Remedy::remove(id, Only::GoneForGood)
        ));
    }
    failure.hint(Remedy::Abandon { only: Only::ClusterGone })
}

/// Only the cluster knows whether the member has left, and no other node can join while it is a
/// learner.
fn describe_leftover_learner(state: &JournalState, plan: &RunPlan) -> Option<Message> {
    match state.member() {
        Some(id) => Some(message!(
            "this node cannot tell whether its member {id} has left the cluster: check on another control-plane node; {}",
            Remedy::remove(id, Only::Learner)
        )),
        None if state.add_intents > 0 => Some(message!(
            "this node cannot tell whether its member was added: run {} on another control-plane \
             node, and if it shows a learner with the peer URL {}, remove that learner",
            runner!(Status).elsewhere(),
            plan.peer_urls.join(", ")
        )),
        None => None,
    }
}

fn write(journal: &mut Journal, record: Record) -> Result<(), Failure> {
    journal.write(record).map_err(|error| Failure::bad_input(error.to_string()))
}
