//! No command starts a member beside another cluster that has gone on from the same nodes.

use std::fs;

use runner_core::code::Code;
use runner_harness::running::{end, running_on};
use runner_harness::{Node, Scratch, Tls, etcd_versions, find_etcdutl, newest};
use rustix::process::Signal;

use super::fence::Off;
use super::survivors::{found, kill, recover_without_fence, restore, save_snapshot, wait_for_advice, write_keys};
use super::{expect_writes_kept, find_printed, recover, run};

async fn stop(node: &Node) {
    end(&node.data_dir, Signal::TERM).await.unwrap();
}

async fn recover_with_new_ids(node: &Node) {
    recover(node, &["--yes", &format!("--etcdutl={}", find_etcdutl().display())]).await.expect_code(0);
}

async fn require_login(node: &Node) {
    let mut auth = node.client().await.auth_client();
    auth.user_add("root", "secret", None).await.unwrap();
    auth.user_grant_role("root", "root").await.unwrap();
    auth.auth_enable().await.unwrap();
}

async fn assert_not_started(node: &Node, code: Code) {
    let refused = run(node.command("start"), &["--start-timeout=1s"]).await.expect_refusal(code);
    assert!(!refused.suggests("start --ignore-member"), "{refused:?}");
    assert_eq!(running_on(&node.data_dir), []);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_database_without_client_urls_hides_no_recovery() {
    let scratch = Scratch::new();
    let etcd = etcd_versions().into_iter().find(|etcd| etcd.version.starts_with("3.5")).unwrap();
    let a = Node::plan(&scratch, "a", &etcd, Tls::On);
    run(a.init(), &[]).await.expect_code(0);
    let b = Node::plan(&scratch, "b", &etcd, Tls::On).with_ca_of(&a.pki_dir);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    stop(&a).await;
    recover_with_new_ids(&b).await;

    assert_not_started(&a, Code::RecoveredWithoutMember).await;
    recover(&a, &["--yes"]).await.expect_refusal(Code::OtherClusterHasQuorum);

    // Nothing can stop a second recovery while the first cluster is down.
    stop(&b).await;
    recover_with_new_ids(&a).await;
    run(b.command("start"), &["--ignore-member=a"]).await.expect_code(0);
    wait_for_advice(&a, "[second-cluster]").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_old_cluster_is_reported_although_it_no_longer_lists_the_recovered_node() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    stop(&c).await;
    run(a.command("remove"), &["c", "--yes"]).await.expect_code(0);
    stop(&a).await;
    stop(&b).await;
    recover_without_fence(&c).await;
    for old in [&a, &b] {
        run(old.command("start"), &["--start-timeout=1s", "--ignore-member=c"]).await.expect_code(0);
    }

    wait_for_advice(&c, "[second-cluster]").await;
    run(c.command("status"), &["--check"]).await.expect_code(5);

    // The record of one side is proof enough.
    let foreign_key = "/runner.dev/recoveries/foreign";
    a.client().await.put(foreign_key, "", None).await.unwrap();
    wait_for_advice(&c, "[second-cluster]").await;

    c.client().await.put(foreign_key, "", None).await.unwrap();
    let advice = wait_for_advice(&c, "another cluster answers at").await;
    assert!(advice.contains(foreign_key) && advice.matches("[origin-unknown]").count() == 1, "{advice}");
    run(c.command("status"), &["--check"]).await.expect_code(4);

    c.client().await.delete(foreign_key, None).await.unwrap();
    require_login(&a).await;
    let status = run(c.command("status"), &["--check"]).await.expect_code(5);
    assert!((status.stdout + &status.stderr).contains("[origin-unknown]"));
}

#[tokio::test]
async fn a_recovered_cluster_is_seen_without_its_quorum_and_without_a_journal() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    stop(&a).await;
    recover_with_new_ids(&b).await;
    let c = Node::plan(&scratch, "c", &newest(), Tls::Off);
    run(c.join(&[b.client_url()]), &[]).await.expect_code(0);
    kill(&c).await;

    assert_not_started(&a, Code::OtherClusterRuns).await;
    fs::remove_dir_all(&a.state_dir).unwrap();
    run(a.init(), &[]).await.expect_refusal(Code::OtherClusterRuns);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_member_that_is_newer_than_the_restored_snapshot_is_not_started() {
    let scratch = Scratch::new();
    let [a] = found(&scratch, ["a"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    let b = Node::plan(&scratch, "b", &newest(), Tls::Off);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    write_keys(&b, "later", 1).await;
    stop(&b).await;
    restore(&a, &snapshot, &["--ignore-newer"]).await.expect_code(0);

    assert_not_started(&b, Code::RecoveredWithoutMember).await;
    wait_for_advice(&b, "[writes-left-behind]").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_recovered_member_starts_beside_an_old_minority_but_not_beside_a_majority() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    stop(&b).await;
    stop(&c).await;
    recover_without_fence(&a).await;
    stop(&a).await;
    run(b.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    run(a.command("start"), &[]).await.expect_code(0);
    stop(&a).await;
    run(c.command("start"), &[]).await.expect_code(0);

    assert_not_started(&a, Code::OldClusterRuns).await;

    // Members that start at the same moment pass the first check, too.
    run(a.command("start"), &["--ignore-member=b", "--ignore-member=c"]).await.expect_code(0);
    for node in [&a, &b] {
        let warned = run(node.command("start"), &[]).await.expect_code(0).stderr;
        assert!(warned.contains("another cluster seems to run on the nodes"), "{warned}");
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_unfinished_join_is_not_resumed_and_its_hints_clean_the_node() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    // Without its last line, the journal is that of a run which was killed after the promotion.
    let path = b.state_dir.join("b/journal");
    let journal = fs::read_to_string(&path).unwrap();
    fs::write(&path, format!("{}\n", journal.trim_end().rsplit_once('\n').unwrap().0)).unwrap();
    stop(&b).await;
    recover_with_new_ids(&a).await;

    let refused = run(b.command("resume"), &[]).await.expect_code(16);
    assert_eq!(running_on(&b.data_dir), []);
    run(b.stateless("rollback"), &find_printed(&refused, "runner rollback ")).await.expect_code(0);
    run(b.stateless("leave"), &find_printed(&refused, "runner leave ")).await.expect_code(0);
    assert!(!b.data_dir.join("member").exists());
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn no_hint_stops_a_cluster_that_has_only_removed_most_of_its_old_voters() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    write_keys(&c, "before", 1).await;
    stop(&c).await;
    run(a.command("remove"), &["c", "--yes"]).await.expect_code(0);
    run(b.command("leave"), &["--yes"]).await.expect_code(0);

    let started = run(c.command("start"), &[]).await.expect_refusal(Code::ClusterWithoutMember);
    let left = run(c.command("leave"), &["--after-recovery", "--endpoints", &a.client_url()]).await;
    // Only the hint that ends the other cluster has this command.
    assert!(!left.expect_refusal(Code::WritesMayBeLost).suggests("start"));
    run(c.stateless("leave"), &find_printed(&started, "runner leave ")).await.expect_code(0);
}

#[tokio::test]
async fn a_cluster_that_is_founded_on_the_wiped_first_node_is_not_taken_for_the_old_one() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    write_keys(&b, "old", 1).await;
    stop(&b).await;
    kill(&a).await;
    fs::remove_dir_all(&a.data_dir).unwrap();
    fs::remove_dir_all(&a.state_dir).unwrap();
    run(a.init(), &[]).await.expect_code(0);

    run(b.command("start"), &["--start-timeout=1s"]).await.expect_refusal(Code::OtherClusterRuns);
    write_keys(&a, "new", 20).await;
    let left = run(b.command("leave"), &["--after-recovery", "--endpoints", &a.client_url()]).await;
    assert!(expect_writes_kept(left).suggests("start"));
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_repeated_init_sees_a_recovered_cluster_whose_peers_have_their_own_ca() {
    let scratch = Scratch::new();
    let [peers, clients, mut a, mut b] =
        ["peers", "clients", "a", "b"].map(|name| Node::plan(&scratch, name, &newest(), Tls::On));
    // These two clusters only supply the certificates.
    for issuer in [&peers, &clients] {
        run(issuer.init(), &[]).await.expect_code(0);
    }
    (a.pki_dir, b.pki_dir) = (clients.pki_dir.clone(), clients.pki_dir.clone());
    let flags = [("trusted-ca", "ca.crt"), ("cert", "peer.crt"), ("key", "peer.key")]
        .map(|(flag, file)| format!("--peer-{flag}-file={}", peers.pki_dir.join("etcd").join(file).display()));
    let flags = flags.each_ref().map(String::as_str);
    run(a.init(), &flags).await.expect_code(0);
    run(b.join(&[a.client_url()]), &flags).await.expect_code(0);
    stop(&a).await;
    recover_with_new_ids(&b).await;

    run(a.init(), &[&flags[..], &["--start-timeout=1s"]].concat()).await.expect_refusal(Code::RecoveredWithoutMember);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_record_says_which_cluster_is_the_recovered_one_while_its_first_node_is_down() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let pair = [Off::switch(&a).await, Off::switch(&b).await];
    recover_with_new_ids(&c).await;
    let [d, e] = ["d", "e"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    for node in [&d, &e] {
        run(node.join(&[c.client_url()]), &[]).await.expect_code(0);
    }
    kill(&c).await;
    let _booted = pair.each_ref().map(Off::boot);
    write_keys(&a, "split", 1).await;
    write_keys(&d, "real", 1).await;

    let status = run(d.command("status"), &["--output=json"]).await.stdout;

    let status: serde_json::Value = serde_json::from_str(&status).unwrap();
    let causes = status["problems"].as_array().unwrap();
    let split = causes.iter().find(|cause| cause["code"] == "second-cluster").unwrap_or_else(|| panic!("{status:#}"));
    // The recovered cluster comes first, and has the node that is down.
    let message = split["message"].as_str().unwrap();
    assert!(message.find("c, d, e").is_some_and(|at| Some(at) < message.find("a, b (")), "{split:#}");
    let cleaning = |node: &Node| format!("leave --endpoints={}", node.client_url());
    assert!([&d, &e].iter().any(|node| split["nextSteps"].to_string().contains(&cleaning(node))), "{split:#}");
    assert!(causes.iter().any(|cause| cause["code"] == "member-down"), "{status:#}");
}
