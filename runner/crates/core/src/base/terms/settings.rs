//! Settings of a run whose values are fixed words.

use crate::terms::words;

// If a member was caught up by a snapshot that contains its own name, it does not serve clients for etcd's request
// timeout (5 s and twice the election timeout): it waits to see its proposal applied, which never happens.
// Hence `SilentLearner`.
//
// `OnApprovalTimeout` has no third value that promotes the learner: a missing approval must not count as an approval.

words! {
    /// What to do if the member list already has a learner that does not belong to this join.
    pub enum StaleLearner {
        /// If etcd accepts no further learner, wait until it does, for up to `timeouts.learnerSlot`.
        Wait = "wait",
        /// Refuse the join at once.
        Fail = "fail",
    }

    /// What to do if the joining learner has all the data but does not serve clients.
    #[derive(Default)]
    pub enum SilentLearner {
        /// Restart the learner's etcd, once and before it becomes a voter, if the launcher can do that.
        #[default]
        Restart = "restart",
        /// Wait until it serves clients.
        Wait = "wait",
    }

    /// A value of the key `seed`. It has no effect, but stored policies and profiles have it, and it is part of their digest.
    pub enum Seed {
        /// Has no effect.
        Always = "always",
        /// Has no effect.
        Auto = "auto",
        /// Has no effect.
        Never = "never",
    }

    /// What to do with a learner that is not approved in time.
    #[derive(Default)]
    pub enum OnApprovalTimeout {
        /// Undo the join: the cluster is as it was before.
        #[default]
        Undo = "undo",
        /// Keep the learner without a vote: `runner resume` asks the plugins again, `runner rollback` undoes the join.
        Leave = "leave",
    }

    /// What starts the member's etcd.
    pub enum LauncherKind {
        /// runner itself, as a separate process that keeps running after runner ends.
        Process = "process",
        /// The kubelet, as a static pod with a manifest like kubeadm's.
        StaticPod = "static-pod",
        /// systemd, as a unit.
        Systemd = "systemd",
        /// An operator or another tool: runner prints the exact flags and waits for the member to appear.
        External = "external",
    }
}
