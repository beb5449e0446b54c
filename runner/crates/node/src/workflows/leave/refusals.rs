//! Why a node cannot leave, and what to do instead.

use runner_core::cluster::Member;
use runner_core::code::Code;
use runner_core::{Failure, Problem, message, runner};

use crate::member::MANUAL_STEPS;
use crate::state::StateDir;

pub(super) fn refuse_unfinished(name: &str) -> Failure {
    Failure::bad_input(format!("a join of {name} is unfinished on this node"))
        .hint(message!("undo it with {}, or finish it with {}", runner!(Rollback), runner!(Resume)))
        .hint(message!(
            "if its member is a voter that cannot run, close the run with {}, then leave",
            runner!(Rollback, "--abandon")
        ))
}

/// Says how to take a member away that runner cannot identify.
pub(super) fn refuse_unknown(text: String) -> Failure {
    Failure::bad_input(text)
        .hint("if a disk of this node is not mounted, mount it")
        .hint(message!(
            "otherwise remove the member with {} on another member's node",
            runner!(Remove, "MEMBER").elsewhere()
        ))
        .hint(format!("once the member is no longer listed, {MANUAL_STEPS}"))
}

/// Fails unless the member that was not found has left before.
pub(super) fn check_has_left(folder: &StateDir, name: Option<String>) -> Result<(), Failure> {
    if folder.former_members().iter().any(|other| name.as_ref().is_none_or(|name| name == other)) {
        return Ok(());
    }
    if !folder.installed_members().is_empty() {
        folder.the_member(name)?;
    }
    let text = format!(
        "runner has set up no member on this node ({}), and finds none in a manifest or a unit",
        folder.path.display()
    );
    Err(Failure::bad_input(text)
        .hint(message!(
            "if it has, pass the --state-dir that it used; if {} was killed, repeat that first",
            runner!(Init).mentioned()
        ))
        .hint(message!("if kubeadm or another tool has, remove the member with {}", runner!(Remove, "MEMBER")))
        .hint(format!("once the member is no longer listed, {MANUAL_STEPS}")))
}

pub(super) fn refuse_listed(name: &str) -> Failure {
    Failure::refusal(
        Code::StillAMember,
        Problem::new(format!("{name} is still a member of its cluster; nothing was changed")),
    )
    .hint(message!("do not reset this node; {} shows whether its replacement is finished", runner!(Status)))
}

pub(super) fn refuse_successor(other: &Member) -> Failure {
    refuse_other_member(format!("member {} ({}) now has this node's peer URL", other.label(), other.id).into())
}

pub(super) fn refuse_other_member(problem: Problem) -> Failure {
    Failure::refusal(Code::NotOwnMember, problem).hint(message!(
        "runner takes away only the member that it has set up; {} shows the cluster's members",
        runner!(Status)
    ))
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn the_words_are_pinned() {
        let (id, name) = (MemberId(0xa1), "m1".to_owned());
        let other = Member { id, name, peer_urls: Vec::new(), client_urls: Vec::new(), learner: false };
        insta::assert_snapshot!(refuse_successor(&other).plain(), @r"
        member m1 (a1) now has this node's peer URL [not-own-member]
        hint: runner takes away only the member that it has set up; `runner status` shows the cluster's members
        ");
    }
}
