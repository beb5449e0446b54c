//! Finds voters that answer but do not apply the log. etcd answers `Status` from memory, so a
//! member with a hanging disk or a congested link still reports a leader and no error.

use std::time::Duration;

use tokio::time::timeout;

use super::{Cluster, MemberStatus};

/// How long a voter may take to apply what the leader has committed. etcd itself warns about a
/// write to its log that takes half as long (`warnSyncDuration`, server/storage/wal/wal.go).
pub(crate) const VOTER_APPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The beginning of the error that runner adds to the status of such a voter.
pub(super) const STALLED_ERROR: &str = "does not apply new entries";

/// Adds an error to a voter's status if the voter does not reach the index `committed` in time.
/// Writes nothing, and sends no request to a voter that is not behind.
pub(super) async fn mark_if_stalled(cluster: &dyn Cluster, endpoint: &str, status: &mut MemberStatus, committed: u64) {
    // The leader answers a proposal right before it counts the entry as applied.
    let wanted = committed.saturating_sub(u64::from(status.leader == Some(status.member_id)));
    if status.leader.is_none() || status.raft_applied_index >= wanted {
        return;
    }
    // Such a read returns as soon as the member has applied everything that is committed.
    if timeout(VOTER_APPLY_TIMEOUT, cluster.linearizable_read(endpoint)).await.is_ok() {
        return;
    }
    // It also waits during an election, which is not this voter's fault.
    let applied = cluster.status(endpoint).await.map_or(status.raft_applied_index, |now| now.raft_applied_index);
    if applied < wanted {
        let seconds = VOTER_APPLY_TIMEOUT.as_secs();
        status.errors.push(format!("{STALLED_ERROR}: still at entry {applied} of {committed} after {seconds} s"));
    }
}
