//! Notices when a cluster with the same id and older data answers in the place of the watched one.
//!
//! A cluster's revision never goes back. A first node that boots without its data starts at revision 1, and the members that a
//! recovery has left behind lack the recovery's bump.

use std::time::Duration;

use jiff::Timestamp;
use runner_core::clock;
use runner_core::cluster::history::{ClusterHistory, EntryKind};
use runner_core::cluster::{Cluster, Result};
use tokio::time::Instant;

/// How often the revision is read while the members stay the same. Each change of the members reads it, too.
const READ_INTERVAL: Duration = Duration::from_secs(60);

/// The highest revision that the watcher has seen.
#[derive(Default)]
pub(crate) struct HighestRevision {
    revision: u64,
    /// When the cluster last had that revision, by the date and by the monotonic clock.
    confirmed_at: Option<(Timestamp, Instant)>,
}

impl HighestRevision {
    pub(crate) fn is_due(&self) -> bool {
        self.confirmed_at.is_none_or(|(_, at)| at.elapsed() >= READ_INTERVAL)
    }

    /// Reads the revision at this voter. Returns the highest one if the voter is below that, and no recovery explains it.
    pub(crate) async fn find_setback(&mut self, cluster: &dyn Cluster, endpoint: &str) -> Result<Option<u64>> {
        let Some(revision) = cluster.read_linearizable_revision(endpoint).await? else { return Ok(None) };
        if let Some((confirmed_at, _)) = self.confirmed_at
            && revision < self.revision
        {
            let history = cluster.read_history(endpoint, ClusterHistory::MAX_KEYS).await?;
            let mut recoveries = history.entries.values().filter(|entry| entry.operation == EntryKind::Recover);
            if !recoveries.any(|recovery| recovery.time > confirmed_at) {
                return Ok(Some(self.revision));
            }
        }
        *self = Self { revision, confirmed_at: Some((clock::today(), Instant::now())) };
        Ok(None)
    }
}
