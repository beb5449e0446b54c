//! Finds the runs that wait for an operator.

use runner_core::cluster::{MemberId, View};
use runner_core::code::Code;
use runner_core::pipeline::JournalState;
use runner_core::{Failure, Finding, message, runner};
use runner_recovery::Recovery;
use serde::Serialize;

use super::StateDir;
use crate::member::setup::MemberSetup;

/// An unfinished run of this node.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
pub struct UnfinishedRun {
    pub member: String,
    pub run: String,
    pub is_recovery: bool,
    /// The member that is still to leave, although this run's member already votes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub replaces: Option<ReplacedMember>,
}

/// A member that waits for a proof of its successor's node.
#[derive(Serialize)]
pub struct ReplacedMember {
    pub id: MemberId,
    pub name: String,
    /// The member that takes its place.
    #[serde(skip)]
    successor: MemberId,
}

impl UnfinishedRun {
    /// Returns the warning about a replacement that has left both members in this cluster.
    pub fn warn_of_replacement(&self, view: &View) -> Option<Finding> {
        let replaced = self.replaces.as_ref()?;
        view.get(replaced.successor)?;
        let old = view.get(replaced.id)?.member.label();
        let mut message = format!("the replacement of {old} by {} is unfinished, and both vote", self.member);
        if view.voters().count() == 2 {
            message.push_str("; with two voters, the cluster stops if either node is switched off");
        }
        let remedy = message!(
            "to go on, run {}, which removes {old} unless a requested pause is still to come; to take this node out instead, run {}",
            runner!(Resume),
            runner!(Rollback)
        );
        Some(Finding::warning(Code::ReplacementUnfinished, message).with_remedy(remedy))
    }
}

fn find_replaced_member(state: &JournalState) -> Option<ReplacedMember> {
    let (_, config) = MemberSetup::of_state(state).ok()?;
    if !state.promoted || state.undo_intended || config.node_proof.is_none() {
        return None;
    }
    let old = &state.begun.as_ref()?.join.replaces.as_ref()?.member;
    Some(ReplacedMember { id: old.id, name: old.name.clone(), successor: state.member()? })
}

/// Returns this node's unfinished recoveries and the joins that no process is working on, and the errors of journals that cannot be read.
pub fn find_unfinished(folder: &StateDir) -> (Vec<UnfinishedRun>, Vec<Failure>) {
    let mut found = Vec::new();
    let mut unreadable = Vec::new();
    for name in folder.members() {
        match folder.member(&name).peek() {
            Ok(Some(seen)) if !seen.busy && seen.state.unfinished() => {
                let replaces = find_replaced_member(&seen.state);
                found.extend(seen.state.begun.map(|begun| UnfinishedRun {
                    member: name,
                    run: begun.plan.run,
                    is_recovery: false,
                    replaces,
                }));
            }
            Ok(_) => {}
            Err(failure) => unreadable.push(failure),
        }
    }
    for name in folder.members_with_recoveries() {
        match Recovery::find_unfinished(folder.member(&name).folder()) {
            Ok(recovery) => found.extend(recovery.map(|it| UnfinishedRun {
                member: name,
                run: it.plan.run,
                is_recovery: true,
                replaces: None,
            })),
            Err(failure) => unreadable.push(failure),
        }
    }
    (found, unreadable)
}
