//! `runner recover` after a majority of the voters is lost, with members that run as processes.

mod clients;
mod cluster_history;
mod continuity;
mod copies;
mod fence;
mod later_keys;
mod left_behind;
mod notifiers;
mod old_members;
mod required_policy;
mod restored_by_hand;
mod rival_histories;
mod second_cluster;
pub(super) mod survivors;
mod unrecorded_members;
mod v2_keys;

use std::collections::BTreeMap;
use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_client::GetOptions;
use runner_core::code::Code;
use runner_harness::running::{end, running_on};
use runner_harness::{
    Finished, Load, Node, SOON, Scratch, Spawned, Stage, Tls, etcd_versions, eventually, find_etcdutl, newest, of_minor,
    runner_bin,
};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::Value;

const STEPS: [&str; 7] = ["stop:", "copy:", "found:", "check:", "exchange:", "start:", "verify:"];

async fn run(mut command: Command, arguments: &[&str]) -> Finished {
    command.args(arguments);
    Spawned::start(command).finish(SOON).await
}

/// Returns the command `recover` with these arguments. It does without etcdutl if neither they nor the node's etcd have one.
fn make_recovery(node: &Node, arguments: &[&str]) -> Command {
    let mut command = node.command("recover");
    command.args(arguments);
    let decides = |argument: &&str| ["--etcdutl", "--snapshot", "--bump-revision"].iter().any(|it| argument.starts_with(it));
    if !arguments.iter().any(decides) && !node.binary.path.with_file_name("etcdutl").exists() {
        command.arg("--bump-revision=0");
    }
    command
}

async fn recover(node: &Node, arguments: &[&str]) -> Finished {
    run(make_recovery(node, arguments), &[]).await
}

/// Asserts that `leave` keeps the data. After a kill, it depends on the moment whether the database or only the log has a write.
#[track_caller]
fn expect_writes_kept(run: Finished) -> Finished {
    let is_sure = run.stderr.contains(Code::WritesWouldBeLost.name());
    run.expect_refusal(if is_sure { Code::WritesWouldBeLost } else { Code::WritesMayBeLost })
}

/// For the failures that are no refusals, and so have no code of their own.
#[track_caller]
fn assert_ends(run: Finished, code: i32, words: &str) {
    let run = run.expect_code(code);
    assert!(run.stderr.contains(words), "{}", run.stderr);
}

/// Returns the words of the printed command that begins with `start`, after that beginning.
fn find_printed<'a>(run: &'a Finished, start: &str) -> Vec<&'a str> {
    let command = run.stderr.split('`').find_map(|text| text.strip_prefix(start));
    command.unwrap_or_else(|| panic!("no `{start}` in {}", run.stderr)).split_whitespace().collect()
}

/// Returns the name that a refused `start` offers for `--ignore-member`. It is the last word.
fn find_ignorable_name(refusal: &str) -> &str {
    refusal.split_whitespace().last().unwrap()
}

/// Returns the keys and values that the node's member has, which needs no quorum, and its revision.
async fn read_all(node: &Node) -> (BTreeMap<Vec<u8>, Vec<u8>>, i64) {
    let options = || GetOptions::new().with_range("z").with_serializable();
    let answer = eventually("its keys", SOON, async || node.client().await.get("a", Some(options())).await).await;
    let keys = answer.kvs().iter().map(|pair| (pair.key().to_vec(), pair.value().to_vec())).collect();
    (keys, answer.header().unwrap().revision())
}

async fn assert_members(node: &Node, count: usize) {
    let list = eventually("the list", SOON, async || node.client().await.member_list().await).await;
    assert_eq!(list.members().iter().filter(|member| !member.is_learner()).count(), count, "{list:?}");
    assert_eq!(list.members().len(), count, "{list:?}");
}

/// Returns a cluster of two voters whose first is lost. The node is the second.
async fn lose_one_of_two() -> Stage {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    stage.assert_joined().await;
    stage.cluster.kill(0);
    stage
}

async fn kill_recovery_at(node: &Node, step: &str) -> Finished {
    // The port of the lost voter may hang.
    let recovery = Spawned::start(make_recovery(node, &["--yes", "--ignore-member=m1"]));
    let deadline = std::time::Instant::now() + SOON;
    while !recovery.stderr().lines().any(|line| line.starts_with(step)) {
        assert!(std::time::Instant::now() < deadline, "no {step} in {}", recovery.stderr());
        tokio::time::sleep(std::time::Duration::from_millis(1)).await;
    }
    recovery.kill()
}

