//! The steps of a recovery, and their undo. Each can be repeated, so a recovery is resumed by
//! running the steps of its phase again.

use std::time::Duration;

use runner_core::cluster::{Member, MemberList};
use runner_core::diagnosis::{Fact, Presence};
use runner_core::message::Message;
use runner_core::pipeline::Interrupt;
use runner_core::ports::Identity;
use runner_core::terms::{Outcome, Step};
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};
use runner_launch::recovery::format_archive_time;

use crate::decision::Case;
use crate::preparation::{Preparation, is_recovering};
use crate::situation::{Inquiry, Situation, Survivor};
use crate::{Clues, LocalMember, Phase, Recovery, RecoveryJournal, Request, settle};

/// What a recovery needs of the command that runs it.
pub trait RecoveryHost: Sync {
    /// Tells the operator that the next step begins.
    fn begin_step(&self, step: Step, text: &str);

    /// Tells the operator of something that is left to do.
    fn warn(&self, text: &Message);

    /// Makes this the member that later commands on this node work with. Can be repeated.
    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure>;
}

/// Runs a recovery from its phase to its end. `timeout` limits each start of etcd.
///
/// # Errors
///
/// A failure before the exchange is undone. After it, the recovery stays unfinished, unless its member works
/// and only an alarm or a second cluster is left to the operator.
pub async fn run(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
    timeout: Duration,
    interrupt: &Interrupt,
    host: &dyn RecoveryHost,
) -> Result<(), Failure> {
    reopen_unless_exchanged(local, journal, recovery)?;
    let is_checked = recovery.phase == Phase::Preparing;
    if is_checked {
        let prepared = match (Preparation { local, journal, recovery, timeout, interrupt, host }).run().await {
            Ok(_) if interrupt.undo.is_cancelled() => Err(Failure::interrupted()),
            other => other,
        };
        match prepared {
            Ok((identity, origin)) => (recovery.new_identity, recovery.origin) = (Some(identity), origin),
            Err(failure) => {
                local.node.release_peer_ports().await;
                let undone = interrupt.leave.run_until_cancelled(roll_back(local, journal, recovery)).await;
                return Err(conclude_undo(failure, undone, recovery));
            }
        }
        journal.write(recovery, Phase::Exchanging).map_err(mark_unfinished)?;
    }
    let identity = exchange(local, journal, recovery, host).await.map_err(mark_unfinished)?;
    if !is_checked && !local.node.is_running().await {
        check_none_works(local, recovery).await?;
    }
    let alarm = start(local, journal, recovery, identity, timeout, interrupt, host).await.map_err(mark_unfinished)?;
    finish(journal, recovery, Phase::Recovered).map_err(mark_unfinished)?;

    // Nothing shows this recovery to the others between its last step and the start of its etcd.
    match interrupt.undo.run_until_cancelled(find_second_cluster(local, recovery)).await.flatten() {
        Some(other) => {
            Err(Failure::new(Outcome::Stuck, format!("there are two clusters now: {} works, too", other.label())).hint(
                message!(
                    "keep all clients away from one of them; {} here says how to end either",
                    runner!(Status).without_endpoints()
                ),
            ))
        }
        None => alarm.map_or(Ok(()), Err),
    }
}

/// Closes a recovery whose new data is in place, and leaves its member as it is.
pub async fn abandon(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
    host: &dyn RecoveryHost,
) -> Result<(), Failure> {
    reopen_unless_exchanged(local, journal, recovery)?;
    if recovery.phase == Phase::Preparing {
        return Err(Failure::bad_input("this recovery can still be undone")
            .hint(message!("run {} without --abandon", runner!(Rollback))));
    }
    exchange(local, journal, recovery, host).await?;
    local.node.lift_hold().map_err(Failure::launch)?;
    // The work folder stays, because it may have the pod's manifest.
    journal.write(recovery, Phase::Recovered)
}

