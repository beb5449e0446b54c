//! Recoveries that a release began are read, finished or undone by today's runner, with real etcd.

use std::fs;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};

use runner_harness::released::{SiteValues, copy_into, list, read, releases, relocate, write_private};
use runner_harness::{SOON, Scratch, assert_serves, eventually, find_etcdutl, running};
use runner_recovery::Recovery;
use rustix::process::Signal;
use serde_json::Value;

use super::events::assert_json_fields_kept;
use super::site::Site;

/// The member's folder, in which the journal of a recovery is.
pub(super) const STATE_FOLDER: &str = "state/new";

/// Starts a site whose node has joined, and then has lost the other voter.
pub(super) async fn lose_quorum(launcher: &'static str) -> Site {
    let mut site = Site::start(launcher).await;
    site.run("join", &[]).await;
    site.stage.assert_joined().await;
    site.remember_values().await;
    site.stage.cluster.kill(0);
    site
}

/// Saves a snapshot on the site, and returns the arguments with which `recover` restores it.
pub(super) async fn save_snapshot(site: &Site) -> Vec<String> {
    let (snapshot, etcdutl) = (site.path("snapshot.db"), site.path("etcdutl"));
    site.run("snapshot", &["--without-quorum", snapshot.to_str().unwrap()]).await;
    symlink(find_etcdutl(), &etcdutl).unwrap();
    vec![format!("--snapshot={}", snapshot.display()), format!("--etcdutl={}", etcdutl.display()), "--ignore-newer".into()]
}

pub(super) fn find_journal(site: &Site) -> PathBuf {
    Recovery::list_files(&site.path(STATE_FOLDER)).pop().expect("a recovery")
}

pub(super) fn read_json(file: &Path) -> Value {
    serde_json::from_str(&read(file)).unwrap()
}

/// Returns this recovery of each release that has it.
fn list_recorded(name: &str) -> Vec<PathBuf> {
    let folders = releases().into_iter().map(|release| release.join("recoveries").join(name));
    let folders: Vec<_> = folders.filter(|folder| folder.exists()).collect();
    assert!(!folders.is_empty(), "no release has {name}");
    folders
}

/// Puts a recorded journal on the site, with the site's paths, ports and ids.
fn restore_journal(site: &Site, recorded: &Path, values: &SiteValues) -> PathBuf {
    let file = recorded.join("recovery.json");
    let run = read_json(&file)["plan"]["run"].as_str().unwrap().to_owned();
    let journal = site.path(&format!("{STATE_FOLDER}/recovery-{run}.json"));
    write_private(&journal, relocate(&file, values));
    journal
}

/// Leaves what the recorded recovery had left before the exchange: a stopped member, and a pod's files in the work folder.
async fn restore_suspended(site: &Site, recorded: &Path) -> PathBuf {
    let values = site.values().await;
    let kept_manifest = recorded.join("etcd.yaml");
    if kept_manifest.exists() {
        let work_folder = site.path(STATE_FOLDER).join("recovery");
        write_private(&work_folder.join("etcd.yaml"), relocate(&kept_manifest, &values));
        symlink(site.path("etcd"), work_folder.join("etcd")).unwrap();
        fs::remove_file(&site.launcher_files()[0]).unwrap();
        // The kubelet ends a pod whose manifest is gone.
        running::ended(&site.stage.node.data_dir).await;
    } else {
        running::end(&site.stage.node.data_dir, Signal::TERM).await.unwrap();
    }
    restore_journal(site, recorded, &values)
}

/// Recovers the site, and replaces today's journal by the recorded one.
async fn restore_exchanged(site: &Site, recorded: &Path) -> PathBuf {
    let values = site.values().await;
    site.run("recover", &["--yes", "--bump-revision=0"]).await;
    let own = find_journal(site);
    let old_data = read_json(&own)["oldData"][0].as_str().unwrap().to_owned();
    fs::remove_file(own).unwrap();
    // The folder of the old data is named after the time at which the recovery began.
    let recorded_old_data = relocate(&recorded.join("old-data.txt"), &values);
    fs::rename(old_data, recorded_old_data.trim()).unwrap();
    restore_journal(site, recorded, &values)
}

async fn assert_recovered(site: &Site, journal: &Path) {
    assert_eq!(read_json(journal)["phase"], "recovered");
    assert_serves(&site.stage.node).await;
    assert_eq!(site.stage.node.client().await.member_list().await.unwrap().members().len(), 1);
}

/// Where a stored journal has the settings for copying the database. A recovery has never read them.
const UNUSED_FIELDS: [&str; 2] = [".plan.seed", ".copyRate"];

pub(super) fn assert_contains(whole: &Value, part: &Value, path: &str) {
    match part {
        _ if UNUSED_FIELDS.iter().any(|field| path.ends_with(field)) => {}
        Value::Object(entries) => {
            entries.iter().for_each(|(key, value)| assert_contains(&whole[key], value, &format!("{path}.{key}")));
        }
        Value::Array(items) => {
            assert_eq!(whole.as_array().map(Vec::len), Some(items.len()), "{path}");
            items.iter().enumerate().for_each(|(index, item)| assert_contains(&whole[index], item, path));
        }
        _ => assert_eq!(whole, part, "{path}"),
    }
}

