//! The quick tier: the tests that need no more than the demo does, and take a few minutes together.

use anyhow::{Result, ensure};

use super::selection::Test;
use crate::parts;

/// The parts of the set-up that the demo needs, too.
pub(super) const PARTS: [&str; 2] = [parts::RUNNER, parts::DEMO_ETCD];

pub(super) const HINT: &str = "tests/xtask/src/test/quick.rs chooses the tests of that tier";

/// The packages whose tests start real servers. Only those in [`END_TO_END_TESTS`] are in the quick tier.
pub(super) const END_TO_END_PACKAGES: [&str; 4] = ["runner-bench", "runner-chaos", "runner-e2e", "runner-example-vendor"];

/// The tests of `runner-e2e` in the quick tier, by their program. They must pass with every version of etcd.
const END_TO_END_TESTS: [(&str, &[&str]); 2] = [("engine", COMMAND_TESTS), ("plugins", PLUGIN_TESTS)];

/// About one test for each command. `kubeadm-join` has none, because its tests need network namespaces.
const COMMAND_TESTS: &[&str] = &[
    "certificates::a_node_without_certificates_can_look_before_it_joins",
    "demo::two_join_one_is_refused_and_nothing_is_left",
    "failures::a_refusal_has_its_code_and_commands_that_run_without_a_shell",
    "history::a_killed_join_its_undo_a_join_and_a_removal_are_listed_and_reported",
    "joins::a_node_that_trusts_no_ca",
    "kill9::killed_after_start_member::then_resumed",
    "kill9::killed_after_start_member::then_rolled_back",
    "lost_quorum::two_of_three_are_destroyed_under_writes_and_the_printed_steps_bring_back_three",
    "plan::a_join_of_a_healthy_cluster_is_foretold_and_changes_nothing",
    "released::stored::the_policies_the_history_and_the_old_members_of_a_release_are_read",
    "removal::the_leader_is_removed_through_its_own_endpoint",
    "renewal::a_running_member_serves_its_renewed_certificates",
    "repeated::init_and_start_have_changed_something_only_if_they_started_etcd",
    "replace::a_dead_voter_of_three_is_replaced",
    "snapshot::a_snapshot_is_whole",
    "standby::a_learner_that_was_started_by_hand_is_promoted",
    "status::a_cluster_decays_until_nothing_answers",
    "watch::a_learner_gets_its_vote_by_itself",
];

/// The committed components, and the commands `plugin` and `policy`.
const PLUGIN_TESTS: &[&str] = &[
    "builtins::a_rule_refuses_a_join_and_another_allows_it",
    "builtins::each_is_listed_shows_its_settings_and_accepts_its_example",
    "builtins::new_rules_pass_their_tests_and_a_profile_needs_no_digest",
    "contract::what_was_released_is_as_it_was",
    "obedience::stored::no_stale_file_replaces_a_newer_one",
    "reference_plugins::each_imports_what_it_needs_and_nothing_else",
    "reference_plugins::every_scenario_passes",
];

/// Whether this test of the standard tier is in the quick tier, too.
pub(super) fn has(test: &Test) -> bool {
    !test.belongs_to(&END_TO_END_PACKAGES) || is_listed(test)
}

/// Whether this is an end-to-end test of the quick tier.
pub(super) fn is_listed(test: &Test) -> bool {
    list_end_to_end_tests().contains(&test.describe())
}

/// Returns an error if a listed test is not among those of the standard tier, so that no renamed test leaves the tier unnoticed.
pub(super) fn check_list(tests: &[Test]) -> Result<()> {
    let existing: Vec<String> = tests.iter().map(Test::describe).collect();
    let mut missing = list_end_to_end_tests();
    missing.retain(|listed| !existing.contains(listed));
    ensure!(missing.is_empty(), "the standard tier lacks these tests:\n  {}\nhint: {HINT}", missing.join("\n  "));
    Ok(())
}

/// Lists the tests as [`Test::describe`] writes them.
fn list_end_to_end_tests() -> Vec<String> {
    let mut tests = Vec::new();
    for (program, names) in END_TO_END_TESTS {
        tests.extend(names.iter().map(|name| format!("-p runner-e2e --test {program} {name}")));
    }
    tests
}
