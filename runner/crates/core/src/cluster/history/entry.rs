//! One entry of the history. It has no message and no setting, which could quote a secret.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use super::{MAX_ENTRY_BYTES, MemberRequest, MemberRole, Members};
use crate::clock;
use crate::cluster::requirement::PolicyId;
use crate::cluster::{MemberList, stored_key};
use crate::policy::change::{ChangeKind, InitiatorKind, Labels};
use crate::policy::summary::{Author, RunSummary, StandingPolicy};
use crate::terms::{Outcome, words};

/// The characters of a text, and the elements of a list, to which an entry that is too large is cut at first.
const FIRST_CUT_LENGTH: usize = 1024;

/// The outcome of an unrecorded change that was a restore by hand.
pub(super) const RESTORED_OUTCOME: &str = "restored";

words! {
    /// What an entry is about.
    pub enum EntryKind {
        /// A member is added, as a voter or as a standby.
        Join = "join",
        /// A member takes the place of another one.
        Replace = "replace",
        /// A learner gets a vote.
        Promote = "promote",
        /// A member leaves.
        Remove = "remove",
        /// One member goes on without the others.
        Recover = "recover",
        /// The cluster stores or requires other policies.
        Policy = "policy",
        /// The members have changed, and no run has recorded that.
        Unrecorded = "unrecorded",
    }
}

/// What one run has changed, or what was found to have changed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct HistoryEntry {
    /// What the entry is about.
    pub operation: EntryKind,
    /// When it was first written, by its writer's clock.
    pub time: Timestamp,
    /// When its run ended.
    pub finished: Option<Timestamp>,
    /// For an unfinished run: when its change of the voters was first seen. Another tool may have made that change much later.
    pub noticed: Option<Timestamp>,
    /// For an unrecorded change: when the members were last seen without that change.
    pub since: Option<Timestamp>,
    /// The cluster's id, in hex.
    pub cluster: String,
    /// The run's id.
    pub run: Option<String>,
    /// The name of the member that the run is about.
    pub member: Option<String>,
    /// Who ran the command, and where.
    pub author: Option<Author>,
    /// Whether that was an operator or a watcher.
    pub initiator: Option<InitiatorKind>,
    /// The members before.
    pub members_before: Members,
    /// The members after, or `None` until the run or a later writer has looked.
    pub members_after: Option<Members>,
    /// What the run may have asked etcd for. Only these changes count as the run's.
    pub requests: Vec<MemberRequest>,
    /// The labels that the operator gave the run.
    pub labels: Labels,
    /// The policies that applied to the run. For a change of policies: those that have come.
    pub policies: Vec<PolicyId>,
    /// For a change of policies: those that have gone.
    pub ended_policies: Vec<PolicyId>,
    /// The standing policy of the run's node, if it had one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub standing_policy: Option<StandingPolicy>,
    /// Whether the run has removed a voter that worked, so that the cluster is meant to be smaller.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_planned: bool,
    /// Why the operator has overridden the policy.
    pub override_reason: Option<String>,
    /// How the run ended, or `None` if it still runs or was killed.
    pub outcome: Option<String>,
    /// Whether the run has removed its own learner again.
    pub is_undone: bool,
    /// Whether texts or lists were cut to fit the entry's limit.
    pub is_cut: bool,
    /// What a later release has added. It stays if this release completes the entry.
    #[serde(flatten)]
    pub(super) unknown_fields: BTreeMap<String, serde_json::Value>,
}

impl HistoryEntry {
    /// Creates the entry of a command that this user has just finished, and that has left these members as they were.
    pub fn of_command(operation: EntryKind, outcome: &str, list: &MemberList) -> Self {
        Self {
            author: Some(Author::current()),
            initiator: Some(InitiatorKind::Operator),
            outcome: Some(outcome.to_owned()),
            ..Self::new(operation, list)
        }
    }

    /// Creates the open entry of a run, from what its record has.
    pub(crate) fn of_run(summary: &RunSummary, list: &MemberList) -> Self {
        let operation = match summary.change {
            ChangeKind::Join => EntryKind::Join,
            ChangeKind::Replace => EntryKind::Replace,
            ChangeKind::Promote => EntryKind::Promote,
            ChangeKind::Remove => EntryKind::Remove,
        };
        Self {
            author: Some(summary.author.clone()),
            initiator: Some(summary.initiator),
            members_before: Members::of(&summary.members_before.as_ref().unwrap_or(list).members),
            members_after: None,
            labels: summary.labels.clone(),
            policies: summary.policies.iter().map(|policy| policy.id.clone()).collect(),
            standing_policy: summary.standing_policy.clone(),
            override_reason: summary.override_reason.clone(),
            ..Self::new(operation, list)
        }
    }

    pub(super) fn new(operation: EntryKind, list: &MemberList) -> Self {
        Self {
            operation,
            time: clock::today(),
            finished: None,
            noticed: None,
            since: None,
            cluster: format!("{:x}", list.cluster_id),
            run: None,
            member: None,
            author: None,
            initiator: None,
            members_before: Members::of(&list.members),
            members_after: Some(Members::of(&list.members)),
            requests: Vec::new(),
            labels: Labels::new(),
            policies: Vec::new(),
            ended_policies: Vec::new(),
            standing_policy: None,
            is_planned: false,
            override_reason: None,
            outcome: None,
            is_undone: false,
            is_cut: false,
            unknown_fields: BTreeMap::new(),
        }
    }

