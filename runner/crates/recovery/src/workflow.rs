//! The steps of a recovery, and their undo. Each can be repeated, so a recovery is resumed by
//! running the steps of its phase again.

use std::time::Duration;

use runner_core::Problem;
use runner_core::cluster::{Member, MemberList, Reason};
use runner_core::pipeline::{Failure, Identity, Interrupt, Outcome};
use runner_core::serving::wait_until_serving;
use runner_launch::recovery::{Staging, format_archive_time, reinstate, suspend};

use crate::advice::suggest_own_database;
use crate::local::identify;
use crate::{LocalMember, Phase, Recovery, RecoveryJournal, StoredData, Survey};

/// What a recovery needs of the command that runs it.
pub trait Host: Sync {
    /// Tells the operator of progress.
    fn say(&self, text: &str);

    /// Tells the operator of something that is left to do.
    fn warn(&self, text: &str);

    /// Makes this the member that later commands on this node work with. Can be repeated.
    fn record_member(&self, recovery: &Recovery, identity: Identity, members: MemberList) -> Result<(), Failure>;
}

/// Runs a recovery from its phase to its end. `timeout` limits each start of etcd.
///
/// # Errors
///
/// A failure before the exchange is undone. After it, the recovery stays unfinished.
pub async fn run(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
    timeout: Duration,
    interrupt: &Interrupt,
    host: &dyn Host,
) -> Result<(), Failure> {
    reopen_unless_exchanged(local, journal, recovery).await?;
    if recovery.phase == Phase::Preparing {
        let prepared = match prepare(local, journal, recovery, timeout, interrupt, host).await {
            Ok(_) if interrupt.undo.is_cancelled() => Err(Failure::interrupted()),
            other => other,
        };
        match prepared {
            Ok(identity) => recovery.new_identity = Some(identity),
            Err(failure) => {
                let undone = interrupt.leave.run_until_cancelled(roll_back(local, journal, recovery)).await;
                return Err(conclude_undo(failure, undone, recovery));
            }
        }
        journal.write(recovery, Phase::Exchanging).map_err(mark_unfinished)?;
    }
    activate(local, journal, recovery, timeout, interrupt, host).await.map_err(mark_unfinished)
}

/// Undoes a recovery whose new data is not in place yet: the member has its old data again, and runs if it did.
pub async fn roll_back(local: &LocalMember, journal: &RecoveryJournal, recovery: &mut Recovery) -> Result<(), Failure> {
    reopen_unless_exchanged(local, journal, recovery).await?;
    if recovery.phase != Phase::Preparing {
        return Err(Failure::bad_input(format!("the recovery of {} can no longer be undone", recovery.plan.name))
            .hint("its new data may be in place and have clients: `runner resume` finishes it, and keeps the old data"));
    }
    let undo = async {
        Staging::of(&local.installation).discard(&recovery.programs).await?;
        let identity = local.read_identity().await?.filter(|_| recovery.was_running);
        let spec = identity.map(|identity| local.make_spec(Some(identity)));
        reinstate(&local.installation, &journal.work_folder(), spec.as_ref()).await
    };
    undo.await.map_err(|problem| problem.ends(Outcome::Stuck))?;
    finish(journal, recovery, Phase::RolledBack)
}

/// Takes a recovery back to its first phase if it was killed before it had moved anything. Its member may have run since,
/// and the others may be back, so what it has prepared and checked counts no more.
async fn reopen_unless_exchanged(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
) -> Result<(), Failure> {
    let staging = Staging::of(&local.installation);
    if recovery.phase != Phase::Exchanging || !staging.find_old_data(&format_archive_time(recovery.started_at)).is_empty() {
        return Ok(());
    }
    // With neither kind of data to be seen, the disk may not be mounted.
    let identity = local.read_identity().await.ok().flatten();
    if staging.is_prepared() || identity.is_some_and(|identity| !is_new_data(local, recovery, identity)) {
        journal.write(recovery, Phase::Preparing)?;
    }
    Ok(())
}

/// Whether the member's data, which has this identity, is what the recovery has prepared. A forced member keeps its ids.
fn is_new_data(local: &LocalMember, recovery: &Recovery, identity: Identity) -> bool {
    let listed = local.read_data().map(|data| data.members).unwrap_or_default();
    let mut former_voters = recovery.former_members.iter().filter(|former| former.voter());
    Some(identity) == recovery.new_identity
        && !former_voters.any(|former| listed.iter().any(|member| member.id == former.id))
}

