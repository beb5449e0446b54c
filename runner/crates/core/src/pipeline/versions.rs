//! Checks etcd versions: which of them may join which cluster, and which have defects that matter for a join.

use crate::cluster::{Cluster, Version, View};
use crate::code::Code;
use crate::terms::Severity;
use crate::{Finding, etcdctl, message};

/// A defect of released versions that affects a join.
struct Trap {
    /// The affected release line: major and minor.
    line: (u32, u32),
    patches: std::ops::RangeInclusive<u32>,
    severity: Severity,
    code: Code,
    what: &'static str,
    fixed: &'static str,
}

/// The defects that affect a join, and no others, from etcd's changelogs and issues. Each names its issue.
const TRAPS: &[Trap] = &[
    Trap {
        line: (3, 5),
        patches: 1..=19,
        severity: Severity::Warning,
        code: Code::PromotionNotPersisted,
        what: "does not write promotions to its v3 store: after an upgrade to 3.6 a promoted voter comes back as a learner (etcd#19557)",
        fixed: "3.5.26",
    },
    Trap {
        line: (3, 5),
        patches: 20..=23,
        severity: Severity::Warning,
        code: Code::PromotionInherited,
        what: "can take over bad membership data with a snapshot from a member of 3.5.19 or older (etcd#20793)",
        fixed: "3.5.26",
    },
    Trap {
        line: (3, 6),
        patches: 0..=3,
        severity: Severity::Error,
        code: Code::PromotionReplay,
        what: "fails to start when it replays a promotion (etcd#20340)",
        fixed: "3.6.4",
    },
    Trap {
        line: (3, 4),
        patches: 0..=15,
        severity: Severity::Error,
        code: Code::PromotionQuorum,
        what: "counts the quorum wrongly when a learner is promoted (etcd#11640)",
        fixed: "3.4.16",
    },
];

/// A defect that does not affect a join, or that runner itself guards against, but that operators of members and
/// learners should know about.
struct Aside {
    line: (u32, u32),
    patches: std::ops::RangeInclusive<u32>,
    what: &'static str,
    fixed: u32,
}

/// The other defects, from the same sources.
const ASIDES: &[Aside] = &[
    Aside {
        line: (3, 4),
        patches: 0..=23,
        what: "promotes a learner that never started (etcd#15096; runner checks this itself)",
        fixed: 24,
    },
    Aside {
        line: (3, 5),
        patches: 0..=6,
        what: "promotes a learner that never started (etcd#15096; runner checks this itself)",
        fixed: 7,
    },
    Aside {
        line: (3, 5),
        patches: 24..=25,
        what: "can bring removed members back at an upgrade to 3.6 (etcd#20995)",
        fixed: 26,
    },
    Aside { line: (3, 5), patches: 0..=24, what: "keeps learners at --force-new-cluster (etcd#20896)", fixed: 25 },
    Aside { line: (3, 6), patches: 0..=5, what: "keeps learners at --force-new-cluster (etcd#20896)", fixed: 6 },
    Aside {
        line: (3, 5),
        patches: 0..=30,
        what: "cannot promote a learner after a member update (etcd#21694; runner never updates one)",
        fixed: 31,
    },
    Aside {
        line: (3, 6),
        patches: 0..=11,
        what: "cannot promote a learner after a member update (etcd#21694; runner never updates one)",
        fixed: 12,
    },
    // server/etcdserver/api/snap/db.go
    Aside { line: (3, 7), patches: 0..=1, what: "can lose a received snapshot in a power cut after a join", fixed: 2 },
    // server/etcdserver/raft.go
    Aside { line: (3, 7), patches: 0..=2, what: "sends the raft messages of a batch in reverse order", fixed: 3 },
    // server/etcdserver/apply/apply.go
    Aside { line: (3, 7), patches: 0..=3, what: "panics on v2 log entries that 3.5 has written", fixed: 4 },
    // server/storage/backend/backend.go
    Aside {
        line: (3, 6),
        patches: 0..=17,
        what: "can bring the old database back in a crash after a defragmentation",
        fixed: 18,
    },
    Aside {
        line: (3, 7),
        patches: 0..=4,
        what: "can bring the old database back in a crash after a defragmentation",
        fixed: 5,
    },
];

/// Returns one finding for each version that has such defects. With one finding for each defect, the report on an old
/// cluster would consist mostly of these.
fn asides(everyone: impl Iterator<Item = Version>) -> Vec<Finding> {
    let versions: std::collections::BTreeSet<Version> = everyone.collect();
    let known = |version: Version| {
        let of: Vec<&Aside> =
            ASIDES.iter().filter(|a| a.line == version.line() && a.patches.contains(&version.patch)).collect();
        let fixed = of.iter().map(|a| a.fixed).max()?;
        let what: Vec<&str> = of.iter().map(|a| a.what).collect();
        Some(
            Finding::info(Code::VersionDefects, format!("etcd {version} {}", what.join(", ")))
                .with_remedy(format!("upgrade to {}.{}.{fixed} or later", version.major, version.minor)),
        )
    };
    versions.into_iter().filter_map(known).collect()
}

/// Returns one warning for each version, of a member or of the newcomer, that is newer than the
/// tested ones.
pub fn find_untested(view: &View, newcomer: Option<&str>) -> Vec<Finding> {
    let members = view.members.iter().filter_map(|member| Some(member.status.as_ref().ok()?.version.as_str()));
    let versions: std::collections::BTreeSet<Version> = members.chain(newcomer).filter_map(Version::parse).collect();
    let finding =
        |message| Finding::warning(Code::VersionUntested, message).with_remedy("use a newer runner if there is one");
    versions.into_iter().filter_map(Version::warn_if_untested).map(finding).collect()
}

