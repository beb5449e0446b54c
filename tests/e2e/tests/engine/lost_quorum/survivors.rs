//! `runner recover` beside members that still run: it makes no second cluster, and drops no write that they have.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use runner_core::code::Code;
use runner_harness::running::end;
use runner_harness::{EtcdBinary, Finished, Node, SOON, Scratch, Spawned, Stage, Tls, eventually, find_etcdutl, newest};
use rustix::process::Signal;

use super::{assert_members, read_all, recover, run};

/// Founds a cluster on the first node, and joins the others.
pub(crate) async fn found<const COUNT: usize>(scratch: &Scratch, names: [&str; COUNT]) -> [Node; COUNT] {
    found_with(scratch, &newest(), names).await
}

pub(super) async fn found_with<const COUNT: usize>(
    scratch: &Scratch,
    etcd: &EtcdBinary,
    names: [&str; COUNT],
) -> [Node; COUNT] {
    let nodes = names.map(|name| Node::plan(scratch, name, etcd, Tls::Off));
    run(nodes[0].init(), &[]).await.expect_code(0);
    for node in &nodes[1..] {
        run(node.join(&[nodes[0].client_url()]), &[]).await.expect_code(0);
    }
    nodes
}

/// Returns a cluster of four voters, so that its two nodes are no majority.
async fn join_two_to_two() -> (Stage, Node) {
    let stage = Stage::set(2, &newest(), Tls::Off).await;
    let second = stage.another("second");
    for node in [&stage.node, &second] {
        run(node.join(&stage.cluster.endpoints()), &[]).await.expect_code(0);
    }
    (stage, second)
}

pub(super) async fn kill(node: &Node) {
    end(&node.data_dir, Signal::KILL).await.unwrap();
}

pub(super) async fn write_keys(node: &Node, prefix: &str, count: usize) {
    for number in 0..count {
        let put = async || node.client().await.put(format!("{prefix}-{number}"), "kept", None).await;
        eventually("a write", SOON, put).await;
    }
}

pub(super) async fn save_snapshot(scratch: &Scratch, node: &Node, name: &str) -> String {
    let file = scratch.join(name).display().to_string();
    run(node.command("snapshot"), &["--without-quorum", &file]).await.expect_code(0);
    file
}

pub(super) async fn restore(node: &Node, snapshot: &str, flags: &[&str]) -> Finished {
    let etcdutl = find_etcdutl().display().to_string();
    recover(node, &[&["--yes", "--etcdutl", &etcdutl, "--snapshot", snapshot], flags].concat()).await
}

/// Recovers a node that has kept only its database, without the history, so that nothing tells the old cluster's id. Releases before 0.2.0 have left the
/// same: a cluster with new ids, which stops no old member.
pub(crate) async fn recover_without_fence(node: &Node) -> Finished {
    let _ = end(&node.data_dir, Signal::TERM).await;
    let kept = node.data_dir.with_file_name("kept");
    fs::rename(&node.data_dir, &kept).unwrap();
    fs::remove_dir_all(kept.join("member/wal")).unwrap();
    let database = kept.join("member/snap/db");
    let history = regex::bytes::Regex::new("/runner.dev/history/").unwrap();
    fs::write(&database, history.replace_all(&fs::read(&database).unwrap(), b"/runner.dev/no-more/")).unwrap();
    fs::remove_dir_all(&node.state_dir).unwrap();
    run(node.init(), &[]).await.expect_code(0);
    restore(node, database.to_str().unwrap(), &["--ignore-newer"]).await.expect_code(0)
}

pub(super) async fn wait_for_advice(node: &Node, words: &str) -> String {
    let find = async || {
        let status = run(node.command("status"), &["-v"]).await;
        let text = (status.stdout + &status.stderr).split_whitespace().collect::<Vec<_>>().join(" ");
        text.split_once(words).map(|(_, rest)| rest.to_owned()).ok_or(text.clone())
    };
    eventually("the advice", SOON, find).await
}

#[tokio::test]
async fn a_founder_without_its_disk_asks_the_members_in_the_snapshot() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    let snapshot = save_snapshot(&scratch, &b, "snapshot.db").await;
    kill(&a).await;
    fs::remove_dir_all(&a.data_dir).unwrap();
    write_keys(&b, "later", 1).await;

    restore(&a, &snapshot, &[]).await.expect_refusal(Code::ClusterHasQuorum);
    let every_flag = ["--ignore-newer", "--survivor=a", "--ignore-member=b", "--ignore-member=c"];
    restore(&a, &snapshot, &every_flag).await.expect_refusal(Code::ClusterHasQuorum);
    assert!(!a.data_dir.join("member").exists());

    kill(&b).await;
    kill(&c).await;
    let recovered = restore(&a, &snapshot, &[]).await.expect_code(0);
    assert!(recovered.stderr.contains("b, c (no answer)"), "{}", recovered.stderr);
    assert_members(&a, 1).await;
}

