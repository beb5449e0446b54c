//! Notices the changes of the stored policies that no command has recorded, and adds them to the cluster's history.

use runner_core::cluster::Result;
use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::PolicyId;

use super::Sighting;

#[derive(Default)]
pub(super) struct PolicyFollower {
    /// The stored policies with which the history was last complete. The whole history is read only when they differ.
    recorded: Option<Vec<PolicyId>>,
    /// The newest unrecorded change, whoever has noticed it.
    pub(super) newest: Option<HistoryEntry>,
}

impl PolicyFollower {
    /// `keys` are those that the watcher has last read.
    pub(super) async fn look(&mut self, sighting: Sighting, keys: &PolicyKeys) -> Result<()> {
        let seen = keys.list_stored_ids();
        let Some(endpoint) = sighting.voter_endpoints.first().filter(|_| self.recorded.as_ref() != Some(&seen)) else {
            return Ok(());
        };
        let cluster = &*sighting.connection.cluster;
        let before = cluster.read_history(endpoint, ClusterHistory::MAX_KEYS).await?;
        let stored = cluster.read_policy_keys(endpoint).await?.list_stored_ids();
        let mut after = before.clone();
        after.notice_policies(&stored, &sighting.list);

        let written = match before.plan_write(&after) {
            Some(write) => cluster.write_history(endpoint, &write).await,
            None => Ok(Some(before.revision)),
        };
        // Somebody else has written first, perhaps with the very change.
        if written == Ok(None) {
            return Ok(());
        }
        // A change is reported even if the history cannot take it, and then only once.
        self.recorded = Some(stored);
        self.newest =
            after.entries.into_values().rfind(|entry| entry.operation == EntryKind::Policy && entry.author.is_none());
        written.map(drop)
    }
}
