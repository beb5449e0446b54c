//! Tests of `runner snapshot`, with real etcd.

use std::os::unix::fs::PermissionsExt as _;
use std::process::Command;

use runner_harness::{SOON, Spawned, Stage, Tls, minors_of_tier};

/// A snapshot can be restored, whichever etcd it is from.
#[tokio::test]
async fn a_snapshot_is_whole() {
    for binary in minors_of_tier() {
        let stage = Stage::set(3, &binary, Tls::On).await;
        stage.cluster.fill(3).await;
        let file = stage.cluster.scratch.join("saved.db");
        let snapshot = || {
            let mut command = stage.node.stateless("snapshot");
            command.arg(&file).args(["--endpoints", &stage.cluster.endpoints().join(",")]);
            command.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
            Spawned::start(command)
        };
        let saved = snapshot().finish(SOON).await.expect_code(0);
        assert!(saved.stderr.contains("saved"), "{}", saved.stderr);
        assert_eq!(file.metadata().expect("it is there").permissions().mode() & 0o777, 0o600);
        let again = snapshot().finish(SOON).await;
        assert!(again.stderr.contains("exists already"), "{}", again.stderr);

        // etcd's own tool checks the hash. Up to 3.5, etcdctl has the same command.
        let folder = binary.path.parent().expect("a folder");
        let Some(tool) = ["etcdutl", "etcdctl"].map(|name| folder.join(name)).into_iter().find(|tool| tool.exists()) else {
            continue;
        };
        let restored = stage.cluster.scratch.join("restored");
        let mut restore = Command::new(tool);
        restore.env("ETCDCTL_API", "3").args(["snapshot", "restore"]).arg(&file).arg("--data-dir").arg(&restored);
        let ended = restore.output().expect("it starts");
        assert!(ended.status.success(), "{}", String::from_utf8_lossy(&ended.stderr));
        assert!(restored.join("member/snap/db").is_file());
    }
}
