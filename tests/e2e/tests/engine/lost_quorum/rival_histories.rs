//! Two nodes have gone on from the same data, and neither history is dropped without a word.

use std::fs;
use std::process::Command;

use runner_core::refusal::Code;
use runner_harness::running::{end, running_on};
use runner_harness::{Node, SOON, Scratch, Tls, eventually, find_etcdutl, newest};
use rustix::process::{Pid, Signal, kill_process};

use super::fence::Off;
use super::survivors::{found, kill, restore, save_snapshot, wait_for_advice, write_keys};
use super::{expect_writes_kept, recover, run};

/// Returns a recovered node, and an old one that has acknowledged a write which the first lacks.
async fn recover_behind(scratch: &Scratch, flag: &str) -> [Node; 2] {
    let [a, b, c] = found(scratch, ["a", "b", "c"]).await;
    end(&a.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "acknowledged", 1).await;
    kill(&b).await;
    kill(&c).await;
    recover(&a, &["--yes", flag]).await.expect_code(0);
    [a, b]
}

/// Replaces the stopped member's data by a cluster of this node alone, with etcdutl.
async fn restore_by_hand(node: &Node, snapshot: &str) {
    restore_among(node, &[node], snapshot, "etcd-cluster").await;
}

async fn restore_among(node: &Node, nodes: &[&Node], snapshot: &str, token: &str) {
    if node.data_dir.exists() {
        fs::remove_dir_all(&node.data_dir).unwrap();
    }
    let mut etcdutl = Command::new(find_etcdutl());
    etcdutl.args(["snapshot", "restore", snapshot, "--name", &node.name, "--data-dir"]).arg(&node.data_dir);
    let cluster = Vec::from_iter(nodes.iter().map(|node| format!("{}={}", node.name, node.peer_url()))).join(",");
    etcdutl.args(["--initial-cluster", &cluster, "--initial-cluster-token", token]);
    run(etcdutl, &["--initial-advertise-peer-urls", &node.peer_url()]).await.expect_code(0);
}

