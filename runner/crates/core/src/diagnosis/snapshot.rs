//! Chooses the member whose database `runner snapshot` saves, with or without a quorum.

use super::survey::{Survey, Witness, rank_data};
use super::{Known, RecoveryClient, quorum};
use crate::cluster::{BackupSource, Class, View, backup_source};
use crate::terms::Outcome;
use crate::{Failure, message, runner};

/// The member whose database is saved.
#[derive(Clone, Debug)]
pub struct SnapshotSource {
    /// The member.
    pub source: BackupSource,
    /// Whether it is known to follow a quorum. If not, it may lack committed writes.
    pub has_quorum: bool,
}

/// Chooses a healthy voter that has every acknowledged write. With `accepts_stale`, a member without a quorum will do.
///
/// # Errors
///
/// Fails if there is no such member, if a member refuses this client, or if the endpoints lead to two clusters.
pub async fn choose_snapshot_source(
    cluster: &dyn RecoveryClient,
    known: &Known,
    accepts_stale: bool,
) -> Result<SnapshotSource, Failure> {
    let source = find_newest(cluster, known).await?;
    // A member answers this read only after it has applied all that a quorum had committed before.
    let has_quorum = cluster.linearizable_read(&source.endpoint).await.is_ok();
    if !has_quorum && !accepts_stale {
        let text = format!("no snapshot was saved: {} has no quorum, so its data may be out of date", source.name);
        return Err(Failure::new(Outcome::Unreachable, text)
            .hint(message!("{} says why", runner!(Status)))
            .hint("to save that data anyway, add --without-quorum"));
    }
    Ok(SnapshotSource { source, has_quorum })
}

/// Returns a healthy voter, or else the member with the newest data among those that answer.
async fn find_newest(cluster: &dyn RecoveryClient, known: &Known) -> Result<BackupSource, Failure> {
    let error = match View::read(cluster, &known.endpoints).await.map(|view| backup_source(&view)) {
        Ok(Some(source)) => return Ok(source),
        Ok(None) => None,
        Err(error) if error.class() == Class::Fatal => {
            return Err(Failure::cluster("cannot read the cluster", &error).with_outcome(Outcome::Unreachable));
        }
        Err(error) => Some(error),
    };

    let survey = Survey::take(cluster, known).await;
    let given = known.endpoints.iter().find_map(|url| survey.get(url));
    // A member that was recovered or founded again has the same cluster id, but another list.
    let lists = |one: &Witness, other: &Witness| other.id.is_some_and(|id| one.list.get(id).is_some());
    let members = survey.witnesses.iter().filter(|witness| {
        given.is_some_and(|given| {
            let is_listed = witness.id == given.id || (lists(witness, given) && lists(given, witness));
            is_listed && witness.list.cluster_id == given.list.cluster_id
        })
    });
    let newest = members.filter_map(|witness| Some((witness, witness.status.as_ref()?)));
    if let Some((witness, status)) = newest.max_by_key(|(_, status)| rank_data(status)) {
        let source = BackupSource {
            id: status.member_id,
            name: witness.label(),
            endpoint: witness.url.clone(),
            db_size: status.db_size,
        };
        return Ok(source);
    }

    let diagnosis = quorum::diagnose_stopped(cluster, known, &survey, error.as_ref()).await;
    let mut failure = Failure::new(Outcome::Unreachable, "cannot read the cluster");
    for cause in diagnosis.causes {
        failure.message = message!("{}: {}", failure.message, cause.message);
        failure.hints.extend(cause.next_steps);
    }
    if !diagnosis.waiting.is_empty() {
        let hint = "an etcd that was started without a quorum sends no snapshot: stop it, and copy its data directory";
        failure.hints.insert(0, hint.into());
    }
    Err(failure)
}
