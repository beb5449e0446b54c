//! What a plugin is asked about, and what it answers.

use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::Waiver;
use crate::cluster::MemberId;
use crate::event::Usage;
use crate::terms::{FailurePolicy, FaultKind, Outcome, VerdictKind};
use crate::{Failure, message};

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

impl Failure {
    /// Creates the failure for a plugin that did not answer.
    pub(crate) fn plugin(plugin: &str, fault: &PluginFault) -> Self {
        let mut failure = Self::new(Outcome::PluginFailed, format!("{plugin}: {}", fault.message));
        failure.hints.extend(fault.log.iter().rev().take(5).rev().map(|line| message!("{plugin} logged: {line}")));
        failure
    }
}
