//! A soak test of twenty joins, which is short enough for the full tier. `cargo xtask soak` makes more of them.

use runner_harness::of_minor;
use runner_soak::Plan;

const JOINS: usize = 20;

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn whoever_begins_with_a_copy_has_what_the_others_have() {
    let versions = ["3.6", "3.7"].map(of_minor).to_vec();
    let tally = Plan { versions, megabytes: vec![1], joins: JOINS, at_once: 2 }.run(|_| ()).await;
    assert!(tally.violations.is_empty(), "{tally}\n{}", tally.violations.join("\n"));
    assert!(tally.joins >= JOINS, "{tally}");
    assert_eq!(tally.snapshots, 0, "the leader's log reaches back to such short copies: {tally}");
}
