//! Translates between a [`JoinPlan`] and the operation that it stands for.
//!
//! Journals and the public API have one flat type for all operations, in which the meaning of
//! `replaces` and `most_voters` depends on `purpose`. Only this file knows that encoding.

use super::{JoinPlan, Purpose, Replaced};
use crate::change::{ChangeKind, InitiatorKind};
use crate::cluster::{Member, MemberView};
use crate::pipeline::Failure;

/// The operation that a plan asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Workflow {
    /// Adds this node's member.
    Join {
        /// What the member is to become.
        role: Role,
        /// The member whose place it takes.
        replaces: Option<Replacement>,
    },
    /// Gives a vote to a learner that runs already, on any machine.
    Promote {
        /// The voter whose place it takes.
        replaces: Option<Replacement>,
        /// Who asks for it.
        initiator: Initiator,
    },
    /// Removes a member, and adds none.
    Remove {
        /// The member, as it was when it was chosen.
        member: Member,
        /// What must still hold at the removal.
        condition: RemovalCondition,
    },
}

/// What a new member is to become.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Role {
    /// A voter.
    Voter,
    /// A learner that keeps up until somebody promotes it.
    Standby,
}

/// A member that leaves for the run's member, and when.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Replacement {
    /// It is down or a learner, and leaves right before its successor is added or promoted.
    First(Member),
    /// It works, and leaves once its successor is a verified voter.
    Last(Member),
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
    /// Reads the operation from a plan.
    ///
    /// # Errors
    ///
    /// Fails for a removal that names no member.
    pub fn parse(plan: &JoinPlan) -> Result<Self, Failure> {
        let replaces = plan.replaces.clone().map(|Replaced { member, first }| match first {
            true => Replacement::First(member),
            false => Replacement::Last(member),
        });
        let initiator = plan.most_voters.map_or(Initiator::Operator, |max_voters| Initiator::Watcher { max_voters });

        Ok(match (plan.purpose, replaces) {
            (Purpose::Voter, replaces) => Self::Join { role: Role::Voter, replaces },
            (Purpose::Standby, replaces) => Self::Join { role: Role::Standby, replaces },
            (Purpose::Promotion, replaces) => Self::Promote { replaces, initiator },
            (Purpose::Removal, Some(Replacement::Last(member))) => {
                Self::Remove { member, condition: RemovalCondition::Always }
            }
            (Purpose::Removal, Some(Replacement::First(member))) => {
                Self::Remove { member, condition: RemovalCondition::StillDown }
            }
            (Purpose::Eviction, Some(Replacement::First(member) | Replacement::Last(member))) => {
                Self::Remove { member, condition: RemovalCondition::StillAbsent }
            }
            (Purpose::Removal | Purpose::Eviction, None) => return Err(Failure::bad_input("no member was chosen")),
        })
    }

    /// Whether this is the join of a member in this role.
    pub(crate) fn is_join_as(&self, wanted: Role) -> bool {
        matches!(self, Self::Join { role, .. } if *role == wanted)
    }

    /// Whether the run's member was a started learner before the run.
    pub(crate) fn is_promotion(&self) -> bool {
        matches!(self, Self::Promote { .. })
    }

    /// Returns what policies call this operation.
    pub fn change_kind(&self) -> ChangeKind {
        match self {
            Self::Join { replaces: Some(_), .. } | Self::Promote { replaces: Some(_), .. } => ChangeKind::Replace,
            Self::Join { .. } => ChangeKind::Join,
            Self::Promote { .. } => ChangeKind::Promote,
            Self::Remove { .. } => ChangeKind::Remove,
        }
    }

    pub(crate) fn initiator_kind(&self) -> InitiatorKind {
        match self {
            Self::Promote { initiator: Initiator::Watcher { .. }, .. }
            | Self::Remove { condition: RemovalCondition::StillAbsent, .. } => InitiatorKind::Watcher,
            _ => InitiatorKind::Operator,
        }
    }

    /// Whether a member joins or is promoted.
    pub(crate) fn adds_member(&self) -> bool {
        !matches!(self, Self::Remove { .. })
    }

    /// Whether the member that leaves was chosen as down, or is a learner that makes way.
    pub(crate) fn is_leaving_as_down(&self) -> bool {
        match self {
            Self::Remove { condition, .. } => *condition != RemovalCondition::Always,
            _ => matches!(self.replacement(), Some(Replacement::First(_))),
        }
    }

    pub(crate) fn replacement(&self) -> Option<&Replacement> {
        match self {
            Self::Join { replaces, .. } | Self::Promote { replaces, .. } => replaces.as_ref(),
            Self::Remove { .. } => None,
        }
    }

    /// Returns the member that is gone if the run succeeds.
    pub(crate) fn leaving_member(&self) -> Option<&Member> {
        match self {
            Self::Remove { member, .. } => Some(member),
            _ => self.replacement().map(|(Replacement::First(member) | Replacement::Last(member))| member),
        }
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

/// Plans the join of a member that stays a learner, from the plan of a voter's join.
pub fn plan_standby(base: JoinPlan) -> JoinPlan {
    JoinPlan { purpose: Purpose::Standby, ..base }
}

/// Plans the promotion of a learner, in the place of a voter that is down if one is given. `base`
/// has the run's id, the endpoints and the limits.
pub fn plan_promotion(base: JoinPlan, learner: &MemberView, lost_voter: Option<Member>, initiator: Initiator) -> JoinPlan {
    // The URL that answers comes first: others may lead to this machine.
    let mut client_urls = learner.member.client_urls.clone();
    client_urls.sort_by_key(|url| Some(url) != learner.endpoint.as_ref());

    JoinPlan {
        name: choose_run_name(&learner.member),
        peer_urls: learner.member.peer_urls.clone(),
        client_urls,
        purpose: Purpose::Promotion,
        most_voters: initiator.max_voters(),
        replaces: lost_voter.map(|member| Replaced { member, first: true }),
        ..base
    }
}

/// Plans the removal of a member. `base` has the run's id, the endpoints and the limits, and this
/// node's peer URLs if the node is cleaned up afterwards.
pub fn plan_removal(base: JoinPlan, member: Member, condition: RemovalCondition) -> JoinPlan {
    let (purpose, first) = match condition {
        RemovalCondition::Always => (Purpose::Removal, false),
        RemovalCondition::StillDown => (Purpose::Removal, true),
        RemovalCondition::StillAbsent => (Purpose::Eviction, true),
    };
    JoinPlan { name: choose_run_name(&member), purpose, replaces: Some(Replaced { member, first }), ..base }
}

/// Returns what a run calls its member: the id if it has no name, or one that cannot be shown as
/// it is.
fn choose_run_name(member: &Member) -> String {
    if member.label() == member.name { member.name.clone() } else { member.id.to_string() }
}
