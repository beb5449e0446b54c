//! Tests of several joins at the same time: they queue, report that they wait, and all succeed.

use runner_harness::{
    ClusterOptions, EtcdBinary, Finished, RealMember, SOON, Spawned, Stage, Tls, assert_serves, eventually, newest, of_minor,
};
use rustix::process::Signal;

/// Whether the run waited in the queue behind another one, and said so.
fn queued(run: &Finished) -> bool {
    run.events_of("waiting").iter().any(|e| {
        e["step"] == "lock" && e["reason"].as_str().is_some_and(|r| r.contains(" is joining (run ")) && e["leftMs"].is_u64()
    })
}

#[tokio::test]
async fn two_at_once_both_become_voters() {
    for etcd in [of_minor("3.4"), newest()] {
        let stage = Stage::set(1, &etcd, Tls::On).await;
        let other = stage.another("other");
        let load = stage.cluster.load().await;
        let runs = [stage.join(), Spawned::start(other.join(&stage.cluster.endpoints()))];
        let [one, two] = runs.map(|run| run.finish(SOON));
        let (one, two) = tokio::join!(one, two);
        let (one, two) = (one.expect_code(0), two.expect_code(0));
        load.stop().await.expect_no_failure();
        let waited = [&one, &two].map(queued);
        assert_eq!(waited.iter().filter(|w| **w).count(), 1, "{waited:?}\n{}\n{}", one.stdout, two.stdout);
        let list = stage.list().await;
        assert_eq!(list.len(), 3);
        assert!(list.iter().all(|(_, learner)| !learner), "{list:?}");
        assert_serves(&stage.node).await;
        assert_serves(&other).await;
    }
}

/// How often the test tries. A very busy machine needs etcd's 5 s between the start of one member and
/// the add of the next, and then there is nothing left to wait for.
const TRIES: usize = 10;

/// Joins two members, the second one right after the first has joined. Returns whether the second run
/// said that it waits for etcd's 5 s.
async fn back_to_back(etcd: &EtcdBinary) -> bool {
    let stage = Stage::set(1, etcd, Tls::On).await;
    let other = stage.another("other");
    stage.join().finish(SOON).await.expect_code(0);
    let mut endpoints = stage.cluster.endpoints();
    endpoints.push(stage.node.client_url());
    let next = Spawned::start(other.join(&endpoints)).finish(SOON).await.expect_code(0);
    assert_serves(&other).await;
    let waits = next.events_of("waiting");
    waits.iter().any(|e| e["step"] == "add-learner" && e["reason"].as_str().is_some_and(|r| r.contains("connected for 5 s")))
}

/// That it waits no longer than necessary is tested in the simulator.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn back_to_back_the_next_add_waits_for_etcds_five_seconds() {
    // The old rule requires that every voter has been connected for 5 s, the new one that a quorum of the next size has
    // been. With two voters this is the same.
    for etcd in [of_minor("3.4"), newest()] {
        let mut tries = 1;
        while !back_to_back(&etcd).await {
            assert!(tries < TRIES, "etcd {}: none of {TRIES} runs said that it waits", etcd.version);
            tries += 1;
        }
    }
}

#[tokio::test]
async fn whoever_leaves_the_queue_leaves_no_trace_and_holds_up_nobody() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let other = stage.another("other");
    // The first join holds the lock long enough for the second one to come and go, even on a busy machine.
    let mut command = other.join(&stage.cluster.endpoints());
    command.args(["--stability", "5s"]);
    let mut first = Spawned::start(command);
    first.event("step-finished", "lock", SOON).await;
    let mut second = stage.join();
    let waiting = second.event("waiting", "lock", SOON).await;
    assert!(waiting["reason"].as_str().is_some_and(|r| r.starts_with("other is joining (run ")), "{waiting}");
    second.signal(Signal::INT);
    let left = second.finish(SOON).await.expect_code(130);
    let end = left.events().pop().expect("events");
    assert_eq!(end["message"], "interrupted; nothing was changed");
    stage.assert_no_trace();
    first.finish(SOON).await.expect_code(0);
    assert!(!stage.list().await.iter().any(|(url, _)| *url == stage.node.peer_url()));
    assert_serves(&other).await;
}

#[tokio::test]
async fn a_second_join_of_the_same_node_is_refused_while_the_first_is_at_work() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    // Each of the other commands waits a moment for the first join to end.
    let mut join = stage.command();
    join.args(["--stability", "6s"]);
    let mut first = Spawned::start(join);
    first.event("step-started", "sync", SOON).await;
    for mut command in [stage.command(), stage.node.command("resume"), stage.node.command("rollback")] {
        command.args(["--color", "never"]);
        let second = Spawned::start(command).finish(SOON).await.expect_code(2);
        assert!(second.stderr.contains("error: another runner process is working on this node"), "{}", second.stderr);
        assert!(second.stderr.contains("hint: wait for it to end"), "{}", second.stderr);
    }
    first.finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
}

/// Since 3.6, `--max-learners` lets a cluster keep a learner as a standby.
#[tokio::test]
async fn a_learner_that_is_meant_to_stay_is_no_reason_to_wait() {
    let extra = vec!["--max-learners=2".to_owned()];
    let stage = Stage::with(ClusterOptions { members: 1, binary: newest(), tls: Tls::Off, extra: extra.clone() }).await;
    let mut standby =
        RealMember::plan("standby", &stage.node.binary, &stage.cluster.scratch.join("standby"), Tls::Off, &extra);
    let mut client = stage.cluster.client_of(0).await;
    let learner = etcd_client::MemberAddOptions::new().with_is_learner();
    client.member_add([standby.peer_url.clone()], Some(learner)).await.expect("there is room");
    let mut list = stage.cluster.initial_cluster();
    list.push((standby.name.clone(), standby.peer_url.clone()));
    standby.bootstrap(&list, "existing");
    standby.start();
    eventually("the standby to publish its name", SOON, async || {
        let list = client.member_list().await.map_err(|e| e.to_string())?;
        list.members().iter().any(|member| member.name() == standby.name).then_some(()).ok_or("not there".to_owned())
    })
    .await;
    let joined = stage.joined_with(&["--etcd-arg=--max-learners=2"]).await.expect_code(0);
    assert!(stage.is_voter().await, "{joined:?}");
    assert!(stage.list().await.contains(&(standby.peer_url.clone(), true)), "the standby is still a learner");
}
