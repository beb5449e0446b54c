//! Faults on real hosts: a few runs, which are quick enough for every test run. `cargo xtask chaos --only hosts` makes
//! many more.

use std::time::{Duration, Instant};

use runner_chaos::hosts;
use runner_chaos::tally::Tally;
use runner_harness::in_a_network_of_its_own;

/// The first seed of the quick set. Its runs have most kinds of faults.
const SEED: u64 = 0;

/// The number of runs.
const RUNS: u64 = 12;

/// After how long writes count as stopped. `cargo xtask chaos` allows only the time of an election.
const MAX_PAUSE: Duration = Duration::from_secs(60);

#[test]
fn whatever_is_done_to_the_hosts_nothing_is_lost_and_everybody_joins() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut tally = Tally::default();
    // The number of runs ends the test, not the time.
    let until = Instant::now() + Duration::from_hours(24);
    hosts::run(until, Some(RUNS), SEED, MAX_PAUSE, &mut tally).expect("threads and a runtime");
    let wrong: Vec<_> = tally.violations.iter().map(|v| format!("seed {}: {}", v.seed, v.what)).collect();
    assert!(wrong.is_empty(), "{tally}\n{}", wrong.join("\n"));
    assert_eq!(tally.runs, RUNS, "{tally}");
}
