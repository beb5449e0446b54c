//! The plugins, as a trait that does not depend on WebAssembly.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use crate::Problem;
use crate::change::{Change, ChangeContext, ChangeKind, Notice, Occasion, PolicyInput};
use crate::cluster::{MemberId, View};
use crate::decision::describe_finding;
use crate::event::EventKind;
use crate::event::{Event, Usage};
use crate::metrics::{MetricQuery, MetricsWindow};
use crate::pipeline::Waiver;
use crate::summary::{PolicySummary, UnusablePlugin};
use crate::terms::{FailurePolicy, FaultKind, Severity, VerdictKind};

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

/// Something that a check found.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Finding {
    /// How severe it is.
    pub severity: Severity,
    /// A short stable identifier in kebab-case.
    pub code: String,
    /// The finding itself, in one sentence.
    pub message: String,
    /// What the operator can do about it, if anything.
    pub remedy: Option<String>,
    /// The member that it is about, if it is about one.
    pub member: Option<String>,
}

impl Finding {
    /// Creates a finding without a remedy, which is about no member.
    pub fn new(severity: Severity, code: &str, message: impl Into<String>) -> Self {
        Self { severity, code: code.to_owned(), message: message.into(), remedy: None, member: None }
    }

    /// Does the same for an error.
    pub fn error(code: &str, message: impl Into<String>) -> Self {
        Self::new(Severity::Error, code, message)
    }

    /// Does the same for a warning.
    pub fn warning(code: &str, message: impl Into<String>) -> Self {
        Self::new(Severity::Warning, code, message)
    }

    /// Does the same for a note.
    pub fn info(code: &str, message: impl Into<String>) -> Self {
        Self::new(Severity::Info, code, message)
    }

    /// Adds what the operator can do.
    #[must_use]
    pub fn with_remedy(self, remedy: impl Into<String>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }

    /// Returns the event that reports this finding as runner's own.
    pub fn to_event(&self) -> EventKind {
        describe_finding("runner", self, None, false)
    }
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

/// The plugins, asked by role. Implementations report loading, logs and notes through their own event sink; the caller
/// reports the verdicts.
#[async_trait]
pub trait PolicyEngine: Send + Sync {
    /// Waits until every plugin is loaded and has accepted its settings. May be called again; later calls are free.
    async fn ready(&self) -> Result<(), Problem>;

    /// Asks all health checks concurrently.
    async fn check(&self, view: &Arc<View>, newcomer: &Newcomer) -> Vec<Answer<Vec<Finding>>>;

    /// Asks all promotion criteria concurrently. `window` is oldest first and never empty.
    async fn evaluate(&self, view: &Arc<View>, candidate: MemberId, window: &Arc<[Sample]>) -> Vec<Answer<Verdict>>;

    /// Passes the events to all notifiers concurrently.
    async fn notify(&self, events: &[Event]) -> Vec<Answer<()>>;

    /// Returns what the plugins are given besides the cluster.
    fn input(&self) -> PolicyInput;

    /// Says which change the following questions are about.
    fn set_change(&self, change: &Arc<Change>);

    /// Says who makes that change, and what came before it. Each plugin also gets its own part of the metrics.
    fn set_context(&self, context: &Arc<ChangeContext>, metrics: &MetricsWindow);

    /// Returns what the plugins want to know about the members' metrics.
    fn list_metrics(&self) -> Vec<MetricQuery>;

    /// Waits until the plugins are loaded, and returns whether one of them is a notifier that reads the facts.
    async fn has_notifier(&self) -> bool;

    /// Whether some plugin may be asked about a change of this kind.
    fn is_asked_about(&self, change: ChangeKind) -> bool;

    /// Whether some notifier may want to be told on this occasion.
    fn is_told(&self, occasion: Occasion) -> bool;

    /// Passes the events so far, and then the notice, to the notifiers that want it.
    async fn send_notice(&self, events: &[Event], notice: &Notice) -> Vec<Answer<()>>;

    /// Returns which policies the plugins come from.
    fn summarize(&self) -> PolicySummary;

    /// Waits until the plugins are loaded, and returns those that cannot be used.
    async fn list_unusable(&self, change: ChangeKind) -> Vec<UnusablePlugin>;

    /// Waits until the plugins are loaded, and returns those that have loaded with a mistake in a rule.
    async fn list_mistakes(&self, change: ChangeKind) -> Vec<UnusablePlugin>;

    /// Waits until the plugins are loaded, and returns whether any of them can be called.
    async fn is_partly_ready(&self) -> bool;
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
