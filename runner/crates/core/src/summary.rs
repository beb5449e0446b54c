//! What the record of a run holds besides its events.

use crate::change::{ChangeKind, InitiatorKind, Labels};
use crate::cluster::MemberList;
use crate::pipeline::Gate;

/// What a run was asked to do, and the members at its two ends.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct RunSummary {
    /// The kind of change.
    pub change: ChangeKind,
    /// Who began the run.
    pub initiator: InitiatorKind,
    /// The labels that the operator gave the run.
    pub labels: Labels,
    /// When a learner counts as caught up.
    pub gate: Gate,
    /// The members that the run found, or `None` if it never read the cluster.
    pub members_before: Option<MemberList>,
    /// The members at its end, or `None` if no voter could tell.
    pub members_after: Option<MemberList>,
}
