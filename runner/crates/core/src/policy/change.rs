//! What plugins learn about a change of the members, and when they are asked or told.

use std::collections::BTreeMap;
use std::sync::Arc;

use serde::{Deserialize, Serialize};

use crate::cluster::history::RecentHistory;
use crate::cluster::metrics::Measurements;
use crate::cluster::requirement::PolicyId;
use crate::cluster::{Member, MemberId, MemberList, NodeSource};
use crate::policy::summary::Author;
use crate::terms::words;

/// The labels of a Node or of a run.
pub type Labels = BTreeMap<String, String>;

words! {
    /// A kind of change of the members.
    #[derive(Default)]
    pub enum ChangeKind {
        /// A member is added, as a voter or as a standby.
        #[default]
        Join = "join",
        /// A member takes the place of another one.
        Replace = "replace",
        /// A learner that runs already gets a vote.
        Promote = "promote",
        /// A member leaves, and none is added.
        Remove = "remove",
    }

    /// Who began a run.
    #[derive(Default)]
    pub enum InitiatorKind {
        /// A person, or a script.
        #[default]
        Operator = "operator",
        /// `runner watch`.
        Watcher = "watcher",
    }

    /// When a notifier is told.
    pub enum Occasion {
        /// A run has passed its checks, and begins to change the cluster.
        Start = "start",
        /// A run begins to wait for a plugin's approval.
        Waiting = "waiting",
        /// A run is over, however it ended.
        End = "end",
        /// `runner watch` sees that a voter is lost, or that a lost one is back or removed.
        Voters = "voters",
    }
}

/// A change of the members, as plugins see it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Change {
    /// The run's id.
    pub run: String,
    /// What the run does.
    pub operation: ChangeKind,
    /// Who began it.
    pub initiator: InitiatorKind,
    /// The labels that the operator gave the run.
    pub labels: Labels,
    /// The member that joins or is promoted.
    pub joining: Option<Participant>,
    /// The member that is removed or replaced.
    pub leaving: Option<Participant>,
    /// Whether that member leaves because it is down.
    pub leaving_is_lost: bool,
    /// Whether the change is a repair, only removes a learner, or is resumed. runner's checks of the policy itself then only report.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_urgent: bool,
    /// The voters if the run succeeds. Empty before the run has seen the cluster.
    pub voters_after: Vec<Participant>,
    /// The labels of the members' Nodes, by member id.
    pub member_labels: BTreeMap<String, Labels>,
    /// Why the operator overrides the policy.
    pub override_reason: Option<String>,
}

/// Who makes a change, under which policies, and what came before it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct ChangeContext {
    /// Who runs the command.
    pub author: Option<Author>,
    /// The policies of the run, or those that the command has changed.
    pub policies: Vec<PolicyId>,
    /// The cluster's history.
    pub history: RecentHistory,
    /// The metrics that the called plugin's entry names.
    #[serde(skip_serializing_if = "Measurements::is_empty")]
    pub metrics: Measurements,
}

/// A member that is in the cluster before or after a change.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Participant {
    /// Its id, or `None` before it has been added.
    pub id: Option<MemberId>,
    /// Its name.
    pub name: String,
    /// The labels of its Node.
    pub labels: Labels,
}

/// What a run's plugins are given besides the cluster.
#[derive(Clone, Default)]
pub struct PolicyInput {
    /// The labels that the operator gave the run.
    pub labels: Labels,
    /// Why the operator overrides the policy.
    pub override_reason: Option<String>,
    /// Where the members' labels come from.
    pub nodes: Option<Arc<dyn NodeSource>>,
    /// The Node of the member that joins, if it may have another name than the member.
    pub own_node: Option<String>,
}

/// When a plugin is asked and told. `None` is the default of each.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Triggers {
    /// The changes that it is asked and told about.
    pub operations: Option<Vec<ChangeKind>>,
    /// When it is told, if it is a notifier.
    pub notify_on: Option<Vec<Occasion>>,
    /// Whether it judges the removal of a working voter although it has no `operations`.
    #[serde(skip)]
    pub guards_working_voters: bool,
}

/// News for notifiers other than the end of a run. They get it as the last event.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub enum Notice {
    /// The checks have passed.
    ChangeStarted,
    /// A promotion plugin does not approve yet.
    ApprovalAwaited {
        /// What the plugins wait for.
        reason: String,
        /// How long the run waits for that.
        left_ms: u64,
    },
    /// A voter has stopped answering.
    VoterLost(VoterNews),
    /// A lost voter answers again.
    VoterBack(VoterNews),
    /// A lost voter is no longer a member.
    VoterRemoved(VoterNews),
}

