//! `runner recover` of a member that a kubelet or systemd starts.

use std::fs;
use std::os::unix::fs::FileExt as _;

use runner_core::code::Code;
use runner_harness::{
    Family, Network, Node, Scratch, Tls, assert_serves, at_once, find_etcdutl, in_a_network_of_its_own, newest,
};

use super::machine::{Kind, Machine, assert_says, run};

#[test]
fn a_restored_member_keeps_its_edited_unit_or_manifest() {
    at_once([Kind::Pod, Kind::Unit], async |kind| {
        let scratch = Scratch::new();
        let first = Machine::found(&scratch, &newest(), Kind::Process).await;
        let survivor = first.add(&scratch, "second", kind).await;
        survivor.write_flags(&format!("{}# an operator's note\n", survivor.flags()).replace("stderr", "stdout")).await;
        let settings = |text: String| text.split_once('\n').unwrap().1.to_owned();
        let before = settings(survivor.flags());
        let snapshot = scratch.join("snapshot.db").display().to_string();
        run(survivor.command("snapshot", &[&snapshot, "--kubernetes=off"]), 0).await;
        first.kill_etcd().await;

        let etcdutl = find_etcdutl().display().to_string();
        run(survivor.command("recover", &["--yes", "--ignore-newer", "--snapshot", &snapshot, "--etcdutl", &etcdutl]), 0)
            .await;
        assert_eq!(settings(survivor.flags()), before);
        assert_eq!(survivor.systemd.enabled().len(), usize::from(kind == Kind::Unit));
        assert_eq!(survivor.member_count().await, 1);
        assert_serves(&survivor.node).await;

        // The old cluster had another id.
        run(first.command("leave", &["--after-recovery", "--endpoints", &survivor.node.client_url()]), 0).await;
        first.assert_clean();
    });
}

/// The node has no journal, as on a cluster that kubeadm has made, and its database is damaged.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_pod_with_a_damaged_database_asks_the_members_in_its_manifest() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    // This snapshot lists only the first member, so that only the manifest names the second.
    let snapshot = scratch.join("snapshot.db").display().to_string();
    run(first.command("snapshot", &[&snapshot, "--kubernetes=off"]), 0).await;
    let second = first.add(&scratch, "second", Kind::Process).await;
    let damaged = first.add(&scratch, "third", Kind::Pod).await;
    first.add(&scratch, "fourth", Kind::Process).await;
    run(first.leave(), 0).await;

    damaged.power_off().await;
    let database = fs::OpenOptions::new().write(true).open(damaged.node.data_dir.join("member/snap/db")).unwrap();
    database.write_all_at(&[0; 16 << 10], 0).unwrap();
    fs::remove_dir_all(&damaged.node.state_dir).unwrap();

    let profile = format!(
        "apiVersion = \"runner.dev/v1alpha1\"\nname = \"test\"\n[paths]\nmanifests = {:?}\n",
        damaged.kubelet.manifests
    );
    let mut command =
        damaged.command("recover", &["--yes", "--ignore-newer", "--snapshot", &snapshot, "--start-timeout=5s"]);
    command.arg("--profile").arg(scratch.write("profile.toml", profile)).arg("--pki-dir").arg(&damaged.node.pki_dir);
    command.arg("--etcd").arg(&damaged.node.binary.path).arg("--etcdutl").arg(find_etcdutl());
    run(command, 10).await.expect_refusal(Code::ClusterHasQuorum);
    assert_eq!(second.member_count().await, 3);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_pod_is_recovered_from_the_folder_that_its_manifest_has_now() {
    let scratch = Scratch::new();
    let first = Machine::found(&scratch, &newest(), Kind::Process).await;
    let mut survivor = first.add(&scratch, "second", Kind::Pod).await;
    survivor.power_off().await;
    let (old, moved) = (survivor.node.data_dir.clone(), survivor.folder.join("fast"));
    let mut copy = std::process::Command::new("cp");
    copy.arg("-a").args([&old, &moved]);
    run(copy, 0).await;
    // The stand-in for the kubelet mounts nothing, so the path in the container changes, too.
    fs::write(survivor.flags_path(), survivor.flags().replace(old.to_str().unwrap(), moved.to_str().unwrap())).unwrap();
    survivor.node.data_dir = moved;
    survivor.power_on();
    survivor.wait_for_successor(&[]).await;
    survivor.node.client().await.put("moved", "x", None).await.unwrap();
    first.kill_etcd().await;

    run(survivor.command("recover", &["--yes", "--bump-revision=0", "--start-timeout=30s"]), 0).await;
    assert_eq!(survivor.node.client().await.get("moved", None).await.unwrap().count(), 1);
    run(survivor.command("status", &["--check", "--kubernetes=off"]), 0).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_disk_that_is_mounted_inside_the_data_refuses_a_recovery() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scratch = Scratch::new();
    let mut network = Network::enter(&scratch, Family::V4);
    let mut host = network.host(&scratch, "a");
    let node = Node::on(&host, &scratch, &newest(), Tls::Off);
    run(host.command(&node.init()), 0).await;
    let snapshot = scratch.join("snapshot.db").display().to_string();
    run(host.command(node.command("snapshot").arg(&snapshot)), 0).await;
    runner_harness::running::end(&node.data_dir, rustix::process::Signal::TERM).await.unwrap();
    host.small_disk(&node.data_dir.join("member/wal"), 1);

    let mut recover = node.command("recover");
    recover.args(["--yes", "--ignore-newer", "--snapshot", &snapshot, "--etcdutl"]).arg(find_etcdutl());
    assert_says(&run(host.command(&recover), 2).await, "a disk is mounted at");
}
