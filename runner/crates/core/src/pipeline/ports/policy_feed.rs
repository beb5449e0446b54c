//! The policies of a run, which may change while the run waits.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::Problem;
use crate::pipeline::{Backups, Failure, Finding, Gate, PolicyEngine};
use crate::policy_keys::StoredEntry;

/// Tells a run which policies apply now.
#[async_trait]
pub trait PolicyFeed: Send + Sync {
    /// Takes the policies that the cluster stores. With `reads_files`, also looks whether this node's files have changed.
    async fn refresh(&self, stored: &[StoredEntry], reads_files: bool) -> Refreshed;
}

/// The result of [`PolicyFeed::refresh`].
pub struct Refreshed {
    /// The rules that apply from now on, or `None` if nothing has changed.
    pub rules: Option<AddedRules>,
    /// Why the files cannot be used, if they were looked at.
    pub file_error: Option<Problem>,
}

/// What today's policies add to those that a run began with. A limit that is `None` stays as it is.
#[derive(Clone, Default)]
pub struct AddedRules {
    /// The enforced plugins. The summary of each engine names its policies.
    pub judges: Vec<Arc<dyn PolicyEngine>>,
    /// The plugins in monitor mode.
    pub monitors: Vec<Arc<dyn PolicyEngine>>,
    /// The gate of all policies together.
    pub gate: Option<Gate>,
    /// How long the run waits for an approval.
    pub approval_timeout: Option<Duration>,
    /// The backups of all policies together.
    pub backups: Option<Arc<dyn Backups>>,
    /// Why some stored policies cannot be used.
    pub unusable: Vec<Failure>,
    /// What the run reports about the change.
    pub notes: Vec<Finding>,
}
