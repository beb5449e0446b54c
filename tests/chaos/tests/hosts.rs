//! Faults on real hosts: one run for each kind of change, which is quick enough for the full tier. `cargo xtask chaos
//! --only hosts` makes many more.

use std::time::{Duration, Instant};

use runner_chaos::hosts::{self, Limits};
use runner_chaos::tally::Tally;
use runner_harness::in_a_network_of_its_own;

/// The first seed of the quick set: a join, a removal, a replacement, and a standby for the watcher, mostly in small clusters.
const SEED: u64 = 1014;

/// The number of runs.
const RUNS: u64 = 4;

/// No time is judged on a busy machine, unless the cluster has stopped. `cargo xtask chaos` has the strict limits.
const LIMITS: Limits = Limits { max_pause: Duration::from_secs(60), max_unnoticed: Duration::from_secs(60) };

#[test]
#[ignore = "cargo xtask test --full"]
fn whatever_is_done_to_the_hosts_nothing_is_lost_and_every_change_is_made() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut tally = Tally::default();
    // The number of runs ends the test, not the time.
    let until = Instant::now() + Duration::from_hours(24);
    let operations = hosts::run(until, Some(RUNS), SEED, LIMITS, &mut tally);
    let wrong: Vec<_> = tally.violations.iter().map(|v| format!("seed {}: {}", v.seed, v.what)).collect();
    assert!(wrong.is_empty(), "{operations}{tally}\n{}", wrong.join("\n"));
    assert_eq!(tally.runs, RUNS, "{tally}");
    for command in ["join:", "remove:", "replace:", "watch:"] {
        assert!(operations.commands.keys().any(|name| name.starts_with(command)), "no {command}\n{operations}");
    }
}
