//! After `runner recover`, clients can work: they can write, log in, and miss nothing that they watch.

use std::fs;
use std::os::unix::fs::symlink;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, GetOptions};
use runner_core::code::Code;
use runner_harness::running::{end, running_on};
use runner_harness::{CHEAP_LOGIN_FLAG, Node, SOON, Scratch, Stage, Tls, eventually, find_etcdutl, newest};
use rustix::process::Signal;
use serde_json::Value;

use super::survivors::{found, kill, restore, save_snapshot, write_keys};
use super::{assert_ends, expect_writes_kept, read_all, recover, run};

/// Raises or disarms the alarm NOSPACE in this node's name.
pub(super) async fn change_space_alarm(node: &Node, action: AlarmAction) {
    let mut client = node.client().await;
    let mut options = AlarmOptions::new();
    options.with_member(client.status().await.unwrap().header().unwrap().member_id());
    client.alarm(action, AlarmType::Nospace, Some(options)).await.unwrap();
}

fn etcdutl_flag() -> String {
    format!("--etcdutl={}", find_etcdutl().display())
}

#[tokio::test]
async fn a_lost_members_alarm_is_disarmed_and_an_own_one_is_reported() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    let node = &stage.node;
    let mut client = node.client().await;
    change_space_alarm(node, AlarmAction::Activate).await;
    stage.cluster.raise_alarm(0, AlarmType::Corrupt).await;
    client.get("any", None).await.unwrap();
    stage.cluster.kill(0);

    let recovered = recover(node, &["--yes", "--bump-revision=0"]).await.expect_code(16);
    for words in ["the data has the alarm CORRUPT for m1", "disarmed the alarm CORRUPT for m1", "an alarm NOSPACE is raised"]
    {
        assert!(recovered.stderr.contains(words), "{}", recovered.stderr);
    }
    run(node.command("start"), &[]).await.expect_code(0);
    assert_ends(recover(node, &["--yes"]).await, 16, "refuses writes");

    change_space_alarm(node, AlarmAction::Deactivate).await;
    assert_ends(recover(node, &["--yes"]).await, 0, "recovered already");
    client.put("written", "x", None).await.unwrap();
}

