//! Tests of the backups that a policy asks for, with real etcd.

use std::path::{Path, PathBuf};

use runner_harness::{SOON, Spawned, Stage, Tls, newest};

/// Writes a policy with this backup, and returns its path.
fn policy(stage: &Stage, backup: &str) -> String {
    let text = format!(
        "{{apiVersion: runner.dev/v1alpha1, kind: JoinPolicy, metadata: {{name: careful}}, spec: {{backup: {backup}}}}}"
    );
    stage.cluster.scratch.write("policy.yaml", text).to_str().expect("it is text").to_owned()
}

fn files(folder: &Path) -> Vec<PathBuf> {
    let mut files: Vec<_> = std::fs::read_dir(folder).expect("a folder").map(|file| file.expect("a file").path()).collect();
    files.sort();
    files
}

/// Every change of the members has a backup from before it, and only the newest ones stay.
#[tokio::test]
async fn the_members_change_only_after_a_backup() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let folder = stage.cluster.scratch.join("backups");
    let policy = policy(&stage, &format!("{{folder: {}, keep: 1, maxAge: 0s}}", folder.display()));
    let joined = stage.joined_with(&["--standby", "--plugins", &policy]).await.expect_code(0);
    let steps: Vec<_> = joined.events_of("step-finished").iter().map(|event| event["step"].to_string()).collect();
    let at = |name: &str| steps.iter().position(|step| step == &format!("{name:?}"));
    assert!(at("backup").is_some() && at("backup") < at("add-learner"), "{steps:?}");
    let first = files(&folder);
    assert_eq!(first.len(), 1, "{first:?}");

    let mut promote = stage.another("operator").command("promote");
    promote.args(["new", "--plugins", &policy, "--endpoints", &stage.cluster.endpoints().join(",")]);
    promote.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
    Spawned::start(promote).finish(SOON).await.expect_code(0);
    let second = files(&folder);
    assert!(second.len() == 1 && second != first, "{first:?}, {second:?}");
    stage.assert_joined().await;
}

/// A new backup is not made if there is one from a moment ago.
#[tokio::test]
async fn a_new_backup_is_enough_for_the_next_change() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let folder = stage.cluster.scratch.join("backups");
    let policy = policy(&stage, &format!("{{folder: {}}}", folder.display()));
    stage.joined_with(&["--standby", "--plugins", &policy]).await.expect_code(0);
    let again = stage.joined_with(&["--plugins", &policy]).await.expect_code(0);
    assert!(again.stdout.contains(" old") && files(&folder).len() == 1, "{}", again.stdout);
}

/// Without the backup, nothing is changed, and `runner check` says so before.
#[tokio::test]
async fn nothing_changes_without_the_backup() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let missing = policy(&stage, &format!("{{folder: {}}}", stage.cluster.scratch.join("no/such/folder").display()));
    let mut check = stage.node.check(&stage.cluster.endpoints());
    check.args(["--plugins", &missing]);
    for ended in [Spawned::start(check).finish(SOON).await, stage.joined_with(&["--plugins", &missing]).await] {
        let said = ended.expect_code(10);
        assert!((said.stdout + &said.stderr).contains("create the directory above"), "no way out");
    }
    let relative = policy(&stage, "{folder: backups}");
    let said = stage.joined_with(&["--plugins", &relative]).await.expect_code(2).stderr;
    assert!(said.contains("the path must be absolute"), "{said}");
    stage.assert_baseline().await;
}
