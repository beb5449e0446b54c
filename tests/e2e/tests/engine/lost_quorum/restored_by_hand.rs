//! What `start` and `status` make of data that the operator has restored with etcdutl.

use std::fs;
use std::process::Command;

use runner_core::cluster::Cluster as _;
use runner_core::code::Code;
use runner_etcd::EtcdCluster;
use runner_harness::running::{end, running_on};
use runner_harness::{
    EtcdBinary, Node, SOON, Scratch, Spawned, Tls, etcd_versions, eventually, find_etcdutl, free_port, newest,
};
use rustix::process::{Pid, Signal, kill_process};

use super::fence::Off;
use super::old_members::await_gauge;
use super::run;
use super::survivors::{found, found_with, kill, save_snapshot, wait_for_advice, write_keys};

/// Replaces the stopped member's data by a cluster of this node alone, with etcdutl.
pub(super) async fn restore_by_hand(node: &Node, snapshot: &str) {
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

#[tokio::test]
async fn backups_and_the_watcher_go_on_after_a_restore_that_runner_has_not_started() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let off = Off::switch(&a).await;
    restore_by_hand(&a, &snapshot).await;
    let booted = off.boot();
    write_keys(&a, "restored", 1).await;

    run(a.command("status"), &["--check"]).await.expect_code(0);
    run(a.command("snapshot"), &["--require-quorum", scratch.join("next.db").to_str().unwrap()]).await.expect_code(0);
    let (address, mut watch) = (format!("127.0.0.1:{}", free_port()), a.command("watch"));
    watch.args(["--all", "--health-address", &address]);
    let _watcher = Spawned::start(watch);
    await_gauge(&address, "has_quorum", 1).await;

    // A command that changes this node still compares the data with the journal.
    drop(booted);
    run(a.command("start"), &[]).await.expect_refusal(Code::DataOfAnotherMember);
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
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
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
async fn the_start_of_a_restore_names_a_journal_that_it_cannot_read() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let damaged = a.state_dir.join("a/left-journal-0");
    fs::write(&damaged, "damaged\n").unwrap();
    let path = damaged.to_str().unwrap();
    kill(&a).await;
    restore_by_hand(&a, &snapshot).await;
    let started = run(a.command("start"), &["--restored"]).await.expect_code(0);
    assert_eq!(started.stderr.matches(path).count(), 1, "{started:?}");

    // The damaged journal hides no other one.
    kill(&a).await;
    restore_by_hand(&a, &snapshot).await;
    run(a.command("start"), &["--restored"]).await.expect_refusal(Code::RestoreRepeatsIds);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_boot_does_not_get_a_restore_with_repeated_ids_accepted() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let absent = Node::plan(&scratch, "absent", &newest(), Tls::Off);
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let flags = ["--restored", "--start-timeout=1s"];
    kill(&a).await;
    restore_among(&a, &[&a, &absent], &snapshot, "etcd-cluster").await;
    run(a.command("start"), &flags).await.expect_code(0);

    let off = Off::switch(&a).await;
    restore_among(&a, &[&a, &absent], &snapshot, "etcd-cluster").await;
    let booted = off.boot();
    let warned = run(a.command("start"), &flags).await.expect_code(0);
    drop(booted);
    run(a.command("start"), &flags).await.expect_refusal(Code::RestoreRepeatsIds);
    assert!(warned.stderr.contains("restore-repeats-ids"), "{warned:?}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn nodes_that_were_each_restored_alone_are_two_clusters() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let off = Off::switch(&b).await;
    kill(&a).await;
    for node in [&a, &b] {
        restore_by_hand(node, &snapshot).await;
    }
    run(a.command("start"), &["--restored"]).await.expect_code(0);
    let _booted = off.boot();
    wait_for_advice(&a, "[second-cluster]").await;

    run(a.command("start"), &["--restored", "--ignore-member=b"]).await.expect_code(0);
    run(a.command("status"), &["--check"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_node_that_a_repeated_restore_has_left_out_does_not_start() {
    leave_out_of_repeated_restore(&newest()).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_node_that_was_left_out_does_not_start_if_its_database_lacks_client_urls() {
    leave_out_of_repeated_restore(&etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap()).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_repeated_restore_does_not_start_beside_a_node_that_it_has_left_out() {
    let scratch = Scratch::new();
    let [a, _b, c] = repeat_restore_on_two(&scratch, &newest()).await;
    run(c.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    wait_for_list(&c, 3).await;
    run(a.command("start"), &["--restored"]).await.expect_refusal(Code::RestoreRepeatsIds);

    // The restore is accepted while the third node is silent, and that node returns before the first election.
    kill(&c).await;
    run(a.command("start"), &["--restored", "--start-timeout=1s"]).await.expect_code(0);
    kill(&a).await;
    run(c.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    wait_for_list(&c, 3).await;
    run(a.command("start"), &[]).await.expect_refusal(Code::RestoreRepeatsIds);
    assert_eq!(running_on(&a.data_dir).len(), 0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_node_that_was_left_out_does_not_start_after_a_founder_was_removed() {
    let scratch = Scratch::new();
    let [a, b, c, d] = found(&scratch, ["a", "b", "c", "d"]).await;
    let all = [&a, &b, &c, &d];
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let off = [Off::switch(&a).await, Off::switch(&b).await, Off::switch(&d).await];
    kill(&c).await;
    let remove_founder = async || {
        let mut client = a.client().await;
        let list = client.member_list().await.map_err(|error| error.to_string())?;
        let Some(founder) = list.members().iter().find(|member| member.name() == "d") else { return Ok(()) };
        client.member_remove(founder.id()).await.map(drop).map_err(|error| error.to_string())
    };

    for node in all {
        restore_among(node, &all, &snapshot, "etcd-cluster").await;
    }
    let booted = off.each_ref().map(Off::boot);
    run(c.command("start"), &["--restored"]).await.expect_code(0);
    eventually("the first removal", SOON, &remove_founder).await;
    // The write makes sure that this member has applied the removal.
    let write = async || c.client().await.put("earlier", "", None).await.map_err(|error| error.to_string());
    eventually("a write", SOON, write).await;
    end(&c.data_dir, Signal::TERM).await.unwrap();
    drop(booted);

    for node in [&a, &b, &d] {
        restore_among(node, &all, &snapshot, "etcd-cluster").await;
    }
    let _booted = off.each_ref().map(Off::boot);
    wait_for_list(&a, 3).await;
    eventually("the second removal", SOON, &remove_founder).await;
    wait_for_list(&b, 2).await;
    run(c.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert_eq!(running_on(&c.data_dir).len(), 0);
}

/// Waits until the peer port lists this many members with client URLs. A start without a quorum may return before that.
async fn wait_for_list(node: &Node, published: usize) {
    let ask = async || {
        let list =
            EtcdCluster::new(None).unwrap().peer_members(&node.peer_url()).await.map_err(|error| error.to_string())?;
        let count = list.members.iter().filter(|member| !member.client_urls.is_empty()).count();
        if count == published { Ok(()) } else { Err(format!("{list:?}")) }
    };
    eventually("the peer port's list", SOON, ask).await;
}

/// Returns three stopped nodes with the same ids. The third one has the data of an earlier restore.
async fn repeat_restore_on_two(scratch: &Scratch, etcd: &EtcdBinary) -> [Node; 3] {
    let [a, b, c] = found_with(scratch, etcd, ["a", "b", "c"]).await;
    let all = [&a, &b, &c];
    let snapshot = save_snapshot(scratch, &a, "snapshot.db").await;
    let off = [Off::switch(&a).await, Off::switch(&b).await];
    kill(&c).await;
    for node in all {
        restore_among(node, &all, &snapshot, "etcd-cluster").await;
    }
    // Only the third node's journal learns the ids.
    let booted = off.each_ref().map(Off::boot);
    run(c.command("start"), &["--restored"]).await.expect_code(0);
    for node in all {
        write_keys(node, "earlier", 1).await;
    }
    end(&c.data_dir, Signal::TERM).await.unwrap();
    drop(booted);

    for node in [&a, &b] {
        restore_among(node, &all, &snapshot, "etcd-cluster").await;
    }
    [a, b, c]
}

async fn leave_out_of_repeated_restore(etcd: &EtcdBinary) {
    let scratch = Scratch::new();
    let [a, b, c] = repeat_restore_on_two(&scratch, etcd).await;
    run(a.command("start"), &["--restored", "--start-timeout=1s"]).await.expect_code(0);
    wait_for_list(&a, 0).await;
    run(c.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    run(b.command("start"), &["--restored"]).await.expect_code(0);
    for flags in [&[][..], &["--restored"]] {
        let refused = run(c.command("start"), flags).await.expect_refusal(Code::OtherClusterRuns);
        // No hint may lead to a restore over this data.
        assert!(!refused.stderr.contains("--initial-cluster-token"), "{refused:?}");
    }
    kill(&b).await;
    let refused = run(c.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert!(refused.suggests("start --ignore-member"), "{refused:?}");
    assert_eq!(running_on(&c.data_dir).len(), 0);
}

/// etcd 3.6 reads the members from a database in which early versions of 3.5 have stored no client URLs.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_member_that_lacks_the_client_urls_of_the_others_is_no_restore() {
    let scratch = Scratch::new();
    let etcd = EtcdBinary { version: "3.5.16".to_owned(), path: scratch.join("etcd") };
    let install = |version| {
        let source = etcd_versions().into_iter().find(|etcd| etcd.version.starts_with(version)).unwrap();
        fs::copy(source.path, scratch.join("next")).and_then(|_| fs::rename(scratch.join("next"), &etcd.path)).unwrap();
    };
    install("3.5.16");
    let [a, b, c] = ["a", "b", "c"].map(|name| Node::plan(&scratch, name, &etcd, Tls::Off));
    let early_snapshots = "--etcd-arg=--snapshot-count=10";
    run(a.init(), &[early_snapshots]).await.expect_code(0);
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &[early_snapshots]).await.expect_code(0);
    }

    install("3.6.");
    for node in [&a, &b, &c] {
        // A member reads its log again from its last snapshot, so the URLs must be older than that.
        write_keys(node, "filler", 25).await;
        kill(node).await;
        run(node.command("start"), &[]).await.expect_code(0);
        let list = node.client().await.member_list().await.unwrap();
        assert!(list.members().iter().any(|member| member.client_urls().is_empty()), "{list:?}");
        let status = run(node.status(&[node.client_url()]), &[]).await;
        assert!(status.stdout.contains(&node.client_url()) && !status.stdout.contains("second-cluster"), "{status:?}");
    }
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
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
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
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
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
