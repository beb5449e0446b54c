//! The conditions under which advice holds.

/// The condition that must hold before an operator follows a remedy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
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
