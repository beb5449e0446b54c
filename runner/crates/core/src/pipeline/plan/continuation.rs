//! Decides what a repeated join of a node makes of that node's earlier run.

use super::workflow::{JoinRole, Replaced};
use crate::cluster::{Member, View};
use crate::pipeline::JournalState;
use crate::{Failure, message, runner};

/// How a join that is to replace a member goes on after an earlier run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum RepeatedReplacement {
    /// The earlier run goes on, and its operator has agreed. This is what it has yet to replace.
    Continues(Option<Replaced>),
    /// This node's member is a voter, and replaces no other.
    AlreadyVoter,
    /// The earlier run has removed this member.
    AlreadyLeft(Member),
    /// The earlier run has no bearing on it.
    New,
}

/// Checks that an unfinished run does what is asked for again: a join in this role, in the place of
/// the member with this name or id.
///
/// # Errors
///
/// Fails if it does something else, and names the flag with which it goes on.
pub fn check_continuation(earlier: &JournalState, role: JoinRole, replaces: Option<&str>) -> Result<(), Failure> {
    let join = match &earlier.begun {
        Some(begun) if earlier.unfinished() => &begun.join,
        _ => return Ok(()),
    };
    let leaving = join.replaces.as_ref().map(|replaced| &replaced.member);
    let (does, flag) = match (replaces, leaving) {
        (Some(old), Some(member)) if is_named(member, old) => return Ok(()),
        (_, Some(member)) => (format!("replaces {}", member.label()), format!("with --replace {}", member.id)),
        (Some(_), None) => ("replaces no member".to_owned(), "without --replace".to_owned()),
        (None, None) if role == JoinRole::Standby && join.role == JoinRole::Voter => {
            ("gives the member a vote".to_owned(), "without --standby".to_owned())
        }
        (None, None) => return Ok(()),
    };
    Err(Failure::bad_input(format!("an earlier join of this node is unfinished, and {does}"))
        .hint(message!("run the command {flag} to go on with that join, or undo it first with {}", runner!(Rollback))))
}

/// Decides how the replacement of the member with this name or id goes on.
pub fn continue_replacement(earlier: &JournalState, view: &View, old: &str) -> RepeatedReplacement {
    let replaced = earlier.begun.as_ref().and_then(|begun| begun.join.replaces.clone());
    let is_gone = |replaced: &Replaced| view.get(replaced.member.id).is_none();
    if earlier.unfinished() {
        // What is done already is not checked again.
        return RepeatedReplacement::Continues(replaced.filter(|it| earlier.member().is_none() && !is_gone(it)));
    }
    let ours = earlier.member().and_then(|id| view.get(id));
    if ours.is_some_and(|seen| seen.member.voter() && seen.healthy()) {
        return RepeatedReplacement::AlreadyVoter;
    }
    let left = replaced.filter(|it| is_named(&it.member, old) && is_gone(it));
    left.map_or(RepeatedReplacement::New, |left| RepeatedReplacement::AlreadyLeft(left.member))
}

fn is_named(member: &Member, name_or_id: &str) -> bool {
    member.name == name_or_id || member.id.to_string() == name_or_id
}
