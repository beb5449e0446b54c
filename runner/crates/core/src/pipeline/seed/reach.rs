//! Estimates whether the leader's log will still reach back to a copy when the member has loaded it.

use std::time::Duration;

use crate::pipeline::run::Run;

/// How many applied entries a leader keeps by default (`DefaultSnapshotCatchUpEntries`, server/etcdserver/server.go).
const DEFAULT_KEPT_ENTRIES: u64 = 5_000;

/// The most entries that runner advises the voters to keep, because each takes memory on all of them at once. Up to 3.5, etcd
/// kept that many between two snapshots by default (`DefaultSnapshotCount`).
const MAX_ADVISED_ENTRIES: u64 = 100_000;

/// The rate in bytes per second at which a starting etcd indexes its database. Two busy cores come close to it, from either
/// side, with values of 1 to 4 kB.
const LOAD_RATE: u64 = 350_000_000;

/// Returns how many entries the leader keeps. It is asked once; one that does not say has etcd's default.
pub(in crate::pipeline) async fn find_kept_entries(run: &mut Run) -> u64 {
    if let Some(known) = run.seed.kept_entries {
        return known;
    }
    let read = match (run.services.seeder.clone(), run.leader().await) {
        (Some(seeder), Ok(leader)) => run.unless_interrupted(seeder.read_kept_entries(&leader)).await.ok().flatten(),
        _ => None,
    };
    *run.seed.kept_entries.insert(read.unwrap_or(DEFAULT_KEPT_ENTRIES))
}

/// Estimates how many entries are written while a member loads this many bytes, if `written` entries were written in
/// the time `counted`.
pub(in crate::pipeline) fn while_loading(bytes: u64, written: u64, counted: Duration) -> u64 {
    (written as f64 * bytes as f64 / LOAD_RATE as f64 / counted.as_secs_f64().max(f64::MIN_POSITIVE)) as u64
}

/// Names the setting with which a member that is this many entries behind could use its copy, with as much again to spare.
pub(in crate::pipeline) fn suggest_kept_entries(behind: u64) -> String {
    let entries = behind.saturating_mul(2).div_ceil(DEFAULT_KEPT_ENTRIES).saturating_mul(DEFAULT_KEPT_ENTRIES);
    if entries > MAX_ADVISED_ENTRIES {
        return format!(
            "the voters would need to keep {entries} entries, which could exhaust their memory: a copy needs fewer writes or a higher rate"
        );
    }
    format!("the voters would need --snapshot-catchup-entries={entries}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_member_falls_behind_while_it_loads() {
        assert_eq!(while_loading(3_500_000_000, 300, Duration::from_secs(3)), 1_000);
        assert_eq!((while_loading(1, 0, Duration::ZERO), while_loading(0, 9, Duration::ZERO)), (0, 0));
    }

    #[test]
    fn no_flag_is_offered_that_could_exhaust_the_voters_memory() {
        assert!(suggest_kept_entries(50_000).ends_with("--snapshot-catchup-entries=100000"));
        for behind in [50_001, u64::MAX] {
            let text = suggest_kept_entries(behind);
            assert!(text.contains("memory") && !text.contains("--"), "{text}");
        }
    }
}
