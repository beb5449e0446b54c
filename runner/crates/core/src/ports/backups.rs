//! Backups of the cluster's database, from before its members change.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::Problem;
use crate::cluster::BackupSource;

/// Receives the progress of a copy: how many bytes have arrived, and how many there are in all.
pub type Tell<'a> = &'a (dyn Fn(u64, u64) + Send + Sync);

/// Keeps backups of the cluster's database.
#[async_trait]
pub trait Backups: Send + Sync {
    /// Checks whether a backup of this member's database can be kept. Changes nothing.
    ///
    /// # Errors
    ///
    /// Fails with the reason if it cannot.
    async fn preflight(&self, cluster: u64, source: &BackupSource) -> Result<(), Problem>;

    /// Returns the newest backup of this cluster if it is new enough. Otherwise copies this member's database.
    ///
    /// # Errors
    ///
    /// Fails if the member, the network or the disk fails. Then no new backup is left, and earlier ones stay.
    async fn make(&self, cluster: u64, source: &BackupSource, tell: Tell<'_>) -> Result<Backup, Problem>;
}

/// Returns backups that go to each of these places, or `None` if there is none.
pub fn chain_backups(places: impl IntoIterator<Item = Arc<dyn Backups>>) -> Option<Arc<dyn Backups>> {
    places.into_iter().reduce(|first, second| Arc::new(Both(first, second)))
}

struct Both(Arc<dyn Backups>, Arc<dyn Backups>);

#[async_trait]
impl Backups for Both {
    async fn preflight(&self, cluster: u64, source: &BackupSource) -> Result<(), Problem> {
        self.0.preflight(cluster, source).await?;
        self.1.preflight(cluster, source).await
    }

    async fn make(&self, cluster: u64, source: &BackupSource, tell: Tell<'_>) -> Result<Backup, Problem> {
        self.0.make(cluster, source, tell).await?;
        self.1.make(cluster, source, tell).await
    }
}

/// A complete backup.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Backup {
    /// Where it is.
    pub file: PathBuf,
    /// Its size.
    pub bytes: u64,
    /// Its age if it was made before, or `None` if it is new.
    pub age: Option<Duration>,
}
