//! A running watcher follows a recovery of its cluster, and no other cluster with the same id.

use std::fs;

use etcd_client::AlarmAction;
use runner_harness::{Node, SOON, Scratch, Spawned, Tls, eventually, free_port, newest};
use rustix::process::{Pid, Signal, kill_process};

use super::clients::change_space_alarm;
use super::fence::{Off, recover_with_bump};
use super::old_members::await_gauge;
use super::survivors::{found, kill, restore, save_snapshot, write_keys};
use super::{recover, run};

/// Returns a watcher that has read the cluster, and the address of its metrics.
async fn start_watcher(nodes: &[&Node]) -> (Spawned, String) {
    let address = format!("127.0.0.1:{}", free_port());
    let endpoints = Vec::from_iter(nodes.iter().map(|node| node.client_url())).join(",");
    let mut watch = nodes[0].command("watch");
    watch.args(["--all", "--health-address", &address, "--insecure", "--endpoints", &endpoints]);
    let watcher = Spawned::start(watch);
    await_gauge(&address, "watcher_ready", 1).await;
    (watcher, address)
}

/// Checks that the watcher refuses this node's cluster in the loop with this number, and leaves its standby alone.
async fn expect_refusal(watcher: &Spawned, number: usize, node: &Node) {
    let is_refused = || {
        let log = watcher.stderr();
        let of_loop = log.split("watching for").nth(number).unwrap_or_default();
        of_loop.rsplit("cannot read the cluster").next().is_some_and(|last| last.contains("restart the watcher"))
    };
    let has_learner = async || node.client().await.member_list().await.unwrap().members().iter().any(|it| it.is_learner());
    let has_decided = async || (is_refused() || !has_learner().await).then_some(()).ok_or_else(|| watcher.stderr());
    eventually("the watcher to meet the second cluster", SOON, has_decided).await;
    assert!(has_learner().await, "{}", watcher.stderr());
}

fn send_signal(watcher: &Spawned, signal: Signal) {
    kill_process(Pid::from_raw(watcher.id().try_into().unwrap()).unwrap(), signal).unwrap();
}

async fn join_standby(scratch: &Scratch, member: &Node) -> Node {
    let standby = Node::plan(scratch, "standby", &newest(), Tls::Off);
    run(standby.join(&[member.client_url()]), &["--seed=never", "--standby"]).await.expect_code(0);
    standby
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_of_the_recovered_cluster_never_changes_the_old_one() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    kill(&c).await;
    run(a.command("remove"), &["c", "--yes"]).await.expect_code(0);
    let standby = join_standby(&scratch, &a).await;
    let old = [Off::switch(&a).await, Off::switch(&b).await, Off::switch(&standby).await];
    recover(&c, &["--yes", "--bump-revision=0"]).await.expect_code(0);

    let policy = scratch.path().join("policy.yaml");
    let want_voters = |count: usize| {
        let head = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: members}";
        fs::write(&policy, format!("{head}\nspec: {{watch: {{all: true, voters: {count}}}}}\n")).unwrap();
    };
    want_voters(3);
    let address = format!("127.0.0.1:{}", free_port());
    let mut watch = c.command("watch");
    let endpoints = [&a, &b, &c].map(Node::client_url).join(",");
    watch.args(["--health-address", &address, "--insecure", "--endpoints", &endpoints, "--policy"]).arg(&policy);
    let watcher = Spawned::start(watch);
    await_gauge(&address, "watcher_ready", 1).await;

    let recovered = Off::switch(&c).await;
    // The old pair overtakes the recovered member's term and log.
    for _ in 0..3 {
        let _pair = [old[0].boot(), old[1].boot()];
        write_keys(&a, "split", 30).await;
    }
    let booted = old.each_ref().map(Off::boot);
    write_keys(&a, "split", 1).await;
    expect_refusal(&watcher, 1, &a).await;
    await_gauge(&address, "watcher_ready", 0).await;

    // Other numbers start the watcher's loop anew.
    want_voters(5);
    expect_refusal(&watcher, 2, &a).await;
    assert!(!watcher.stderr().contains("answers again"), "{}", watcher.stderr());

    drop(booted);
    let _back = recovered.boot();
    await_gauge(&address, "watcher_ready", 1).await;
    await_gauge(&address, "voters", 1).await;
}