/// Leaves what a kill between the journal's entry for the exchange and the first rename leaves.
async fn kill_recovery_before_exchange(node: &Node, lost_url: &str) {
    // While the lost voter's port hangs, the check does not end before the kill.
    let _hanging = std::net::TcpListener::bind(lost_url.trim_start_matches("http://")).unwrap();
    kill_recovery_at(node, "check:").await;
    let files = fs::read_dir(node.state_dir.join(&node.name)).unwrap().map(|entry| entry.unwrap().path());
    let path = files.filter(|path| path.file_name().unwrap().to_string_lossy().starts_with("recovery-")).max().unwrap();
    let text = fs::read_to_string(&path).unwrap();
    assert!(text.contains("\"preparing\""), "{text}");
    fs::write(&path, text.replace("\"preparing\"", "\"exchanging\"")).unwrap();
}

fn copy_folder(source: &Path, target: &Path) {
    let _ = fs::remove_dir_all(target);
    assert!(Command::new("cp").arg("-a").args([source, target]).status().unwrap().success());
}

fn assert_same_files(a: &Path, b: &Path) {
    let difference = Command::new("diff").arg("-rq").args([a, b]).output().unwrap();
    assert!(difference.status.success(), "{difference:?}");
}

#[tokio::test]
async fn two_of_three_are_destroyed_under_writes_and_the_printed_steps_bring_back_three() {
    let scratch = Scratch::new();
    let a = Node::plan(&scratch, "a", &newest(), Tls::On);
    run(a.init(), &[]).await.expect_code(0);
    let [b, survivor] = ["b", "c"].map(|name| Node::plan(&scratch, name, &newest(), Tls::On).with_ca_of(&a.pki_dir));
    for node in [&b, &survivor] {
        run(node.join(&[a.client_url()]), &[]).await.expect_code(0);
    }
    recover(&survivor, &["--yes"]).await.expect_refusal(Code::ClusterHasQuorum);

    let load = Load::start_with_timeout(survivor.client().await, Load::MAX_WRITE_TIME);
    eventually("some writes", SOON, async || (read_all(&survivor).await.0.len() > 20).then_some(()).ok_or("too few")).await;
    for node in [&a, &b] {
        end(&node.data_dir, Signal::KILL).await.unwrap();
    }
    load.stop().await;
    fs::remove_dir_all(&a.data_dir).unwrap();
    fs::remove_dir_all(&a.state_dir).unwrap();
    let (keys, _) = read_all(&survivor).await;

    eventually("the advice", SOON, async || {
        let status = run(survivor.command("status"), &[]).await;
        let text = status.stdout + &status.stderr;
        if text.contains("`runner recover") { Ok(()) } else { Err(text) }
    })
    .await;
    let etcd_before = running_on(&survivor.data_dir);
    assert_ends(recover(&survivor, &[]).await, 2, "Removed: a, b");
    assert_eq!(running_on(&survivor.data_dir), etcd_before);

    let recovered = recover(&survivor, &["--yes"]).await.expect_code(0);
    assert!(running_on(&survivor.data_dir)[0].1.iter().all(|word| !word.contains("force")));
    let runs: Value = serde_json::from_str(&run(survivor.command("runs"), &["--output=json"]).await.stdout).unwrap();
    assert_eq!([&runs[1]["operation"], &runs[1]["outcome"]], ["recover", "recovered"], "{runs}");
    let page = run(survivor.command("report"), &["--to=-"]).await.expect_code(0).stdout;
    assert!(page.contains("from its own data") && page.contains(&a.peer_url()), "{page}");
    run(b.command("start"), &[]).await.expect_refusal(Code::RecoveredWithoutMember);
    // A second recovery on an old node would be a second cluster.
    assert!(recover(&b, &["--yes"]).await.expect_refusal(Code::OtherClusterHasQuorum).suggests("leave --after-recovery"));
    // It may have heard of a commit that the survivor has not.
    let leave = [find_printed(&recovered, "runner leave "), vec!["--ignore-newer"]].concat();
    run(b.command("leave"), &leave).await.expect_code(0);
    for node in [&a, &b] {
        run(node.join(&[]), &find_printed(&recovered, "runner join ")).await.expect_code(0);
    }
    for node in [&a, &b, &survivor] {
        assert_members(node, 3).await;
        assert_eq!(read_all(node).await.0, keys);
    }
}