/// Refuses a new member while a downgrade is enabled. etcd then starts one of neither version
/// (`allowedVersionRange`, server/etcdserver/cluster_util.go), so advice about versions is dropped.
pub(super) async fn check_downgrade(cluster: &dyn Cluster, view: &View, findings: &mut Vec<Finding>) {
    // Members report a downgrade since 3.6, and some may run 3.5 already.
    let healthy = view.voters().filter(|voter| voter.healthy());
    let newest = healthy.max_by_key(|voter| Version::parse(&voter.status.as_ref().ok()?.version));
    let Some(endpoint) = newest.and_then(|voter| voter.endpoint.as_deref()) else { return };
    let Ok(Some(target)) = cluster.downgrade_target(endpoint).await else { return };

    findings.retain(|finding| finding.code != Code::VersionSkew);
    findings.push(
        Finding::error(
            Code::DowngradeEnabled,
            format!("the cluster is being downgraded to {target}, and etcd starts no new member meanwhile"),
        )
        .with_remedy(message!(
            "finish the downgrade, or cancel it with {}; it does not finish while a lost member is listed",
            etcdctl!(DowngradeCancel)
        )),
    );
}

/// Returns the findings about the versions of the cluster's members and, if it is known, of the new member.
///
/// etcd refuses a new member that is older than the cluster's version, which is the lowest minor version of its members
/// (`incompatible with current running cluster`). It supports a difference of one minor version.
pub(super) fn judge(members: &[(String, Version)], newcomer: Option<Version>) -> Vec<Finding> {
    let mut findings = Vec::new();
    let everyone = members.iter().map(|(who, v)| (who.as_str(), *v)).chain(newcomer.map(|v| ("the new member", v)));
    for trap in TRAPS {
        let bad: Vec<String> = everyone
            .clone()
            .filter(|(_, v)| v.line() == trap.line && trap.patches.contains(&v.patch))
            .map(|(who, v)| format!("{who} ({v})"))
            .collect();
        if !bad.is_empty() {
            findings.push(Finding {
                severity: trap.severity,
                code: trap.code.to_owned(),
                message: message!("the etcd version of {} {}", bad.join(", "), trap.what),
                remedy: Some(message!("upgrade to {} or later", trap.fixed)),
                member: None,
            });
        }
    }
    findings.extend(asides(everyone.map(|(_, version)| version)));
    let lowest = members.iter().map(|(_, v)| v.line()).min();
    let highest = members.iter().map(|(_, v)| v.line()).max();
    if let (Some(newcomer), Some(lowest), Some(highest)) = (newcomer, lowest, highest) {
        let (low, high) = (lowest.1, highest.1);
        let minor = newcomer.minor;
        if newcomer.major != lowest.0 || minor < low || minor > low + 1 {
            findings.push(
                Finding::error(
                    Code::VersionSkew,
                    format!(
                        "etcd {newcomer} cannot join a cluster of version {}.{low}: etcd would refuse it at start",
                        lowest.0
                    ),
                )
                .with_remedy(format!("start the new member with etcd {}.{high}", highest.0)),
            );
        }
    }
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::message::testing::Plain as _;

    fn codes(members: &[&str], newcomer: &str) -> Vec<Code> {
        let members: Vec<_> = members.iter().map(|v| ("m".to_owned(), Version::parse(v).unwrap())).collect();
        judge(&members, Version::parse(newcomer)).into_iter().map(|f| f.code).collect()
    }

    #[test]
    fn skew_and_traps() {
        assert_eq!(codes(&["3.5.35", "3.5.35"], "3.5.35"), [] as [Code; 0]);
        assert_eq!(codes(&["3.5.35"], "3.6.18"), [] as [Code; 0]);
        assert_eq!(codes(&["3.5.35", "3.6.18"], "3.5.35"), [] as [Code; 0]);
        assert_eq!(codes(&["3.6.18"], "3.5.35"), [Code::VersionSkew]);
        assert_eq!(codes(&["3.4.44"], "3.6.18"), [Code::VersionSkew]);
        assert_eq!(codes(&["3.5.16"], "3.5.35"), [Code::PromotionNotPersisted, Code::VersionDefects]);
        assert_eq!(codes(&["3.6.18"], "3.6.2"), [Code::PromotionReplay, Code::VersionDefects]);
        assert_eq!(codes(&["3.5.25"], "3.5.25"), [Code::VersionDefects]);
    }

    #[test]
    fn what_a_join_does_not_meet_is_said_once_for_each_version() {
        let old = Version::parse("3.5.6").unwrap();
        let members: Vec<_> = ["m1", "m2"].map(|m| (m.to_owned(), old)).into();
        let said: Vec<_> = judge(&members, Some(old)).into_iter().filter(|f| f.code == Code::VersionDefects).collect();
        let [finding] = said.as_slice() else { panic!("{said:?}") };
        assert_eq!(finding.remedy.plain().as_deref(), Some("upgrade to 3.5.31 or later"));
        for issue in ["etcd#15096", "etcd#20896", "etcd#21694"] {
            assert!(finding.message.plain().contains(issue), "{}", finding.message.plain());
        }
        assert!(judge(&[], Version::parse("3.7.5")).is_empty());
    }
}
