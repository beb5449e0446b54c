//! Runs that a release began are continued or undone by today's runner, with real etcd.

use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;

use runner_core::pipeline::Journal;
use runner_harness::released::{list, list_releases_with, read, releases, write_private};
use runner_harness::{Scratch, assert_serves, running};
use rustix::process::Signal;

use super::site::{Site, record_kinds};

/// Returns this run of each release that has it.
fn recorded_runs(name: &str) -> Vec<PathBuf> {
    let runs: Vec<_> = releases().iter().map(|release| release.join("runs").join(name)).filter(|run| run.exists()).collect();
    assert!(!runs.is_empty(), "no release has {name}");
    runs
}

/// A journal is only appended to, so its first lines are what a killed run leaves.
#[test]
fn every_journal_opens_wherever_it_is_cut() {
    let scratch = Scratch::new();
    let path = scratch.join("state/journal");
    let journals = releases().into_iter().flat_map(|release| list(&release.join("runs"))).map(|run| run.join("journal"));
    for journal in journals.filter(|journal| journal.exists()) {
        let text = read(&journal);
        let records = record_kinds(&journal);
        for (index, (end, _)) in text.match_indices('\n').enumerate() {
            // The beginning of the next line stands for a torn write.
            write_private(&path, &text[..text.len().min(end + 20)]);
            let opened = Journal::open(&path).unwrap_or_else(|error| panic!("{}: {error}", journal.display()));
            let state = opened.state();
            for (kind, is_set) in [
                ("begun", state.begun.is_some()),
                ("copy-intended", state.copy_intended.is_some()),
                ("replace-intended", state.replace_intended),
                ("add-intended", state.before.is_some()),
                ("added", state.added.is_some()),
                ("start-intended", state.start_intended),
                ("promote-intended", state.promote_intended),
                ("promoted", state.promoted),
                ("undo-intended", state.undo_intended),
                ("finished", !state.unfinished()),
            ] {
                let is_written = records[..=index].iter().any(|record| record == kind);
                assert_eq!(is_set, is_written, "{kind} after line {} of {}", index + 1, journal.display());
            }
        }
    }
}

async fn assert_resumed(name: &str, cuts: &[&str], voters: usize) {
    for run in recorded_runs(name) {
        let resume = async |cut: &&str| {
            let site = Site::start("process").await;
            site.restore(&run, cut).await;
            site.run("resume", &[]).await;
            assert_serves(&site.stage.node).await;
            let list = site.stage.node.client().await.member_list().await.unwrap();
            assert_eq!(list.members().len(), voters, "{} after {cut}", run.display());
        };
        futures::future::join_all(cuts.iter().map(resume)).await;
    }
}

#[tokio::test]
async fn a_join_is_resumed_after_each_record() {
    assert_resumed("join-process", &["begun", "add-intended", "added", "start-intended", "promote-intended", "promoted"], 2)
        .await;
}

#[tokio::test]
async fn a_join_with_a_copy_is_resumed() {
    assert_resumed("copy", &["copy-intended", "seeded"], 2).await;
}

#[tokio::test]
async fn a_join_that_was_killed_during_its_copy_is_resumed_or_undone() {
    for recorded in list_releases_with("killed-copy").iter().map(|release| release.join("killed-copy")) {
        for subcommand in ["resume", "rollback"] {
            let site = Site::start("process").await;
            site.restore(&recorded, "copy-intended").await;
            for (kind, path) in read(&recorded.join("data-dir.txt")).lines().filter_map(|line| line.split_once(' ')) {
                let path = site.stage.node.data_dir.join(path);
                match kind {
                    "d" => std::fs::DirBuilder::new().recursive(true).mode(0o700).create(path).unwrap(),
                    _ => write_private(&path, "the beginning of a database"),
                }
            }

            site.run(subcommand, &[]).await;
            assert!(!site.stage.node.data_dir.join("member.copy").exists());
            match subcommand {
                "resume" => site.stage.assert_joined().await,
                _ => site.stage.assert_baseline().await,
            }
        }
    }
}

#[tokio::test]
async fn a_join_is_resumed_with_the_large_settings_beside_its_journal() {
    for run in recorded_runs("large-settings") {
        let site = Site::start("process").await;
        site.restore(&run, "added").await;
        // The rule approves only a node that the settings name.
        let verdicts = site.run("resume", &[]).await.events_of("plugin-verdict");
        assert!(verdicts.iter().any(|it| it["plugin"] == "rego" && it["verdict"] == "approve"), "{verdicts:?}");
        site.stage.assert_joined().await;
    }
}

#[tokio::test]
async fn a_replacement_is_resumed() {
    assert_resumed("replace", &["promoted"], 1).await;
}

#[tokio::test]
async fn a_rollback_removes_the_member_with_its_unit_or_manifest() {
    for (name, launcher, cut) in [
        ("rollback", "process", "undo-intended"),
        ("join-systemd", "systemd", "promote-intended"),
        ("join-static-pod", "static-pod", "promote-intended"),
    ] {
        let roll_back = async |run: PathBuf| {
            let site = Site::start(launcher).await;
            site.restore(&run, cut).await;
            site.run("rollback", &[]).await;
            site.stage.assert_baseline().await;
            assert!(!site.launcher_files().iter().any(|file| file.exists()), "{}", run.display());
        };
        futures::future::join_all(recorded_runs(name).into_iter().map(roll_back)).await;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_joined_member_is_started_again() {
    for run in recorded_runs("join-process") {
        let site = Site::start("process").await;
        site.restore(&run, "finished").await;
        running::end(&site.stage.node.data_dir, Signal::KILL).await.unwrap();
        site.run("start", &["--start-timeout=1m"]).await;
        site.stage.assert_joined().await;
    }
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn init_is_repeated_over_a_released_unit_or_manifest() {
    for launcher in ["systemd", "static-pod"] {
        for run in recorded_runs(&format!("init-{launcher}")) {
            let site = Site::init(launcher).await;
            site.stage.node.client().await.put("kept", "", None).await.unwrap();
            site.restore_files(&run, usize::MAX).await;
            site.run("init", &[]).await;

            let read = async || site.stage.node.client().await.get("kept", None).await;
            assert_eq!(runner_harness::eventually("a read", runner_harness::SOON, read).await.count(), 1);
        }
    }
}
