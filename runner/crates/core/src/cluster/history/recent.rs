//! The part of the history that plugins see.

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{ClusterHistory, EntryKind, HistoryEntry, Members};
use crate::cluster::MemberList;
use crate::cluster::requirement::PolicyId;
use crate::policy::change::{InitiatorKind, Labels};
use crate::policy::summary::Author;

/// How many entries that have changed the voters a plugin gets, and how many others. Counted together, a series of failed joins
/// would hide the last change.
const MAX_RECENT_ENTRIES: usize = 20;

/// The recent entries with the oldest first, or why they are not known.
pub type RecentHistory = Result<Vec<RecentEntry>, String>;

/// An entry as the contract has it. Recordings keep it in this form.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RecentEntry {
    /// What the entry is about.
    pub operation: EntryKind,
    /// When the change was made or noticed.
    pub at: Timestamp,
    /// The run's id.
    pub run: Option<String>,
    /// The name of the member that the run was about.
    pub member: Option<String>,
    /// Who ran the command.
    pub author: Option<Author>,
    /// Whether that was an operator or a watcher.
    pub initiator: Option<InitiatorKind>,
    /// The run's labels.
    pub labels: Labels,
    /// The run's policies, or the new ones.
    pub policies: Vec<PolicyId>,
    /// Why the operator has overridden the policy.
    pub override_reason: Option<String>,
    /// How the run ended.
    pub outcome: Option<String>,
    /// Whether a member has got or lost a vote.
    pub has_changed_voters: bool,
}

impl ClusterHistory {
    /// Selects what the plugins of this run see. An open entry counts with those requests that `list` shows to be met.
    pub(crate) fn select_recent(&self, list: &MemberList, run: &str) -> RecentHistory {
        if self.list_later_numbers().next().is_some() {
            return Err("the cluster's history has entries of a later release; upgrade runner on this node".to_owned());
        }
        // Beside one readable entry, the members themselves show what a damaged one has recorded.
        if self.entries.is_empty() && !self.unreadable.is_empty() {
            return Err("every entry of the cluster's history is damaged".to_owned());
        }
        let (present, mut counts) = (Members::of(&list.members), [0; 2]);
        let others = self.entries.values().rev().filter(|entry| entry.run.as_deref() != Some(run));
        let mut recent = Vec::from_iter(others.map(|entry| RecentEntry::of(entry, &present)).filter(|entry| {
            let count = &mut counts[usize::from(entry.has_changed_voters)];
            *count += 1;
            *count <= MAX_RECENT_ENTRIES
        }));
        recent.reverse();
        Ok(recent)
    }
}

impl RecentEntry {
    fn of(entry: &HistoryEntry, present: &Members) -> Self {
        Self {
            operation: entry.operation,
            at: entry.get_latest_time(),
            run: entry.run.clone(),
            member: entry.member.clone(),
            author: entry.author.clone(),
            initiator: entry.initiator,
            labels: entry.labels.clone(),
            policies: entry.policies.clone(),
            override_reason: entry.override_reason.clone(),
            outcome: entry.outcome.clone(),
            has_changed_voters: entry.has_changed_voters(present),
        }
    }
}
