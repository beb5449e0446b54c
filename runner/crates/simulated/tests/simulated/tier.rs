//! How much of the large sets of schedules a tier runs.

use runner_simulated::world::VERSIONS;

/// A prime, so that the sample does not follow the period of a loop that makes the schedules.
const DEFAULT_TIER_STEP: usize = 11;

/// Whether this is `cargo xtask test --full`.
fn is_full_tier() -> bool {
    std::env::var_os("RUNNER_TEST_TIER").is_some_and(|tier| tier == "full")
}

/// Returns the distance between two schedules that are run.
pub(crate) fn read_sample_step() -> usize {
    if is_full_tier() { 1 } else { DEFAULT_TIER_STEP }
}

/// Returns the newest version of etcd, and in the full tier all of them.
pub(crate) fn versions_of_tier() -> impl Iterator<Item = &'static str> {
    VERSIONS.into_iter().skip(if is_full_tier() { 0 } else { VERSIONS.len() - 1 })
}
