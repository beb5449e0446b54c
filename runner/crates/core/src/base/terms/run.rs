//! Words about a run: its kind, its steps and its outcome.

use crate::terms::words;

words! {
    /// What a run does.
    pub enum RunKind {
        /// Joins a member.
        Join = "join",
        /// Promotes a learner that is in the cluster already.
        Promote = "promote",
        /// Removes a member.
        Remove = "remove",
        /// Continues an earlier run.
        Resume = "resume",
        /// Undoes an earlier run.
        Rollback = "rollback",
        /// Checks whether a join would be accepted, and changes nothing.
        Check = "check",
        /// Bootstraps a cluster.
        Init = "init",
        /// Makes a new cluster from one member's data, after the quorum was lost.
        Recover = "recover",
        /// Changes the policies that the cluster stores or requires.
        Policy = "policy",
    }

    /// A step of a run.
    pub enum Step {
        /// Finds the cluster and reads its state.
        Discover = "discover",
        /// Runs the built-in checks and the health checks of plugins.
        Check = "check",
        /// Backs up the cluster's database, if the policy asks for that.
        Backup = "backup",
        /// Copies the data from which a recovery starts. Joins of runner 0.3.0 and earlier could have this step, too.
        Copy = "copy",
        /// Takes the join lock.
        Lock = "lock",
        /// Removes the member whose place the new one takes.
        Replace = "replace",
        /// Removes a member that has no successor.
        Remove = "remove",
        /// Adds the member as a learner.
        AddLearner = "add-learner",
        /// Starts the member's etcd.
        StartMember = "start-member",
        /// Waits until the learner has caught up and is approved.
        Sync = "sync",
        /// Makes the learner a voter.
        Promote = "promote",
        /// Checks that the members see the new voter, and that it serves reads.
        Verify = "verify",
        /// Tells the notifiers how the run ended.
        Announce = "announce",
        /// Undoes what the run has done.
        Undo = "undo",
        /// Writes the journal of a cluster's first member.
        Remember = "remember",
        /// Makes sure that a start without data bootstraps no second cluster.
        ForbidBootstrap = "forbid-bootstrap",
        /// Stops the member that is to be recovered.
        Stop = "stop",
        /// Bootstraps the recovered cluster on the copy.
        Found = "found",
        /// Raises the copy's revision.
        Bump = "bump",
        /// Moves the old data aside, and the copy into its place.
        Exchange = "exchange",
        /// Starts the recovered member.
        Start = "start",
    }

    /// How a run ended. Each failure has an exit status of its own, so that scripts need not read text.
    pub enum Outcome {
        /// The member is a voter and serves reads.
        Joined = "joined",
        /// The member is a learner that has caught up, and stays one, as requested.
        StandingBy = "standing-by",
        /// The member was removed, as requested.
        Removed = "removed",
        /// A check found that a join would be accepted.
        Accepted = "accepted",
        /// The join was undone, as `runner rollback` requested.
        RolledBackOnRequest = "rolled-back-on-request",
        /// The input cannot be used; nothing was changed.
        BadInput = "bad-input",
        /// A built-in check refused the join; the cluster is as it was before.
        CheckRefused = "check-refused",
        /// A plugin refused the join; the cluster is as it was before.
        PluginRefused = "plugin-refused",
        /// A plugin failed to answer, and its failure policy is `fail`; the cluster is as it was before.
        PluginFailed = "plugin-failed",
        /// The cluster, the Kubernetes API or a plugin registry could not be reached; the cluster is as it was before.
        Unreachable = "unreachable",
        /// Something took too long; everything was undone.
        TimedOut = "timed-out",
        /// Something failed; everything was undone.
        RolledBack = "rolled-back",
        /// The join is neither complete nor undone, or the new voter could not be verified: an operator must act.
        Stuck = "stuck",
        /// The run was closed without an undo: the node was taken over or reset, or the run was abandoned.
        Overtaken = "overtaken",
        /// The run was interrupted. The message says whether it was undone or can be resumed.
        Interrupted = "interrupted",
        /// The member is the only voter of the recovered cluster.
        Recovered = "recovered",
        /// The cluster stores the policy.
        Stored = "stored",
        /// The cluster no longer stores the policy.
        Deleted = "deleted",
        /// The cluster requires the policy of every node.
        Required = "required",
        /// The cluster no longer requires a policy.
        Lifted = "lifted",
    }
}

impl Outcome {
    /// Returns the command's exit status for this outcome.
    pub fn exit_status(self) -> u8 {
        match self {
            Self::Joined | Self::StandingBy | Self::Removed | Self::Accepted | Self::RolledBackOnRequest => 0,
            Self::Recovered | Self::Stored | Self::Deleted | Self::Required | Self::Lifted => 0,
            Self::BadInput => 2,
            Self::CheckRefused => 10,
            Self::PluginRefused => 11,
            Self::PluginFailed => 12,
            Self::Unreachable => 13,
            Self::TimedOut => 14,
            Self::RolledBack => 15,
            Self::Stuck => 16,
            Self::Overtaken => 17,
            Self::Interrupted => 130,
        }
    }
}
