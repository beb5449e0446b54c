//! The policy and its plugins, as a trait that does not depend on WebAssembly.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;

use crate::cluster::policy_keys::StoredEntry;
use crate::cluster::{MemberId, View};
use crate::event::Event;
use crate::policy::call_facts::CallFacts;
use crate::policy::change::{Change, Notice};
use crate::policy::summary::{PolicySummary, UnusablePlugin};
use crate::policy::{Answer, Gate, Newcomer, Sample, Verdict};
use crate::ports::Backups;
use crate::terms::Mode;
use crate::{Finding, PluginFinding, Problem};

/// What the loading of a policy's plugins has shown.
#[derive(Default)]
pub struct Readiness {
    /// The plugins that could not be loaded.
    pub unusable: Vec<UnusablePlugin>,
    /// The plugins that have loaded with an error in a rule.
    pub mistakes: Vec<UnusablePlugin>,
    /// Whether a notifier has loaded.
    pub has_notifier: bool,
    /// Whether a notifier needs an alert again and again for as long as it fires.
    pub repeats_alerts: bool,
    /// The plugins that say that they do not judge the change, although their entries would let them.
    pub skipped_plugins: Vec<String>,
    /// What the operator should know about the plugins' descriptions.
    pub notes: Vec<Finding>,
}

/// The result of [`PolicyEngine::refresh`].
pub struct Refreshed {
    /// The policy that applies from now on.
    pub policy: Arc<dyn PolicyEngine>,
    /// What its new rules mean for the run, or `None` if the rules are the same.
    pub update: Option<PolicyUpdate>,
    /// Why this node's files cannot be used, if they were read.
    pub file_error: Option<Problem>,
}

/// What a run takes over when its policy changes. A value that is `None` stays as it is.
#[derive(Default)]
pub struct PolicyUpdate {
    /// The gate of all policies together.
    pub gate: Option<Gate>,
    /// How long the run waits for an approval.
    pub approval_timeout: Option<Duration>,
    /// The backups of all policies together.
    pub backups: Option<Arc<dyn Backups>>,
    /// What the run reports about the update.
    pub notes: Vec<Finding>,
}

/// All policies that apply to a command, with their plugins.
///
/// Implementations report loading, logs and notes through their own event sink. The caller reports the verdicts.
#[async_trait]
pub trait PolicyEngine: Send + Sync {
    /// Returns what is known without a call to a plugin.
    fn summary(&self) -> &PolicySummary;

    /// Returns the policy under these stored ones. With `reads_files`, also reads this node's files if they have changed.
    async fn refresh(self: Arc<Self>, change: &Change, stored: &[StoredEntry], reads_files: bool) -> Refreshed;

    /// Waits until the plugins are loaded. Later calls return at once.
    async fn wait_until_loaded(&self, change: &Change) -> Readiness;

    /// Calls the health checks of this mode concurrently.
    async fn check(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        newcomer: &Newcomer,
    ) -> Vec<Answer<Vec<PluginFinding>>>;

    /// Calls the promotion plugins of this mode concurrently. `window` is oldest first and never empty.
    async fn evaluate(
        &self,
        mode: Mode,
        facts: &CallFacts,
        view: &Arc<View>,
        candidate: MemberId,
        window: &Arc<[Sample]>,
    ) -> Vec<Answer<Verdict>>;

    /// Passes the events and then the notice to the notifiers that want it. Without a notice, the last event ends a run.
    /// The mode does not matter, because no notifier can influence a run.
    async fn notify(&self, facts: &CallFacts, events: &[Event], notice: Option<&Notice>) -> Vec<Answer<()>>;
}
