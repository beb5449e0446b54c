//! The codes of refusals. Scripts match on them, so a code is never renamed. `runner explain` has their meanings.

macro_rules! codes {
    ($($variant:ident = $name:literal,)+) => {
        /// Why a command has refused.
        #[derive(Clone, Copy, Debug, PartialEq, Eq)]
        pub enum Code {
            $(#[doc = concat!("`", $name, "`")] $variant,)+
        }

        impl Code {
            /// Every code.
            pub const ALL: &[Self] = &[$(Self::$variant),+];

            /// Returns the code as it is printed.
            pub fn name(self) -> &'static str {
                match self { $(Self::$variant => $name,)+ }
            }
        }
    };
}

codes! {
    // Refusals of recover
    ClusterHasQuorum = "cluster-has-quorum",
    OtherClusterHasQuorum = "other-cluster-has-quorum",
    SnapshotSourceWorks = "snapshot-source-works",
    QuorumNotRuledOut = "quorum-not-ruled-out",
    MajorityLeft = "majority-left",
    RecoveryUnderWay = "recovery-under-way",
    SurvivorIsElsewhere = "survivor-is-elsewhere",
    SurvivorHasPrecedence = "survivor-has-precedence",
    SurvivorIsLearner = "survivor-is-learner",
    SurvivorIsCorrupt = "survivor-is-corrupt",
    SurvivorDataUnusable = "survivor-data-unusable",
    SurvivorNotInItsData = "survivor-not-in-its-data",
    MemberUnaskable = "member-unaskable",
    NewerDataElsewhere = "newer-data-elsewhere",
    SnapshotLacksWrites = "snapshot-lacks-writes",
    DataNotComparable = "data-not-comparable",
    V2KeysWouldBeLost = "v2-keys-would-be-lost",

    // Refusals of start
    RecoveredWithoutMember = "recovered-without-member",
    ClusterWithoutMember = "cluster-without-member",
    OldClusterRuns = "old-cluster-runs",
    OtherClusterRuns = "other-cluster-runs",
    MemberFenced = "member-fenced",
    MemberReplaced = "member-replaced",
    DataOfAnotherMember = "data-of-another-member",
    RestoredForOtherUrl = "restored-for-other-url",
    RestoreRepeatsIds = "restore-repeats-ids",
    DatabaseDamaged = "database-damaged",
    DataNotConfirmed = "data-not-confirmed",
    StarterHasOtherData = "starter-has-other-data",
    ImageOlderThanData = "image-older-than-data",
    FlagsNotTried = "flags-not-tried",

    // Refusals of leave
    EndpointOfOtherCluster = "endpoint-of-other-cluster",
    MemberListsDiffer = "member-lists-differ",
    NotOwnMember = "not-own-member",
    MemberRunsElsewhere = "member-runs-elsewhere",
    MemberMayBeHere = "member-may-be-here",
    StillAMember = "still-a-member",
    ClusterUnrelated = "cluster-unrelated",
    ClusterIsAncestor = "cluster-is-ancestor",
    ClusterIsSibling = "cluster-is-sibling",
    OriginUnreadable = "origin-unreadable",
    WritesWouldBeLost = "writes-would-be-lost",
    WritesMayBeLost = "writes-may-be-lost",
    NotOfThatRecovery = "not-of-that-recovery",

    // Refusals of a removal, also by leave and replace
    RemovalStopsCluster = "removal-stops-cluster",
    RemovalRefusedByEtcd = "removal-refused-by-etcd",
    RemovalNeedsCorruptVoter = "removal-needs-corrupt-voter",
    RemovalNotProved = "removal-not-proved",
    VotersOutOfReach = "voters-out-of-reach",
    LockHeld = "lock-held",
    LockExpired = "lock-expired",
    MemberChanged = "member-changed",
    VotersChanged = "voters-changed",
    MemberIsBack = "member-is-back",
    OldMemberRuns = "old-member-runs",

    // Refusals of a join
    OldStarterRemains = "old-starter-remains",
    DataDirSealed = "data-dir-sealed",
    ApiEndpointWouldStop = "api-endpoint-would-stop",
    ApiServerWouldStop = "api-server-would-stop",
    ApiServersUnknown = "api-servers-unknown",
    ApiServerFileMissing = "api-server-file-missing",
    FlagsMissing = "flags-missing",
    FlagsNotApplied = "flags-not-applied",
    NodeNameTaken = "node-name-taken",
    SharedCertificatesMissing = "shared-certificates-missing",

    // Refusals of a promotion, also in a join
    LearnerDataDiffers = "learner-data-differs",
    LearnerMembersDiffer = "learner-members-differ",

    // Refusals of any change
    EndpointsOfTwoClusters = "endpoints-of-two-clusters",
    BackupFailed = "backup-failed",
    UpgradeNeeded = "upgrade-needed",
    PolicyRequired = "policy-required",
    PolicyUnusable = "policy-unusable",
    PolicyMissing = "policy-missing",

    // Refusals of `policy apply` and `policy require`
    PolicyOutdated = "policy-outdated",
    TooManyPolicies = "too-many-policies",
}

impl Code {
    /// Returns the code with this name, if there is one.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|code| code.name() == name)
    }
}
