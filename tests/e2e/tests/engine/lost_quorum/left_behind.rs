//! After a restore on a new node, another cluster answers at the addresses that were left behind.

use runner_core::code::Code;
use runner_harness::{Node, Scratch, Tls, etcd_versions, free_port, newest};

use super::survivors::{found, kill, restore, save_snapshot, write_keys};
use super::{find_ignorable_name, recover, run};
use crate::printed_commands::paste;

/// The database of this etcd has no name for a member that has joined.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_recovered_survivor_without_a_name_is_not_taken_for_a_stranger() {
    let scratch = Scratch::new();
    let etcd = etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap();
    let [a, b, new] = ["a", "b", "new"].map(|name| Node::plan(&scratch, name, &etcd, Tls::Off));
    for command in [a.init(), new.init(), b.join(&[a.client_url()])] {
        run(command, &[]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;
    kill(&b).await;
    restore(&new, &snapshot, &[]).await.expect_code(0);
    kill(&new).await;
    recover(&b, &["--yes"]).await.expect_code(0);

    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert!(!refusal.suggests("start --ignore-member"), "{refusal:?}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_start_asks_old_members_that_only_the_endpoints_named() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let [b, c] = ["b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    for node in [&b, &c] {
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
    }
    for node in [&a, &b, &c] {
        kill(node).await;
    }
    restore(&new, &snapshot, &["--endpoints", &b.client_url()]).await.expect_code(0);
    kill(&new).await;
    for node in [&b, &c] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    write_keys(&b, "back", 1).await;

    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OldClusterRuns).stderr;
    assert!(refusal.contains(&b.client_url()), "{refusal}");
    run(new.command("start"), &["--ignore-member=b"]).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_cluster_with_unreachable_peer_ports_prevents_a_start() {
    let scratch = Scratch::new();
    let [old] = found(&scratch, ["old"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let mut client = old.client().await;
    let id = client.member_list().await.unwrap().members()[0].id();
    client.member_update(id, [format!("http://127.0.0.1:{}", free_port())]).await.unwrap();
    let snapshot = save_snapshot(&scratch, &old, "snapshot.db").await;
    kill(&old).await;
    restore(&new, &snapshot, &[]).await.expect_code(0);
    kill(&new).await;
    run(old.command("start"), &[]).await.expect_code(0);

    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OldClusterRuns).stderr;
    assert!(refusal.contains(&old.client_url()), "{refusal}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_cluster_with_only_new_ids_is_not_passed_over() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let b = Node::plan(&scratch, "b", &newest(), Tls::Off);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    run(a.command("leave"), &["--yes"]).await.expect_code(0);
    kill(&b).await;
    restore(&new, &snapshot, &["--endpoints", &b.client_url()]).await.expect_code(0);
    let later = Node::plan(&scratch, "later", &newest(), Tls::Off);
    run(later.join(&[new.client_url()]), &[]).await.expect_code(0);
    run(b.command("start"), &[]).await.expect_code(0);

    let status = run(new.command("status"), &[]).await.stdout;
    assert!(status.contains(&format!("another cluster works at {}", b.client_url())), "{status}");

    kill(&new).await;
    let refusal = run(new.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns);
    assert!(refusal.suggests("start --ignore-member"), "{refusal:?}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_hints_lead_past_two_unrelated_clusters() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let [new] = found(&scratch, ["new"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    for node in [&b, &c] {
        run(node.command("leave"), &["--yes"]).await.expect_code(0);
        run(node.init(), &[]).await.expect_code(0);
    }
    kill(&a).await;
    restore(&new, &snapshot, &["--ignore-member=b", "--ignore-member=c"]).await.expect_code(0);
    kill(&new).await;

    let mut said = run(new.command("start"), &[]).await.expect_refusal(Code::OtherClusterRuns).stderr;
    for code in [10, 0] {
        let name = find_ignorable_name(&said);
        said = paste(&said.replace("NAME", name), "runner start").await.expect_code(code).stderr;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn leave_says_that_this_node_is_the_successor() {
    let scratch = Scratch::new();
    // A snapshot of this etcd has no client URLs, so the two clusters have no address in common.
    let etcd = etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap();
    let [first, old, new] = ["first", "old", "new"].map(|name| Node::plan(&scratch, name, &etcd, Tls::Off));
    for node in [&first, &old, &new] {
        run(node.init(), &[]).await.expect_code(0);
    }
    let snapshot = save_snapshot(&scratch, &first, "first.db").await;
    kill(&first).await;
    restore(&old, &snapshot, &[]).await.expect_code(0);
    let snapshot = save_snapshot(&scratch, &old, "second.db").await;
    kill(&old).await;
    restore(&new, &snapshot, &[]).await.expect_code(0);
    run(old.command("start"), &[]).await.expect_code(0);

    let flags = ["--after-recovery", "--yes", "--endpoints", &old.client_url()];
    run(new.command("leave"), &flags).await.expect_refusal(Code::ClusterIsAncestor);
}