#[tokio::test]
async fn after_a_power_cut_the_operator_compares_the_survivors_and_names_one() {
    let (mut stage, behind) = join_two_to_two().await;
    kill(&behind).await;
    write_keys(&stage.node, "acknowledged", 30).await;
    let (keys, _) = read_all(&stage.node).await;
    end(&stage.node.data_dir, Signal::TERM).await.unwrap();
    stage.cluster.kill(0);
    stage.cluster.kill(1);
    for node in [&stage.node, &behind] {
        run(node.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    }
    recover(&behind, &["--yes"]).await.expect_refusal(Code::DataNotComparable);
    let mut revisions = Vec::new();
    for node in [&behind, &stage.node] {
        let advice = wait_for_advice(node, "this node has data up to revision ").await;
        assert!(advice.contains("--survivor NAME") && !advice.contains("on the node of"), "{advice}");
        revisions.push(advice.split(' ').next().unwrap().parse::<u64>().unwrap());
    }
    assert!(revisions[0] + 30 <= revisions[1], "{revisions:?}");

    recover(&behind, &["--yes", "--survivor=new"]).await.expect_refusal(Code::SurvivorIsElsewhere);
    recover(&stage.node, &["--yes", "--survivor=new"]).await.expect_code(0);
    assert_eq!(read_all(&stage.node).await.0, keys);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn survivors_with_the_same_data_name_the_same_one_and_only_that_one_recovers() {
    let (mut stage, second) = join_two_to_two().await;
    // A linearizable read shows that the member has heard of the last commit.
    for node in [&stage.node, &second] {
        node.client().await.get("any", None).await.unwrap();
    }
    stage.cluster.kill(0);
    stage.cluster.kill(1);
    let mut named = Vec::new();
    for node in [&stage.node, &second] {
        let advice = wait_for_advice(node, "on the node of ").await;
        named.push(advice.split(',').next().unwrap().to_owned());
    }
    assert_eq!(named[0], named[1]);

    let (winner, loser) = if named[0] == "new" { (&stage.node, &second) } else { (&second, &stage.node) };
    let refused = recover(loser, &["--yes"]).await.expect_refusal(Code::SurvivorHasPrecedence);
    assert!(refused.stderr.contains(&winner.client_url()), "{refused:?}");
    let (won, lost) = tokio::join!(recover(winner, &["--yes"]), recover(loser, &["--yes"]));
    won.expect_code(0);
    lost.expect_code(10);
    assert_members(winner, 1).await;
}

#[tokio::test]
async fn a_recovery_in_progress_is_seen_from_another_node() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;
    kill(&b).await;
    // This etcdutl restores only when the test lets it.
    let (gate, etcdutl) = (scratch.join("gate"), find_etcdutl());
    let wait = format!("n=0; until [ -e {} ] || [ $n -gt 2400 ]; do n=$((n + 1)); sleep 0.05; done", gate.display());
    let script = format!("#!/bin/sh\ncase \"$*\" in *--help*) ;; *) {wait};; esac\nexec {} \"$@\"\n", etcdutl.display());
    let slow = scratch.write("etcdutl", script);
    fs::set_permissions(&slow, fs::Permissions::from_mode(0o755)).unwrap();
    let mut command = a.command("recover");
    command.args(["--yes", "--ignore-newer", "--snapshot", &snapshot, "--etcdutl"]).arg(slow);
    let first = Spawned::start(command);
    eventually("the restore", SOON, async || first.stderr().contains("copy:").then_some(()).ok_or("not yet")).await;

    restore(&b, &snapshot, &["--ignore-newer"]).await.expect_refusal(Code::RecoveryUnderWay);
    fs::write(gate, "").unwrap();
    first.finish(SOON).await.expect_code(0);
    assert_members(&a, 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_standby_that_names_its_dead_leader_is_no_quorum() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    let standby = stage.another("standby");
    run(standby.join(&stage.cluster.endpoints()), &["--standby"]).await.expect_code(0);
    stage.cluster.make_leader(0).await;
    stage.node.client().await.get("any", None).await.unwrap();
    stage.cluster.kill(0);

    recover(&stage.node, &["--yes"]).await.expect_code(0);
    assert_members(&stage.node, 1).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn of_two_restores_at_once_exactly_one_proceeds() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    let snapshot = save_snapshot(&scratch, &a, "snapshot.db").await;
    kill(&a).await;
    kill(&b).await;
    let (first, second) =
        tokio::join!(restore(&a, &snapshot, &["--ignore-newer"]), restore(&b, &snapshot, &["--ignore-newer"]));
    let mut codes = [first.code(), second.code()];
    codes.sort();
    assert_eq!(codes, [Some(0), Some(10)], "{first:?} {second:?}");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_frozen_member_refuses_until_it_is_named() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    stage.cluster.pause(0);
    stage.cluster.kill(1);
    stage.cluster.kill(2);
    let refused = recover(&stage.node, &["--yes", "--ignore-newer"]).await.expect_refusal(Code::MemberUnaskable);
    assert!(refused.stderr.contains("--ignore-member m1"), "{refused:?}");
    recover(&stage.node, &["--yes", "--ignore-member=m1"]).await.expect_code(0);
}
