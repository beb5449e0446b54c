//! Tests of members that keep their write-ahead log apart from their data, with real etcd.

use std::fs;
use std::path::{Path, PathBuf};

use runner_harness::{SOON, Spawned, Stage, Tls, minors_of_tier, newest};

/// Returns a directory for the log, beside the node's data directory, and the argument that names it. Creates its parent, as an
/// operator does on the disk for the log.
fn log_of(stage: &Stage) -> (PathBuf, String) {
    let wal = stage.node.data_dir.with_file_name("fast").join("wal");
    fs::create_dir_all(wal.parent().expect("a parent")).expect("a folder");
    let argument = format!("--etcd-arg=--wal-dir={}", wal.display());
    (wal, argument)
}

fn segments(wal: &Path) -> usize {
    let entries = fs::read_dir(wal).into_iter().flatten().flatten();
    entries.filter(|entry| entry.path().extension().is_some_and(|extension| extension == "wal")).count()
}

#[tokio::test]
async fn a_member_with_its_log_elsewhere_joins_and_is_started_again() {
    for etcd in minors_of_tier() {
        let stage = Stage::set(1, &etcd, Tls::Off).await;
        let (wal, argument) = log_of(&stage);
        let mut command = stage.command();
        command.arg(&argument);
        let joined = Spawned::start(command).finish(SOON).await.expect_code(0);
        stage.assert_joined().await;
        assert!(segments(&wal) > 0 && !stage.node.data_dir.join("member/wal").exists(), "{}", joined.stderr);
        // It is known to be there already, by its log.
        let mut again = stage.command();
        again.arg(&argument);
        Spawned::start(again).finish(SOON).await.expect_code(0);
        stage.assert_joined().await;
    }
}

#[tokio::test]
async fn an_undone_join_leaves_no_log_behind() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (wal, argument) = log_of(&stage);
    let mut command = stage.command();
    command.args([&argument, "--stability", "10m"]);
    let mut join = Spawned::start(command);
    join.event("step-started", "sync", SOON).await;
    assert!(segments(&wal) > 0);
    join.kill();
    stage.node.rollback().finish(SOON).await.expect_code(0);
    assert!(!wal.exists() && !stage.node.data_dir.exists());
}

#[tokio::test]
async fn what_etcd_would_delete_is_refused_before_the_cluster_is_changed() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let (wal, argument) = log_of(&stage);
    fs::create_dir_all(&wal).expect("a folder");
    fs::write(wal.join("precious"), "x").expect("a file");
    let mut command = stage.command();
    command.arg(&argument);
    let refused = Spawned::start(command).finish(SOON).await.expect_code(10);
    assert!(refused.stdout.contains("holds `precious`, which etcd would delete"), "{}", refused.stdout);
    assert!(wal.join("precious").exists());
}
