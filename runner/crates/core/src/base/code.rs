//! The codes of runner's own refusals and findings. Scripts match on them, so a code is never renamed. `runner explain` has their
//! meanings.

use std::fmt;

use serde::{Serialize, Serializer};

macro_rules! codes {
    (refusals { $($refusal:ident = $refusal_name:literal,)+ } findings { $($finding:ident = $finding_name:literal,)+ }) => {
        /// Why a command has refused, or what a check has found.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
        pub enum Code {
            $(#[doc = concat!("`", $refusal_name, "`")] $refusal,)+
            $(#[doc = concat!("`", $finding_name, "`")] $finding,)+
        }

        impl Code {
            /// Every code.
            pub const ALL: &[Self] = &[$(Self::$refusal,)+ $(Self::$finding,)+];

            /// The codes that a failed command can report in the place of its outcome.
            pub const REFUSALS: &[Self] = &[$(Self::$refusal,)+];

            /// Returns the code as it is printed.
            pub fn name(self) -> &'static str {
                match self { $(Self::$refusal => $refusal_name,)+ $(Self::$finding => $finding_name,)+ }
            }
        }
    };
}

codes! {
    refusals {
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
    findings {
        // The quorum and the members
        DataDiffers = "data-differs",
        MembersDiffer = "members-differ",
        DataNotCompared = "data-not-compared",
        QuorumLost = "quorum-lost",
        NoQuorum = "no-quorum",
        NoLeader = "no-leader",
        QuorumUnknown = "quorum-unknown",
        ClusterUnreachable = "cluster-unreachable",
        MemberDown = "member-down",
        MemberUnreachable = "member-unreachable",
        MemberCutOff = "member-cut-off",
        MemberForced = "member-forced",
        VoterSilent = "voter-silent",
        VoterStalled = "voter-stalled",
        VoterBlocksAdd = "voter-blocks-add",
        QuorumAtRisk = "quorum-at-risk",
        TwoVoters = "two-voters",
        LinkMissing = "link-missing",
        LinksNotChecked = "links-not-checked",
        LearnerPresent = "learner-present",
        LearnerNotStarted = "learner-not-started",
        SecondCluster = "second-cluster",
        WritesLeftBehind = "writes-left-behind",
        OriginUnknown = "origin-unknown",
        FormerMember = "former-member",
        OldMembersLeft = "old-members-left",
        OldMembersUnknown = "old-members-unknown",
        ClusterDiffers = "cluster-differs",
        RoleDiffers = "role-differs",
        LeaderDiffers = "leader-differs",
        AlarmNospace = "alarm-nospace",
        AlarmCorrupt = "alarm-corrupt",
        AlarmUnknown = "alarm-unknown",
        DatabaseHalfEmpty = "database-half-empty",

        // Addresses and certificates
        EndpointSilent = "endpoint-silent",
        EndpointNotMember = "endpoint-not-member",
        EndpointsDiscovered = "endpoints-discovered",
        ClientUrlWrong = "client-url-wrong",
        PeerUrlWrong = "peer-url-wrong",
        PeerPortRefuses = "peer-port-refuses",
        PeerTlsDiffers = "peer-tls-differs",
        PeerUrlTaken = "peer-url-taken",
        NameTaken = "name-taken",
        NameNotResolved = "name-not-resolved",
        NameLeadsElsewhere = "name-leads-elsewhere",
        NameOfAnotherMember = "name-of-another-member",
        AdvertiseAddressChosen = "advertise-address-chosen",
        ClockDiffers = "clock-differs",
        CertificateExpired = "certificate-expired",
        CertificateExpiresSoon = "certificate-expires-soon",
        CertificateLacksAddress = "certificate-lacks-address",
        CertificateLacksName = "certificate-lacks-name",

        // This node's data and etcd's settings
        DataDirNotOurs = "data-dir-not-ours",
        DataDirIsALink = "data-dir-is-a-link",
        DataDirOfPackage = "data-dir-of-package",
        DataIncomplete = "data-incomplete",
        DataOfRemovedMember = "data-of-removed-member",
        DataOfReplacedMember = "data-of-replaced-member",
        MemberAtOtherUrl = "member-at-other-url",
        MemberWithoutItsData = "member-without-its-data",
        VoterNotStarted = "voter-not-started",
        DiskBelowDatabase = "disk-below-database",
        QuotaBelowDatabase = "quota-below-database",
        QuotaBelowVoters = "quota-below-voters",
        QuotaOfVoters = "quota-of-voters",
        QuotaUnknown = "quota-unknown",
        SettingsOfVoters = "settings-of-voters",
        SettingsDiffer = "settings-differ",
        SettingsUnseen = "settings-unseen",
        SettingsUnsupported = "settings-unsupported",
        EtcdArgumentIgnored = "etcd-argument-ignored",
        EtcdVariableIgnored = "etcd-variable-ignored",
        KubeadmSettingIgnored = "kubeadm-setting-ignored",
        PackagedEtcdRuns = "packaged-etcd-runs",
        UnitHasDropIns = "unit-has-drop-ins",

        // Versions of etcd
        VersionSkew = "version-skew",
        VersionDefects = "version-defects",
        VersionUntested = "version-untested",
        DowngradeEnabled = "downgrade-enabled",
        PromotionNotPersisted = "promotion-not-persisted",
        PromotionInherited = "promotion-inherited",
        PromotionReplay = "promotion-replay",
        PromotionQuorum = "promotion-quorum",

        // Replacements and locks
        LearnerIsAVoter = "learner-is-a-voter",
        ApiServerListsMember = "api-server-lists-member",
        StaticPodPathMissing = "static-pod-path-missing",
        StaticPodMissing = "static-pod-missing",
        FlagsDiffer = "flags-differ",
        NodeJoinUnfinished = "node-join-unfinished",
        ReplacementUnfinished = "replacement-unfinished",
        NodeIsAVoter = "node-is-a-voter",
        ReplacedMemberGone = "replaced-member-gone",
        LearnerSlotTaken = "learner-slot-taken",
        LockLost = "lock-lost",

        // Policies
        Policy = "policy",
        NoPolicy = "no-policy",
        Profile = "profile",
        ClusterPolicy = "cluster-policy",
        HistoryNotWritten = "history-not-written",
        PolicyChanged = "policy-changed",
        PolicyOverridden = "policy-overridden",
        EmergencyOverride = "emergency-override",
        NotJudged = "not-judged",
        NotChecked = "not-checked",
        DiskNotChecked = "disk-not-checked",
        LabelsUnknown = "labels-unknown",
        PluginsUnusable = "plugins-unusable",
        RuleDoubtful = "rule-doubtful",
        MetricIncomplete = "metric-incomplete",
        BuiltinUpgraded = "builtin-upgraded",
        WouldWait = "would-wait",
        WaiverExpired = "waiver-expired",
        WaiverUnmatched = "waiver-unmatched",

        // Kubernetes
        KubernetesUnknown = "kubernetes-unknown",
        KubernetesUnusable = "kubernetes-unusable",
        KubernetesUnreachable = "kubernetes-unreachable",
        KubernetesDenied = "kubernetes-denied",
        KubernetesConflict = "kubernetes-conflict",
        KubernetesNotFound = "kubernetes-not-found",
        KubernetesRejected = "kubernetes-rejected",
        KubernetesGarbage = "kubernetes-garbage",
        KubeconfigOfAnotherCluster = "kubeconfig-of-another-cluster",
        EtcdPodPassedOver = "etcd-pod-passed-over",
        NoControlPlaneNode = "no-control-plane-node",
        NodeNotReady = "node-not-ready",
        NodeCordoned = "node-cordoned",
        NodePressure = "node-pressure",
        NodeWithoutVoter = "node-without-voter",
        VoterWithoutNode = "voter-without-node",
        OwnNodeCordoned = "own-node-cordoned",
        OwnNodePressure = "own-node-pressure",
        NodeMarked = "node-marked",
        NodeNotRegistered = "node-not-registered",
        KubeletTooNew = "kubelet-too-new",
        KubeletTooOld = "kubelet-too-old",
        ControlPlaneSkew = "control-plane-skew",
    }
}

impl Code {
    /// Returns the refusal with this name, if there is one.
    pub fn find_refusal(name: &str) -> Option<Self> {
        Self::REFUSALS.iter().copied().find(|code| code.name() == name)
    }
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

impl Serialize for Code {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name())
    }
}
