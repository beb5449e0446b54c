//! Policies only add up, and a check of the policy itself never blocks a repair.

use std::path::Path;

use runner_core::code::Code;
use runner_harness::{Stage, Tls, newest};

use super::vendor::write_profile;
use super::{SUMMARY, assert_says, run, show, start, wait_for_words, write_policy};

const PLAIN_FREEZE: &str = "
  - {name: freeze, source: 'builtin:cel-rules', settings: {checks: [{code: frozen, expression: 'false'}]}}";

const TICKET: &str = "
  - {name: ticket, source: 'builtin:cel-rules', settings: {checks: [{expression: 'has(change.labels.ticket)'}]}}";

/// Returns the flag that makes this file the node's standing policy.
fn make_standing(stage: &Stage, policy: &Path) -> String {
    format!("--profile={}", show(&write_profile(&stage.cluster.scratch, &format!("paths.policy = {policy:?}"))))
}

#[tokio::test]
async fn a_freeze_stops_the_removal_of_a_working_voter_only() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let freeze = write_policy(&stage.cluster.scratch, "freeze", PLAIN_FREEZE);
    run(&stage, Some(&freeze), &["remove", "m3", "--yes"]).await.expect_code(11);

    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    run(&stage, Some(&freeze), &["remove", &id, "--yes"]).await.expect_code(0);
    stage.cluster.stop(2).await;
    run(&stage, Some(&freeze), &["remove", "m3", "--yes"]).await.expect_code(0);
}

#[tokio::test]
async fn a_rule_about_the_newcomer_does_not_stop_a_removal() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let cel = |rule| format!("source: 'builtin:cel-rules', settings: {{checks: [{{expression: '{rule}'}}]}}");
    let rego = |rule| format!("source: 'builtin:rego', settings: {{modules: [\"package etcd\\ndeny if {rule}\"]}}");
    for (entry, code) in [
        (cel("newcomer.name.size() > 100"), 0),
        (cel("change.joining.name.size() > 100"), 0),
        (cel("has(change.joining)"), 11),
        (cel("change.votersAfter.size() > 2"), 11),
        (cel("newcomer.name.size() > 100") + ", operations: [remove]", 12),
        (cel("false") + ", operations: [join]", 0),
        (rego("not input.newcomer.labels.zone"), 0),
        (rego("not input.newcomer"), 11),
        (rego("count(input.change.votersAfter) < 3"), 11),
        (rego("not input.newcomer.labels.zone") + ", operations: [remove]", 11),
        ("source: 'builtin:version-window', settings: {minimum: 3.4.0}".to_owned(), 0),
    ] {
        let policy = write_policy(&stage.cluster.scratch, "rule", &format!("\n  - {{{entry}}}"));
        let tried = run(&stage, Some(&policy), &["remove", "m3", "--dry-run"]).await;
        assert_eq!(tried.code(), Some(code), "{entry}: {tried:#?}");
        assert!(code != 0 || entry.contains("version-window") || tried.stdout.contains("not-judged"), "{entry}: {tried:#?}");
    }
}

#[tokio::test]
async fn only_an_override_loosens_the_standing_policy() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let profile = make_standing(&stage, &write_policy(scratch, "freeze", PLAIN_FREEZE));
    let other = write_policy(scratch, "other", SUMMARY);

    run(&stage, None, &["join", &profile, "--policy", show(&other)]).await.expect_code(11);
    run(&stage, Some(&other), &["join", &profile]).await.expect_code(11);
    run(&stage, None, &["join", &profile, "--plugin-settings", "freeze={}"]).await.expect_code(11);
    run(&stage, Some(&other), &["join", &profile, "--override-policy", "a test"]).await.expect_code(0);
}

#[tokio::test]
async fn a_node_without_the_standing_policy_refuses_until_that_is_lifted() {
    let stage = Stage::set(2, &newest(), Tls::Off).await;
    let ticket = write_policy(&stage.cluster.scratch, "ticket", TICKET);
    run(&stage, None, &["join", &make_standing(&stage, &ticket), "--label=ticket=1"]).await.expect_code(0);

    let refused = run(&stage, None, &["remove", "m2", "--yes"]).await.expect_refusal(Code::PolicyMissing);
    assert_says(&refused, show(&ticket));
    assert_says(&refused, "runner policy require --lift");
    run(&stage, None, &["policy", "require", "--lift"]).await.expect_code(0);
    run(&stage, Some(&ticket), &["remove", "m2", "--yes", "--label=ticket=2"]).await.expect_code(0);
    // That policy was named once, so it binds nobody.
    run(&stage, None, &["remove", "m1", "--dry-run"]).await.expect_code(0);
}

#[tokio::test]
async fn a_node_without_the_standing_policy_replaces_a_dead_voter() {
    let mut stage = Stage::set(4, &newest(), Tls::Off).await;
    let ticket = write_policy(&stage.cluster.scratch, "ticket", TICKET);
    run(&stage, None, &["remove", "m4", "--yes", &make_standing(&stage, &ticket), "--label=ticket=1"]).await.expect_code(0);

    run(&stage, None, &["join"]).await.expect_refusal(Code::PolicyMissing);
    stage.cluster.stop(2).await;
    assert_says(&run(&stage, None, &["replace", "m3", "--yes"]).await.expect_code(0), "policy-missing");
}

#[tokio::test]
async fn a_named_policy_keeps_the_standing_exceptions_and_inherits_no_replacement() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let standing =
        write_policy(scratch, "standing", " []\n  watch: {all: true, except: [hold], voters: 3, replaceLost: 1h}");
    let (profile, alerts) =
        (make_standing(&stage, &standing), write_policy(scratch, "alerts", " []\n  watch: {all: true, voters: 1}"));

    for line in [&["watch", &profile, "--policy", show(&alerts)][..], &["watch", &profile, "hold"]] {
        let said = wait_for_words(&start(&stage, None, line), "watching for").await;
        assert!(said.contains("except hold") && !said.contains("1 h") && !said.contains("1h"), "{line:?}: {said}");
    }
}

#[tokio::test]
async fn the_stricter_gate_wins() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let profile = make_standing(&stage, &write_policy(scratch, "slow", " []\n  gate: {stability: 3s}"));
    let quick = write_policy(scratch, "quick", " []\n  gate: {stability: 10ms}");

    let joined = run(&stage, None, &["join", &profile, "--policy", show(&quick), "--stability=10ms"]).await.expect_code(0);

    let sync = joined.events_of("step-finished").into_iter().find(|event| event["step"] == "sync").unwrap();
    assert!(sync["durationMs"].as_u64() >= Some(3000), "{sync}");
}

#[tokio::test]
async fn a_freeze_that_stops_a_repair_names_the_override() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let freeze = write_policy(&stage.cluster.scratch, "freeze", PLAIN_FREEZE);
    assert!(!run(&stage, Some(&freeze), &["check"]).await.expect_code(11).stdout.contains("--override-policy"));
    stage.cluster.stop(2).await;
    assert_says(&run(&stage, Some(&freeze), &["replace", "m3", "--yes"]).await.expect_code(11), "--override-policy");
}