/// The voter that a [`Notice`] is about.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct VoterNews {
    /// The cluster's id, in hex.
    pub cluster: String,
    /// The voter's name.
    pub member: String,
    /// Its id.
    pub id: MemberId,
    /// How many voters the cluster has.
    pub voters: usize,
    /// How many of them show a sign of life.
    pub alive: usize,
    /// The news in one sentence.
    pub message: String,
}

impl Change {
    /// Returns a change of which only the kind is known.
    pub fn of_kind(operation: ChangeKind) -> Self {
        Self { operation, ..Self::default() }
    }

    /// Returns the member with the labels of its Node.
    pub fn describe_member(&self, member: &Member) -> Participant {
        let labels = self.member_labels.get(&member.id.to_string()).cloned().unwrap_or_default();
        Participant { id: Some(member.id), name: member.name.clone(), labels }
    }

    /// Fills in who takes part, from [`Self::member_labels`] and the run's labels. `joining` has the labels of its Node.
    pub fn set_participants(
        &mut self,
        list: Option<&MemberList>,
        leaving: Option<&Member>,
        mut joining: Option<Participant>,
        is_standby: bool,
    ) {
        self.leaving = leaving.map(|member| self.describe_member(member));
        if let Some(joining) = &mut joining {
            joining.labels.extend(self.labels.clone());
            self.member_labels.extend(joining.id.map(|id| (id.to_string(), joining.labels.clone())));
        }
        let id = joining.as_ref().and_then(|joining| joining.id);
        self.joining = joining;
        if let Some(list) = list {
            self.set_voters_after(list, !is_standby || list.voters().any(|voter| Some(voter.id) == id));
        }
    }

    /// Works out [`Self::voters_after`] from today's members. A standby gets no vote.
    pub(crate) fn set_voters_after(&mut self, list: &MemberList, gets_vote: bool) {
        let is_changed = |member: &Member| self.joining.iter().chain(&self.leaving).any(|it| it.id == Some(member.id));
        let staying = list.voters().filter(|voter| !is_changed(voter)).map(|voter| self.describe_member(voter));
        self.voters_after = staying.chain(self.joining.clone().filter(|_| gets_vote)).collect();
    }
}

impl Default for ChangeContext {
    fn default() -> Self {
        Self {
            author: None,
            policies: Vec::new(),
            history: Err("this call is about no cluster, so it has no history".to_owned()),
            metrics: Measurements::new(),
        }
    }
}

/// Returns which label of a run has another value than the Node of the member that joins has, in a sentence.
pub fn find_contradiction(given: &Labels, node: &str, of_node: &Labels) -> Option<String> {
    given.iter().find_map(|(key, value)| {
        let other = of_node.get(key).filter(|other| *other != value)?;
        Some(format!("{key}={value} contradicts the Node {node}, which has {key}={other}"))
    })
}

impl Triggers {
    /// Whether a health check or a promotion plugin is asked about every change of this kind. By default that excludes removals: a
    /// health check would refuse the very removal that mends a cluster.
    pub fn is_asked_about(&self, change: ChangeKind) -> bool {
        self.operations.as_ref().map_or(change != ChangeKind::Remove, |chosen| chosen.contains(&change))
    }

    /// Whether the plugin is asked about this change only because a working voter is removed.
    pub fn guards(&self, change: &Change) -> bool {
        self.guards_working_voters && change.operation == ChangeKind::Remove && !change.is_urgent
    }

    /// Whether the plugin is asked about this change: because of its kind, or because it removes a working voter.
    pub fn judges(&self, change: &Change) -> bool {
        self.is_asked_about(change.operation) || self.guards(change)
    }

    /// Whether a notifier is told on this occasion of this change, or outside of any change.
    pub fn is_told(&self, occasion: Occasion, change: Option<ChangeKind>) -> bool {
        let is_selected = self.operations.as_ref().zip(change).is_none_or(|(chosen, change)| chosen.contains(&change));
        is_selected && self.notify_on.as_ref().map_or(occasion == Occasion::End, |chosen| chosen.contains(&occasion))
    }

    /// Whether a policy says nothing about them.
    pub fn is_default(&self) -> bool {
        *self == Self::default()
    }
}

impl Notice {
    /// Returns what a notifier must ask for to get this.
    pub fn occasion(&self) -> Occasion {
        match self {
            Self::ChangeStarted => Occasion::Start,
            Self::ApprovalAwaited { .. } => Occasion::Waiting,
            Self::VoterLost(_) | Self::VoterBack(_) | Self::VoterRemoved(_) => Occasion::Voters,
        }
    }

    /// Returns the voter that this is about, unless it is about a run.
    pub fn voter(&self) -> Option<&VoterNews> {
        match self {
            Self::VoterLost(news) | Self::VoterBack(news) | Self::VoterRemoved(news) => Some(news),
            Self::ChangeStarted | Self::ApprovalAwaited { .. } => None,
        }
    }
}
