//! The operations on a cluster's members.

use crate::cluster::{Member, MemberView};
use crate::policy::change::{ChangeKind, InitiatorKind};

/// What a run does with the member in its plan.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Workflow {
    /// Adds the member.
    Join(Join),
    /// Gives the member a vote.
    Promote(Promotion),
    /// Removes the member.
    Remove(Removal),
}

/// The addition of a new member. The default is one more voter.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Join {
    /// What the member is to become.
    pub role: JoinRole,
    /// The member whose place it takes.
    pub replaces: Option<Replaced>,
}

/// The promotion of a learner that runs already, on any machine. It is never added, started or stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Promotion {
    /// The learner's version of etcd, if the learner has reported it.
    pub learner_version: Option<String>,
    /// A voter that is down, and leaves right before the learner gets its vote.
    pub lost_voter: Option<Member>,
    /// Who asks for it.
    pub initiator: Initiator,
}

/// The removal of a member without a successor.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Removal {
    /// The member, as it was when it was chosen.
    pub member: Member,
    /// What must still hold at the removal.
    pub condition: RemovalCondition,
}

/// What a new member is to become.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum JoinRole {
    /// A voter.
    #[default]
    Voter,
    /// A learner that keeps up until somebody promotes it.
    Standby,
}

/// A member that a new one replaces.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replaced {
    /// The member, as the operator saw it.
    pub member: Member,
    /// Whether it leaves before the new member is added, because it is down or a learner. Otherwise it leaves once the new
    /// member is a verified voter.
    pub first: bool,
}

/// Who asks for a promotion.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Initiator {
    /// A person, who has chosen the members.
    Operator,
    /// A watcher, which tries again by itself.
    Watcher {
        /// Do not promote once the cluster has this many voters.
        max_voters: usize,
    },
}

/// What must still hold when a member is removed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RemovalCondition {
    /// Nothing: the operator knew that it runs.
    Always,
    /// It was chosen as down. A voter stays if it has come back.
    StillDown,
    /// Nobody runs it. A watcher removes only such members.
    StillAbsent,
}

impl Workflow {
    /// Whether this is the join of a member in this role.
    pub(crate) fn is_join_as(&self, role: JoinRole) -> bool {
        matches!(self, Self::Join(join) if join.role == role)
    }

    /// Whether the run's member was a started learner before the run.
    pub(crate) fn is_promotion(&self) -> bool {
        matches!(self, Self::Promote(_))
    }

    /// Whether another member leaves for the run's member.
    pub(crate) fn is_replacement(&self) -> bool {
        self.adds_member() && self.leaving_member().is_some()
    }

    /// Returns what policies call this operation.
    pub fn change_kind(&self) -> ChangeKind {
        match self {
            _ if self.is_replacement() => ChangeKind::Replace,
            Self::Join(_) => ChangeKind::Join,
            Self::Promote(_) => ChangeKind::Promote,
            Self::Remove(_) => ChangeKind::Remove,
        }
    }

    pub(crate) fn initiator_kind(&self) -> InitiatorKind {
        match self {
            Self::Promote(Promotion { initiator: Initiator::Watcher { .. }, .. })
            | Self::Remove(Removal { condition: RemovalCondition::StillAbsent, .. }) => InitiatorKind::Watcher,
            _ => InitiatorKind::Operator,
        }
    }

    /// Whether a member joins or is promoted.
    pub(crate) fn adds_member(&self) -> bool {
        !matches!(self, Self::Remove(_))
    }

    /// Returns the member that is gone if the run succeeds.
    pub fn leaving_member(&self) -> Option<&Member> {
        match self {
            Self::Join(join) => join.replaces.as_ref().map(|replaced| &replaced.member),
            Self::Promote(promotion) => promotion.lost_voter.as_ref(),
            Self::Remove(removal) => Some(&removal.member),
        }
    }

    /// Whether the member that leaves was chosen as down, or is a learner that makes way.
    pub(crate) fn is_leaving_as_down(&self) -> bool {
        match self {
            Self::Remove(removal) => removal.condition != RemovalCondition::Always,
            Self::Join(_) | Self::Promote(_) => self.leaves_first().is_some(),
        }
    }

    /// Returns the member that leaves right before its successor is added or promoted.
    pub(crate) fn leaves_first(&self) -> Option<&Member> {
        match self {
            Self::Join(Join { replaces: Some(Replaced { member, first: true }), .. }) => Some(member),
            Self::Promote(promotion) => promotion.lost_voter.as_ref(),
            Self::Join(_) | Self::Remove(_) => None,
        }
    }

    /// Returns the member that leaves once its successor is a verified voter.
    pub(crate) fn leaves_last(&self) -> Option<&Member> {
        match self {
            Self::Join(Join { replaces: Some(Replaced { member, first: false }), .. }) => Some(member),
            Self::Join(_) | Self::Promote(_) | Self::Remove(_) => None,
        }
    }
}

impl Promotion {
    /// Describes the promotion of this learner, in the place of a voter that is down if one is given.
    pub fn new(learner: &MemberView, lost_voter: Option<Member>, initiator: Initiator) -> Self {
        let learner_version = learner.status.as_ref().ok().map(|status| status.version.clone());
        Self { learner_version, lost_voter, initiator }
    }
}

impl Initiator {
    pub(crate) fn max_voters(self) -> Option<usize> {
        match self {
            Self::Operator => None,
            Self::Watcher { max_voters } => Some(max_voters),
        }
    }
}
