//! `--etcd` names a script that takes its time before it runs etcd, and runner is killed meanwhile.

use std::fs;
use std::os::unix::fs::PermissionsExt;

use runner_harness::{SOON, Spawned, Stage, Tls, eventually, newest, processes_of};

/// Starts a join, and kills runner while the script waits.
async fn kill_during_script(stage: &mut Stage) {
    let waiting = stage.cluster.scratch.join("waiting");
    let script = format!(
        "#!/bin/sh\ncase \" $* \" in *\" --initial-cluster=\"*) : > {}; while :; do sleep 0.2; done ;; esac\nexec {} \"$@\"\n",
        waiting.display(),
        stage.node.binary.path.display()
    );
    stage.node.binary.path = stage.cluster.scratch.write("slow-etcd", script);
    fs::set_permissions(&stage.node.binary.path, fs::Permissions::from_mode(0o755)).unwrap();

    let command = stage.command();
    let join = Spawned::start(command);
    eventually("the script", 5 * SOON, async || fs::metadata(&waiting)).await;
    join.kill();
}

#[tokio::test]
async fn start_names_the_unfinished_join_and_a_rollback_ends_the_script() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    kill_during_script(&mut stage).await;
    assert!(!processes_of(&stage.node.data_dir).is_empty());

    let refused = Spawned::start(stage.node.command("start")).finish(SOON).await.expect_code(2);
    assert!(refused.stderr.contains("runner resume") && !refused.stderr.contains("runner leave"), "{}", refused.stderr);
    stage.node.rollback().finish(SOON).await.expect_code(0);
    stage.assert_baseline().await;
}