#[test]
fn every_journal_opens_whole_and_only_the_first_two_phases_are_unfinished() {
    let folders = releases().into_iter().map(|release| release.join("recoveries")).filter(|folder| folder.exists());
    let mut phases = Vec::new();
    for file in folders.flat_map(|folder| list(&folder)).map(|recorded| recorded.join("recovery.json")) {
        let released = read_json(&file);
        let reread = serde_json::to_value(Recovery::read(&file).unwrap()).unwrap();
        assert_contains(&reread, &released, &file.display().to_string());

        let scratch = Scratch::new();
        fs::rename(copy_into(&file, scratch.path()), scratch.join("recovery-1.json")).unwrap();
        let phase = released["phase"].as_str().unwrap().to_owned();
        let is_unfinished = Recovery::find_unfinished(scratch.path()).unwrap().is_some();
        assert_eq!(is_unfinished, ["preparing", "exchanging"].contains(&phase.as_str()), "{}", file.display());
        phases.push(phase);
    }
    phases.sort();
    phases.dedup();
    assert_eq!(phases, ["exchanging", "preparing", "recovered", "rolled-back"]);
}

async fn assert_prepared_again(launcher: &'static str) {
    for recorded in list_recorded(&format!("preparing-{launcher}")) {
        let site = lose_quorum(launcher).await;
        let journal = restore_suspended(&site, &recorded).await;
        let resumed = site.run("resume", &[]).await;
        assert_recovered(&site, &journal).await;

        let released = read_json(&recorded.with_file_name("recovered").join("output.json"));
        assert_json_fields_kept(&released, &serde_json::from_str(&resumed.stdout).unwrap(), "recover");
    }
}

#[tokio::test]
async fn a_recovery_is_resumed_before_the_exchange() {
    assert_prepared_again("process").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_recovery_of_a_unit_or_a_pod_is_resumed_before_the_exchange() {
    for launcher in ["systemd", "static-pod"] {
        assert_prepared_again(launcher).await;
    }
}

#[tokio::test]
async fn a_rollback_brings_back_the_pod_with_its_old_data() {
    for recorded in list_recorded("preparing-static-pod") {
        let mut site = lose_quorum("static-pod").await;
        let journal = restore_suspended(&site, &recorded).await;
        site.run("rollback", &[]).await;
        assert_eq!(read_json(&journal)["phase"], "rolled-back");

        site.stage.cluster.members[0].start();
        let list = eventually("the old cluster", SOON, async || site.stage.node.client().await.member_list().await).await;
        assert_eq!(list.members().len(), 2);
    }
}

#[tokio::test]
async fn a_recovery_is_resumed_after_the_exchange_and_is_not_undone() {
    for recorded in list_recorded("exchanging") {
        let site = lose_quorum("process").await;
        let journal = restore_exchanged(&site, &recorded).await;
        running::end(&site.stage.node.data_dir, Signal::KILL).await.unwrap();
        let refused = site.spawn("rollback", &[]).finish(SOON).await.expect_code(2);
        assert!(refused.stderr.contains("can no longer be undone"), "{}", refused.stderr);
        site.run("resume", &[]).await;
        assert_recovered(&site, &journal).await;
    }
}

#[tokio::test]
async fn a_finished_recovery_is_not_made_twice() {
    for recorded in list_recorded("recovered") {
        let site = lose_quorum("process").await;
        let journal = restore_exchanged(&site, &recorded).await;
        let repeated: Value =
            serde_json::from_str(&site.run("recover", &["--yes", "--bump-revision=0"]).await.stdout).unwrap();
        assert_eq!((&repeated["changed"], &repeated["run"]), (&false.into(), &read_json(&journal)["plan"]["run"]));
    }
}

#[tokio::test]
async fn a_recovery_from_a_snapshot_is_resumed_with_its_bump() {
    for recorded in list_recorded("preparing-snapshot") {
        let site = lose_quorum("process").await;
        save_snapshot(&site).await;
        let journal = restore_suspended(&site, &recorded).await;
        // The journal names its snapshot by the checksum with which the file ends.
        let snapshot = fs::read(site.path("snapshot.db")).unwrap();
        let checksum: String = snapshot[snapshot.len() - 32..].iter().map(|byte| format!("{byte:02x}")).collect();
        let recorded_checksum = read_json(&journal)["request"]["snapshot"]["checksum"].as_str().unwrap().to_owned();
        write_private(&journal, read(&journal).replace(&recorded_checksum, &checksum));

        site.run("resume", &[]).await;
        assert_recovered(&site, &journal).await;
        let answer = site.stage.node.client().await.get("any", None).await.unwrap();
        assert!(answer.header().unwrap().revision() > 1_000_000_000);
    }
}
