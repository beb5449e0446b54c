//! Tests of standby learners and `runner promote`, with real etcd.

use std::process::Command;

use runner_harness::{EtcdBinary, Finished, Node, RealCluster, SOON, Spawned, Stage, Tls, eventually, newest, of_minor};
use serde_json::Value;
use tokio::io::AsyncReadExt;
use tokio::net::TcpListener;

fn promote(node: &Node, cluster: &RealCluster, member: &str) -> Command {
    let mut command = node.command("promote");
    command.arg(member).args(["--output", "json", "--endpoints", &cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(cluster.scratch.join("pki"));
    command
}

/// The last event of a run.
fn end(finished: &Finished) -> Value {
    let last = finished.stdout.lines().last().expect("events");
    serde_json::from_str(last).expect("an event")
}

async fn listen_at(url: &str) -> TcpListener {
    TcpListener::bind(url.rsplit('/').next().unwrap()).await.unwrap()
}

/// A standby learner keeps up and has no vote. Then it is promoted, from its own node.
async fn stands_by_and_is_promoted(binary: &EtcdBinary) {
    let stage = Stage::set(1, binary, Tls::On).await;
    let (node, cluster) = (&stage.node, &stage.cluster);
    let mut join = node.join(&cluster.endpoints());
    join.arg("--standby");
    let joined = Spawned::start(join).finish(SOON).await.expect_code(0);
    assert_eq!(end(&joined)["outcome"], "standing-by", "{}", joined.stdout);
    assert!(stage.list().await.contains(&(node.peer_url(), true)), "it is a learner");

    // It counts as this node's member, also after a stop.
    runner_harness::running::end(&node.data_dir, rustix::process::Signal::TERM).await.expect("it runs");
    let mut start = node.command("start");
    start.args(["--name", &node.name]);
    Spawned::start(start).finish(SOON).await.expect_code(0);

    let promoted = Spawned::start(promote(node, cluster, &node.name)).finish(SOON).await.expect_code(0);
    assert_eq!(end(&promoted)["outcome"], "joined", "{}", promoted.stdout);
    stage.assert_joined().await;
    // A second time, there is nothing to do; and the node's own member is still the only one that runner starts.
    let again = Spawned::start(promote(node, cluster, &node.name)).finish(SOON).await.expect_code(0);
    assert!(again.stderr.contains("is a voter already"), "{}", again.stderr);
    Spawned::start(node.command("start")).finish(SOON).await.expect_code(0);
}

#[tokio::test]
async fn a_standby_learner_is_promoted_later() {
    stands_by_and_is_promoted(&newest()).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_standby_learner_of_etcd_3_5_is_promoted_later() {
    stands_by_and_is_promoted(&of_minor("3.5")).await;
}

/// Any tool may have added and started the learner, on any machine. Nothing is added, started or stopped.
#[tokio::test]
async fn a_learner_that_was_started_by_hand_is_promoted() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let (node, cluster) = (&stage.node, &stage.cluster);
    let unknown = Spawned::start(promote(node, cluster, "by-hand")).finish(SOON).await.expect_code(2);
    assert!(unknown.stderr.contains("no member has the name or id \"by-hand\""), "{}", unknown.stderr);

    let (mut other, id) = cluster.add_by_hand("by-hand").await;
    let unstarted = Spawned::start(promote(node, cluster, &id)).finish(SOON).await.expect_code(10);
    assert!(unstarted.stderr.contains("its etcd has not started"), "{}", unstarted.stderr);

    other.start();
    let mut client = cluster.client().await;
    eventually("it has published itself", SOON, async || match client.member_list().await {
        Ok(list) if list.members().iter().any(|member| member.name() == "by-hand") => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
    let promoted = Spawned::start(promote(node, cluster, "by-hand")).finish(SOON).await.expect_code(0);
    assert!(promoted.stdout.contains(r#""operation":"promote""#), "{}", promoted.stdout);
    let records = std::fs::read_dir(node.state_dir.join("promotions")).expect("the run's record").count();
    assert_eq!((records, promoted.stderr.contains("warning")), (1, false), "{}", promoted.stderr);
    assert!(stage.list().await.contains(&(other.peer_url.clone(), false)), "it is a voter");
    stage.assert_no_trace();
}

/// A learner that runs takes the place of a voter that is down, and of no other.
async fn takes_the_place_of_a_lost_voter(binary: &EtcdBinary) {
    let mut stage = Stage::set(3, binary, Tls::On).await;
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    let mut client = stage.cluster.client().await;
    eventually("it has published itself", SOON, async || match client.member_list().await {
        Ok(list) if list.members().iter().any(|member| member.name() == "by-hand") => Ok(()),
        other => Err(format!("{other:?}")),
    })
    .await;
    stage.cluster.kill(2);
    let replace = |args: &[&str]| {
        let mut command = promote(&stage.node, &stage.cluster, "by-hand");
        command.arg("--replace").args(args);
        Spawned::start(command).finish(SOON)
    };
    let running = replace(&["m2", "--yes"]).await.expect_code(10);
    assert!(running.stderr.contains("m2 is running"), "{}", running.stderr);
    let unasked = replace(&["m3"]).await.expect_code(2);
    assert!(unasked.stderr.contains("no terminal to ask on"), "{}", unasked.stderr);
    assert_eq!(stage.list().await.len(), 4);

    // An etcd that loads its data listens, and is connected to nobody yet.
    let mut command = promote(&stage.node, &stage.cluster, "by-hand");
    command.args(["--replace", "m3", "--yes", "--stability", "5s"]);
    let mut waiting = Spawned::start(command);
    waiting.event_that("progress", SOON, |event| event["kind"] == "sync-progress").await;
    let loads = listen_at(&stage.cluster.members[2].peer_url).await;
    let starting = waiting.finish(SOON).await.expect_code(10);
    let message = "m3 may be starting: something listens at its peer port; nothing was changed";
    assert_eq!(end(&starting)["message"], message, "{}", starting.stdout);
    assert_eq!(stage.list().await.len(), 4);
    drop(loads);

    let promoted = replace(&["m3", "--yes"]).await.expect_code(0);
    assert_eq!(end(&promoted)["message"], "by-hand is a voter in the place of m3", "{}", promoted.stdout);
    let list = stage.list().await;
    assert!(list.len() == 3 && list.iter().all(|(_, learner)| !learner), "{list:?}");
    let again = replace(&["m2", "--yes"]).await.expect_code(10);
    assert!(again.stderr.contains("takes nobody's place"), "{}", again.stderr);
}

#[tokio::test]
async fn a_learner_takes_the_place_of_a_lost_voter() {
    takes_the_place_of_a_lost_voter(&newest()).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_of_etcd_3_5_takes_the_place_of_a_lost_voter() {
    takes_the_place_of_a_lost_voter(&of_minor("3.5")).await;
}

/// The leader posts its messages to a learner that has opened no stream yet. If such a post fails after the streams are
/// open, etcd counts the learner as not connected until they are opened again (`pipeline.handle` in rafthttp).
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_connection_that_etcd_has_missed_is_reported_and_the_advised_restart_helps() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    let listener = listen_at(&learner.peer_url).await;
    let late_post = loop {
        let (mut connection, _) = listener.accept().await.unwrap();
        let mut method = [0; 4];
        if connection.read_exact(&mut method).await.is_ok() && &method == b"POST" {
            break connection;
        }
    };
    drop(listener);
    learner.start();
    let run = async |command: &str, args: &[&str]| {
        let mut command = stage.node.command(command);
        command.args(args).args(["--insecure", "--endpoints", &stage.cluster.endpoints()[0]]);
        Spawned::start(command).finish(SOON).await
    };
    let wait_for_status = async |words: &str| {
        let look = async || {
            let said = run("status", &["--output=json"]).await.stdout;
            if said.contains(words) { Ok(said) } else { Err(said) }
        };
        eventually(words, SOON, look).await
    };
    wait_for_status(&learner.client_url).await;
    drop(late_post);

    let said = wait_for_status("link-missing").await;
    assert!(said.contains("restart"), "{said}");
    let refused = run("promote", &["by-hand"]).await.expect_code(10);
    assert!(refused.stderr.contains("restart the learner's etcd"), "{}", refused.stderr);

    learner.stop().await;
    learner.start();
    eventually("the promotion", SOON, async || {
        let promoted = run("promote", &["by-hand"]).await;
        if promoted.status.success() { Ok(()) } else { Err(promoted.stderr) }
    })
    .await;
}

#[tokio::test]
async fn status_offers_the_standby_for_a_dead_voter() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    stage.joined_with(&["--standby"]).await.expect_code(0);
    stage.cluster.make_leader(0).await;
    stage.cluster.kill(2);

    let command = runner_harness::eventually("the advice", SOON, async || {
        let shown = Spawned::start(stage.node.status(&stage.cluster.endpoints())).finish(SOON).await.stdout;
        let is_down = shown.contains("member-down");
        let printed = shown.split('`').find_map(|text| text.strip_prefix("runner promote ")).map(str::to_owned);
        printed.filter(|_| is_down).ok_or(shown)
    })
    .await;
    let mut promote = stage.node.stateless("promote");
    promote.args(command.split(' ')).arg("--yes");
    Spawned::start(promote).finish(SOON).await.expect_code(0);

    assert!(stage.is_voter().await && stage.list().await.len() == 3);
}
