//! The policy and its plugins, as a trait that does not depend on WebAssembly.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::Problem;
use crate::call_facts::CallFacts;
use crate::change::{Change, Notice};
use crate::cluster::{MemberId, View};
use crate::event::{Event, Usage};
use crate::finding::{Finding, PluginFinding};
use crate::pipeline::{Backups, Gate, Waiver};
use crate::policy_keys::StoredEntry;
use crate::summary::{PolicySummary, UnusablePlugin};
use crate::terms::{FailurePolicy, FaultKind, Mode, VerdictKind};

/// The joining member, as planned.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Newcomer {
    /// The name it will have.
    pub name: String,
    /// Where the other members will reach it.
    pub peer_urls: Vec<String>,
    /// Where clients will reach it.
    pub client_urls: Vec<String>,
    /// The etcd version that it will run, if that is known.
    pub version: Option<String>,
}

/// How far the candidate was behind at one moment.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Sample {
    /// The time of the sample.
    pub at: Timestamp,
    /// The leader's committed raft index.
    pub leader_index: u64,
    /// The candidate's applied raft index.
    pub applied_index: u64,
    /// The leader, or `None` if there was none.
    pub leader: Option<MemberId>,
    /// The raft term.
    pub term: u64,
    /// Whether the candidate answered its own status request.
    pub reachable: bool,
}

/// A promotion plugin's answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", rename_all_fields = "camelCase")]
pub enum Verdict {
    /// The candidate may vote.
    Approve,
    /// The candidate must not vote yet.
    Wait {
        /// What the plugin waits for.
        reason: String,
        /// How long to wait before asking again, or `None` to ask with the next sample.
        retry_after: Option<Duration>,
    },
    /// The candidate must never vote: the join is undone.
    Reject {
        /// The reason.
        reason: String,
    },
}

/// A plugin's failure to answer.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PluginFault {
    /// The kind of failure.
    pub kind: FaultKind,
    /// What happened, in one sentence.
    pub message: String,
    /// The last lines that the plugin logged, oldest first, because guests lose the text of a trap.
    pub log: Vec<String>,
}

/// One plugin's answer, or its failure to give one.
#[derive(Clone, Debug)]
pub struct Answer<T> {
    /// The plugin's name.
    pub plugin: String,
    /// The plugin's answer, or its failure.
    pub result: Result<T, PluginFault>,
    /// What happens to the join if the plugin failed to answer.
    pub failure_policy: FailurePolicy,
    /// Accepted findings of the plugin, which do not refuse the join.
    pub waivers: Arc<[Waiver]>,
    /// The resources that the call used.
    pub usage: Usage,
}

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

impl Verdict {
    /// Returns the kind of the verdict and its reason, which is empty for an approval.
    pub fn word(self) -> (VerdictKind, String) {
        match self {
            Self::Approve => (VerdictKind::Approve, String::new()),
            Self::Wait { reason, .. } => (VerdictKind::Wait, reason),
            Self::Reject { reason } => (VerdictKind::Reject, reason),
        }
    }
}

impl Sample {
    /// Returns how many entries the candidate was behind, at least 0.
    pub fn lag(&self) -> u64 {
        self.leader_index.saturating_sub(self.applied_index)
    }
}
