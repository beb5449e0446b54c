//! Each operation's JSON events, compared with those of a release.
//!
//! A snapshot has the order of the steps, the outcome, and the fields of each kind of event with
//! their types. Wording, and how often a run waits or reports progress, are not part of it.

use std::collections::BTreeMap;
use std::path::PathBuf;

use runner_harness::released::{read, releases};
use runner_harness::{Finished, SOON};
use serde_json::{Value, json};

use super::schemas::{EVENT, RECORD};
use super::site::Site;

/// The kinds of events whose number and place depend on the machine.
const VARYING_KINDS: [&str; 4] = ["waiting", "finding", "forecast", "sync-progress"];

/// The fields that may be null, with the type that they have otherwise.
const NULLABLE_FIELDS: [(&str, &str); 8] = [
    (".newcomerDead", "number"),
    (".etaMs", "number"),
    (".leftMs", "number"),
    (".remedy", "string"),
    (".fix", "string"),
    ("finding.member", "string"),
    ("findings[].member", "string"),
    ("steps[].error", "string"),
];

/// The type of each field, by its path.
type Fields = BTreeMap<String, String>;

fn collect_fields(path: &str, value: &Value, fields: &mut Fields) {
    let kind = match value {
        Value::Null => NULLABLE_FIELDS.iter().find(|(end, _)| path.ends_with(end)).map_or("null", |(_, kind)| kind),
        Value::Bool(_) => "boolean",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(items) => {
            items.iter().for_each(|item| collect_fields(&format!("{path}[]"), item, fields));
            "array"
        }
        Value::Object(entries) => {
            entries.iter().for_each(|(key, item)| collect_fields(&format!("{path}.{key}"), item, fields));
            "object"
        }
    };
    // A forecast has a reason only if etcd refuses at that moment.
    if !path.ends_with(".answer.reason") {
        fields.insert(path.to_owned(), kind.to_owned());
    }
}

/// Asserts that each released field still has its type. New fields are allowed, and so are an
/// empty array and a kind of event that did not occur.
fn assert_fields_kept(released: &Fields, today: &Fields, what: &str) {
    for (path, kind) in released {
        let is_due = !path.ends_with("[]") && path.rsplit_once('.').is_some_and(|(parent, _)| today.contains_key(parent));
        if is_due || today.contains_key(path) {
            assert_eq!(today.get(path), Some(kind), "{what}: {path}");
        }
    }
}

/// Like [`assert_fields_kept`], for two JSON documents.
pub(super) fn assert_json_fields_kept(released: &Value, today: &Value, what: &str) {
    let [released, today] = [released, today].map(|document| {
        let mut fields = Fields::new();
        collect_fields("document", document, &mut fields);
        fields
    });
    assert_fields_kept(&released, &today, what);
}

fn snapshot(run: &Finished) -> Value {
    let mut sequence = Vec::new();
    let mut fields = Fields::new();
    for line in run.stdout.lines() {
        let event: Value = serde_json::from_str(line).expect("only events");
        EVENT.assert_accepts(&event);
        let kind = event["kind"].as_str().unwrap();
        collect_fields(kind, &event, &mut fields);
        if !VARYING_KINDS.contains(&kind) {
            let words = ["kind", "operation", "step", "outcome", "exitStatus"].iter().filter_map(|key| event.get(key));
            sequence.push(words.map(|word| word.to_string().replace('"', "")).collect::<Vec<_>>().join(" "));
        }
    }
    json!({ "sequence": sequence, "fields": fields })
}

fn list_recorded_releases() -> Vec<PathBuf> {
    releases().into_iter().filter(|release| release.join("events").exists()).collect()
}

/// Runs every operation, and returns its snapshot.
pub(super) async fn take_snapshots() -> Vec<(&'static str, Value)> {
    // What is resumed or undone depends on the journal, so every release is given the same one.
    let release = runner_harness::repository().join("tests/released/9c2d401");
    let site = Site::start("process").await;
    let mut runs = vec![
        ("check", site.run("check", &[]).await),
        ("refused", site.spawn("join", &["--etcd-arg=--quota-backend-bytes=1"]).finish(SOON).await),
        ("standby", site.run("join", &["--standby"]).await),
        ("promote", site.run("promote", &["new"]).await),
        ("remove", site.run("remove", &["new", "--yes"]).await),
    ];
    for (name, subcommand, args) in [("join", "join", &[][..]), ("replace", "replace", &["m1", "--yes"])] {
        runs.push((name, Site::start("process").await.run(subcommand, args).await));
    }
    let site = Site::start("process").await;
    site.run("join", &[]).await;
    runs.push(("leave", site.run("leave", &["--yes"]).await));
    for subcommand in ["resume", "rollback"] {
        let site = Site::start("process").await;
        site.restore(&release.join("runs/join-process"), "start-intended").await;
        runs.push((subcommand, site.run(subcommand, &[]).await));
    }
    runs.iter().map(|(name, run)| (*name, snapshot(run))).collect()
}

#[tokio::test]
async fn each_operation_keeps_its_events() {
    let recorded = list_recorded_releases();
    for (name, today) in take_snapshots().await {
        let files = recorded.iter().map(|release| release.join(format!("events/{name}.json")));
        let files: Vec<_> = files.filter(|file| file.exists()).collect();
        assert!(!files.is_empty(), "no release has {name}");
        for file in files {
            let mut released: Value = serde_json::from_str(&read(&file)).unwrap();
            // No run copies the database, so none has that step.
            released["sequence"].as_array_mut().unwrap().retain(|event| !event.as_str().unwrap().ends_with(" copy"));
            assert_eq!(today["sequence"], released["sequence"], "{name}");
            let fields = |snapshot: &Value| serde_json::from_value(snapshot["fields"].clone()).unwrap();
            assert_fields_kept(&fields(&released), &fields(&today), name);
        }
    }
}

#[tokio::test]
async fn a_run_record_keeps_its_fields() {
    let site = Site::start("process").await;
    site.run("join", &[]).await;
    let today = site.stage.node.records().remove(0);
    RECORD.assert_accepts(&today);

    for release in releases() {
        let file = release.join("runs/join-process/record.json");
        let mut released: Value = serde_json::from_str(&read(&file)).unwrap();
        // Only a run that has copied the database has these fields.
        released.as_object_mut().unwrap().retain(|field, _| !["copy", "compared"].contains(&field.as_str()));
        assert_eq!(today["recordVersion"], released["recordVersion"]);
        assert_json_fields_kept(&released, &today, &file.display().to_string());
    }
}
