//! Damaged inputs: a few runs, which are quick enough for every test run, and every way in which a disk can damage a
//! journal. `cargo xtask chaos --only inputs` makes many more.

use std::time::{Duration, Instant};

use runner_chaos::inputs::{self, Prefixes, Seeds, read_journal};
use runner_chaos::tally::Tally;
use runner_harness::{Scratch, is_full_tier};

/// The number of runs in the full tier: some hundred for each kind of input.
const FULL_TIER_RUNS: u64 = 2_500;
const DEFAULT_TIER_RUNS: u64 = 250;

#[test]
fn whatever_is_read_is_taken_or_refused_with_words() {
    let runs = if is_full_tier() { FULL_TIER_RUNS } else { DEFAULT_TIER_RUNS };
    let mut tally = Tally::default();
    // The number of runs ends the test, not the time.
    let until = Instant::now() + Duration::from_hours(24);
    inputs::run(until, Some(runs), 0, &mut tally).expect("real inputs to begin with");
    let wrong: Vec<_> = tally.violations.iter().map(|v| format!("seed {}: {}", v.seed, v.what)).collect();
    assert!(wrong.is_empty(), "{tally}\n{}", wrong.join("\n"));
    assert_eq!(tally.runs, runs, "{tally}");
}

#[tokio::test]
async fn a_journal_is_read_as_a_beginning_of_it_or_refused() {
    let whole = Seeds::make(&Scratch::new()).await.expect("a real join").journal;
    let prefixes = Prefixes::of(&whole);
    for end in 0..=whole.len() {
        let state = read_journal(&whole[..end]).expect("what a crash leaves is not refused");
        assert!(prefixes.has(&state), "cut at {end}: {state:?}");
    }
    let mut refused = 0;
    for place in 0..whole.len() {
        for bit in 0..8 {
            let mut damaged = whole.clone();
            damaged[place] ^= 1 << bit;
            match read_journal(&damaged) {
                Some(state) => assert!(prefixes.has(&state), "byte {place}, bit {bit}: {state:?}"),
                None => refused += 1,
            }
        }
    }
    assert!(refused > whole.len() * 6, "{refused} of {} flips were seen", whole.len() * 8);
}