    /// Lists the members that have got another role.
    pub fn list_changes(&self) -> Vec<MemberRequest> {
        self.members_after.iter().flat_map(|after| self.members_before.list_changes(after)).collect()
    }

    /// Says what has changed. The text has names that anybody may have chosen.
    pub fn describe_change(&self) -> String {
        let member = self.member.as_deref().unwrap_or("the members");
        let Some(after) = &self.members_after else { return format!("began to change {member}") };
        let mut clauses = self.members_before.describe_changes(after);
        if self.operation == EntryKind::Recover {
            return format!("{member} was recovered as the only member");
        } else if self.operation == EntryKind::Unrecorded && self.outcome.as_deref() == Some(RESTORED_OUTCOME) {
            return "restored from a snapshot, which gave every member a new id".to_owned();
        } else if self.run.is_some() && self.outcome.is_none() && !clauses.is_empty() {
            // The run may have been killed before its request, and another tool may have done the same later.
            return format!("began to change {member}; this run or another tool has {}", clauses.join(", "));
        } else if self.operation == EntryKind::Policy {
            clauses.extend(self.policies.iter().map(|policy| format!("added {policy}")));
            clauses.extend(self.ended_policies.iter().map(|policy| format!("ended {policy}")));
        }
        if clauses.is_empty()
            && self.operation == EntryKind::Policy
            && self.outcome.as_deref() == Some(Outcome::Lifted.name())
        {
            return "the nodes need no policy file any more".to_owned();
        }
        clauses.extend(self.is_undone.then(|| format!("undid the join of {member}")));
        if clauses.is_empty() { format!("no change of {member}") } else { clauses.join(", ") }
    }

    /// Says who has made the change.
    pub fn describe_author(&self) -> String {
        match (&self.author, self.initiator) {
            (None, _) => "not recorded by runner".to_owned(),
            (Some(author), Some(InitiatorKind::Watcher)) => format!("the watcher on {}", author.host),
            (Some(author), _) => author.to_string(),
        }
    }

    /// Says what has changed, when, and who did it.
    pub fn describe(&self) -> String {
        let (change, author, time) = (self.describe_change(), self.describe_author(), self.time);
        match (self.since, &self.outcome) {
            (Some(since), _) => format!("{change}, between {since:.0} and {time:.0}, {author}"),
            (None, Some(_)) => format!("{change}, at {time:.0}, by {author}"),
            (None, None) => format!("{change}, at {time:.0}, by {author}, unfinished"),
        }
    }

    /// Returns the members that the run has left. Of an open entry, those requests count that `present` shows to be met.
    pub(super) fn find_members_after(&self, present: &Members) -> Members {
        let settle = || self.members_before.advance(present, |change| self.requests.contains(change));
        self.members_after.clone().unwrap_or_else(settle)
    }

    pub(super) fn has_changed_voters(&self, present: &Members) -> bool {
        let changes = self.members_before.list_changes(&self.find_members_after(present));
        changes.iter().any(|change| [self.members_before.get_role(change.id), change.role].contains(&MemberRole::Voter))
    }

    /// Returns the latest time at which the change may have been made.
    pub fn get_latest_time(&self) -> Timestamp {
        self.finished.or(self.noticed).unwrap_or(self.time)
    }

    /// Returns the key's value, which is cut until it fits the limit.
    pub(super) fn encode(&self) -> String {
        let (mut entry, mut length) = (self.clone(), FIRST_CUT_LENGTH);
        loop {
            let text = stored_key::encode(&entry);
            if text.len() <= MAX_ENTRY_BYTES {
                return text;
            }
            entry.cut(length);
            length /= 2;
        }
    }

    /// With a length of zero, nothing of a variable size is left. The chain needs the members and the ids, so only that cuts them.
    fn cut(&mut self, length: usize) {
        let shorten = |text: &String| text.chars().take(length).collect::<String>();
        self.is_cut = true;
        self.unknown_fields.clear();
        self.labels = self.labels.iter().take(length).map(|(key, value)| (shorten(key), shorten(value))).collect();
        self.policies.truncate(length);
        self.ended_policies.truncate(length);
        if length == 0 {
            (self.members_before, self.members_after, self.requests) = Default::default();
            (self.cluster, self.run, self.outcome) = Default::default();
        }

        let lists = self.members_after.iter_mut().chain([&mut self.members_before]);
        let names = lists.flat_map(|list| &mut list.0).flat_map(|it| it.peer_urls.iter_mut().chain([&mut it.name]));
        let author = self.author.iter_mut().flat_map(|it| [&mut it.user, &mut it.host].into_iter().chain(&mut it.sudo_user));
        let file = self.standing_policy.as_mut().map(|policy| &mut policy.file);
        for text in names.chain(author).chain(file).chain(&mut self.member).chain(&mut self.override_reason) {
            *text = shorten(text);
        }
    }
}
