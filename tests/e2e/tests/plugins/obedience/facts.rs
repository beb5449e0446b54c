//! What the policy relies on is true.

use std::fs;

use runner_harness::{Stage, Tls, newest};

use super::{assert_says, run, write_policy};

#[tokio::test]
async fn a_damaged_backup_is_not_reused() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let folder = stage.cluster.scratch.join("backups");
    let policy =
        write_policy(&stage.cluster.scratch, "careful", &format!(" []\n  backup: {{folder: {}}}", folder.display()));
    let remove_a_learner = async || {
        let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
        run(&stage, Some(&policy), &["remove", &id, "--yes"]).await.expect_code(0);
        fs::read_dir(&folder).unwrap().map(|entry| entry.unwrap().path()).collect::<Vec<_>>()
    };

    let first = remove_a_learner().await;
    assert_eq!(remove_a_learner().await, first);
    let mut content = fs::read(&first[0]).unwrap();
    content[5000] ^= 1;
    fs::write(&first[0], content).unwrap();
    assert_eq!(remove_a_learner().await.len(), 2);
}

#[tokio::test]
async fn the_disk_check_measures_the_members_disk() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let check_with = async |directory: &str| {
        let settings = format!("{{warnMs: 9000, errorMs: 9000, writes: 10{directory}}}");
        let plugin = format!(
            "\n  - {{source: 'builtin:data-dir-fsync', settings: {settings}, grants: {{probes: {{fsync: [/proc]}}}}}}"
        );
        run(&stage, Some(&write_policy(&stage.cluster.scratch, "disk", &plugin)), &["check"]).await
    };

    let measured = stage.node.data_dir.ancestors().find(|folder| folder.exists()).unwrap().canonicalize().unwrap();
    for unset in ["", ", directory: null"] {
        assert_says(&check_with(unset).await.expect_code(0), &format!("10 writes in {}", measured.display()));
    }
    assert_says(&check_with(", directory: /proc").await, "disk-not-checked");
}

#[tokio::test]
async fn a_list_of_labels_is_several_labels() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    let rule = r#"
  - {source: 'builtin:cel-rules', settings: {checks: [{expression: 'change.labels.zone != "a"'}]}}"#;
    let policy = write_policy(&stage.cluster.scratch, "zones", rule);
    run(&stage, Some(&policy), &["check", "--label", "zone=a,ticket=CHG1"]).await.expect_code(11);
}
