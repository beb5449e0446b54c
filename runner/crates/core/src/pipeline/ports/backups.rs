//! Backups of the cluster's database, from before its members change.

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;

use crate::Problem;
use crate::pipeline::{Source, Tell};

/// Keeps backups of the cluster's database.
#[async_trait]
pub trait Backups: Send + Sync {
    /// Checks whether a backup of this member's database can be kept. Changes nothing.
    ///
    /// # Errors
    ///
    /// Fails with the reason if it cannot.
    async fn preflight(&self, cluster: u64, source: &Source) -> Result<(), Problem>;

    /// Returns the newest backup of this cluster if it is new enough. Otherwise copies this member's database.
    ///
    /// # Errors
    ///
    /// Fails if the member, the network or the disk fails. Then no new backup is left, and earlier ones stay.
    async fn make(&self, cluster: u64, source: &Source, tell: Tell<'_>) -> Result<Backup, Problem>;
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
