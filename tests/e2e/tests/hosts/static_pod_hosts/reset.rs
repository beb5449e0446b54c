//! Tests with a node that was reset in the middle of its join: its manifest, data and certificates are gone, as after
//! `kubeadm reset`, and its learner is left in the member list.

use std::fs;
use std::path::Path;

use runner_core::message::Only;
use runner_harness::{Family, SOON, Spawned, in_a_network_of_its_own, newest, repository};

use super::site::{Site, done};

#[tokio::test]
async fn what_is_unfinished_is_said_and_closed_without_the_certificates() {
    if in_a_network_of_its_own() {
        is_said_and_closed(false).await;
    }
}

/// `kubeadm reset` empties only the data directory.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_log_on_its_own_disk_is_removed_without_the_certificates() {
    if in_a_network_of_its_own() {
        is_said_and_closed(true).await;
    }
}

async fn is_said_and_closed(log_apart: bool) {
    let mut site = Site::start(Family::V4, &newest()).await;
    let joiner = site.machine();
    let disk = site.scratch.join("fast");
    let log = disk.join("etcd/wal");
    let config = log_apart.then(|| with_log_on(&disk));
    let join = |site: &Site| {
        let mut join = site.join(joiner);
        if let Some(config) = &config {
            join.arg("--config").arg(config);
        }
        join
    };
    let mut command = join(&site);
    command.args(["--stability", "10m"]);
    let mut joining = Spawned::start(command);
    joining.event("step-started", "sync", SOON).await;
    joining.kill();
    let machine = &site.machines[joiner];
    assert_eq!((log.is_dir(), machine.node.data_dir.join("member/wal").exists()), (log_apart, !log_apart));
    std::fs::remove_file(machine.kubelet.manifests.join("etcd.yaml")).expect("its manifest");
    site.etcd_ended(joiner).await;
    std::fs::remove_dir_all(&machine.node.data_dir).expect("it is the test's");
    let aside = machine.node.pki_dir.with_extension("aside");
    std::fs::rename(&machine.node.pki_dir, &aside).expect("it is the test's");

    let resumed = site.on(joiner, "resume").await.expect_code(2);
    assert!(resumed.stderr.contains("close the run with `runner rollback"), "{}", resumed.stderr);
    let closed = site.on(joiner, "rollback").await.expect_code(17);
    assert!(closed.stderr.contains("the run is closed"), "{}", closed.stderr);
    assert!(!log.exists());
    let again = site.on(joiner, "rollback").await.expect_code(2);
    assert!(again.stderr.contains("is unfinished") && again.stderr.contains("no run in"), "{}", again.stderr);

    // runner has not touched the learner, because it cannot see the cluster without the certificates. An operator who
    // follows the message removes it.
    assert!(site.list().await.contains(&(machine.node.peer_url(), true)), "{:?}", site.list().await);
    let [id] = closed.list_advised_removals()[..] else { panic!("{}", closed.stderr) };
    assert!(closed.stderr.contains(&format!("{}`runner remove {id:x}", Only::Learner.clause())), "{}", closed.stderr);
    site.client().await.member_remove(id).await.expect("a learner can go");
    std::fs::rename(&aside, &machine.node.pki_dir).expect("it is the test's");
    site.tidy_for_the_absent();
    done(join(&site)).await.expect_code(0);
    site.assert_joined(joiner).await;
    assert_eq!(log.is_dir(), log_apart);
}

/// Kills a join in the step `verify`, and returns its site and machine. The step takes milliseconds, so
/// the kill can come too late.
async fn kill_after_promotion() -> (Site, usize) {
    for _ in 0..30 {
        let mut site = Site::start(Family::V4, &newest()).await;
        let joiner = site.machine();
        let mut joining = Spawned::start(site.join(joiner));
        joining.event("step-started", "verify", SOON).await;
        joining.kill();
        if !site.machines[joiner].node.has_finished_run() {
            return (site, joiner);
        }
    }
    panic!("no kill came in time");
}

/// A run whose member is a voter is not closed, and the advice to remove that member has a condition.
#[tokio::test]
async fn a_run_whose_member_votes_is_not_closed() {
    if !in_a_network_of_its_own() {
        return;
    }
    let (site, joiner) = kill_after_promotion().await;
    let machine = &site.machines[joiner];
    let aside = machine.node.pki_dir.with_extension("aside");
    std::fs::rename(&machine.node.pki_dir, &aside).expect("it is the test's");
    for subcommand in ["resume", "rollback"] {
        let ended = site.on(joiner, subcommand).await.expect_code(2);
        assert!(ended.stderr.contains("restore the file"), "{}", ended.stderr);
        assert!(
            ended.stderr.contains("permanently lost, not just unreachable from this host: `runner remove "),
            "{}",
            ended.stderr
        );
    }
    std::fs::rename(&aside, &machine.node.pki_dir).expect("it is the test's");
    site.on(joiner, "resume").await.expect_code(0);
    site.assert_joined(joiner).await;
}

/// Writes a kubeadm configuration with the log in `<disk>/etcd/wal`, and the patch that the manual shows for it.
fn with_log_on(disk: &Path) -> std::path::PathBuf {
    let page = fs::read_to_string(repository().join("docs/reference/kubeadm.md")).expect("the page");
    let (_, patch) = page.split_once("```\n# etcd.yaml in the directory").expect("the patch is shown");
    let patch = patch.split_once("\n").and_then(|(_, patch)| patch.split_once("```")).expect("a block").0;
    let patches = disk.join("patches");
    fs::create_dir_all(&patches).expect("a folder");
    fs::create_dir_all(disk.join("etcd")).expect("a folder");
    fs::write(patches.join("etcd.yaml"), patch.replace("/fast", &disk.display().to_string())).expect("a patch");
    let config = disk.join("kubeadm.yaml");
    let text = format!(
        "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\netcd: {{local: {{extraArgs: [{{name: wal-dir, value: \
         {disk}/etcd/wal}}]}}}}\n---\napiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\ncontrolPlane: {{}}\npatches: {{directory: {disk}/patches}}\n",
        disk = disk.display()
    );
    fs::write(&config, text).expect("a file");
    config
}
