//! A running watcher follows a recovery of its cluster, and changes nothing in a cluster with the same id and a lower revision.

use std::fs;

use runner_harness::{Node, SOON, Scratch, Spawned, Tls, eventually, free_port, newest};
use rustix::process::{Pid, Signal, kill_process};

use super::fence::{Off, recover_with_bump};
use super::old_members::await_gauge;
use super::run;
use super::survivors::{found, kill, restore, save_snapshot, write_keys};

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

/// Checks that the watcher reports the lower revision of this node's cluster, and leaves its standby alone.
async fn expect_refusal(watcher: &Spawned, node: &Node) {
    let is_refused = || watcher.stderr().contains("restart the watcher");
    let has_decided = async || (is_refused() || !has_learner(node).await).then_some(()).ok_or_else(|| watcher.stderr());
    eventually("the watcher to meet the second cluster", SOON, has_decided).await;
    assert!(has_learner(node).await, "{}", watcher.stderr());
}

async fn has_learner(node: &Node) -> bool {
    node.client().await.member_list().await.unwrap().members().iter().any(|member| member.is_learner())
}

fn send_signal(watcher: &Spawned, signal: Signal) {
    kill_process(Pid::from_raw(watcher.id().try_into().unwrap()).unwrap(), signal).unwrap();
}

async fn join_standby(scratch: &Scratch, member: &Node) -> Node {
    let standby = Node::plan(scratch, "standby", &newest(), Tls::Off);
    run(standby.join(&[member.client_url()]), &["--standby"]).await.expect_code(0);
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
    recover_with_bump(&c, &[]).await;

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
    let booted = old.each_ref().map(Off::boot);
    write_keys(&a, "split", 1).await;
    expect_refusal(&watcher, &a).await;
    await_gauge(&address, "watcher_ready", 0).await;

    // The watcher remembers the revision under other settings, too.
    want_voters(5);
    await_gauge(&address, "wanted_voters", 5).await;
    // A watcher promotes a standby within about a second.
    tokio::time::sleep(std::time::Duration::from_secs(5)).await;
    expect_refusal(&watcher, &a).await;
    assert!(!watcher.stderr().contains("answers again"), "{}", watcher.stderr());

    drop(booted);
    let _back = recovered.boot();
    await_gauge(&address, "watcher_ready", 1).await;
    await_gauge(&address, "voters", 1).await;
}

/// `kubeadm reset` removes its member with the same call.
#[tokio::test]
async fn a_watcher_reports_a_quorum_after_another_tool_has_removed_one_of_two_voters() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let (_watcher, address) = start_watcher(&[&a, &b]).await;
    await_gauge(&address, "voters", 2).await;
    let id = b.client().await.status().await.unwrap().header().unwrap().member_id();

    eventually("the removal", SOON, async || a.client().await.member_remove(id).await).await;

    await_gauge(&address, "voters", 1).await;
    await_gauge(&address, "has_quorum", 1).await;
    await_gauge(&address, "watcher_ready", 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_follows_each_restore_of_an_older_snapshot_but_no_empty_cluster() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    write_keys(&a, "/later", 50).await;
    let (watcher, address) = start_watcher(&[&a, &b]).await;
    let (first, _second) = (Off::switch(&a).await, Off::switch(&b).await);

    fs::remove_dir_all(a.data_dir.join("member")).unwrap();
    let empty = first.found_again();
    write_keys(&a, "/new", 5).await;
    let standby = join_standby(&scratch, &a).await;
    expect_refusal(&watcher, &a).await;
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

    run(b.joining("replace", &[a.client_url()]), &["a", "--yes"]).await.expect_code(0);
    let standby = Node::plan(&scratch, "c", &newest(), Tls::Off);
    run(standby.join(&[b.client_url()]), &["--standby"]).await.expect_code(0);
    let has_two_voters = async || {
        let list = b.client().await.member_list().await.unwrap();
        (list.members().iter().filter(|member| !member.is_learner()).count() == 2)
            .then_some(())
            .ok_or_else(|| watcher.stderr())
    };
    eventually("the watcher to promote the standby", SOON, has_two_voters).await;
}
