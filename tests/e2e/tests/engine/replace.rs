//! Tests of `runner replace`, with real etcd.

use std::process::Command;

use runner_harness::{EtcdBinary, Finished, Node, RealCluster, SOON, Spawned, Stage, Tls, assert_serves, newest, of_minor};
use serde_json::Value;

use super::kill9::KILL_ATTEMPTS;
use super::removal::names;

fn replace(node: &Node, cluster: &RealCluster, old: &str) -> Command {
    let mut command = node.joining("replace", &cluster.endpoints());
    command.args([old, "--yes", "--output", "json"]);
    command
}

/// The steps of a run, in the order in which they ended.
fn steps(finished: &Finished) -> Vec<String> {
    let done = finished.events_of("step-finished");
    done.iter().map(|event| event["step"].as_str().expect("a name").to_owned()).collect()
}

async fn dead_voter(voters: usize, binary: &EtcdBinary) {
    let mut stage = Stage::set(voters, binary, Tls::On).await;
    stage.cluster.kill(1);
    let replaced = Spawned::start(replace(&stage.node, &stage.cluster, "m2")).finish(SOON).await.expect_code(0);
    let steps = steps(&replaced);
    let at = |name: &str| steps.iter().position(|step| step == name).unwrap_or_else(|| panic!("no {name}: {steps:?}"));
    assert!(at("check") < at("replace") && at("replace") < at("add-learner"), "{steps:?}");
    let names = names(&stage.cluster, 0).await;
    assert!(names.len() == voters && names.contains(&"new".to_owned()) && !names.contains(&"m2".to_owned()), "{names:?}");
}

#[tokio::test]
async fn a_dead_voter_of_three_is_replaced() {
    dead_voter(3, &newest()).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_dead_voter_of_three_is_replaced_with_etcd_3_5() {
    dead_voter(3, &of_minor("3.5")).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_dead_voter_of_five_is_replaced() {
    dead_voter(5, &newest()).await;
}

/// A running member leaves last, even if it leads the cluster.
#[tokio::test]
async fn a_running_leader_is_replaced() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let leader = stage.cluster.leader().await;
    let old = format!("m{}", leader + 1);
    let replaced = Spawned::start(replace(&stage.node, &stage.cluster, &old)).finish(SOON).await.expect_code(0);
    let steps = steps(&replaced);
    assert_eq!(steps[steps.len() - 3..], ["verify", "replace", "announce"]);
    let names = names(&stage.cluster, (leader + 1) % 3).await;
    assert!(names.len() == 3 && names.contains(&"new".to_owned()) && !names.contains(&old), "{names:?}");
}

/// Kills a replacement as it begins each of these steps, and goes on with it each time. In the end, the new member has the
/// old one's place.
async fn killed_at_each_step(voters: usize, runs: bool, at: &[&str]) {
    for _ in 0..KILL_ATTEMPTS {
        // A kill in the last step often comes after the run's end.
        if replace_with_kills(voters, runs, at).await >= at.len() - 1 {
            return;
        }
    }
    panic!("in each of {KILL_ATTEMPTS} replacements, kills came too late");
}

/// Makes one such replacement, and returns how many kills came before its end.
async fn replace_with_kills(voters: usize, runs: bool, at: &[&str]) -> usize {
    let mut stage = Stage::set(voters, &newest(), Tls::On).await;
    if !runs {
        stage.cluster.kill(voters - 1);
    }
    let old = format!("m{voters}");
    let mut running = Spawned::start(replace(&stage.node, &stage.cluster, &old));
    // A signal may come late: the run may be further on by then, and the last step may have ended.
    let mut kills = 0;
    for (next, step) in at.iter().enumerate() {
        let reached =
            |event: &Value| event["kind"] == "step-started" && at[next..].iter().any(|step| event["step"] == *step);
        running.event_that(step, SOON, |event| reached(event) || event["kind"] == "run-finished").await;
        let killed = running.kill();
        assert!(killed.events_of("run-finished").iter().all(|end| end["exitStatus"] == 0), "before {step}: {killed:?}");
        let over = stage.node.has_finished_run();
        running = stage.node.resume();
        if over {
            break;
        }
        kills += 1;
    }
    let ended = running.finish(SOON).await;
    assert_eq!(ended.code(), Some(if kills == at.len() { 0 } else { 2 }), "{kills} kills: {ended:?}");
    let names = names(&stage.cluster, 0).await;
    assert!(names.len() == voters && names.contains(&"new".to_owned()) && !names.contains(&old), "{names:?}");
    assert_serves(&stage.node).await;
    kills
}

#[tokio::test]
async fn a_replacement_of_a_dead_voter_of_three_goes_on_after_each_kill() {
    killed_at_each_step(3, false, &["check", "lock", "replace", "add-learner", "start-member", "sync", "promote", "verify"])
        .await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_replacement_of_a_dead_voter_of_five_goes_on_after_each_kill() {
    killed_at_each_step(5, false, &["check", "lock", "replace", "add-learner", "start-member", "sync", "promote", "verify"])
        .await;
}

#[tokio::test]
async fn a_replacement_of_a_running_voter_goes_on_after_each_kill() {
    killed_at_each_step(3, true, &["check", "lock", "add-learner", "start-member", "sync", "promote", "verify", "replace"])
        .await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_replacement_of_a_running_voter_of_five_goes_on_after_each_kill() {
    killed_at_each_step(5, true, &["check", "lock", "add-learner", "start-member", "sync", "promote", "verify", "replace"])
        .await;
}

/// Nothing is removed if the node cannot join, or if nobody was asked.
#[tokio::test]
async fn a_node_that_cannot_join_replaces_nobody() {
    let mut stage = Stage::set(3, &newest(), Tls::On).await;
    stage.cluster.kill(2);
    let mut unasked = stage.node.joining("replace", &stage.cluster.endpoints());
    unasked.arg("m3");
    let unasked = Spawned::start(unasked).finish(SOON).await.expect_code(2);
    assert!(unasked.stderr.contains("there is no terminal to ask on"), "{}", unasked.stderr);
    let mut tight = replace(&stage.node, &stage.cluster, "m3");
    tight.arg("--etcd-arg=--quota-backend-bytes=1000");
    let refused = Spawned::start(tight).finish(SOON).await.expect_code(10);
    assert!(refused.stdout.contains("nothing was changed"), "{}", refused.stdout);
    assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2", "m3"]);
    stage.assert_no_trace();
}
