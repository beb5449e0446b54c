//! The recipe for a fast disk, stored in a cluster with TLS. Each learner is on a host of its own.

use std::process::Command;
use std::time::Duration;

use runner_harness::{
    ClusterOptions, Family, Network, Node, RealCluster, SOON, Scratch, SlowDisk, Spawned, Tls, eventually,
    in_a_network_of_its_own, newest, of_minor, running_on,
};
use serde_json::Value;

use super::page::write_policy;

const HEADING: &str = "A fast disk before the vote";

const FSYNC_DELAY: Duration = Duration::from_millis(40);

async fn is_voter(cluster: &RealCluster, node: &Node) -> bool {
    let list = cluster.client_of(0).await.member_list().await.unwrap();
    !list.members().iter().find(|member| member.name() == node.name).unwrap().is_learner()
}

fn slow_down(node: &Node) -> SlowDisk {
    SlowDisk::start(running_on(&node.data_dir)[0].0, FSYNC_DELAY)
}

/// Whether the rule has waited because of a quantile that shows the delay.
fn shows_slow_disk(event: &Value) -> bool {
    let reason = event["reason"].as_str().unwrap_or_default();
    let milliseconds = reason.split_once("p99 is ").and_then(|(_, rest)| rest.split(' ').next()?.parse::<u32>().ok());
    event["verdict"] == "wait" && milliseconds >= Some(32)
}

async fn assert_only_fast_disks_vote(minor: &str) {
    if !in_a_network_of_its_own() {
        return;
    }
    let (scratch, binary) = (Scratch::new(), of_minor(minor));
    let mut network = Network::enter(&scratch, Family::V4);
    let options = ClusterOptions { members: 1, binary: binary.clone(), tls: Tls::On, extra: Vec::new() };
    let cluster = RealCluster::start_at(network.address(), options).await;
    let (endpoints, pki) = (cluster.endpoints(), cluster.scratch.join("pki"));
    let [(joiner_host, joiner), (standby_host, standby)] = ["joiner", "standby"].map(|name| {
        let mut host = network.host(&scratch, name);
        let mut node = Node::on(&host, &scratch, &binary, Tls::On).with_ca_of(&pki);
        // A disk in memory is fast, whatever other tests write.
        let disk = scratch.join(format!("{name}-disk"));
        host.small_disk(&disk, 400);
        node.data_dir = disk.join("data");
        (host, node)
    });
    let operator = Node::plan(&scratch, "operator", &binary, Tls::On);
    let start_beside_voter = |mut command: Command| {
        command.args(["--output=json", "--endpoints", &endpoints.join(","), "--pki-dir"]).arg(&pki);
        command.arg("--state-dir").arg(&operator.state_dir);
        Spawned::start(command)
    };
    let mut apply = operator.stateless("policy");
    apply.args(["apply", "--yes"]).arg(write_policy(&scratch, HEADING, &[]));
    start_beside_voter(apply).finish(SOON).await.expect_code(0);
    let _load = cluster.load().await;

    let mut join = Spawned::start(joiner_host.command(&joiner.join(&endpoints)));
    join.event_that("the rule's first answer", SOON, |event| event["verdict"] == "wait").await;
    let slow_disk = slow_down(&joiner);
    join.event_that("a slow disk", SOON, shows_slow_disk).await;
    assert!(!is_voter(&cluster, &joiner).await);
    drop(slow_disk);
    join.finish(SOON).await.expect_code(0);
    assert!(is_voter(&cluster, &joiner).await);

    let mut join = standby.join(&endpoints);
    join.arg("--standby");
    Spawned::start(standby_host.command(&join)).finish(SOON).await.expect_code(0);
    let slow_disk = slow_down(&standby);
    let mut watch = operator.stateless("watch");
    watch.arg("--all");
    let mut watcher = start_beside_voter(watch);
    watcher.event_that("a slow disk", SOON, shows_slow_disk).await;
    assert!(!is_voter(&cluster, &standby).await);
    drop(slow_disk);
    eventually("the promotion", SOON, async || is_voter(&cluster, &standby).await.then_some(()).ok_or(watcher.stderr()))
        .await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn only_a_fast_disk_votes_with_etcd_3_4() {
    assert_only_fast_disks_vote("3.4").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn only_a_fast_disk_votes_with_etcd_3_5() {
    assert_only_fast_disks_vote("3.5").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn only_a_fast_disk_votes_with_etcd_3_6() {
    assert_only_fast_disks_vote("3.6").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn only_a_fast_disk_votes_with_etcd_3_7() {
    assert_only_fast_disks_vote("3.7").await;
}

#[tokio::test]
async fn what_is_not_known_waits_unless_the_change_is_a_repair() {
    let scratch = Scratch::new();
    let cases = [
        ("metrics: {fsync: {cp-4: {quantile: 0.004}}}", "allowed"),
        ("metrics: {fsync: {cp-4: {quantile: 0.016}, cp-1: {quantile: 0.004}}}", "waiting"),
        ("metrics: {fsync: {cp-4: {value: 3, rate: 0.1}}}", "waiting"),
        ("metrics: {fsync: {cp-4: {error: no answer}}}", "waiting"),
        ("metrics: {fsync: {cp-1: {quantile: 0.004}}}", "waiting"),
        ("operation: replace, leaving: cp-1", "waiting"),
        ("operation: replace, leaving: cp-1, leavingIsLost: true, metrics: {fsync: {cp-4: {error: no answer}}}", "allowed"),
    ];
    let scenarios = cases.map(|(change, decision)| {
        format!("name: '{change}'\nnewcomer: {{name: cp-4}}\nchange: {{{change}}}\nexpect: {{decision: {decision}}}\n")
    });
    let mut command = Node::plan(&scratch, "a", &newest(), Tls::Off).stateless("policy");
    command
        .arg("test")
        .arg(write_policy(&scratch, HEADING, &[]))
        .arg(scratch.write("scenarios.yaml", scenarios.join("---\n")));
    Spawned::start(command).finish(SOON).await.expect_code(0);
}
