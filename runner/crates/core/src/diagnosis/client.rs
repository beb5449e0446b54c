//! The further calls that a diagnosis and a recovery make.

use async_trait::async_trait;

use super::Origin;
use crate::cluster::history::HistoryWrite;
use crate::cluster::policy_keys::PolicyKeys;
use crate::cluster::stored_key::LaterKey;
use crate::cluster::{Alarm, Cluster, ClusterError, Result};

/// Why a cluster's records of recoveries cannot be used.
#[derive(Clone, Debug, thiserror::Error)]
pub enum OriginsError {
    /// A later release has written one of them.
    #[error(transparent)]
    Later(LaterKey),
    /// The cluster does not tell them, or one of them is damaged.
    #[error(transparent)]
    Unreadable(#[from] ClusterError),
}

/// A client that can also compare members' data, and finish a recovery.
#[async_trait]
pub trait RecoveryClient: Cluster {
    /// Returns the number of the endpoint's own keys, or `None` if it does not tell. Needs no quorum.
    async fn count_keys(&self, endpoint: &str) -> Option<u64>;

    /// Whether a recovery holds this peer port. With `waits`, a recovery that then yields to another one does not count.
    async fn is_recovering(&self, peer_url: &str, waits: bool) -> bool;

    /// Returns the recoveries that the cluster's data has gone through, the oldest first.
    async fn read_origins(&self, endpoint: &str) -> Result<Vec<Origin>, OriginsError>;

    /// Stores a recovery's origin in the cluster, unless it is there already. Its entry in the history shares that revision.
    async fn write_origin(&self, endpoint: &str, origin: &Origin, entry: Option<&HistoryWrite>) -> Result<()>;

    /// Returns the names of the keys that take [old members](super::OldMembers) off the list.
    async fn list_cleaned(&self, endpoint: &str) -> Result<Vec<String>>;

    /// Stores such a key, unless it is there already.
    async fn mark_cleaned(&self, endpoint: &str, key: &str) -> Result<()>;

    /// Replaces the policies' keys, together with their entry in the history. Returns `false` if either has changed since it was read.
    async fn replace_policy_keys(
        &self,
        endpoint: &str,
        before: &PolicyKeys,
        after: &PolicyKeys,
        entry: Option<&HistoryWrite>,
    ) -> Result<bool>;

    /// Disarms one alarm.
    async fn disarm(&self, endpoint: &str, alarm: Alarm) -> Result<()>;
}