/// Undoes a recovery whose new data is not in place yet: the member has its old data again, and runs if it did.
pub async fn roll_back(local: &LocalMember, journal: &RecoveryJournal, recovery: &mut Recovery) -> Result<(), Failure> {
    reopen_unless_exchanged(local, journal, recovery)?;
    if recovery.phase != Phase::Preparing {
        return Err(Failure::bad_input(format!("the recovery of {} can no longer be undone", recovery.plan.name)).hint(
            message!(
                "its new data may be in place and have clients: {} finishes it, and keeps the old data",
                runner!(Resume)
            ),
        ));
    }
    let undo = async {
        local.node.discard_staged(&recovery.programs).await?;
        let identity = local.node.read_identity()?.filter(|_| recovery.was_running);
        let spec = identity.map(|identity| local.make_spec(Some(identity)));
        local.node.reinstate(&journal.work_folder(), spec.as_ref()).await
    };
    undo.await.map_err(|problem| problem.into_failure(Outcome::Stuck))?;
    finish(journal, recovery, Phase::RolledBack)
}

/// Takes a recovery back to its first phase if it was killed before it had moved anything. Its member may have run since,
/// and the others may be back, so what it has prepared and checked counts no more.
fn reopen_unless_exchanged(local: &LocalMember, journal: &RecoveryJournal, recovery: &mut Recovery) -> Result<(), Failure> {
    if recovery.phase != Phase::Exchanging || !local.node.find_old_data(&format_archive_time(recovery.started_at)).is_empty()
    {
        return Ok(());
    }
    // With neither kind of data to be seen, the disk may not be mounted.
    let identity = local.node.read_identity().ok().flatten();
    if local.node.is_prepared() || identity.is_some_and(|identity| !is_new_data(local, recovery, identity)) {
        journal.write(recovery, Phase::Preparing)?;
    }
    Ok(())
}

/// Whether the member's data, which has this identity, is what the recovery has prepared. A forced member keeps its ids.
fn is_new_data(local: &LocalMember, recovery: &Recovery, identity: Identity) -> bool {
    let listed = local.node.read_data().map(|data| data.members).unwrap_or_default();
    let mut former_voters = recovery.former_members.iter().filter(|former| former.voter());
    Some(identity) == recovery.new_identity
        && !former_voters.any(|former| listed.iter().any(|member| member.id == former.id))
}

/// Puts the new data in place, and makes its member this node's. Returns whose the data is.
async fn exchange(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
    host: &dyn RecoveryHost,
) -> Result<Identity, Failure> {
    host.begin_step(Step::Exchange, "moving the old data aside, and the new data into its place");
    if local.node.has_staged_database() {
        // After a kill, somebody may have started the member by hand.
        local.node.suspend(&journal.make_work_folder()?).await.map_err(Failure::launch)?;
    }
    recovery.old_data = local.node.exchange(&format_archive_time(recovery.started_at)).await.map_err(Failure::launch)?;

    let identity = local.node.read_identity().map_err(Failure::launch)?;
    let identity = identity.filter(|identity| is_new_data(local, recovery, *identity));
    let identity = identity.ok_or_else(|| explain_missing_data(local, recovery))?;
    let own = Member {
        id: identity.member_id,
        name: local.plan.name.clone(),
        peer_urls: local.plan.peer_urls.clone(),
        client_urls: local.plan.client_urls.clone(),
        learner: false,
    };
    host.record_member(recovery, identity, MemberList { cluster_id: identity.cluster_id, members: vec![own] })?;
    Ok(identity)
}

/// Starts the member, and returns what [`settle`] leaves to the operator.
async fn start(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &Recovery,
    identity: Identity,
    timeout: Duration,
    interrupt: &Interrupt,
    host: &dyn RecoveryHost,
) -> Result<Option<Failure>, Failure> {
    host.begin_step(Step::Start, &format!("starting {}", local.plan.name));
    local.node.release_peer_ports().await;
    let spec = local.make_spec(Some(identity));
    local.node.reinstate(&journal.work_folder(), Some(&spec)).await.map_err(Failure::launch)?;

    host.begin_step(Step::Verify, "waiting until it serves, and writing an entry");
    local.node.wait_until_serving(local.endpoint(), timeout, interrupt).await.map_err(|failure| match failure.outcome {
        Outcome::TimedOut | Outcome::Interrupted => failure,
        _ => failure.hint(message!(
            "the same {} also continues the recovery, and takes other flags for the connection",
            runner!(Recover).mentioned()
        )),
    })?;
    settle(local, recovery, host).await
}

