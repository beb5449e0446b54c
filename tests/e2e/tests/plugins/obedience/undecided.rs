//! A rule that cannot decide does not allow, but runner's checks of the rules block no repair.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use runner_core::code::Code;
use runner_harness::{SOON, Stage, Tls, newest, spawn_runner};

use super::{assert_says, run, show, start, write_policy};

fn write_entry(stage: &Stage, entry: &str) -> PathBuf {
    write_policy(&stage.cluster.scratch, "rule", &format!("\n  - {{{entry}}}"))
}

fn cel(settings: &str) -> String {
    format!("source: 'builtin:cel-rules', settings: {{{settings}}}")
}

fn rego(rules: &str) -> String {
    format!("source: 'builtin:rego', settings: {{modules: [{:?}]}}", format!("package etcd\n{rules}"))
}

async fn refuse_only_a_change_that_can_wait(entry: &str) {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, entry);
    spawn_runner(["policy", "check", show(&policy)]).finish(SOON).await.expect_code(2);
    run(&stage, Some(&policy), &["join"]).await.expect_refusal(Code::PolicyUnusable);

    stage.cluster.stop(2).await;
    assert_says(&run(&stage, Some(&policy), &["replace", "m3", "--yes"]).await.expect_code(0), "policy-unusable");
}

#[tokio::test]
async fn a_mistake_refuses_every_change_but_a_repair() {
    refuse_only_a_change_that_can_wait(&cel(r#"checks: [{expression: 'newcomer.version >= "3.10.0"'}]"#)).await;
}

#[tokio::test]
async fn so_does_a_rule_that_an_absent_label_switches_off() {
    refuse_only_a_change_that_can_wait(&rego(r#"deny if input.change.labels.approved != "true""#)).await;
}

#[tokio::test]
async fn a_cluster_grows_back_despite_a_mistake() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, &cel(r#"checks: [{expression: 'newcomer.version >= "3.10.0"'}]"#));
    stage.cluster.stop(2).await;
    run(&stage, Some(&policy), &["remove", "m3", "--yes"]).await.expect_code(0);
    run(&stage, Some(&policy), &["join"]).await.expect_code(0);
}

#[tokio::test]
async fn a_mistake_stops_no_resumed_run() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, &cel("checks: [{expression: 'true'}]"));
    let mut join = start(&stage, Some(&policy), &["join", "--stability=5s"]);
    join.event("step-started", "sync", SOON).await;
    join.kill();

    write_entry(&stage, &cel(r#"checks: [{expression: 'newcomer.version >= "3.10.0"'}]"#));
    assert_says(&run(&stage, None, &["resume"]).await.expect_code(0), "policy-unusable");
}

#[tokio::test]
async fn a_doubt_is_a_warning_in_the_check_and_in_a_run() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, &rego("deny if count(input.change.votersAfter) > 5\nold_helper if input.now > 0"));
    assert_says(&spawn_runner(["policy", "check", show(&policy)]).finish(SOON).await.expect_code(0), "old_helper");
    assert_says(&run(&stage, Some(&policy), &["check"]).await.expect_code(0), "rule-doubtful");
}

#[tokio::test]
async fn an_ignored_failure_hides_no_refusal() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (cel_error, rego_error) = ("{expression: 'int(change.run) > 0'}", "to_number(input.change.run) > 0");
    let waiver = "waivers: [{code: cel, until: 2099-01-01, reason: a test}]";
    for (entry, rest, code) in [
        (cel(&format!("checks: [{cel_error}]")), "failurePolicy: Ignore", 0),
        (cel(&format!("checks: [{cel_error}, {{expression: 'false'}}]")), "failurePolicy: Ignore", 11),
        (cel(&format!("checks: [{cel_error}, {{expression: 'false'}}]")), waiver, 12),
        (cel(&format!("promotion: [{cel_error}, {{expression: 'false', reject: true}}]")), "failurePolicy: Ignore", 11),
        (rego(&format!("deny if {rego_error}")), "failurePolicy: Ignore", 0),
        (rego(&format!("deny if {rego_error}")), "failurePolicy: Fail", 12),
        (rego(&format!("deny contains 1 if {rego_error}\ndeny contains 2 if input.now > 0")), "failurePolicy: Ignore", 11),
        (rego(&format!("deny if input.now > 0\nwarn if {rego_error}")), "failurePolicy: Ignore", 11),
        (rego(&format!("reject_a if {rego_error}\nreject_b if input.now > 0")), "failurePolicy: Ignore", 11),
    ] {
        let policy = write_entry(&stage, &format!("{entry}, {rest}"));
        let verb = if entry.contains("reject") { "join" } else { "check" };
        let tried = run(&stage, Some(&policy), &[verb]).await;
        assert_eq!(tried.code(), Some(code), "{entry}, {rest}: {tried:#?}");
    }
}

/// Returns a rule that approves whatever it reads, as a comparison with a missing number does in JavaScript.
fn approve_blindly(window: &str) -> String {
    let rule = cel(r#"promotion: [{expression: 'candidate.metric("elections").value >= 0.0'}]"#);
    format!("{rule}, metrics: {{elections: {{series: etcd_server_leader_changes_seen_total, window: {window}}}}}")
}

#[tokio::test]
async fn an_approval_waits_for_the_window_except_in_a_repair() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, &approve_blindly("10m"));
    assert_says(&run(&stage, Some(&policy), &["join", "--approval-timeout=2s"]).await.expect_code(14), "has no rate");

    stage.cluster.stop(2).await;
    assert_says(&run(&stage, Some(&policy), &["replace", "m3", "--yes"]).await.expect_code(0), "metric-incomplete");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_window_starts_again_when_the_learner_restarts() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let rule = cel(r#"promotion: [{expression: 'candidate.metric("failures").rate == 0.0', message: measuring}]"#);
    let entry = format!("{rule}, metrics: {{failures: {{series: etcd_server_proposals_failed_total, window: 20s}}}}");
    let (mut learner, id) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    let mut promotion = start(&stage, Some(&write_entry(&stage, &entry)), &["promote", &id]);
    promotion.event_that("a wait", SOON, |event| event["verdict"] == "wait").await;

    tokio::time::sleep(Duration::from_secs(8)).await;
    learner.kill();
    let restarted_at = Instant::now();
    learner.start();

    promotion.finish(SOON).await.expect_code(0);
    assert!(restarted_at.elapsed() >= Duration::from_secs(20), "{:?}", restarted_at.elapsed());
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watchers_first_try_outlasts_a_long_window() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let policy = write_entry(&stage, &approve_blindly("40s").replace(".value", ".rate"));
    run(&stage, None, &["join", "--standby"]).await.expect_code(0);

    let mut watcher = start(&stage, Some(&policy), &["watch", "new"]);
    let end = watcher.event_that("the first try's end", 2 * SOON, |event| event["outcome"].is_string()).await;
    assert_eq!(end["outcome"], "joined");
}

#[tokio::test]
async fn the_check_warns_of_a_timeout_that_no_learner_can_meet() {
    let scratch = runner_harness::Scratch::new();
    let entries = format!("\n  - {{{}}}\n  timeouts: {{approval: 1m}}", approve_blindly("10m"));
    let checked = spawn_runner(["policy", "check", show(&write_policy(&scratch, "slow", &entries))]).finish(SOON).await;
    assert_says(&checked.expect_code(0), "timeouts.approval");
}