#[tokio::test]
async fn a_member_that_was_restored_by_hand_does_not_start_beside_its_cluster() {
    let scratch = Scratch::new();
    let [a, b, _c] = found(&scratch, ["a", "b", "c"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    // The founder's journal names no other member.
    for node in [&b, &a] {
        let kept = node.data_dir.with_file_name("kept");
        end(&node.data_dir, Signal::TERM).await.unwrap();
        fs::rename(&node.data_dir, &kept).unwrap();
        restore_by_hand(node, &snapshot).await;
        run(node.command("start"), &["--restored"]).await.expect_refusal(Code::ClusterHasQuorum);

        fs::remove_dir_all(&node.data_dir).and_then(|()| fs::rename(&kept, &node.data_dir)).unwrap();
        run(node.command("start"), &[]).await.expect_code(0);
    }
}

/// Stops all nodes, and restores the first one alone. Leaves that node stopped, too.
async fn go_back_by_hand(scratch: &Scratch, nodes: &[&Node]) {
    let first = nodes[0];
    let snapshot = save_snapshot(scratch, first, &format!("of-{}.db", nodes.len())).await;
    for node in nodes {
        kill(node).await;
    }
    restore_by_hand(first, &snapshot).await;
    run(first.command("start"), &["--restored"]).await.expect_code(0);
    kill(first).await;
}

#[tokio::test]
async fn every_later_start_of_a_restored_member_asks_the_earlier_cluster() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    go_back_by_hand(&scratch, &[&a, &b, &c]).await;

    // One old member is no cluster.
    run(b.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    run(a.command("start"), &[]).await.expect_code(0);
    kill(&a).await;

    run(c.command("start"), &[]).await.expect_code(0);
    for command in [a.command("start"), a.init()] {
        run(command, &[]).await.expect_refusal(Code::OtherClusterRuns);
    }
    assert_eq!(running_on(&a.data_dir).len(), 0);
    let advice = wait_for_advice(&a, "[second-cluster]").await;
    assert!(advice.contains(&format!("leave --after-recovery --endpoints={}", a.client_url())), "{advice}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_stopped_member_counts_for_the_cluster_whose_data_it_has() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    go_back_by_hand(&scratch, &[&a, &b, &c]).await;
    run(a.command("start"), &[]).await.expect_code(0);
    for name in ["d", "e"] {
        let node = Node::plan(&scratch, name, &newest(), Tls::Off);
        run(node.join(&[a.client_url()]), &["--seed=never"]).await.expect_code(0);
    }
    kill(&a).await;
    run(b.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    run(c.command("start"), &[]).await.expect_code(0);

    let advice = wait_for_advice(&a, "[second-cluster]").await;
    assert!(advice.contains("a, d, e") && !advice.contains("a, b, c"), "{advice}");
}

#[tokio::test]
async fn a_restore_that_repeats_the_ids_is_never_started() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    // The second round repeats the ids of the restore before the last.
    for token in ["etcd-cluster", "another"] {
        kill(&a).await;
        restore_among(&a, &[&a], &snapshot, token).await;
        run(a.command("start"), &["--restored"]).await.expect_code(0);
        let kept = a.data_dir.with_file_name("kept");
        kill(&a).await;
        fs::rename(&a.data_dir, &kept).unwrap();

        restore_by_hand(&a, &snapshot).await;
        run(a.command("start"), &["--restored"]).await.expect_refusal(Code::RestoreRepeatsIds);
        run(a.command("start"), &[]).await.expect_refusal(Code::RestoreRepeatsIds);
        assert!(!run(a.init(), &[]).await.status.success());
        assert_eq!(running_on(&a.data_dir).len(), 0);

        fs::remove_dir_all(&a.data_dir).and_then(|()| fs::rename(&kept, &a.data_dir)).unwrap();
        run(a.command("start"), &[]).await.expect_code(0);
    }

    // A copy over the old data keeps whatever runner has noted there.
    kill(&a).await;
    let mut aside = a.clone();
    aside.data_dir.set_file_name("aside");
    restore_among(&aside, &[&a], &snapshot, "another").await;
    let mut copy = Command::new("cp");
    copy.arg("-a").arg(aside.data_dir.join("member")).arg(&a.data_dir);
    run(copy, &[]).await.expect_code(0);
    run(a.command("start"), &["--restored"]).await.expect_refusal(Code::RestoreRepeatsIds);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_restore_of_several_voters_survives_a_reboot_and_is_seen_beside_the_old_cluster() {
    let scratch = Scratch::new();
    let [a, b, c, d, e] = found(&scratch, ["a", "b", "c", "d", "e"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    for node in [&a, &b, &c, &d, &e] {
        kill(node).await;
    }
    for node in [&a, &b] {
        restore_among(node, &[&a, &b], &snapshot, "etcd-cluster").await;
    }
    // Without a quorum, the log stays as etcdutl has written it.
    run(a.command("start"), &["--restored", "--start-timeout=1s"]).await.expect_code(0);
    kill(&a).await;
    run(a.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    run(b.command("start"), &["--restored"]).await.expect_code(0);
    write_keys(&a, "restored", 1).await;
    kill(&a).await;
    kill(&b).await;

    restore_among(&b, &[&a, &b], &snapshot, "etcd-cluster").await;
    run(b.command("start"), &["--restored"]).await.expect_refusal(Code::RestoreRepeatsIds);

    for node in [&c, &d, &e] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    wait_for_advice(&a, "[second-cluster]").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_booted_restore_that_repeats_the_ids_does_not_start_beside_one_old_member() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    go_back_by_hand(&scratch, &[&a]).await;
    run(a.command("start"), &[]).await.expect_code(0);
    let [b, c] = ["b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &["--seed=never"]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&b).await;
    kill(&c).await;
    let off = Off::switch(&a).await;
    restore_by_hand(&a, &snapshot).await;
    let _booted = off.boot();
    run(a.command("start"), &["--restored"]).await.expect_code(0);
    kill(&a).await;

    for node in [&b, &c] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
        run(a.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_node_can_go_to_an_unrelated_cluster_after_a_restore() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    go_back_by_hand(&scratch, &[&a, &b]).await;
    fs::remove_dir_all(&b.data_dir).and_then(|()| fs::remove_dir_all(&b.state_dir)).unwrap();
    run(b.init(), &[]).await.expect_code(0);

    let refused = run(a.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert!(refused.suggests("start --ignore-member"), "{refused:?}");
    run(a.command("start"), &["--restored", "--ignore-member=b"]).await.expect_code(0);
    kill(&a).await;
    run(a.command("start"), &[]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn start_says_when_it_cannot_rule_out_a_recovered_cluster() {
    let scratch = Scratch::new();
    let [a, b, c] = ["a", "b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    // This is etcd's default token, which kubeadm's clusters have.
    run(a.init(), &["--etcd-arg=--initial-cluster-token=etcd-cluster"]).await.expect_code(0);
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &["--seed=never"]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    for node in [&c, &b] {
        end(&node.data_dir, Signal::TERM).await.unwrap();
    }
    let off = Off::switch(&a).await;
    // etcdutl alone leaves no record of the recovery in the cluster, and gives the founder's ids again.
    restore_by_hand(&a, &snapshot).await;
    let _booted = off.boot();
    run(a.command("start"), &["--restored"]).await.expect_code(0);

    run(b.command("start"), &[]).await.expect_refusal(Code::ClusterWithoutMember);

    let etcd = Pid::from_raw(running_on(&a.data_dir)[0].0.try_into().unwrap()).unwrap();
    kill_process(etcd, Signal::STOP).unwrap();
    let started = run(b.command("start"), &["--start-timeout=1s"]).await;
    assert!(started.stderr.contains("not checked whether the node of a runs another cluster"), "{}", started.stderr);

    kill(&a).await;
    end(&b.data_dir, Signal::TERM).await.unwrap();
    fs::write(b.data_dir.join("member/snap/db"), vec![1; 65_536]).unwrap();
    let started = run(b.command("start"), &["--start-timeout=1s"]).await;
    assert!(started.stderr.contains("not checked whether the cluster was recovered without b"), "{}", started.stderr);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_plain_leave_keeps_a_write_that_only_the_log_has() {
    let scratch = Scratch::new();
    let [_a, b] = recover_behind(&scratch, "--bump-revision=0").await;
    expect_writes_kept(run(b.command("leave"), &[]).await);
    run(b.command("leave"), &["--ignore-newer"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_bumped_snapshot_hides_no_write_and_two_recovered_clusters_are_seen() {
    let scratch = Scratch::new();
    let [a, b] = recover_behind(&scratch, &format!("--etcdutl={}", find_etcdutl().display())).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;

    restore(&b, &snapshot, &[]).await.expect_refusal(Code::SnapshotLacksWrites);
    restore(&b, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    run(a.command("start"), &[]).await.expect_refusal(Code::RecoveredWithoutMember);
    run(a.command("start"), &["--ignore-member=b"]).await.expect_code(0);
    for node in [&a, &b] {
        eventually("the second cluster", SOON, async || {
            let shown = run(node.command("status"), &["--output=json"]).await.stdout;
            if shown.contains("second-cluster") { Ok(()) } else { Err(shown) }
        })
        .await;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn another_clusters_snapshot_with_a_higher_revision_needs_a_flag() {
    let scratch = Scratch::new();
    let ([own], [other]) = (found(&scratch, ["own"]).await, found(&scratch, ["other"]).await);
    write_keys(&own, "own", 1).await;
    write_keys(&other, "other", 10).await;
    let snapshot = save_snapshot(&scratch, &other, "snapshot.db").await;
    kill(&other).await;
    restore(&own, &snapshot, &[]).await.expect_refusal(Code::NewerDataElsewhere);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_survivor_that_has_missed_a_join_hides_no_write_of_the_late_member() {
    let scratch = Scratch::new();
    let [a, b, c, stale] = found(&scratch, ["a", "b", "c", "stale"]).await;
    write_keys(&stale, "before", 1).await;
    end(&stale.data_dir, Signal::TERM).await.unwrap();
    let late = Node::plan(&scratch, "late", &newest(), Tls::Off);
    run(late.join(&[a.client_url()]), &["--seed=never"]).await.expect_code(0);
    write_keys(&late, "after", 1).await;
    for node in [&late, &a, &b, &c] {
        end(&node.data_dir, Signal::TERM).await.unwrap();
    }

    for node in [&stale, &late] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
        let advice = wait_for_advice(&late, "only if they are gone for good").await;
        assert!(advice.contains("The data of late, stale cannot be compared"), "{advice}");
    }

    // The recovery's record does not name the late member, and the new revision overtakes that member's.
    kill(&late).await;
    recover(&stale, &["--yes", "--bump-revision=0"]).await.expect_code(0);
    write_keys(&stale, "recovered", 20).await;
    assert!(expect_writes_kept(run(late.command("leave"), &[]).await).suggests("leave --give-up-recovery"));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn status_counts_the_data_of_this_nodes_stopped_member() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    end(&c.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "acknowledged", 1).await;
    kill(&a).await;
    kill(&b).await;
    run(c.command("start"), &["--start-timeout=1s"]).await.expect_code(0);

    let advice = wait_for_advice(&b, "only if they are gone for good").await;
    assert!(advice.contains("The data of b, c cannot be compared"), "{advice}");
}
