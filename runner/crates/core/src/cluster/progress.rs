//! Finds voters that answer but cannot help a quorum. etcd answers `Status` from memory, so a
//! member with a hanging disk, or a link that is congested or works one way, reports no error.

use std::time::Duration;

use tokio::time::timeout;

use super::{Cluster, MemberStatus};

/// How long a voter may take to apply what the leader has committed. etcd itself warns about a
/// write to its log that takes half as long (`warnSyncDuration`, server/storage/wal/wal.go).
pub(crate) const VOTER_APPLY_TIMEOUT: Duration = Duration::from_secs(2);

/// The beginnings of the errors that runner adds to the status of such a voter.
const BEHIND_ERROR: &str = "does not apply new entries";
const UNHEARD_ERROR: &str = "is not heard by the leader";

/// Returns why this status is a stalled voter's, or `None` if it is not.
pub(super) fn find_stall(status: &MemberStatus) -> Option<&'static str> {
    [BEHIND_ERROR, UNHEARD_ERROR].into_iter().find(|stall| status.errors.iter().any(|error| error.starts_with(stall)))
}

/// Adds an error to a voter's status if the voter does not reach the index `committed` in time, or
/// if its messages do not reach the `leader` (an endpoint). Writes nothing.
pub(super) async fn mark_if_stalled(
    cluster: &dyn Cluster,
    endpoint: &str,
    status: &mut MemberStatus,
    leader: &str,
    committed: u64,
) {
    // The leader answers a proposal right before it counts the entry as applied.
    let wanted = committed.saturating_sub(u64::from(endpoint == leader));
    if status.leader.is_none() || (endpoint == leader && status.raft_applied_index >= wanted) {
        return;
    }
    // For such a read, a member asks the leader for the commit index, and applies the log up to it.
    let read = |endpoint| timeout(VOTER_APPLY_TIMEOUT, cluster.linearizable_read(endpoint));
    if read(endpoint).await.is_ok() {
        return;
    }

    // It also waits during an election, which is not this voter's fault.
    let applied = cluster.status(endpoint).await.map_or(status.raft_applied_index, |now| now.raft_applied_index);
    if applied < wanted {
        let seconds = VOTER_APPLY_TIMEOUT.as_secs();
        status.errors.push(format!("{BEHIND_ERROR}: still at entry {applied} of {committed} after {seconds} s"));
    } else if read(leader).await == Ok(Ok(())) && read(endpoint).await.is_err() {
        status.errors.push(format!("{UNHEARD_ERROR}: it has the log, but serves no read; its peer port may be closed"));
    }
}
