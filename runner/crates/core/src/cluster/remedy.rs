//! What an operator is told to do to a cluster or a node, as data. A remedy is always printed in the same words, after
//! the condition that must hold first.

use std::fmt;

use super::{Member, MemberId, View, leads_here};
use crate::printed_command::PrintedCommand;
use crate::text::quote_for_shell;
use crate::{etcdctl, runner};

/// An instruction for the operator.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Remedy {
    /// `runner resume`
    Resume,
    /// `runner rollback`
    Rollback,
    /// `runner start`
    Start,
    /// `runner rollback --abandon`
    Abandon {
        /// The condition for abandoning the run.
        only: Only,
    },
    /// `runner remove ID`
    RemoveMember {
        /// The member's id.
        id: MemberId,
        /// The condition for removing the member.
        only: Only,
    },
    /// Move a data directory aside.
    MoveAside {
        /// The directory's path.
        path: String,
        /// The condition for moving the directory.
        only: Only,
    },
}

/// The condition that must hold before an operator follows a remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Only {
    /// The member's machine or its data is permanently lost.
    GoneForGood,
    /// The member list still shows the member as a learner, and no join is in progress for it.
    NobodyJoins,
    /// The member list still shows the member as unstarted, and no operator or tool is about to start it.
    NotStarted,
    /// The member list shows the member as a learner.
    Learner,
    /// No etcd runs from the directory.
    NotInUse,
    /// The node was reset, so the rest of the member's data is gone.
    WasReset,
    /// The cluster of the run is permanently lost.
    ClusterGone,
    /// There is no condition.
    Always,
}

impl Only {
    /// Returns the words that come before the remedy.
    pub fn clause(self) -> &'static str {
        match self {
            Self::GoneForGood => {
                "if the member's machine or data is permanently lost, not just unreachable from this host: "
            }
            Self::NobodyJoins => "if no join is in progress for it, and it is still a learner: ",
            Self::NotStarted => "if it has still not started, and no operator or tool is about to start it: ",
            Self::Learner => "if it is still a learner: ",
            Self::NotInUse => "if no etcd runs from it: ",
            Self::WasReset => "if this node was reset, and the rest of that member's data is gone: ",
            Self::ClusterGone => "if the cluster of this run is permanently lost: ",
            Self::Always => "",
        }
    }
}

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resume => runner!("resume").fmt(f),
            Self::Rollback => runner!("rollback").fmt(f),
            Self::Start => runner!("start").fmt(f),
            Self::Abandon { only } => write!(f, "{}{}", only.clause(), runner!("rollback --abandon")),
            Self::RemoveMember { id, only } => write!(f, "{}{}", only.clause(), runner!("remove {id}")),
            Self::MoveAside { path, only } => write!(f, "{}move {path} aside", only.clause()),
        }
    }
}

impl Remedy {
    /// Creates the remedy to remove this member.
    pub fn remove(id: MemberId, only: Only) -> Self {
        Self::RemoveMember { id, only }
    }

    /// Creates the remedy to move this directory aside.
    pub fn move_aside(path: &str, only: Only) -> Self {
        Self::MoveAside { path: path.to_owned(), only }
    }
}

/// The node that would take a lost voter's place.
#[derive(Clone, Copy)]
pub enum NewNode<'a> {
    /// The one on which a join was refused.
    This,
    /// Another node, which would join this cluster.
    Other(Option<&'a View>),
}

/// Returns what to do about a member that is down, with the step that loses nothing first. `status`, the refusals of a join and
/// `explain` all print these steps. Without a member, the steps have a placeholder.
pub fn list_steps_for_down_member(member: Option<&Member>, new_node: NewNode<'_>) -> Vec<String> {
    let placeholder = || "MEMBER".to_owned();
    let name = member.map_or_else(|| "the member".to_owned(), Member::label);
    let argument = member.map_or_else(placeholder, Member::argument);
    let id = member.map_or_else(placeholder, |member| member.id.to_string());

    let start = format!("if {name} still has its data, run {} on its node", runner!("start").elsewhere());
    let remove = format!("{}{}", Only::GoneForGood.clause(), runner!("remove {id}"));
    if member.is_some_and(|member| member.learner) {
        return vec![start, remove];
    }
    let replace = match new_node {
        NewNode::This => format!("{} on this node instead", runner!("replace {argument}")),
        // The standby holds etcd's only slot for a learner, so no new node could join.
        NewNode::Other(Some(view)) if let Some(standby) = find_standby(view) => {
            format!(
                "{}, which gives its vote to the standby",
                runner!("promote {} --replace {argument}", standby.argument())
            )
        }
        NewNode::Other(view) => format!("{} on a new node", suggest_replacement(&argument, view)),
    };
    vec![start, format!("if {name} is permanently lost, run {replace}"), format!("without a new node, {remove}")]
}

fn find_standby(view: &View) -> Option<&Member> {
    view.members.iter().find(|seen| seen.member.learner && seen.healthy()).map(|seen| &seen.member)
}

/// Returns the command with which another node takes this member's place.
pub(crate) fn suggest_replacement(member: &str, view: Option<&View>) -> PrintedCommand {
    runner!("replace {member}{}", view.map(format_endpoint).unwrap_or_default()).elsewhere()
}

/// Returns the command with which a node joins this cluster.
pub(crate) fn suggest_join(view: &View) -> PrintedCommand {
    runner!("join{}", format_endpoint(view)).elsewhere()
}

/// Returns the flag with a healthy voter's advertised URL. The URL that this machine has used may lead nowhere from another one.
fn format_endpoint(view: &View) -> String {
    let mut voters: Vec<_> = view.voters().filter(|seen| seen.healthy()).map(|seen| &seen.member).collect();
    voters.sort_by_key(|voter| &voter.name);
    let url = voters.into_iter().flat_map(|voter| &voter.client_urls).min_by_key(|url| leads_here(url));
    url.map(|url| format!(" --endpoints={}", quote_for_shell(url))).unwrap_or_default()
}

/// Returns the steps that end the alarm NOSPACE, for a cluster at this revision. runner has no command for them.
pub(crate) fn list_steps_for_full_database(revision: Option<u64>) -> [String; 3] {
    let revision = revision.map_or_else(|| "REVISION".to_owned(), |revision| revision.to_string());
    [
        format!("discard the old revisions: {}", etcdctl!("compact {revision} --physical --command-timeout=10m")),
        format!("then free their space, one member after another: {}", etcdctl!("defrag --cluster --command-timeout=10m")),
        format!("then disarm the alarm: {}", etcdctl!("alarm disarm")),
    ]
}
