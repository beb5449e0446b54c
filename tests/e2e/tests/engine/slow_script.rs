//! `--etcd` names a script that takes its time before it runs etcd, and runner is killed meanwhile.

use std::fs;
use std::os::unix::fs::PermissionsExt;
use std::path::PathBuf;

use runner_harness::{Finished, SOON, Spawned, Stage, Tls, eventually, newest, processes_of};

/// Starts a join, and kills runner while the script waits. Returns the file that lets the script go on.
async fn kill_during_script(stage: &mut Stage, args: &[&str]) -> PathBuf {
    let waiting = stage.cluster.scratch.join("waiting");
    let released = stage.cluster.scratch.join("released");
    let script = format!(
        "#!/bin/sh\ncase \" $* \" in *\" --initial-cluster=\"*) : > {}; until [ -e {} ]; do sleep 0.2; done ;; esac\nexec {} \"$@\"\n",
        waiting.display(),
        released.display(),
        stage.node.binary.path.display()
    );
    stage.node.binary.path = stage.cluster.scratch.write("slow-etcd", script);
    fs::set_permissions(&stage.node.binary.path, fs::Permissions::from_mode(0o755)).unwrap();

    let mut command = stage.command();
    command.args(args);
    let join = Spawned::start(command);
    eventually("the script", 5 * SOON, async || fs::metadata(&waiting)).await;
    join.kill();
    released
}

fn find_message(run: &Finished, code: &str) -> Option<String> {
    let finding = run.events_of("finding").into_iter().find(|finding| finding["code"] == code)?;
    finding["message"].as_str().map(str::to_owned)
}

#[tokio::test]
async fn start_names_the_unfinished_join_and_a_rollback_ends_the_script() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    kill_during_script(&mut stage, &["--seed=never"]).await;
    assert!(!processes_of(&stage.node.data_dir).is_empty());

    let refused = Spawned::start(stage.node.command("start")).finish(SOON).await.expect_code(2);
    assert!(refused.stderr.contains("runner resume") && !refused.stderr.contains("runner leave"), "{}", refused.stderr);
    stage.node.rollback().finish(SOON).await.expect_code(0);
    stage.assert_baseline().await;
}

#[tokio::test]
#[ignore = "writes gigabytes: cargo xtask test -p runner-e2e --test engine slow_script -- --ignored"]
async fn a_large_copy_that_etcd_did_not_get_is_reported_as_unused() {
    let mut stage = Stage::set(1, &newest(), Tls::Off).await;
    stage.cluster.fill(550).await;
    let arguments = ["--seed=always", "--etcd-arg=--feature-gates=InitialCorruptCheck=true"];
    let released = kill_during_script(&mut stage, &arguments).await;
    fs::write(released, "").unwrap();
    let has_started = async || stage.node.client().await.status().await;
    eventually("the learner", SOON, has_started).await;

    let resumed = stage.node.resume().finish(SOON).await.expect_code(0);
    assert!(find_message(&resumed, "copy-unused").unwrap().contains("runner ended before"), "{}", resumed.stdout);
    assert_eq!(find_message(&resumed, "copy-overtaken"), None);
    stage.assert_joined().await;
    assert_eq!(fs::read_dir(&stage.node.data_dir).unwrap().count(), 1);
}
