//! Writes entries for learners that wait for one, in a cluster where nobody else writes.
//!
//! etcd counts the entries of a snapshot as committed, but as applied only once the member applies a later entry
//! (`applySnapshot` and `apply`, server/etcdserver/server.go). Until then the member seems to be behind although it has all
//! data. One that seems to be over `REFUSES` entries behind also refuses every proposal (etcd 3.6 and 3.7). If that is the
//! proposal of its own name, it does not serve clients, and tries again without a pause.

use std::time::Duration;

use tokio::time::Instant;

use crate::cluster::{Cluster, ClusterError, MemberId, MemberMetrics, MemberStatus, Reason};

/// `maxGapBetweenApplyAndCommitIndex`, server/etcdserver/v3_server.go.
const REFUSES: u64 = 5_000;

/// The time between the first two entries for the same learner. One is enough, so it doubles each time.
const AGAIN: Duration = Duration::from_secs(1);
/// The longest such time.
const LONGEST: Duration = Duration::from_secs(10 * 60);
/// The longest time until the leader is asked again whether it is connected to the learner.
const LOOKS: Duration = Duration::from_secs(10);

/// Whether a learner waits for another entry.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waits {
    /// The learner waits.
    Yes,
    /// The learner does not wait.
    No,
    /// It may do so if the leader is connected to it.
    Perhaps,
}

/// Writes the entries for one learner.
#[derive(Debug, Default)]
pub struct Quiet {
    /// When the next entry may be written, and the pause after that.
    next: Option<(Instant, Duration)>,
    /// The leader's last entry at the last look.
    committed: Option<u64>,
}

impl Waits {
    /// Reads it off the learner's status, or off the error in its place. `committed` is the leader's last entry, and `max_lag` how
    /// many entries a learner may be behind.
    pub fn by_status(status: Result<&MemberStatus, &ClusterError>, committed: u64, max_lag: u64) -> Self {
        match status {
            Ok(own) if own.raft_index >= committed && committed.saturating_sub(own.raft_applied_index) > max_lag => {
                Self::Yes
            }
            Ok(_) => Self::No,
            Err(error) if committed > REFUSES && no_answer(error) => Self::Perhaps,
            Err(_) => Self::No,
        }
    }

    /// Reads it off the metrics of a learner that does not answer clients.
    pub(crate) fn by_metrics(metrics: &MemberMetrics, committed: u64) -> Self {
        if committed <= REFUSES {
            return Self::No;
        }
        let (Some(pending), Some(applied)) = (metrics.proposals_pending, metrics.applied_index) else {
            return Self::Perhaps;
        };
        let received = metrics.snapshots_received.is_some_and(|received| received > 0);
        // This metric covers the snapshot's entries, other than the index in the status.
        let refuses = pending == 0 && received && metrics.snapshot_in_flight != Some(true) && applied > REFUSES;
        if refuses { Self::Yes } else { Self::No }
    }
}

impl Quiet {
    /// Whether it is time to write an entry. It is not if somebody else has written one since the last look. `committed` is the
    /// leader's last entry.
    pub fn is_due(&mut self, waits: Waits, committed: u64) -> bool {
        let written = self.committed.replace(committed) != Some(committed);
        if waits == Waits::No {
            self.next = None;
            return false;
        }
        !written && self.next.is_none_or(|(next, _)| Instant::now() >= next)
    }

    /// Writes an entry at `leader` if the learner waits for one. That changes no data. If it fails, a later call tries it again.
    pub async fn write_for(&mut self, learner: MemberId, waits: Waits, cluster: &dyn Cluster, leader: &str) {
        let (_, pause) = self.next.unwrap_or((Instant::now(), AGAIN));
        let writes = waits == Waits::Yes || matches!(cluster.connected(leader, learner).await, Ok(Some(true)));
        let longest = if writes { LONGEST } else { LOOKS };
        self.next = Some((Instant::now() + pause.min(longest), (2 * pause).min(longest)));
        if writes {
            let _ = cluster.propose(leader).await;
        }
    }
}

/// Whether the member's client port is closed or silent.
fn no_answer(error: &ClusterError) -> bool {
    matches!(error.reason, Reason::Unreachable | Reason::DeadlineExceeded)
}