/// Returns whose the new data is.
async fn prepare(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &Recovery,
    timeout: Duration,
    interrupt: &Interrupt,
    host: &dyn Host,
) -> Result<Identity, Failure> {
    let staging = Staging::of(&local.installation);
    let spec = local.make_spec(None);
    let programs = &recovery.programs;
    let snapshot = recovery.request.snapshot.as_ref();
    let take_survey = || Survey::take(local, &recovery.request, &recovery.former_members, recovery.source_index);

    // Minutes may have passed since the question, or days since a kill: a quorum that is back may need this member.
    interrupt.undo.run_until_cancelled(take_survey()).await.ok_or_else(Failure::interrupted)??;

    host.say(&format!("stop: stopping {}", spec.name));
    let folder = journal.make_work_folder()?;
    let stopped = interrupt.undo.run_until_cancelled(suspend(&local.installation, &folder)).await;
    stopped.ok_or_else(Failure::interrupted)?.map_err(Failure::launch)?;

    // What an earlier attempt has prepared may be older than the member's data.
    staging.discard(programs).await.map_err(Failure::launch)?;
    match snapshot {
        Some(snapshot) => {
            host.say(&format!("copy: restoring {}", snapshot.path.display()));
            let restored = staging.restore(programs, &snapshot.path, &spec, &recovery.plan.run, snapshot.revision_bump);
            let restored = interrupt.undo.run_until_cancelled(restored).await;
            restored.ok_or_else(Failure::interrupted)?.map_err(Failure::launch)?;
        }
        // Not interrupted: the thread that copies would go on during the undo.
        None => {
            host.say("copy: copying its data");
            staging.copy_live().await.map_err(Failure::launch)?;
        }
    }

    host.say("found: starting etcd once on the copy, where no client can reach it");
    let log_file = journal.log_file();
    let started = tokio::time::timeout(timeout, staging.run_etcd(programs, &spec, snapshot.is_none(), &log_file));
    let started = interrupt.undo.run_until_cancelled(started).await.ok_or_else(Failure::interrupted)?.map_err(|_| {
        Failure::new(Outcome::TimedOut, "etcd has not started from the copy in time")
            .hint(format!("see {}; if it was still loading, give a longer --start-timeout", log_file.display()))
    })?;
    let checked = match started {
        Ok(()) => check_staged(local, &staging, &recovery.former_members).await,
        Err(problem) => Err(problem),
    };
    let identity = checked.map_err(|mut problem| {
        problem.hints.extend(snapshot.is_none().then(|| suggest_own_database(&staging)));
        Failure::launch(problem)
    })?;
    staging.seal().await.map_err(Failure::launch)?;

    host.say("check: asking the other members again");
    take_survey().await.map(|_| identity)
}

/// Fails unless the prepared data lists this node's member, and none of the other voters. Returns whose it is.
async fn check_staged(local: &LocalMember, staging: &Staging, former: &[Member]) -> Result<Identity, Problem> {
    let identity = identify(&staging.inspect().await?).ok_or("the prepared data is not a member's")?;
    let members = StoredData::read(&staging.staged_database())?.members;
    let is_own = |member: &Member| member.id == identity.member_id && local.is_at(member);
    // The database's own roles can be outdated.
    let was_learner = |member: &Member| former.iter().any(|other| other.id == member.id && other.learner);
    if members.iter().any(is_own) && members.iter().all(|member| is_own(member) || was_learner(member)) {
        return Ok(identity);
    }
    // Older releases drop the entries that a killed member had applied but not marked as committed,
    // and the database then skips as many new ones (etcd#20009).
    let names = members.iter().map(Member::label).collect::<Vec<_>>().join(", ");
    Err(Problem::new(format!("etcd has not made a cluster of one voter: its database lists {names}")))
}

async fn activate(
    local: &LocalMember,
    journal: &RecoveryJournal,
    recovery: &mut Recovery,
    timeout: Duration,
    interrupt: &Interrupt,
    host: &dyn Host,
) -> Result<(), Failure> {
    let staging = Staging::of(&local.installation);
    host.say("exchange: moving the old data aside, and the new data into its place");
    if staging.staged_database().exists() {
        // After a kill, somebody may have started the member by hand.
        suspend(&local.installation, &journal.make_work_folder()?).await.map_err(Failure::launch)?;
    }
    recovery.old_data = staging.exchange(&format_archive_time(recovery.started_at)).map_err(Failure::launch)?;

    let identity = local.read_identity().await.map_err(Failure::launch)?;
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

    host.say(&format!("start: starting {}", local.plan.name));
    let spec = local.make_spec(Some(identity));
    reinstate(&local.installation, &journal.work_folder(), Some(&spec)).await.map_err(Failure::launch)?;

    host.say("verify: waiting until it serves");
    let endpoint = local.plan.client_urls.first().cloned().unwrap_or_default();
    wait_until_serving(local.installation.launcher(), &*local.cluster, &endpoint, timeout, interrupt).await?;
    remove_former_learners(local, recovery, &endpoint, host).await;
    finish(journal, recovery, Phase::Recovered)
}

fn explain_missing_data(local: &LocalMember, recovery: &Recovery) -> Failure {
    let failure = Failure::bad_input(format!("the new data is not in {}", local.installation.launcher().data_dir_name()))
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

/// Removes the learners that etcd keeps when it is forced before 3.5.25 and 3.6.6 (etcd#20896).
/// They may have entries that the new cluster lacks, and they block every join.
async fn remove_former_learners(local: &LocalMember, recovery: &Recovery, endpoint: &str, host: &dyn Host) {
    let listed = local.read_data().map(|data| data.members).unwrap_or_default();
    let is_former = |member: &&Member| recovery.former_members.iter().any(|former| former.id == member.id);
    for learner in listed.iter().filter(|member| member.learner).filter(is_former) {
        match local.cluster.remove(endpoint, learner.id).await {
            Err(error) if error.reason != Reason::MemberNotFound => host.warn(&format!(
                "the learner {} is still listed ({error}): run `runner remove {}`",
                learner.label(),
                learner.id
            )),
            _ => {}
        }
    }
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
            failure.message.push_str(&format!("; undone: {} has its old data, and {state}", recovery.plan.name));
            failure
        }
        Some(Err(undo)) => {
            failure.hints.push(format!("the undo failed, too: {}", undo.message));
            failure.hints.extend(undo.problem.hints);
            Failure { outcome: Outcome::Stuck, ..failure }.hint("the old data is in place: `runner rollback` tries again")
        }
        None => failure.hint("`runner resume` finishes the recovery, and `runner rollback` undoes it"),
    }
}

fn mark_unfinished(failure: Failure) -> Failure {
    let outcome = if failure.outcome == Outcome::Interrupted { Outcome::Interrupted } else { Outcome::Stuck };
    Failure { outcome, ..failure }.hint("the recovery is unfinished: `runner resume` continues it")
}
