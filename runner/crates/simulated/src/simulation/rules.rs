//! How etcd versions differ in catching up and starting a member. runner-core's oracle knows which changes they allow.

use runner_core::cluster::Version;

/// How a member that is behind is caught up.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CatchUp {
    /// As the leader's version does it: from the log if it still holds what is missing, otherwise by snapshot.
    Auto,
    /// By replaying the log, however long.
    Log,
    /// By a snapshot if the member has no data.
    Snapshot,
}

/// The first index that a leader of this version still has in its log when it is at `index`.
///
/// 3.4 and 3.5 take a snapshot every 100,000 entries and keep the 5,000 entries before it. Since 3.6 leaders keep so
/// little that a member without data joins by snapshot even on a small cluster (measured with 400 writes).
pub(super) fn first_kept(leader: Version, index: u64) -> u64 {
    if leader.line() >= (3, 6) {
        if index <= 100 { 0 } else { index.saturating_sub(5_000).max(1) }
    } else {
        let snapshot = index / 100_000 * 100_000;
        snapshot.saturating_sub(5_000)
    }
}

/// Whether a starting member of this version checks the number of learners in the cluster that it joins
/// (`ValidateMaxLearnerConfig`, since 3.6).
pub(super) fn counts_learners_at_bootstrap(newcomer: Version) -> bool {
    newcomer.line() >= (3, 6)
}

/// Whether a member of this version publishes its name by a request that it refuses while it seems to be far behind
/// (`publishV3`, since 3.6).
pub(super) fn publishes_as_a_request(member: Version) -> bool {
    member.line() >= (3, 6)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn newer_versions_keep_less_log() {
        assert_eq!(first_kept(Version::parse("3.5.16").unwrap(), 99_999), 0);
        assert_eq!(first_kept(Version::parse("3.5.16").unwrap(), 250_000), 195_000);
        assert!(first_kept(Version::parse("3.6.13").unwrap(), 400) > 0);
    }
}
