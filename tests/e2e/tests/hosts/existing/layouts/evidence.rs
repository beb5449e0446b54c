//! What the node shows outweighs a journal, and a recovery keeps everything else away from the data.

use std::fs;
use std::os::unix::fs::MetadataExt;

use runner_core::code::Code;
use runner_harness::{SOON, Scratch, Spawned, etcd_versions, eventually, find_etcdutl, free_port, running};

use super::{Layout, Server, describe_unit, start_servers, start_varied};

impl Server {
    /// Returns the line of a command that restores a snapshot which was saved just now.
    pub(super) async fn prepare_restore(&self) -> String {
        self.run("snapshot saved.db").await.expect_code(0);
        let (etcd, etcdutl) = (self.node.binary.path.display(), find_etcdutl());
        format!("recover --yes --ignore-newer --snapshot saved.db --etcd {etcd} --etcdutl {}", etcdutl.display())
    }

    async fn move_manifest_away(&self) {
        fs::rename(&self.files[0].0, self.folder.join("etcd.yaml")).unwrap();
        running::ended(&self.node.data_dir).await;
    }
}

#[tokio::test]
async fn data_without_its_manifest_can_leave_and_gets_no_new_manifest() {
    let scratch = Scratch::new();
    let [first, second, third] = start_servers(&scratch, Layout::Kubeadm, ["etcd1", "etcd2", "etcd3"]).await;
    let restore = first.prepare_restore().await;
    second.move_manifest_away().await;
    third.move_manifest_away().await;
    first.run(&restore).await.expect_code(0);

    let flags = "--cacert=tls/ca.crt --cert=tls/server.crt --key=tls/server.key";
    second
        .run(&format!("leave --after-recovery --ignore-newer {flags} --endpoints={}", first.node.client_url()))
        .await
        .expect_code(0);
    assert!(second.is_sealed());

    // The recovery has left a journal with the manifest's settings.
    first.move_manifest_away().await;
    assert!(third.run(&format!("leave --yes {flags}")).await.suggests("leave --after-recovery"));
    for line in ["start", &restore] {
        first.run(line).await.expect_code(2);
        assert_eq!(fs::read_dir(&first.kubelet.manifests).unwrap().count(), 0);
    }
}

#[tokio::test]
async fn the_members_other_address_is_no_second_cluster_and_its_data_keeps_its_owner() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    let mut restore = only.make_command(&only.prepare_restore().await);
    restore.env("ETCDCTL_ENDPOINTS", only.node.client_url().replace("127.0.0.1", "localhost"));
    let member = only.node.data_dir.join("member");
    // Only root can give it away.
    let _ = std::os::unix::fs::chown(&member, Some(65534), None);
    let owner = member.metadata().unwrap().uid();
    Spawned::start(restore).finish(SOON).await.expect_code(0);
    assert_eq!(member.metadata().unwrap().uid(), owner);
}

#[tokio::test]
async fn a_second_starter_is_reported_and_stops_a_recovery() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    let restore = only.prepare_restore().await;
    fs::write(only.systemd.units.join("etcd-old.service"), &only.files[1].1).unwrap();

    assert!(only.run("status --check --output=json").await.expect_code(4).stdout.contains(Code::OldStarterRemains.name()));
    only.run(&restore).await.expect_refusal(Code::OldStarterRemains);
    // Another unit may want a disabled one, which would found a cluster at the member's address.
    let old = format!(
        "EnvironmentFile={}\nExecStart=/bin/etcd --data-dir={}/old",
        only.files[0].0.display(),
        only.folder.display()
    );
    fs::write(only.systemd.units.join("etcd-old.service"), describe_unit(&old)).unwrap();
    only.systemd.systemctl(&["daemon-reload"]);
    only.run("leave --yes").await.expect_refusal(Code::OldStarterRemains);
    assert!(!only.systemd.calls().iter().any(|call| call.starts_with("stop")));
}

#[tokio::test]
async fn no_etcd_gets_at_the_data_during_a_recovery_and_an_undo_leaves_the_unit_disabled() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    let restore = only.prepare_restore().await;
    only.stop().await;
    only.systemd.systemctl(&["disable", only.unit]);
    let slow = scratch.write(
        "etcdutl",
        format!(
            "#!/bin/sh\ncase $* in *--data-dir*) touch {0}/began; sleep 60;; *) exec {1} \"$@\";; esac\n",
            scratch.path().display(),
            find_etcdutl().display()
        ),
    );
    fs::set_permissions(&slow, std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
    let recovery =
        Spawned::start(only.make_command(&restore.replace(find_etcdutl().to_str().unwrap(), slow.to_str().unwrap())));
    eventually("the restore", SOON, async || fs::metadata(scratch.join("began"))).await;
    recovery.kill();

    let database = only.node.data_dir.join("member/snap/db");
    let before = fs::read(&database).unwrap();
    for etcd in etcd_versions() {
        let [client, peer] = [(); 2].map(|()| format!("http://127.0.0.1:{}", free_port()));
        let arguments = [
            format!("--data-dir={}", only.node.data_dir.display()),
            format!("--listen-peer-urls={peer}"),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
        ];
        let mut process = running::begin(&etcd.path, &arguments, &scratch.join("log")).unwrap();
        let status = eventually("etcd to exit", SOON, async || process.try_wait().unwrap().ok_or("it runs")).await;
        assert!(!status.success() && fs::read(&database).unwrap() == before, "{}", etcd.version);
    }

    only.run("rollback").await.expect_code(0);
    assert!(only.systemd.enabled().is_empty());
    only.run("start").await.expect_code(0);
    only.await_health().await;
}

