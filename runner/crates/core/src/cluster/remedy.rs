//! What an operator is told to do to a cluster or a node, as data. A remedy is always printed in the same words, after
//! the condition that must hold first.

use std::fmt;

use super::{Member, MemberId, View, leads_here};
use crate::message::{Draft, Message, Only, Part, Piece, PrintedCommand};
use crate::text::quote_for_shell;
use crate::{etcdctl, message, runner};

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

impl From<Remedy> for Message {
    fn from(remedy: Remedy) -> Self {
        match remedy {
            Remedy::Resume => runner!(Resume).into(),
            Remedy::Rollback => runner!(Rollback).into(),
            Remedy::Start => runner!(Start).into(),
            Remedy::Abandon { only } => message!("{}{}", only, runner!(Rollback, "--abandon")),
            Remedy::RemoveMember { id, only } => message!("{}{}", only, runner!(Remove, id)),
            Remedy::MoveAside { path, only } => message!("{}{}", only, Self::from(Part::MoveAside(path))),
        }
    }
}

impl Piece for Remedy {
    fn write(&self, draft: &Draft, _formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        draft.push(self.clone())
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
pub fn list_steps_for_down_member(member: Option<&Member>, new_node: NewNode<'_>) -> Vec<Message> {
    let placeholder = || "MEMBER".to_owned();
    let name = member.map_or_else(|| "the member".to_owned(), Member::label);
    let argument = member.map_or_else(placeholder, Member::argument);
    let id = member.map_or_else(placeholder, |member| member.id.to_string());

    let start = message!("if {name} still has its data, run {} on its node", runner!(Start).elsewhere());
    let remove = message!("{}{}", Only::GoneForGood, runner!(Remove, id));
    if member.is_some_and(|member| member.learner) {
        return vec![start, remove];
    }
    let replace = match new_node {
        NewNode::This => message!("{} on this node instead", runner!(Replace, argument)),
        // The standby holds etcd's only slot for a learner, so no new node could join.
        NewNode::Other(Some(view)) if let Some(standby) = find_standby(view) => {
            message!("{}, which gives its vote to the standby", runner!(Promote, standby.argument(), "--replace", argument))
        }
        NewNode::Other(view) => message!("{} on a new node", suggest_replacement(&argument, view)),
    };
    vec![start, message!("if {name} is permanently lost, run {}", replace), message!("without a new node, {}", remove)]
}

fn find_standby(view: &View) -> Option<&Member> {
    view.members.iter().find(|seen| seen.member.learner && seen.healthy()).map(|seen| &seen.member)
}

/// Returns the command with which another node takes this member's place.
pub(crate) fn suggest_replacement(member: &str, view: Option<&View>) -> PrintedCommand {
    runner!(Replace, member).with_arguments(view.and_then(format_endpoint)).on_new_node()
}

/// Returns the command with which a node joins this cluster.
pub(crate) fn suggest_join(view: &View) -> PrintedCommand {
    runner!(Join).with_arguments(format_endpoint(view)).on_new_node()
}

/// Returns the flag with a healthy voter's advertised URL. The URL that this machine has used may lead nowhere from another one.
fn format_endpoint(view: &View) -> Option<String> {
    let mut voters: Vec<_> = view.voters().filter(|seen| seen.healthy()).map(|seen| &seen.member).collect();
    voters.sort_by_key(|voter| &voter.name);
    let url = voters.into_iter().flat_map(|voter| &voter.client_urls).min_by_key(|url| leads_here(url));
    url.map(|url| format!("--endpoints={}", quote_for_shell(url)))
}

/// Returns the steps that end the alarm NOSPACE, for a cluster at this revision. runner has no command for them.
pub(crate) fn list_steps_for_full_database(revision: Option<u64>) -> [Message; 3] {
    let revision = revision.map_or_else(|| "REVISION".to_owned(), |revision| revision.to_string());
    [
        message!("discard the old revisions: {}", etcdctl!(Compact, revision, "--physical", "--command-timeout=10m")),
        message!(
            "then free their space, one member after another: {}",
            etcdctl!(Defrag, "--cluster", "--command-timeout=10m")
        ),
        message!("then disarm the alarm: {}", etcdctl!(AlarmDisarm)),
    ]
}
