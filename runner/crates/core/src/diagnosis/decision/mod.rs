//! Decides what a command does about a cluster that it has met. Nothing here makes a call.

use super::{Encounter, OriginsError, Relation, Strength, relate};
use crate::cluster::quorum;
use crate::code::Code;

#[cfg(test)]
mod tests;

/// The command that has met a cluster.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Command {
    /// `status`, beside a cluster that works.
    Status,
    /// Any command that looks for the endpoints of this node's cluster.
    Connect,
    /// A start from the member's data.
    Start {
        /// Whether the answer comes from a node that a recovery or a restore has left behind.
        is_former_node: bool,
    },
    /// The first start from data that was restored by hand.
    StartRestored,
    /// `leave`, if the cluster no longer lists the member.
    Leave,
    /// `leave --after-recovery`.
    LeaveAfterRecovery {
        /// Whether the cluster serves at an endpoint that the member was set up with.
        has_known_endpoint: bool,
    },
}

/// What the cluster is to the command.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClusterRelation {
    /// It is the command's own cluster.
    Own,
    /// It has the own cluster's id and other members. It may only have an older or a newer list.
    Unconfirmed,
    /// It is a second cluster with a common past.
    Second,
    /// It is another cluster, and too few of its voters run to accept a write.
    Minority,
    /// It has nothing in common with the own cluster.
    Unrelated,
    /// The evidence does not tell.
    Unknown,
    /// The command must not go on.
    Refuse(Code),
}

/// Returns the verdict.
pub fn decide(command: Command, encounter: &Encounter) -> ClusterRelation {
    let relation = relate(&encounter.ours, &encounter.theirs);
    match command {
        Command::Status => decide_status(relation, encounter.strength),
        Command::Connect => decide_connection(relation, encounter),
        Command::Start { is_former_node } => decide_start(relation, encounter, is_former_node),
        Command::StartRestored => decide_restored_start(encounter),
        Command::Leave => decide_leave(relation),
        Command::LeaveAfterRecovery { has_known_endpoint } => {
            match find_doubt_about_successor(relation, encounter, has_known_endpoint) {
                Some(code) => ClusterRelation::Refuse(code),
                None => decide_leave(relation),
            }
        }
    }
}

fn decide_status(relation: Relation<'_>, strength: Strength) -> ClusterRelation {
    match (relation, strength) {
        (Relation::Same | Relation::SameId { .. }, Strength::Quorum) => ClusterRelation::Unconfirmed,
        (Relation::Same | Relation::SameId { .. }, _) => ClusterRelation::Own,
        (Relation::Unrelated, _) => ClusterRelation::Unrelated,
        (Relation::Unknown, _) => ClusterRelation::Unknown,
        (Relation::Split, _) | (_, Strength::Quorum) => ClusterRelation::Second,
        // This node's recovered member is stopped while the old members run.
        (Relation::Descendant(origin), Strength::Stopped) if !origin.separation.is_copy => ClusterRelation::Second,
        _ => ClusterRelation::Unknown,
    }
}

fn decide_connection(relation: Relation<'_>, encounter: &Encounter) -> ClusterRelation {
    match relation {
        Relation::Descendant(_) | Relation::Ancestor(_) | Relation::Sibling(_) => ClusterRelation::Second,
        Relation::Same => ClusterRelation::Own,
        _ if encounter.theirs.origins.is_some() || encounter.lists_own_member() => ClusterRelation::Own,
        _ => ClusterRelation::Unknown,
    }
}

