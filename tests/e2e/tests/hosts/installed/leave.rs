//! `runner leave`

use runner_core::code::Code;
use runner_harness::{SOON, Scratch, Spawned, Stage, Tls, assert_serves, at_once, eventually, newest, of_minor};

use super::machine::{Kind, Machine, assert_says, run};

#[test]
fn the_leader_leaves_and_joins_again() {
    at_once([Kind::Process, Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), kind).await;
        let running = first.pids();
        let alone = run(first.leave(), 10).await.expect_refusal(Code::RemovalRefusedByEtcd);
        assert_says(&alone, "bootstrapped by mistake");
        let second = first.add(&scratch, "second", Kind::Process).await;
        assert_says(&run(first.command("leave", &["--kubernetes=off"]), 2).await, "--yes");
        assert_eq!(first.pids(), running);

        run(first.leave(), 0).await;
        first.assert_clean();
        assert_eq!(second.member_count().await, 1);
        assert!(first.archives("data")[0].join("member/snap/db").is_file());
        assert_says(&run(first.leave(), 0).await, "already left");
        assert_says(&run(first.command("start", &[]), 2).await, "has left");

        run(first.join(&second), 0).await;
        assert_serves(&first.node).await;
    });
}

#[test]
#[ignore = "cargo xtask test --full"]
fn a_removed_first_member_finds_the_cluster_in_its_database() {
    at_once(["3.4", "3.7"], async |minor| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &of_minor(minor), Kind::Unit).await;
        let second = first.add(&scratch, "second", Kind::Process).await;
        second.remove(&first).await;
        first.power_off().await;
        run(first.leave(), 0).await;
        first.assert_clean();
    });
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_second_cluster_that_an_old_manifest_has_founded_is_taken_away() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    first.allow_bootstrap().await;
    let second = first.add(&scratch, "second", Kind::Process).await;
    second.remove(&first).await;
    first.reboot_with_empty_disk().await;
    first.wait_for_successor(&[]).await;

    run(second.leave(), 10).await.expect_refusal(Code::MemberListsDiffer);
    let mut leave = first.leave();
    leave.args(["--endpoints", &second.node.client_url()]);
    run(leave, 0).await;
    first.assert_clean();
    assert_serves(&second.node).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_crashing_pod_with_an_emptied_disk_leaves_in_spite_of_a_kill() {
    let stage = Stage::set(2, &newest(), Tls::Off).await;
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Pod);
    run(machine.with_launcher(stage.command()), 0).await;
    machine.reboot_with_empty_disk().await;
    eventually("etcd to crash", SOON, async || machine.log().contains("panic").then_some(()).ok_or("not yet")).await;

    let mut leave = Spawned::start(machine.leave());
    eventually("the manifest to go", SOON, async || {
        let has_ended = leave.ended();
        let exists = machine.flags_path().exists();
        assert!(!(has_ended && exists), "{}", leave.stderr());
        if exists { Err("it exists") } else { Ok(()) }
    })
    .await;
    leave.kill();
    run(machine.leave(), 0).await;
    machine.assert_clean();

    run(machine.with_launcher(stage.command()), 0).await;
    stage.assert_joined().await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_member_stays_until_its_cluster_answers_and_then_its_log_is_moved_too() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Process);
    let wal = machine.folder.join("wal");
    stage.joined_with(&[&format!("--etcd-arg=--wal-dir={}", wal.display())]).await.expect_code(0);
    let running = machine.pids();
    stage.cluster.kill(0);
    run(machine.leave(), 13).await;
    assert_eq!(machine.pids(), running);

    stage.cluster.restart(0).await;
    stage.cluster.serves(0).await;
    run(machine.leave(), 0).await;
    machine.assert_clean();
    assert!(!wal.exists());
    assert_eq!(machine.archives("wal").len(), 1);
}

#[tokio::test]
async fn a_manifest_that_kubeadm_has_rewritten_is_moved_aside() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Pod);
    let unknown = run(machine.leave(), 2).await.stderr;
    assert!(unknown.find("etcd.yaml").unwrap() < unknown.find("aside").unwrap(), "{unknown}");
    run(machine.with_launcher(stage.command()), 0).await;
    let manifest = machine.flags().split_once('\n').unwrap().1.to_owned();
    machine.write_flags(&manifest).await;

    let left = run(machine.leave(), 0).await.stderr;
    let kept = left.lines().find_map(|line| line.strip_prefix("moved its manifest to ")).unwrap();
    assert_eq!(std::fs::read_to_string(kept).unwrap(), manifest);
    assert_eq!(stage.list().await.len(), 1);
    machine.assert_clean();
}
