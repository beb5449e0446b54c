//! After `leave`, whatever starts the old etcd founds no cluster.

use std::fs;
use std::process::Command;

use runner_core::code::Code;
use runner_harness::{Finished, SOON, Scratch, Spawned, etcd_versions, eventually, free_port, running};

use super::{Layout, Server, start_servers};

/// Returns the first node, whose files list only itself, after it has left a second one.
async fn leave_as_founder(scratch: &Scratch, layout: Layout, before: impl FnOnce(&Server)) -> [Server; 2] {
    let [mut first, second] = start_servers(scratch, layout, ["etcd1", "etcd2"]).await;
    let other = format!(",etcd2={}", second.node.peer_url());
    // etcd reads this list only without data, so no restart is needed.
    for (path, text) in first.files.clone().into_iter().filter(|(_, text)| text.contains(&other)) {
        let draft = first.folder.join("draft");
        fs::write(&draft, text.replace(&other, "")).unwrap();
        fs::rename(draft, path).unwrap();
    }
    first.files.clear();
    before(&first);
    eventually("the member to leave", SOON, async || {
        // The kubelet restarts a pod whose manifest has changed.
        Some(first.run("leave --yes").await).filter(|left| left.code() == Some(0)).ok_or("not yet")
    })
    .await;
    [first, second]
}

/// Joins the server's node, as a process in its old data directory.
fn start_join(server: &Server, voter: &Server, flags: &[&str]) -> Spawned {
    let mut join = server.node.join(&[voter.node.client_url()]);
    join.args(flags).arg("--launcher=process").env("RUNNER_PROFILE", server.folder.join("profile.toml"));
    server.systemd.serve(&mut join);
    Spawned::start(join)
}

fn paste_removal(server: &Server, refused: &Finished) {
    let mut shell = Command::new("sh");
    shell.args(["-c", refused.stderr.split('`').nth(1).unwrap()]);
    server.systemd.serve(&mut shell);
    assert!(shell.status().unwrap().success(), "{refused:?}");
}

fn give_ca(scratch: &Scratch, server: &Server) {
    let folder = server.node.pki_dir.join("etcd");
    fs::create_dir_all(&folder).unwrap();
    for name in ["ca.crt", "ca.key"] {
        fs::copy(scratch.join("ca").join(name), folder.join(name)).unwrap();
    }
}

#[tokio::test]
async fn a_unit_that_another_one_wants_founds_nothing_and_a_join_lifts_the_seal() {
    let scratch = Scratch::new();
    let [first, second] = leave_as_founder(&scratch, Layout::Kubespray, |_| {}).await;
    first.start_unit();
    let has_failed = async || {
        let shown = first.systemd.systemctl(&["show", first.unit]);
        if shown.contains("ExecMainStatus=1\n") { Ok(()) } else { Err(shown) }
    };
    eventually("etcd to exit", SOON, has_failed).await;
    assert!(first.is_sealed());
    first.run("leave --yes").await.expect_code(0);
    let removal = format!("`rm {}`", first.node.data_dir.join("member").display());
    assert!(first.run("status").await.stderr.contains(&removal));
    let mut init = first.node.init();
    init.arg("--launcher=process");
    Spawned::start(init).finish(SOON).await.expect_code(2);

    give_ca(&scratch, &first);
    paste_removal(&first, &start_join(&first, &second, &[]).finish(SOON).await.expect_refusal(Code::OldStarterRemains));
    let mut join = start_join(&first, &second, &["--stability=10m"]);
    join.event("step-started", "sync", SOON).await;
    join.kill();
    first.run("rollback").await.expect_code(0);
    assert!(first.is_sealed());
    start_join(&first, &second, &[]).finish(SOON).await.expect_code(0);
    first.await_health().await;
}

#[tokio::test]
async fn a_copy_of_the_manifest_stops_leave_and_a_later_one_stops_the_join() {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, Layout::Kubeadm, ["etcd1", "etcd2"]).await;
    let (copy, manifest) = (first.kubelet.manifests.join("etcd.yaml.bak"), &first.files[0].1);
    let from_before_a_move = manifest.replace(first.node.data_dir.to_str().unwrap(), "/old");
    for text in [manifest, &from_before_a_move] {
        fs::write(&copy, text).unwrap();
        paste_removal(&first, &first.run("leave --yes").await.expect_refusal(Code::OldStarterRemains));
    }
    first.run("leave --yes").await.expect_code(0);

    fs::write(&copy, manifest).unwrap();
    give_ca(&scratch, &first);
    paste_removal(&first, &start_join(&first, &second, &[]).finish(SOON).await.expect_refusal(Code::OldStarterRemains));
    assert!(!copy.exists() && first.is_sealed());
}

#[tokio::test]
async fn a_drop_in_of_the_old_unit_stops_a_join_with_a_unit_of_that_name() {
    let scratch = Scratch::new();
    let [first, second] = leave_as_founder(&scratch, Layout::Kubespray, |_| {}).await;
    let (unit, folder) = (first.systemd.units.join(first.unit), first.systemd.units.join("etcd.service.d"));
    fs::create_dir(&folder).unwrap();
    fs::rename(unit, folder.join("override.conf")).unwrap();
    first.systemd.systemctl(&["daemon-reload"]);

    give_ca(&scratch, &first);
    let mut join = first.node.join(&[second.node.client_url()]);
    join.arg("--launcher=systemd").arg("--unit-dir").arg(&first.systemd.units);
    first.systemd.serve(&mut join);
    paste_removal(&first, &Spawned::start(join).finish(SOON).await.expect_refusal(Code::OldStarterRemains));
    assert!(!folder.join("override.conf").exists() && first.is_sealed());
}

#[tokio::test]
async fn a_unit_for_an_existing_cluster_gets_no_seal() {
    let scratch = Scratch::new();
    let [first, _second] = leave_as_founder(&scratch, Layout::Kubespray, |first| {
        let file = first.folder.join("etcd.env");
        fs::write(&file, fs::read_to_string(&file).unwrap().replace("STATE=new", "STATE=existing")).unwrap();
    })
    .await;
    assert!(!first.node.data_dir.join("member").exists());
}

#[tokio::test]
async fn every_etcd_exits_on_the_seal() {
    let scratch = Scratch::new();
    let [first, _second] = leave_as_founder(&scratch, Layout::Kubespray, |_| {}).await;
    for etcd in etcd_versions() {
        let [client, peer] = [(); 2].map(|()| format!("http://127.0.0.1:{}", free_port()));
        let arguments = [
            format!("--data-dir={}", first.node.data_dir.display()),
            format!("--wal-dir={}", scratch.join("wal").display()),
            format!("--listen-peer-urls={peer}"),
            format!("--listen-client-urls={client}"),
            format!("--advertise-client-urls={client}"),
        ];
        let mut process = running::begin(&etcd.path, &arguments, &scratch.join("log")).unwrap();
        let status = eventually("etcd to exit", SOON, async || process.try_wait().unwrap().ok_or("it runs")).await;
        assert!(!status.success() && first.is_sealed(), "{}", etcd.version);
    }
}