fn decide_start(relation: Relation<'_>, encounter: &Encounter, is_former_node: bool) -> ClusterRelation {
    let Encounter { ours, theirs, strength, .. } = encounter;
    let is_listed = encounter.lists_own_member();
    let may_be_own = matches!(relation, Relation::Same | Relation::SameId { .. });
    // The voters that a quorum no longer lists could form a cluster of their own.
    let voters = ours.list_voter_ids();
    let dropped = voters.iter().filter(|id| !theirs.has_member(**id)).count();
    let has_dropped_majority = *strength == Strength::Quorum && dropped >= quorum(voters.len());

    match relation {
        _ if may_be_own && is_listed => ClusterRelation::Own,
        _ if !is_listed && matches!(theirs.error, Some(OriginsError::Later(_))) => {
            ClusterRelation::Refuse(Code::UpgradeNeeded)
        }
        // One old member that came back must not keep the recovered cluster down.
        _ if is_former_node && *strength == Strength::Minority => ClusterRelation::Minority,
        _ if may_be_own && !is_former_node && has_dropped_majority => ClusterRelation::Refuse(Code::ClusterWithoutMember),
        _ if may_be_own && ours.shares_member(theirs) => ClusterRelation::Unconfirmed,
        Relation::Descendant(origin) if !origin.separation.is_copy => ClusterRelation::Refuse(Code::RecoveredWithoutMember),
        Relation::Ancestor(_) => ClusterRelation::Refuse(Code::OldClusterRuns),
        _ => ClusterRelation::Refuse(Code::OtherClusterRuns),
    }
}

fn decide_restored_start(Encounter { ours, theirs, strength, .. }: &Encounter) -> ClusterRelation {
    // A restored first member can have its old ids again, so the cluster's id alone does not tell.
    let has_other_restored = theirs.list_members().any(|other| Some(other.id) != ours.member && ours.has_member(other.id));
    match strength {
        _ if ours.id == theirs.id && has_other_restored => ClusterRelation::Own,
        Strength::Quorum | Strength::Majority => ClusterRelation::Refuse(Code::ClusterHasQuorum),
        Strength::Minority | Strength::Stopped => ClusterRelation::Minority,
    }
}

fn decide_leave(relation: Relation<'_>) -> ClusterRelation {
    match relation {
        Relation::Same => ClusterRelation::Own,
        // Ordinary removals can leave the same member list as `--force-new-cluster`.
        Relation::SameId { has_no_record: true } => ClusterRelation::Unconfirmed,
        Relation::SameId { has_no_record: false } => ClusterRelation::Unknown,
        _ => ClusterRelation::Second,
    }
}

/// Returns why the cluster has not taken the place of the member's cluster, or `None` if it has.
fn find_doubt_about_successor(relation: Relation<'_>, encounter: &Encounter, has_known_endpoint: bool) -> Option<Code> {
    let Encounter { ours, theirs, .. } = encounter;
    let is_own = |id| Some(id) == ours.member;
    let has_common_node = ours.list_members().any(|other| !is_own(other.id) && theirs.find_at(other).is_some());
    match relation {
        _ if encounter.lists_own_member() => return Some(Code::StillAMember),
        _ if has_common_node || has_known_endpoint => return None,
        Relation::Same => return None,
        Relation::Descendant(origin) => {
            // A copy takes the place of no member of its source.
            let mut left_behind = origin.separation.left_behind.iter().flat_map(|left| &left.members);
            if !origin.separation.is_copy || left_behind.any(|old| is_own(old.id)) {
                return None;
            }
        }
        // A restore without a fence may be a copy that nobody has declared.
        Relation::Sibling(origin) if origin.separation.fence.is_some() || origin.members.iter().copied().any(is_own) => {
            return None;
        }
        Relation::Sibling(_) => return Some(Code::ClusterIsSibling),
        Relation::Ancestor(_) => return Some(Code::ClusterIsAncestor),
        _ => {}
    }
    Some(match theirs.error {
        Some(OriginsError::Later(_)) => Code::UpgradeNeeded,
        Some(OriginsError::Unreadable(_)) => Code::OriginUnreadable,
        None => Code::ClusterUnrelated,
    })
}

impl Encounter {
    fn lists_own_member(&self) -> bool {
        self.ours.member.is_some_and(|own| self.theirs.has_member(own))
    }
}
