//! The records of a release: today's runner lists them, and writes the same fields.

use std::fs;
use std::path::PathBuf;

use runner_harness::Scratch;
use runner_harness::released::{list, read, releases, write_private};
use serde_json::Value;

use super::events::assert_json_fields_kept;
use super::files::run_in;
use super::recoveries::read_json;
use super::schemas::RECORD;
use super::site::Site;

const REFUSING_POLICY: &str = "\
apiVersion: runner.dev/v1alpha1
kind: JoinPolicy
metadata: {name: frozen}
spec:
  plugins:
  - source: builtin:cel-rules
    operations: [remove]
    settings:
      checks:
      - {expression: 'change.labels[\"ticket\"] == \"none\"', code: freeze, message: there is a freeze}
";

/// Promotes a standby and removes it against a policy, both with a label. Returns each record's name and file.
pub(super) async fn make_changes(site: &Site) -> Vec<(&'static str, PathBuf)> {
    let policy = site.stage.cluster.scratch.write("frozen.yaml", REFUSING_POLICY);
    let (label, policy) = ("--label=ticket=OPS-7", format!("--policy={}", policy.display()));
    site.run("join", &["--standby", label]).await;
    site.run("promote", &["new", label]).await;
    site.run("remove", &["new", "--yes", label, &policy, "--override-policy=the disk is failing"]).await;

    let files = ["state/new", "state/promotions"].into_iter().flat_map(|folder| list(&site.path(folder)));
    let records = files.filter(|file| file.file_name().unwrap().to_str().unwrap().starts_with("run-"));
    let named: Vec<_> = ["labelled-standby", "promote", "overridden-remove"].into_iter().zip(records).collect();
    assert_eq!(named.len(), 3, "{named:?}");
    named
}

#[tokio::test]
async fn the_records_of_changes_keep_their_fields() {
    let site = Site::start("process").await;
    for (name, file) in make_changes(&site).await {
        let today = read_json(&file);
        RECORD.assert_accepts(&today);
        let files = releases().into_iter().map(|release| release.join("runs").join(name).join("record.json"));
        let released: Vec<_> = files.filter(|file| file.exists()).map(|file| read_json(&file)).collect();
        assert!(!released.is_empty(), "no release has {name}");
        for released in released {
            assert_json_fields_kept(&released, &today, name);
            assert_eq!(today["labels"], released["labels"], "{name}");
        }
    }
}

#[tokio::test]
async fn every_record_and_recovery_is_listed_and_reported() {
    for release in releases() {
        let scratch = Scratch::new();
        let mut expected = Vec::new();
        for (folder, name, prefix) in [
            ("runs", "record.json", "run"),
            ("recoveries", "recovery.json", "recovery"),
            ("other-tools", "recovery.json", "recovery"),
            ("other-tools", "record.json", "run"),
        ] {
            let recorded = fs::read_dir(release.join(folder)).into_iter().flatten().map(|entry| entry.unwrap().path());
            for file in recorded.map(|folder| folder.join(name)).filter(|file| file.exists()) {
                let stored = read_json(&file);
                let run = stored["run"].as_str().or(stored["plan"]["run"].as_str()).unwrap().to_owned();
                write_private(&scratch.join(format!("state/new/{prefix}-{run}.json")), read(&file));
                expected.push(run);
            }
        }
        let listed = run_in(scratch.path(), &["runs", "--state-dir=state", "--output=json"]).await;
        assert_eq!(listed.stderr, "");
        let listed: Vec<Value> = serde_json::from_str(&listed.stdout).unwrap();
        let mut listed: Vec<_> = listed.iter().map(|run| run["run"].as_str().unwrap()).collect();
        listed.sort_unstable();
        expected.sort();
        // A recovery with its record is one run.
        expected.dedup();
        assert_eq!(listed, expected);

        for run in expected {
            let page = run_in(scratch.path(), &["report", &run, "--state-dir=state", "--to=-"]).await;
            assert!(page.stdout.contains(&run), "{}: {run}", release.display());
        }
    }
}
