//! What an operator is told to do to a cluster or a node, as data. A remedy is always printed in the same words, after
//! the condition that must hold first. It can be read back from printed text and tried out: the simulated cluster's
//! judge follows every remedy that a run prints, and judges again.

use std::fmt;

use super::MemberId;
use crate::printed_command::render_plainly;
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
    /// `runner remove ID` for a lost member, which may have a vote; otherwise `etcdctl member remove ID`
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
    const ALL: [Self; 7] = [
        Self::GoneForGood,
        Self::NobodyJoins,
        Self::NotStarted,
        Self::Learner,
        Self::NotInUse,
        Self::WasReset,
        Self::ClusterGone,
    ];

    fn clause(self) -> &'static str {
        match self {
            Self::GoneForGood => {
                "if the member's machine or data is permanently lost, not just unreachable from this host: "
            }
            Self::NobodyJoins => "if no join is in progress for it, and it is still a learner: ",
            Self::NotStarted => {
                "if no operator or tool is about to start it, and `etcdctl member list` still shows it as unstarted: "
            }
            Self::Learner => "while `etcdctl member list` shows it as a learner: ",
            Self::NotInUse => "if no etcd runs from it: ",
            Self::WasReset => "if this node was reset, and the rest of that member's data is gone: ",
            Self::ClusterGone => "if the cluster of this run is permanently lost: ",
            Self::Always => "",
        }
    }

    /// Returns the condition at the end of `before`, the text that precedes a command.
    fn said(before: &str) -> Self {
        Self::ALL.into_iter().find(|only| before.ends_with(only.clause())).unwrap_or(Self::Always)
    }
}

const ABANDON: &str = "`runner rollback --abandon`";
const REMOVE: &str = "etcdctl member remove ";
const REMOVE_WITH_PROOF: &str = "`runner remove ";
const MOVE: &str = "move ";
const ASIDE: &str = " aside";

impl fmt::Display for Remedy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Resume => runner!("resume").fmt(f),
            Self::Rollback => runner!("rollback").fmt(f),
            Self::Start => runner!("start").fmt(f),
            Self::Abandon { only } => write!(f, "{}{}", only.clause(), runner!("rollback --abandon")),
            Self::RemoveMember { id, only: only @ (Only::GoneForGood | Only::NobodyJoins) } => {
                write!(f, "{}{}", only.clause(), runner!("remove {id}"))
            }
            Self::RemoveMember { id, only } => write!(f, "{}{}", only.clause(), etcdctl!("member remove {id}").bare()),
            Self::MoveAside { path, only } => write!(f, "{}{MOVE}{path}{ASIDE}", only.clause()),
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

    /// Returns the remedies that a printed text contains, in the order of the text.
    pub fn read(text: &str) -> Vec<Self> {
        let mut found: Vec<(usize, Self)> = Vec::new();
        for plain in [Self::Resume, Self::Rollback, Self::Start] {
            found.extend(text.match_indices(&*render_plainly(&plain.to_string())).map(|(at, _)| (at, plain.clone())));
        }
        for (at, _) in text.match_indices(ABANDON) {
            found.push((at, Self::Abandon { only: Only::said(&text[..at]) }));
        }
        let with_proof = text.match_indices(REMOVE_WITH_PROOF).filter(|(at, _)| Only::said(&text[..*at]) != Only::Always);
        for (at, command) in text.match_indices(REMOVE).chain(with_proof) {
            let rest = &text[at + command.len()..];
            let end = rest.find(|c: char| !c.is_ascii_hexdigit()).unwrap_or(rest.len());
            if let Ok(id) = rest[..end].parse() {
                found.push((at, Self::RemoveMember { id, only: Only::said(&text[..at]) }));
            }
        }
        for (at, _) in text.match_indices(MOVE) {
            let rest = &text[at + MOVE.len()..];
            if let Some(path) = rest.split_once(ASIDE).map(|(path, _)| path).filter(|path| path.starts_with('/')) {
                found.push((at, Self::MoveAside { path: path.to_owned(), only: Only::said(&text[..at]) }));
            }
        }
        found.sort_by_key(|(at, _)| *at);
        found.into_iter().map(|(_, remedy)| remedy).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_printed_is_read_again() {
        let id = MemberId(0xbeef);
        let all = [
            Remedy::Resume,
            Remedy::Rollback,
            Remedy::Start,
            Remedy::Abandon { only: Only::ClusterGone },
            Remedy::remove(id, Only::GoneForGood),
            Remedy::remove(id, Only::NobodyJoins),
            Remedy::remove(id, Only::NotStarted),
            Remedy::remove(id, Only::Learner),
            Remedy::remove(id, Only::Always),
            Remedy::move_aside("/var/lib/etcd", Only::NotInUse),
        ];
        for remedy in &all {
            assert_eq!(Remedy::read(&format!("then {remedy}, and wait")), std::slice::from_ref(remedy));
        }
        let text: Vec<String> = all.iter().map(ToString::to_string).collect();
        assert_eq!(Remedy::read(&text.join("; ")), all);
        assert_eq!(Remedy::read("bring it back; move on"), []);
    }
}
