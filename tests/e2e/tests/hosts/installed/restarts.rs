//! Starts of a member whose supervisor, files or state folder have a history.

use std::fs;
use std::process::Command;

use runner_harness::{Node, SOON, Scratch, Spawned, Stage, Tls, assert_serves, at_once, eventually, newest};

use super::machine::{Kind, Machine, assert_says, run};

#[test]
fn a_learner_that_has_recovered_from_two_crashes_is_resumed() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let stage = Stage::set(1, &newest(), Tls::Off).await;
        let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), kind);
        let mut join = machine.with_launcher(stage.command());
        join.args(["--stability", "3s"]);
        let mut join = Spawned::start(join);
        join.event("step-started", "sync", SOON).await;
        join.kill();
        for _ in 0..2 {
            machine.wait_for_successor(&machine.kill_etcd().await).await;
        }

        run(machine.command("resume", &[]), 0).await;
        stage.assert_joined().await;
        assert_says(&run(machine.command("start", &[]), 0).await, "already running");
    });
}

#[tokio::test]
async fn a_start_in_systemds_queue_is_waited_for() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Unit);
    machine.systemd.hold_starts();
    let mut impatient = machine.with_launcher(stage.node.join_for_people(&stage.cluster.endpoints()));
    impatient.args(["--start-timeout", "3s"]);
    assert_says(&run(impatient, 14).await, "systemctl list-jobs");

    let mut join = Spawned::start(machine.with_launcher(stage.command()));
    join.event("waiting", "start-member", SOON).await;
    machine.systemd.release_starts();
    join.finish(SOON).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn edits_to_a_unit_and_its_environment_are_kept() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    let _second = first.add(&scratch, "second", Kind::Process).await;
    let third = first.add(&scratch, "third", Kind::Unit).await;
    for machine in [&first, &third] {
        machine.write_flags(&(machine.flags() + "ETCD_QUOTA_BACKEND_BYTES=8000000000\n")).await;
    }
    for (machine, command) in [(&third, third.join(&first)), (&first, first.command("start", &[])), (&first, first.init())] {
        let path = machine.systemd.units.join("etcd.service");
        let unit = fs::read_to_string(&path).unwrap().replace("RestartSec=5s", "RestartSec=7s");
        fs::write(&path, &unit).unwrap();
        let environment = machine.flags();
        machine.power_off().await;

        let started = run(command, 0).await;
        assert_eq!(machine.flags(), environment);
        assert_eq!(fs::read_to_string(&path).unwrap(), unit);
        assert_says(&started, "is used as it is");
    }
}

#[tokio::test]
async fn edits_to_a_manifest_are_kept() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    let edited =
        first.flags().replace("    - etcd\n", "    - etcd\n    # more room\n    - --quota-backend-bytes=8000000000\n");
    first.write_flags(&edited).await;
    first.allow_bootstrap().await;
    first.power_off().await;

    let start = Spawned::start(first.command("start", &[]));
    eventually("the start", SOON, async || start.stderr().contains("started").then_some(()).ok_or_else(|| start.stderr()))
        .await;
    first.power_on();
    start.finish(SOON).await.expect_code(0);
    assert_eq!(first.flags(), edited);
}

#[tokio::test]
async fn a_join_refuses_a_data_directory_whose_disk_is_not_mounted() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let machine = Machine::new(&stage.cluster.scratch, stage.node.clone(), Kind::Unit);
    let join = || machine.with_launcher(stage.node.join_for_people(&stage.cluster.endpoints()));
    for point in [&machine.node.data_dir, &machine.folder] {
        let escaped = Command::new("systemd-escape").args(["--path", "--suffix=mount"]).arg(point).output();
        let name = String::from_utf8(escaped.expect("systemd is installed").stdout).unwrap();
        fs::write(machine.systemd.units.join(name.trim()), "[Mount]\n").unwrap();
        machine.systemd.systemctl(&["daemon-reload"]);

        assert_says(&run(join(), 10).await, &format!("{} is not mounted", point.display()));
        stage.assert_baseline().await;
        machine.systemd.systemctl(&["start", name.trim()]);
    }
    run(join(), 0).await;
}

#[tokio::test]
async fn refused_runs_do_not_keep_the_member_from_starting() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    let second = first.add(&scratch, "second", Kind::Process).await;
    let endpoints = [first.node.client_url()];
    let mut replace = second.node.joining("replace", &endpoints);
    replace.args(["first", "--yes"]);
    run(replace, 10).await;
    for name in ["second", "mistyped"] {
        let pki_dir = scratch.join(format!("pki-{name}"));
        let wrong = Node { name: name.to_owned(), data_dir: scratch.join("elsewhere"), pki_dir, ..second.node.clone() };
        run(wrong.with_ca_of(&first.node.pki_dir).join(&endpoints), 10).await;
    }

    second.power_off().await;
    run(second.command("start", &["--name", "second", "--start-timeout", "1m"]), 0).await;
    assert_serves(&second.node).await;
    assert_says(&run(second.command("start", &[]), 0).await, "second is already running");
}