fn wrap_in_script(server: &mut Server) {
    let (folder, etcd) = (server.folder.display().to_string(), server.node.binary.path.display().to_string());
    server.files[1].1 = describe_unit(&format!("EnvironmentFile={folder}/etcd.env\nExecStart=/bin/bash {folder}/start"));
    server.files.push((server.folder.join("start"), format!("exec -a {folder}/etcd {etcd}\n")));
}

/// The unit's script is opaque to runner, and takes other data at its next start.
#[tokio::test]
async fn a_recovery_fails_if_the_member_comes_up_on_other_data() {
    let scratch = Scratch::new();
    let [only] = start_varied(&scratch, Layout::Kubespray, ["etcd1"], wrap_in_script).await;
    let restore = only.prepare_restore().await;
    let (script, text) = &only.files[2];
    fs::write(script, format!("export ETCD_DATA_DIR={}/other\n{text}", only.folder.display())).unwrap();
    only.run(&restore).await.expect_code(16);
}

#[tokio::test]
async fn old_journals_are_not_read_whole() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    only.run(&only.prepare_restore().await).await.expect_code(0);
    let folder = only.node.state_dir.join("etcd1");
    let text = fs::read_to_string(folder.join("journal")).unwrap();
    let (begun, rest) = text[9..].split_once('\n').unwrap();
    let begun = format!("{}{}", " ".repeat(1 << 20), begun);
    let mut checksum = flate2::Crc::new();
    checksum.update(begun.as_bytes());
    for number in 0..100 {
        fs::write(folder.join(format!("journal-{number:03}")), format!("{:08x} {begun}\n{rest}", checksum.sum())).unwrap();
    }

    // A shell's counter takes over those of its children.
    let status = only.make_command("status");
    let mut shell = std::process::Command::new("sh");
    shell
        .args(["-c", "\"$@\" >&2 && sed -n 's/^rchar: //p' /proc/$$/io", "sh"])
        .arg(status.get_program())
        .args(status.get_args());
    shell.envs(status.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let read: u64 = Spawned::start(shell).finish(SOON).await.expect_code(0).stdout.trim().parse().unwrap();
    assert!(read < 50 << 20, "{read} bytes");
}

/// The data was copied to a new disk, and etcd was started from there by hand.
#[tokio::test]
async fn a_running_process_outweighs_a_stopped_unit_with_stale_data() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    let restore = only.prepare_restore().await;
    only.stop().await;
    let script = r#"cp -a "$1" "$1.new"; set -a; . "$2"; unset ETCD_DATA_DIR; exec "$3" --data-dir="$1.new""#;
    let mut by_hand = std::process::Command::new("sh");
    by_hand.args(["-c", script, "sh"]).args([&only.node.data_dir, &only.files[0].0, &only.node.binary.path]);
    let _etcd = Spawned::start(by_hand);
    only.await_status("healthy").await;

    only.run(&restore).await.expect_refusal(Code::MemberRunsElsewhere);
}

#[tokio::test]
async fn another_clusters_unit_does_not_hide_data_without_a_starter() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubeadm, ["etcd1"]).await;
    only.move_manifest_away().await;
    let events = format!("ExecStart=/bin/etcd --name=events --data-dir={}/events", only.folder.display());
    fs::write(only.systemd.units.join("etcd-events.service"), describe_unit(&events)).unwrap();
    only.systemd.systemctl(&["enable", "etcd-events.service"]);

    for line in ["snapshot saved.db", "leave --yes", "start"] {
        assert!(only.run(line).await.expect_code(2).stderr.contains("several members"), "{line}");
    }
}

#[tokio::test]
async fn a_script_that_forces_a_new_cluster_is_not_recovered() {
    let scratch = Scratch::new();
    let [only] = start_varied(&scratch, Layout::Kubespray, ["etcd1"], wrap_in_script).await;
    fs::write(&only.files[0].0, format!("{}ETCD_FORCE_NEW_CLUSTER=true\n", only.files[0].1)).unwrap();
    assert!(only.run(&only.prepare_restore().await).await.expect_code(2).stderr.contains("force-new-cluster"));
}