/// Recovers one node, lets the old members go on, and expects the watcher to refuse the recovered node when that boots again.
async fn expect_refusal_of_abandoned_recovery(is_database_full: bool) {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let (watcher, address) = start_watcher(&[&b, &c, &a]).await;
    let pair = [Off::switch(&b).await, Off::switch(&c).await];
    await_gauge(&address, "watcher_ready", 0).await;

    // The recovered node is out of the watcher's reach.
    send_signal(&watcher, Signal::STOP);
    recover_with_bump(&a, &[]).await;
    let standby = join_standby(&scratch, &a).await;
    let abandoned = [Off::switch(&a).await, Off::switch(&standby).await];

    let booted = pair.each_ref().map(Off::boot);
    if is_database_full {
        write_keys(&b, "newer", 1).await;
        change_space_alarm(&b, AlarmAction::Activate).await;
    }
    send_signal(&watcher, Signal::CONT);
    await_gauge(&address, "watcher_ready", 1).await;
    drop(booted);
    let _booted = abandoned.each_ref().map(Off::boot);
    write_keys(&a, "abandoned", 1).await;
    expect_refusal(&watcher, 1, &a).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_does_not_follow_a_recovery_that_the_old_members_have_outlived() {
    expect_refusal_of_abandoned_recovery(false).await;
}

/// A full database grants no new lease, so the recovered node still has the watcher's.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_of_a_full_database_does_not_follow_an_abandoned_recovery() {
    expect_refusal_of_abandoned_recovery(true).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_that_has_missed_a_change_does_not_follow_a_forced_copy() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let (watcher, address) = start_watcher(&[&a, &b, &c]).await;

    send_signal(&watcher, Signal::STOP);
    let d = Node::plan(&scratch, "d", &newest(), Tls::Off);
    run(d.join(&[a.client_url()]), &["--seed=never"]).await.expect_code(0);
    run(a.command("remove"), &["c", "--yes"]).await.expect_code(0);
    // A forced member drops the end of its log, which would be the removal's entry in the history.
    write_keys(&a, "later", 10).await;
    let (first, pair) = (Off::switch(&a).await, [Off::switch(&b).await, Off::switch(&d).await]);
    let forced = first.force_new_cluster();
    write_keys(&a, "forced", 1).await;
    drop(forced);
    let copy = first.boot();
    write_keys(&a, "copy", 1).await;
    let standby = join_standby(&scratch, &a).await;
    send_signal(&watcher, Signal::CONT);
    expect_refusal(&watcher, 1, &a).await;
    await_gauge(&address, "watcher_ready", 0).await;

    kill(&standby).await;
    drop(copy);
    let _booted = pair.each_ref().map(Off::boot);
    await_gauge(&address, "watcher_ready", 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_follows_each_restore_of_an_older_snapshot_but_no_empty_cluster() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let (watcher, address) = start_watcher(&[&a, &b]).await;
    let (first, _second) = (Off::switch(&a).await, Off::switch(&b).await);

    fs::remove_dir_all(a.data_dir.join("member")).unwrap();
    let empty = first.found_again();
    write_keys(&a, "/new", 50).await;
    let standby = join_standby(&scratch, &a).await;
    expect_refusal(&watcher, 1, &a).await;
    kill(&standby).await;
    drop(empty);

    for node in [&b, &a] {
        await_gauge(&address, "watcher_ready", 0).await;
        restore(node, &snapshot, &["--ignore-newer"]).await.expect_code(0);
        await_gauge(&address, "watcher_ready", 1).await;
        kill(node).await;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_does_not_take_two_removals_between_its_looks_for_a_second_cluster() {
    let scratch = Scratch::new();
    let [a, _b, _c] = found(&scratch, ["a", "b", "c"]).await;
    let (watcher, address) = start_watcher(&[&a]).await;

    send_signal(&watcher, Signal::STOP);
    for name in ["c", "b"] {
        run(a.command("remove"), &[name, "--yes"]).await.expect_code(0);
    }
    send_signal(&watcher, Signal::CONT);

    await_gauge(&address, "voters", 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_follows_a_replacement_of_the_only_voter() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let b = Node::plan(&scratch, "b", &newest(), Tls::Off);
    let (watcher, address) = start_watcher(&[&a, &b]).await;
    // After a change, the watcher looks often enough to see the moment in which both members vote.
    let passing = join_standby(&scratch, &a).await;
    await_gauge(&address, "voters", 2).await;
    run(passing.command("leave"), &["--yes"]).await.expect_code(0);
    await_gauge(&address, "voters", 1).await;

    run(b.joining("replace", &[a.client_url()]), &["a", "--yes", "--seed=never"]).await.expect_code(0);
    let standby = Node::plan(&scratch, "c", &newest(), Tls::Off);
    run(standby.join(&[b.client_url()]), &["--seed=never", "--standby"]).await.expect_code(0);
    let has_two_voters = async || {
        let list = b.client().await.member_list().await.unwrap();
        (list.members().iter().filter(|member| !member.is_learner()).count() == 2)
            .then_some(())
            .ok_or_else(|| watcher.stderr())
    };
    eventually("the watcher to promote the standby", SOON, has_two_voters).await;
}
