//! The recipe for one change an hour, stored in the cluster.

use std::path::Path;

use runner_harness::{Node, SOON, Scratch, Spawned, Stage, Tls, newest};

use super::commands::{expect_refusal, list_voters};
use super::page::write_policy;

const HEADING: &str = "One change an hour, except repairs";

fn start(stage: &Stage, node: &Node, line: &[&str]) -> Spawned {
    let endpoints = stage.cluster.endpoints();
    let is_joining = ["join", "replace"].contains(&line[0]);
    let mut command = if is_joining { node.joining(line[0], &endpoints) } else { node.stateless(line[0]) };
    command.args(&line[1..]).arg("--output=json");
    if !is_joining {
        command.args(["--insecure", "--endpoints", &endpoints.join(","), "--state-dir"]).arg(&node.state_dir);
    }
    Spawned::start(command)
}

#[tokio::test]
async fn one_of_two_changes_passes_and_a_repair_needs_no_history() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let policy = write_policy(&stage.cluster.scratch, HEADING, &[]);
    let apply = ["policy", "apply", policy.to_str().unwrap(), "--yes"];
    start(&stage, &stage.node, &apply).finish(SOON).await.expect_code(0);

    let nodes = ["a", "b"].map(|name| Node::plan(&stage.cluster.scratch, name, &newest(), Tls::Off));
    let [a, b] = nodes.each_ref().map(|node| start(&stage, node, &["join"]));
    let mut ends = [a.finish(SOON).await, b.finish(SOON).await];
    ends.sort_by_key(|end| end.status.code());
    let [passed, refused] = ends;
    passed.expect_code(0);
    expect_refusal(refused, "too-soon");
    assert_eq!(stage.list().await.len(), 4);

    let run = async |stage: &Stage, line: &[&str]| start(stage, &stage.node, line).finish(SOON).await;
    let winner = list_voters(&stage).await.remove(0);
    expect_refusal(run(&stage, &["remove", &winner, "--yes"]).await, "too-soon");
    let mut replay = stage.node.stateless("plugin");
    replay.args(["replay", &winner, "--state-dir"]).arg(&stage.node.state_dir);
    Spawned::start(replay).finish(SOON).await.expect_code(0);
    run(&stage, &["remove", &winner, "--yes", "--override-policy=INC-1"]).await.expect_code(0);

    stage.cluster.client().await.put("/runner.dev/history/9999999990", r#"{"version":2}"#, None).await.unwrap();
    run(&stage, &["remove", "m3", "--yes"]).await.expect_code(12);
    stage.cluster.kill(2);
    run(&stage, &["replace", "m3", "--yes"]).await.expect_code(0);
    assert_eq!(list_voters(&stage).await, ["m1", "m2", "new"]);
}

#[tokio::test]
async fn only_a_change_of_the_voters_within_the_hour_counts() {
    let scratch = Scratch::new();
    let cases = [
        ("history: [{ago: 59m}, {operation: policy, ago: 1m}]", "refused"),
        ("history: [{ago: 61m}, {ago: 1m, hasChangedVoters: false}]", "allowed"),
        ("historyError: denied", "refused"),
        ("historyError: denied, operation: remove, leaving: cp-1, leavingIsLost: true", "allowed"),
        ("historyError: denied, operation: replace, leaving: cp-1, leavingIsLost: true, initiator: watcher", "allowed"),
    ];
    let scenarios = cases
        .map(|(change, decision)| format!("name: '{change}'\nchange: {{{change}}}\nexpect: {{decision: {decision}}}\n"));
    let files: [&Path; 2] =
        [&write_policy(&scratch, HEADING, &[]), &scratch.write("scenarios.yaml", scenarios.join("---\n"))];
    let mut command = Node::plan(&scratch, "a", &newest(), Tls::Off).stateless("policy");
    command.arg("test").args(files);
    Spawned::start(command).finish(SOON).await.expect_code(0);
}