#[tokio::test]
async fn revisions_do_not_go_back_and_the_writes_that_were_left_behind_are_not_ended_unasked() {
    let scratch = Scratch::new();
    let [a, b, c] = found(&scratch, ["a", "b", "c"]).await;
    end(&a.data_dir, Signal::TERM).await.unwrap();
    write_keys(&b, "later", 20).await;
    let (_, seen) = read_all(&b).await;
    kill(&b).await;
    kill(&c).await;

    let refused = run(a.command("recover"), &["--yes"]).await.expect_code(2);
    assert!(refused.stderr.contains("--bump-revision=0") && refused.stderr.contains("--etcdutl"), "{refused:?}");
    let unbumped = recover(&a, &["--bump-revision=0"]).await.expect_code(2);
    assert!(unbumped.stderr.contains("revisions may go back"), "{}", unbumped.stderr);
    let recovered = recover(&a, &["--yes", &etcdutl_flag()]).await.expect_code(0);
    assert!(!recovered.stderr.contains("may go back"), "{}", recovered.stderr);
    assert!(read_all(&a).await.1 > seen);
    let old_read = a.client().await.get("any", Some(GetOptions::new().with_revision(seen))).await;
    assert!(old_read.unwrap_err().to_string().contains("compacted"));
    let record = a.records().into_iter().find(|record| record["operation"] == "recover").unwrap();
    let steps: Vec<&Value> = record["steps"].as_array().unwrap().iter().map(|step| &step["name"]).collect();
    assert_eq!(steps, ["stop", "copy", "found", "bump", "check", "exchange", "start", "verify"]);

    let leave = ["--after-recovery", "--endpoints", &a.client_url()];
    expect_writes_kept(run(b.command("leave"), &leave).await);
    assert!(b.data_dir.join("member").exists());
    // The database has the last writes only once etcd has replayed its log.
    end(&a.data_dir, Signal::TERM).await.unwrap();
    run(b.command("start"), &["--start-timeout=1s"]).await.expect_code(0);
    run(a.command("start"), &[]).await.expect_code(0);
    eventually("the comparison", SOON, async || {
        let shown = run(b.command("status"), &["--output=json"]).await.stdout;
        if shown.contains("writes-left-behind") && shown.contains("leave --ignore-newer") { Ok(()) } else { Err(shown) }
    })
    .await;
    run(b.command("leave"), &[&leave[..], &["--ignore-newer"]].concat()).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_empty_cluster_on_an_old_node_does_not_count_as_the_recovered_one() {
    let scratch = Scratch::new();
    let [a, b] = found(&scratch, ["a", "b"]).await;
    write_keys(&b, "only-here", 30).await;
    let (keys, _) = read_all(&b).await;
    kill(&a).await;
    fs::remove_dir_all(&a.data_dir).unwrap();
    fs::remove_dir_all(&a.state_dir).unwrap();
    run(a.init(), &[]).await.expect_code(0);

    let leave = run(b.command("leave"), &["--after-recovery", "--endpoints", &a.client_url()]).await;
    leave.expect_refusal(Code::WritesWouldBeLost);
    recover(&b, &["--yes"]).await.expect_refusal(Code::OtherClusterHasQuorum);
    kill(&a).await;
    recover(&b, &["--yes"]).await.expect_code(0);
    assert_eq!(read_all(&b).await.0, keys);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_missing_or_wrong_login_is_found_before_the_exchange() {
    let mut stage = Stage::set_for_logins(&newest()).await;
    stage.joined_with(&[&format!("--etcd-arg={CHEAP_LOGIN_FLAG}")]).await.expect_code(0);
    let mut auth = stage.node.client().await.auth_client();
    auth.user_add("root", "right", None).await.unwrap();
    auth.user_grant_role("root", "root").await.unwrap();
    auth.auth_enable().await.unwrap();
    stage.cluster.kill(0);
    let node = &stage.node;
    let log_in = async |password: &str| {
        let mut command = node.command("recover");
        command.env("ETCDCTL_PASSWORD", password);
        run(command, &["--yes", "--bump-revision=0", "--user=root"]).await
    };

    let etcd_before = running_on(&node.data_dir);
    assert_ends(recover(node, &["--yes", "--start-timeout=5s"]).await, 2, "etcd asks for a login");
    assert_eq!(running_on(&node.data_dir), etcd_before);
    assert_ends(log_in("wrong").await, 2, "undone: new has its old data");
    log_in("right").await.expect_code(0);
}

#[tokio::test]
async fn the_only_voter_goes_back_to_a_snapshot_with_one_more_flag() {
    let scratch = Scratch::new();
    let [node] = found(&scratch, ["a"]).await;
    write_keys(&node, "kept", 1).await;
    let (keys, _) = read_all(&node).await;
    let snapshot = save_snapshot(&scratch, &node, "snapshot.db").await;
    write_keys(&node, "mistake", 1).await;

    let refused = recover(&node, &["--yes", "--snapshot", &snapshot, "--etcd=/absent", "--etcdutl=/absent"])
        .await
        .expect_refusal(Code::NewerDataElsewhere);
    for flag in ["--ignore-newer", "--etcd:", "--etcdutl"] {
        assert!(refused.stderr.contains(flag), "{}", refused.stderr);
    }
    restore(&node, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    let (restored, first) = read_all(&node).await;
    assert_eq!(restored, keys);

    write_keys(&node, "mistake", 5).await;
    end(&node.data_dir, Signal::TERM).await.unwrap();
    restore(&node, &snapshot, &["--ignore-newer"]).await.expect_code(0);
    assert!(read_all(&node).await.1 > first + 5);
}

/// Kubernetes' images of etcd 3.5 are like that.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn an_etcdctl_beside_etcd_restores_if_there_is_no_etcdutl() {
    let scratch = Scratch::new();
    let mut binary = runner_harness::etcd_versions().into_iter().find(|etcd| etcd.version == "3.5.16").unwrap();
    fs::copy(&binary.path, scratch.join("etcd")).unwrap();
    symlink(binary.path.with_file_name("etcdctl"), scratch.join("etcdctl")).unwrap();
    binary.path = scratch.join("etcd");
    let node = Node::plan(&scratch, "a", &binary, Tls::Off);
    run(node.init(), &[]).await.expect_code(0);
    let snapshot = save_snapshot(&scratch, &node, "snapshot.db").await;
    end(&node.data_dir, Signal::TERM).await.unwrap();

    recover(&node, &["--yes", "--ignore-newer", "--snapshot", &snapshot]).await.expect_code(0);
    assert!(read_all(&node).await.1 > 1_000_000_000);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn entries_that_etcd_discards_are_reported() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    let mut client = stage.node.client().await;
    let id = client.status().await.unwrap().header().unwrap().member_id();
    stage.cluster.client().await.move_leader(id).await.unwrap();
    client.put("committed", "x", None).await.unwrap();
    stage.cluster.kill(0);
    // The leader logs this write before it notices that it has lost its quorum.
    client.put("not-committed", "x", None).await.unwrap_err();

    assert_ends(recover(&stage.node, &["--yes"]).await, 0, "etcd has discarded the last 1 entries");
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_recovery_needs_no_policy_and_names_the_one_that_it_has_restored() {
    let scratch = Scratch::new();
    let [node] = found(&scratch, ["a"]).await;
    let policy =
        scratch.write("prod.yaml", "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: prod}\nspec: {}");
    let mut require = node.stateless("policy");
    require.arg("require").arg(policy).arg("--state-dir").arg(&node.state_dir);
    run(require, &[]).await.expect_code(0);
    let snapshot = save_snapshot(&scratch, &node, "snapshot.db").await;

    kill(&node).await;
    std::fs::remove_dir_all(&node.data_dir).unwrap();

    let recovered = restore(&node, &snapshot, &[]).await.expect_code(0);

    assert!(recovered.stderr.contains("the restored data requires the policy prod"), "{}", recovered.stderr);
    assert!(recovered.stderr.contains("required another version since this snapshot"), "{}", recovered.stderr);
}
