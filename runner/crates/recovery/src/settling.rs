//! Makes a recovered member that serves reads fit for clients: it must take writes, too.

use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry, Members, Scope};
use runner_core::cluster::{Alarm, AlarmKind, ClusterError, Member, MemberId, Reason, advice};
use runner_core::diagnosis::Origin;
use runner_core::terms::Outcome;
use runner_core::{Failure, etcdctl, message, runner};

use crate::advice::name_alarm;
use crate::{LocalMember, Recovery, RecoveryHost, restored_policies};

/// Removes what the old members have left behind, and writes the recovery's origin. Can be repeated.
///
/// Returns the failure for an alarm that remains: the recovery is over then, but clients cannot write.
///
/// # Errors
///
/// Fails if the member has applied no entry.
pub async fn settle(local: &LocalMember, recovery: &Recovery, host: &dyn RecoveryHost) -> Result<Option<Failure>, Failure> {
    let (cluster, endpoint) = (&local.cluster, local.endpoint());
    let read_status =
        async || cluster.status(endpoint).await.map_err(|error| Failure::cluster("cannot read the member's status", &error));
    remove_former_learners(local, recovery, host).await;
    cluster.propose(endpoint).await.map_err(|error| Failure::cluster("the member applies no entry", &error))?;

    // etcd obeys the alarms of members that are gone. One without a member may be about this data.
    let status = read_status().await?;
    for alarm in status.alarms().into_iter().filter(|alarm| ![status.member_id, MemberId(0)].contains(&alarm.member)) {
        match cluster.disarm(endpoint, alarm).await {
            Ok(()) => host.warn(&message!("disarmed {} of the old cluster", describe(recovery, alarm))),
            Err(error) => host.warn(&message!("cannot disarm {}: {error}", describe(recovery, alarm))),
        }
    }

    match restored_policies::settle(local, recovery).await {
        Ok(warnings) => warnings.iter().for_each(|text| host.warn(text)),
        Err(error) => host.warn(&message!(
            "cannot read which policies the recovered cluster has: {error}; {} shows that",
            runner!(Status)
        )),
    }

    // This write also raises NOSPACE again if the database is still above the quota.
    let written = match &recovery.origin {
        Some(origin) => write_origin(local, recovery, origin, host).await,
        None => Ok(()),
    };
    let remaining = read_status().await?.alarms().first().map(|alarm| alarm.kind);
    let is_full = written.as_ref().is_err_and(|error| error.reason == Reason::NoSpace);
    if let Some(kind) = remaining.or(is_full.then_some(AlarmKind::Nospace)) {
        return Ok(Some(explain_alarm(recovery, kind)));
    }
    match written {
        Err(error) if error.reason == Reason::PermissionDenied => {
            host.warn(&message!(
                "this user may not write, so old nodes will not find out what the new cluster has of their data: {error}"
            ));
            Ok(None)
        }
        written => written.map(|()| None).map_err(|error| Failure::cluster("the member takes no write", &error)),
    }
}

/// Writes the origin together with the recovery's entry in the history, or else alone.
async fn write_origin(
    local: &LocalMember,
    recovery: &Recovery,
    origin: &Origin,
    host: &dyn RecoveryHost,
) -> Result<(), ClusterError> {
    let (cluster, endpoint) = (&*local.cluster, local.endpoint());
    let write_both = async {
        let before = ClusterHistory::read_recent(cluster, endpoint).await?;
        let outcome = if recovery.request.snapshot.is_some() { "restored" } else { "recovered" };
        let mut list = cluster.member_list(endpoint).await?;
        let mut entry = HistoryEntry::of_command(EntryKind::Recover, outcome, &list);
        (entry.run, entry.member) = (Some(origin.run.clone()), Some(recovery.plan.name.clone()));

        // Only the members of the recovered data compare with its history.
        list.members = recovery.former_members.iter().chain([&recovery.member]).cloned().collect();
        list.members.retain(|member| origin.members.contains(&member.id));
        entry.members_before = Members::of(&list.members);
        let mut after = before.clone();
        // After a restore, these members may have today's roles, and not those of the snapshot.
        if recovery.request.snapshot.is_none() && list.members.len() == origin.members.len() {
            after.notice(&list, Scope::Members, None);
        }
        after.append(entry);
        cluster.write_origin(endpoint, origin, before.plan_write(&after).as_ref()).await
    };
    if let Err(error) = write_both.await {
        cluster.write_origin(endpoint, origin, None).await?;
        host.warn(&message!("the cluster's history may lack this recovery: {error}"));
    }
    Ok(())
}

fn describe(recovery: &Recovery, alarm: Alarm) -> String {
    name_alarm(alarm, recovery.former_members.iter().chain([&recovery.member]))
}

fn explain_alarm(recovery: &Recovery, kind: AlarmKind) -> Failure {
    let (name, hint) = match kind {
        AlarmKind::Nospace => ("NOSPACE", advice(Reason::NoSpace).unwrap_or_default()),
        AlarmKind::Corrupt => {
            ("CORRUPT", message!("if you trust this data, run {}; otherwise recover from a snapshot", etcdctl!(AlarmDisarm)))
        }
        AlarmKind::Unknown => {
            ("of an unknown kind", "see `etcdctl alarm list`, and disarm the alarm once its cause is gone".into())
        }
    };
    let text = format!("{} is recovered, but refuses writes: an alarm {name} is raised", recovery.plan.name);
    Failure::new(Outcome::Stuck, text)
        .hint(hint)
        .hint(message!("then run {} without --snapshot, which only tries a write", runner!(Recover).mentioned()))
}

/// Removes the learners that etcd keeps when it is forced before 3.5.25 and 3.6.6 (etcd#20896).
/// They may have entries that the new cluster lacks, and they block every join.
async fn remove_former_learners(local: &LocalMember, recovery: &Recovery, host: &dyn RecoveryHost) {
    let listed = local.node.read_data().map(|data| data.members).unwrap_or_default();
    let is_former = |member: &&Member| recovery.former_members.iter().any(|former| former.id == member.id);
    for learner in listed.iter().filter(|member| member.learner).filter(is_former) {
        match local.cluster.remove(local.endpoint(), learner.id).await {
            Err(error) if error.reason != Reason::MemberNotFound => host.warn(&message!(
                "the learner {} is still listed ({error}): run {}",
                learner.label(),
                runner!(Remove, learner.id)
            )),
            _ => {}
        }
    }
}