#[tokio::test]
async fn killed_at_each_step_it_ends_when_run_again_and_the_old_data_is_whole() {
    let stage = lose_one_of_two().await;
    let node = &stage.node;
    let (keys, _) = read_all(node).await;
    end(&node.data_dir, Signal::TERM).await.unwrap();
    let folder = node.data_dir.parent().unwrap();
    let template = stage.cluster.scratch.join("template");
    copy_folder(folder, &template);

    for (step, next) in STEPS.into_iter().map(|step| (step, "recover")).chain([("found:", "rollback")]) {
        let killed = kill_recovery_at(node, step).await;

        if next == "rollback" && !killed.stderr.contains("check:") {
            assert_ends(run(node.command("start"), &[]).await, 2, "a recovery of new is unfinished");
            run(node.command("rollback"), &[]).await.expect_code(0);
            assert_same_files(&template.join("data"), &node.data_dir);
        }
        let again = recover(node, &["--yes", "--output=json"]).await.expect_code(0);
        let result: Value = serde_json::from_str(&again.stdout).unwrap();
        let old_data = PathBuf::from(result["oldData"][0].as_str().unwrap_or_else(|| panic!("{step} {result}")));
        assert_same_files(&template.join("data"), &old_data);
        assert_members(node, 1).await;
        assert_eq!(read_all(node).await.0, keys, "{step}");
        assert_eq!(running_on(&node.data_dir.join("member.copy")), [], "{step}");

        end(&node.data_dir, Signal::KILL).await.unwrap();
        copy_folder(&template, folder);
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_recovery_that_has_moved_nothing_checks_and_prepares_again() {
    let mut stage = lose_one_of_two().await;
    let (keys, _) = read_all(&stage.node).await;

    kill_recovery_before_exchange(&stage.node, &stage.cluster.members[0].client_url).await;
    stage.cluster.members[0].start();
    let peer_address = stage.cluster.members[0].peer_url.replace("http://", "");
    eventually("the old voter", SOON, async || tokio::net::TcpStream::connect(&peer_address).await).await;
    let refused = run(stage.node.command("resume"), &[]).await.expect_code(10);
    assert!(!refused.stderr.contains("stop:") && !stage.node.data_dir.join("member.copy").exists(), "{refused:?}");
    assert_members(&stage.node, 2).await;

    stage.cluster.kill(0);
    kill_recovery_before_exchange(&stage.node, &stage.cluster.members[0].client_url).await;
    fs::remove_dir_all(stage.node.data_dir.join("member.copy")).unwrap();
    run(stage.node.command("resume"), &[]).await.expect_code(0);
    assert_members(&stage.node, 1).await;
    assert_eq!(read_all(&stage.node).await.0, keys);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn older_versions_recover_with_a_separate_log_and_drop_a_learner() {
    // The oldest 3.5 keeps a promoted member as a learner in its database.
    for etcd in etcd_versions()
        .into_iter()
        .filter(|etcd| ["3.4.23", "3.5.16"].contains(&etcd.version.as_str()))
        .chain([of_minor("3.6")])
    {
        let mut stage = Stage::set(1, &etcd, Tls::Off).await;
        let wal = stage.cluster.scratch.join("wal");
        // Old releases keep a learner only if it is in a snapshot of the log.
        let arguments = [&format!("--etcd-arg=--wal-dir={}", wal.display()), "--etcd-arg=--snapshot-count=3"];
        stage.joined_with(&arguments).await.expect_code(0);
        stage.cluster.add_by_hand("learner").await;
        for number in 0..10 {
            stage.node.client().await.put(format!("key-{number}"), "kept", None).await.unwrap();
        }
        stage.cluster.kill(0);

        let (keys, _) = read_all(&stage.node).await;
        let recovered = recover(&stage.node, &["--yes"]).await.expect_code(0);
        assert_eq!(recovered.stderr.matches("its old data is in").count(), 2, "{}", recovered.stderr);
        assert_members(&stage.node, 1).await;
        assert_eq!(read_all(&stage.node).await.0, keys, "etcd {}", etcd.version);
    }
}

#[tokio::test]
async fn it_refuses_while_a_majority_is_left_and_names_a_survivor_with_newer_data() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    stage.joined_with(&[]).await.expect_code(0);
    end(&stage.node.data_dir, Signal::TERM).await.unwrap();
    eventually("a write", SOON, async || stage.cluster.client_of(0).await.put("later", "x", None).await).await;

    stage.cluster.kill(2);
    assert!(recover(&stage.node, &["--yes"]).await.expect_refusal(Code::MajorityLeft).suggests("start"));
    stage.cluster.kill(1);
    recover(&stage.node, &["--yes"]).await.expect_refusal(Code::NewerDataElsewhere);
    recover(&stage.node, &["--yes", "--ignore-newer"]).await.expect_code(0);
    assert_members(&stage.node, 1).await;
}

#[tokio::test]
async fn of_two_recovered_nodes_one_leaves_only_when_that_is_said() {
    let scratch = Scratch::new();
    let [a, b] = ["a", "b"].map(|name| Node::plan(&scratch, name, &newest(), Tls::Off));
    run(a.init(), &[]).await.expect_code(0);
    run(b.join(&[a.client_url()]), &[]).await.expect_code(0);
    for (stopped, recovered) in [(&a, &b), (&b, &a)] {
        end(&stopped.data_dir, Signal::TERM).await.unwrap();
        recover(recovered, &["--yes"]).await.expect_code(0);
    }
    // While etcd replays its log it dials its former peer, and stops if that peer answers in time that it was removed.
    let former_peer = Pid::from_raw(running_on(&a.data_dir)[0].0.try_into().unwrap()).unwrap();
    kill_process(former_peer, Signal::STOP).unwrap();
    let started = run(b.command("start"), &[]).await;
    kill_process(former_peer, Signal::CONT).unwrap();
    started.expect_code(0);
    assert_members(&b, 1).await;

    run(a.command("leave"), &["--endpoints", &b.client_url()]).await.expect_refusal(Code::MemberListsDiffer);
    run(a.command("leave"), &["--endpoints", &b.client_url(), "--after-recovery"]).await.expect_code(0);
    assert_eq!(running_on(&a.data_dir), []);
}

#[tokio::test]
async fn a_snapshot_is_restored_with_a_higher_revision_by_runner_or_by_hand() {
    let stage = lose_one_of_two().await;
    let node = &stage.node;
    let (keys, revision) = read_all(node).await;
    let snapshot = stage.cluster.scratch.join("snapshot.db").display().to_string();
    run(node.command("snapshot"), &["--without-quorum", &snapshot]).await.expect_code(0);
    let etcdutl = find_etcdutl().display().to_string();
    let restore =
        async |file: &str| recover(node, &["--yes", "--ignore-newer", "--etcdutl", &etcdutl, "--snapshot", file]).await;

    let damaged = format!("{snapshot}.damaged");
    let mut bytes = fs::read(&snapshot).unwrap();
    *bytes.last_mut().unwrap() ^= 1;
    fs::write(&damaged, &bytes).unwrap();
    let etcd_before = running_on(&node.data_dir);
    assert_ends(restore(&damaged).await, 2, "does not end with the checksum");
    assert_eq!(running_on(&node.data_dir), etcd_before);
    let broken = stage.cluster.scratch.write("etcdutl", "#!/bin/sh\necho --bump-revision; exit 1\n");
    fs::set_permissions(&broken, fs::Permissions::from_mode(0o755)).unwrap();
    let broken = broken.display().to_string();
    let failing = recover(node, &["--yes", "--ignore-newer", "--etcdutl", &broken, "--snapshot", &snapshot]).await;
    assert_ends(failing, 15, "undone: new has its old data, and is started again");
    assert_eq!(running_on(&node.data_dir).len(), 1);
    fs::write(&damaged, &bytes[..bytes.len() / 2]).unwrap();
    assert_ends(restore(&damaged).await, 2, "cannot use");

    restore(&snapshot).await.expect_code(0);
    assert_members(node, 1).await;
    let (restored, bumped) = read_all(node).await;
    assert_eq!(restored, keys);
    assert!(bumped >= revision + 1_000_000_000, "{revision} to {bumped}");

    node.client().await.delete("written-before", None).await.unwrap();
    restore(&snapshot).await.expect_code(0);
    let (restored_again, bumped_again) = read_all(node).await;
    assert_eq!(restored_again, keys);
    assert!(bumped_again > bumped + 1, "{bumped} to {bumped_again}");

    end(&node.data_dir, Signal::TERM).await.unwrap();
    fs::remove_dir_all(&node.data_dir).unwrap();
    let mut by_hand = Command::new(&etcdutl);
    by_hand.args(["snapshot", "restore", &snapshot, "--name=new", "--data-dir"]).arg(&node.data_dir);
    let cluster = format!("--initial-cluster=new={}", node.peer_url());
    run(by_hand, &[&cluster, "--initial-advertise-peer-urls", &node.peer_url()]).await.expect_code(0);
    let refused = run(node.command("start"), &[]).await.expect_refusal(Code::DataOfAnotherMember);
    let mut pasted = Command::new(runner_bin());
    pasted.arg("start");
    run(pasted, &find_printed(&refused, "runner start ")).await.expect_code(0);
    assert_eq!(read_all(node).await, (keys, revision));
}