/// Returns a former member that works, or whose node is being recovered.
async fn find_second_cluster(local: &LocalMember, recovery: &Recovery) -> Option<Survivor> {
    let clues = Clues { remembered: recovery.former_members.clone(), ..Clues::default() };
    // The snapshot has been used, and may be gone.
    let request = Request { snapshot: None, ..recovery.request.clone() };
    let situation =
        Situation::collect(Inquiry { local, request: &request, clues: &clues, origin: None, is_suspended: true })
            .await
            .ok()?;
    if let Some(working) = (Case { situation: &situation, request: &request }).find_working_other() {
        // Clients' usual address may lead to this node.
        let is_this =
            working.presence.status().map(|status| status.member_id) == recovery.new_identity.map(|own| own.member_id);
        return (!is_this).then(|| working.clone());
    }
    for rival in situation.others.into_iter().filter(|other| other.presence == Presence::Recovering) {
        if is_recovering(local, &rival.member, true).await && !local.node.is_running().await {
            return Some(rival);
        }
    }
    None
}

/// Fails if another cluster has come up while the recovery lay unfinished.
async fn check_none_works(local: &LocalMember, recovery: &Recovery) -> Result<(), Failure> {
    let Some(other) = find_second_cluster(local, recovery).await else { return Ok(()) };
    let (label, endpoints) = (other.label(), quote_for_shell(&other.member.client_urls.join(",")));
    let state = if other.presence.has_quorum() == Fact::Yes { "has a quorum" } else { "is being recovered" };
    Err(Failure::new(
        Outcome::Stuck,
        format!("{label} {state} by now: the recovered member would be a second cluster, and stays stopped"),
    )
    .hint(message!(
        "to keep that cluster, run {} and then {}",
        runner!(Rollback, "--abandon"),
        runner!(Leave, "--after-recovery", "--endpoints", endpoints)
    ))
    .hint(message!(
        "to keep this node's data instead, stop etcd permanently on the nodes of that cluster, and run {}",
        runner!(Resume)
    )))
}

fn explain_missing_data(local: &LocalMember, recovery: &Recovery) -> Failure {
    let failure = Failure::bad_input(format!("the new data is not in {}", local.node.data_dir_name()))
        .hint("if a disk of this node is not mounted, mount it");
    let places: Vec<_> = recovery.old_data.iter().map(|place| place.display().to_string()).collect();
    if places.is_empty() {
        return failure;
    }
    failure.hint(format!(
        "if it was deleted, move the old data back from {}, so that it is prepared again",
        places.join(" and ")
    ))
}

fn finish(journal: &RecoveryJournal, recovery: &mut Recovery, phase: Phase) -> Result<(), Failure> {
    journal.write(recovery, phase)?;
    // A later recovery clears it, too.
    let _ = std::fs::remove_dir_all(journal.work_folder());
    Ok(())
}

fn conclude_undo(mut failure: Failure, undone: Option<Result<(), Failure>>, recovery: &Recovery) -> Failure {
    match undone {
        Some(Ok(())) => {
            let state = if recovery.was_running { "is started again" } else { "is stopped as before" };
            failure.message.push(format!("; undone: {} has its old data, and {state}", recovery.plan.name));
            failure
        }
        Some(Err(undo)) => {
            failure.hints.push(message!("the undo failed, too: {}", undo.message));
            failure.hints.extend(undo.problem.hints);
            failure
                .with_outcome(Outcome::Stuck)
                .hint(message!("the old data is in place: {} tries again", runner!(Rollback)))
        }
        None => failure.hint(message!("{} finishes the recovery, and {} undoes it", runner!(Resume), runner!(Rollback))),
    }
}

fn mark_unfinished(failure: Failure) -> Failure {
    let outcome = if failure.outcome == Outcome::Interrupted { Outcome::Interrupted } else { Outcome::Stuck };
    failure.with_outcome(outcome).hint(message!("the recovery is unfinished: {} continues it", runner!(Resume)))
}
