//! A cluster is founded once.

use std::fs;

use runner_harness::{Node, SOON, Scratch, Spawned, Tls, assert_serves, at_once, eventually, newest, of_minor};

use super::machine::{Kind, Machine, assert_says, run};

async fn assert_cannot_bootstrap(machine: &Machine) {
    machine.reboot_with_empty_disk().await;
    eventually("etcd to refuse its start", SOON, async || {
        assert!(!machine.node.data_dir.join("member/wal").exists(), "a second cluster was founded");
        machine.log().contains("cannot fetch cluster info").then_some(()).ok_or("it has not ended")
    })
    .await;
}

#[test]
fn a_removed_first_member_without_data_founds_no_cluster() {
    at_once([(Kind::Pod, "3.7"), (Kind::Unit, "3.5")], async |(kind, minor)| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &of_minor(minor), kind).await;
        let second = first.add(&scratch, "second", Kind::Process).await;
        second.remove(&first).await;
        assert_cannot_bootstrap(&first).await;

        // Nothing on this node knows of the second member any more.
        assert_says(&run(first.leave(), 13).await, "--endpoints");
        let mut leave = first.leave();
        leave.args(["--endpoints", &second.node.client_url()]);
        run(leave, 0).await;
        first.assert_clean();
    });
}

#[test]
fn a_killed_and_repeated_init_forbids_a_bootstrap() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::new(&scratch, Node::plan(&scratch, "first", &newest(), Tls::Off), kind);
        let init = Spawned::start(first.init());
        eventually("etcd to start", SOON, async || first.pids().pop().ok_or("none runs")).await;
        init.kill();
        first.wait_for_successor(&[]).await;

        run(first.init(), 0).await;
        assert_cannot_bootstrap(&first).await;
    });
}

#[test]
fn init_refuses_a_node_whose_member_has_lost_its_data() {
    at_once([Kind::Process, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), kind).await;
        first.power_off().await;
        fs::remove_dir_all(&first.node.data_dir).unwrap();
        assert_says(&run(first.init(), 2).await, "does not bootstrap a second cluster");

        // The hint for a cluster that is gone.
        let _ = fs::remove_file(first.systemd.units.join("etcd.service"));
        // The stand-in shows a deleted unit until a reload, and another test's real unit makes runner ask for that name.
        first.systemd.systemctl(&["daemon-reload"]);
        fs::remove_dir_all(first.node.state_dir.join("first")).unwrap();
        run(first.init(), 0).await;
    });
}

#[test]
#[ignore = "cargo xtask test --full"]
fn files_of_earlier_releases_are_corrected_but_not_by_a_check() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), kind).await;
        let corrected = first.flags();
        for command in [first.command("start", &[]), first.init(), first.join(&first)] {
            first.allow_bootstrap().await;
            run(first.with_launcher(first.node.check(&[first.node.client_url()])), 0).await;
            assert!(!first.flags().contains("existing"));

            assert_says(&run(command, 0).await, "can no longer bootstrap a cluster");
            assert_eq!(first.flags(), corrected);
            assert_serves(&first.node).await;
        }
    });
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_pod_that_the_quorum_needs_is_neither_restarted_nor_stopped() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Pod).await;
    first.allow_bootstrap().await;
    let _second = first.add(&scratch, "second", Kind::Process).await;
    let third = first.add(&scratch, "third", Kind::Process).await;
    third.power_off().await;
    let before = (first.pids(), first.flags());

    assert_says(&run(first.command("start", &[]), 0).await, "while third is not healthy");
    run(first.leave(), 10).await;
    assert_eq!((first.pids(), first.flags()), before);
    assert_serves(&first.node).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_join_refuses_while_a_former_members_unit_keeps_restarting() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Unit).await;
    first.allow_bootstrap().await;
    let second = first.add(&scratch, "second", Kind::Process).await;
    second.remove(&first).await;
    first.power_off().await;
    fs::remove_dir_all(&first.node.data_dir).unwrap();
    first.power_on();

    assert_says(&run(first.join(&second), 10).await, "run `runner leave");
    assert!(!first.node.data_dir.exists());
    assert!(first.flags().contains("existing"));

    // The refused join has told this node where the cluster is.
    run(first.leave(), 0).await;
    run(first.join(&second), 0).await;
    assert_serves(&first.node).await;
}

#[tokio::test]
async fn init_makes_no_new_ca_for_existing_data() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    first.power_off().await;
    for folder in [&first.node.pki_dir, &first.node.state_dir] {
        fs::remove_dir_all(folder).unwrap();
    }
    assert_says(&run(first.init(), 2).await, "would not trust a new CA");
    assert!(!first.node.pki_dir.exists());
}
