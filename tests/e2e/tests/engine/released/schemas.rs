//! Compares the JSON Schemas in `docs/schemas/` with what releases wrote and what today's code writes.

use std::path::{Path, PathBuf};
use std::sync::LazyLock;
use std::time::Duration;

use boon::{Compiler, SchemaIndex, Schemas};
use runner_core::cluster::oracle::{Forecast, Prediction, Tolerance};
use runner_core::cluster::{MemberId, Reason};
use runner_core::event::{Event, EventKind, EventSink, Progress, Usage};
use runner_core::terms::{LogLevel, Outcome, RunKind, Severity, Step, VerdictKind, Word};
use runner_harness::released::{list, read, releases};
use runner_report::{Json, RunRecord};
use serde_json::{Value, json};

pub(super) static EVENT: LazyLock<Schema> = LazyLock::new(|| Schema::compile("event"));
pub(crate) static RECORD: LazyLock<Schema> = LazyLock::new(|| Schema::compile("record"));

/// A published schema, made stricter: it refuses the kinds and fields that it does not describe.
pub(crate) struct Schema {
    compiled: Schemas,
    index: SchemaIndex,
}

impl Schema {
    fn compile(name: &str) -> Self {
        let mut event = read_schema("event");
        event["properties"]["kind"]["enum"] = json!(list_kinds(&event));
        let mut compiler = Compiler::new();
        compiler.enable_format_assertions();
        for (name, mut schema) in [("event", event), ("record", read_schema("record"))] {
            forbid_unknown_fields(&mut schema);
            compiler.add_resource(&format!("file:///{name}.schema.json"), schema).unwrap();
        }
        let mut compiled = Schemas::new();
        let index = compiler.compile(&format!("file:///{name}.schema.json"), &mut compiled).unwrap();
        Self { compiled, index }
    }

    fn accepts(&self, value: &Value) -> bool {
        self.compiled.validate(value, self.index).is_ok()
    }

    pub(crate) fn assert_accepts(&self, value: &Value) {
        if let Err(error) = self.compiled.validate(value, self.index) {
            panic!("{error:#}\n{value}");
        }
    }
}

fn docs() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../docs")
}

fn read_json(file: &Path) -> Value {
    serde_json::from_str(&read(file)).unwrap()
}

fn read_schema(name: &str) -> Value {
    read_json(&docs().join(format!("schemas/{name}.schema.json")))
}

fn list_kinds(schema: &Value) -> Vec<String> {
    let cases = schema["allOf"].as_array().unwrap();
    cases.iter().map(|case| case["if"]["properties"]["kind"]["const"].as_str().unwrap().to_owned()).collect()
}

fn has_type(schema: &Value, name: &str) -> bool {
    schema["type"] == name || schema["type"].as_array().is_some_and(|types| types.contains(&json!(name)))
}

fn forbid_unknown_fields(schema: &mut Value) {
    if has_type(schema, "object") {
        schema["unevaluatedProperties"] = json!(false);
    }
    schema.as_object_mut().into_iter().flat_map(|entries| entries.values_mut()).for_each(forbid_unknown_fields);
}

/// Returns the schema of an event's field, by its path in a release's snapshot: `forecast.answer.is`.
fn find_field<'a>(schema: &'a Value, path: &str) -> Option<&'a Value> {
    let resolve = |field: &'a Value| field["$ref"].as_str().map_or(Some(field), |to| schema.pointer(&to[1..]));
    let (kind, path) = path.split_once('.')?;
    if let Some(common) = schema["properties"].get(path) {
        return resolve(common);
    }
    path.split('.').try_fold(schema["$defs"].get(kind)?, |parent, name| match name.strip_suffix("[]") {
        Some(name) => parent["properties"][name].get("items"),
        None => resolve(parent["properties"].get(name)?),
    })
}

/// Returns one event of every kind, with every field set. A new field stops the compiler here.
fn every_kind() -> Vec<EventKind> {
    let text = || "text".to_owned();
    let duration = Duration::from_millis(1500);
    let eta = Some(duration);
    let step = Step::Sync;
    vec![
        EventKind::RunStarted { run: text(), operation: RunKind::Join, member: text() },
        EventKind::StepStarted { step },
        EventKind::StepFinished { step, duration, summary: text() },
        EventKind::StepFailed { step, error: text() },
        EventKind::Finding {
            source: text(),
            severity: Severity::Warning,
            code: text(),
            message: text(),
            remedy: Some(text()),
            member: Some(text()),
            waived: Some(text()),
            monitored: true,
        },
        EventKind::Forecast(Forecast {
            change: text(),
            answer: Prediction::Refused(Reason::TooManyLearners),
            why: text(),
            fix: Some(text()),
            tolerance: Tolerance { now: Some(1), after: Some(1), newcomer_dead: None },
        }),
        EventKind::Waiting { step, reason: text(), left: eta },
        EventKind::MemberAdded { id: MemberId(255) },
        EventKind::SyncProgress(Progress {
            leader_index: 9,
            applied_index: 8,
            lag: 1,
            bytes: 1,
            bytes_total: 2,
            rate: 0.5,
            snapshot: true,
            eta,
        }),
        EventKind::PluginCompiling { plugin: text(), bytes: 7 },
        EventKind::PluginLoaded { plugin: text(), roles: vec![text()], digest: text(), notes: vec![text()] },
        EventKind::PluginLog { plugin: text(), level: LogLevel::Warn, message: text() },
        EventKind::PluginVerdict {
            plugin: text(),
            verdict: VerdictKind::Monitored,
            would: Some(VerdictKind::Reject),
            reason: text(),
            usage: Usage::default(),
        },
        EventKind::Undoing { step },
        EventKind::Undone { step, summary: text() },
        EventKind::UndoFailed { step, error: text(), remedy: text() },
        EventKind::RunFinished {
            outcome: Outcome::Stuck,
            exit_status: 16,
            message: text(),
            hints: vec![text()],
            duration,
            details: Default::default(),
        },
    ]
}

/// A new kind stops the compiler here: add it to [`every_kind`], the schema and `docs/reference/output.md`.
fn position(kind: &EventKind) -> usize {
    match kind {
        EventKind::RunStarted { .. } => 0,
        EventKind::StepStarted { .. } => 1,
        EventKind::StepFinished { .. } => 2,
        EventKind::StepFailed { .. } => 3,
        EventKind::Finding { .. } => 4,
        EventKind::Forecast(_) => 5,
        EventKind::Waiting { .. } => 6,
        EventKind::MemberAdded { .. } => 7,
        EventKind::SyncProgress(_) => 8,
        EventKind::PluginCompiling { .. } => 9,
        EventKind::PluginLoaded { .. } => 10,
        EventKind::PluginLog { .. } => 11,
        EventKind::PluginVerdict { .. } => 12,
        EventKind::Undoing { .. } => 13,
        EventKind::Undone { .. } => 14,
        EventKind::UndoFailed { .. } => 15,
        EventKind::RunFinished { .. } => 16,
    }
}

/// Returns every kind of event as a watcher of several clusters prints it.
fn print_every_kind() -> Vec<Value> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let output = Json::new(file.reopen().unwrap()).of_cluster(Some("berlin"));
    for (index, kind) in every_kind().into_iter().enumerate() {
        assert_eq!(position(&kind), index);
        output.emit(Event::now(kind));
    }
    read(file.path()).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

#[test]
fn the_schema_and_the_page_describe_every_kind_and_field() {
    let events = print_every_kind();
    let kinds: Vec<&str> = events.iter().map(|event| event["kind"].as_str().unwrap()).collect();
    assert_eq!(list_kinds(&read_schema("event")), kinds);

    let page = read(&docs().join("reference/output.md"));
    for (event, kind) in events.iter().zip(kinds) {
        EVENT.assert_accepts(event);
        let row = page.lines().find(|line| line.starts_with(&format!("| `{kind}` |"))).expect(kind);
        for field in event.as_object().unwrap().keys().filter(|field| !["at", "kind", "cluster"].contains(&field.as_str())) {
            assert!(row.contains(&format!("`{field}`")), "docs/reference/output.md lacks {field} of {kind}");
        }
    }
    let example = page.split("```").find_map(|block| block.strip_prefix("json\n")).expect("an example");
    EVENT.assert_accepts(&serde_json::from_str(example).unwrap());
}

#[test]
fn the_schema_has_every_word() {
    fn names<W: Word>() -> Value {
        W::ALL.iter().map(|word| word.name()).collect()
    }
    let schema = read_schema("event");
    for (name, words) in [
        ("operation", names::<RunKind>()),
        ("step", names::<Step>()),
        ("outcome", names::<Outcome>()),
        ("severity", names::<Severity>()),
        ("level", names::<LogLevel>()),
        ("verdict", names::<VerdictKind>()),
    ] {
        assert_eq!(schema["$defs"][name]["enum"], words, "{name}");
    }
}

#[test]
fn the_schema_describes_a_record_with_every_part() {
    let record = RunRecord::new();
    every_kind().into_iter().for_each(|kind| record.emit(Event::now(kind)));
    let mut record: Value = serde_json::from_str(&record.to_json()).unwrap();
    RECORD.assert_accepts(&record);

    record["plugins"]["text"]["usage"]["new"] = json!(1);
    assert!(!RECORD.accepts(&record));
}

#[test]
fn an_undescribed_kind_or_field_fails_these_tests() {
    assert!(!EVENT.accepts(&json!({ "at": "2026-03-14T09:26:53Z", "kind": "new" })));
    for mut event in print_every_kind() {
        event["new"] = json!(1);
        assert!(!EVENT.accepts(&event), "{event}");
    }
}

#[test]
fn the_records_of_every_release_are_valid() {
    for release in releases() {
        let folders = ["runs", "other-tools"].map(|name| release.join(name)).into_iter().filter(|folder| folder.exists());
        let files = folders.flat_map(|folder| list(&folder)).map(|run| run.join("record.json"));
        let records: Vec<Value> = files.filter(|file| file.exists()).map(|file| read_json(&file)).collect();
        assert!(!records.is_empty(), "{}", release.display());
        records.iter().for_each(|record| RECORD.assert_accepts(record));
    }
}

/// A release's events are kept as the paths and types of their fields.
#[test]
fn the_schema_has_every_field_of_the_released_events() {
    let schema = read_schema("event");
    let folders = releases().into_iter().map(|release| release.join("events")).filter(|folder| folder.exists());
    let snapshots: Vec<Value> = folders.flat_map(|folder| list(&folder)).map(|file| read_json(&file)).collect();
    assert!(!snapshots.is_empty());

    let fields = snapshots.iter().flat_map(|snapshot| snapshot["fields"].as_object().unwrap());
    for (path, released) in fields.filter(|(path, _)| path.contains('.')) {
        let field = find_field(&schema, path).unwrap_or_else(|| panic!("the schema lacks {path}"));
        let is_integer = released == "number" && has_type(field, "integer");
        assert!(is_integer || has_type(field, released.as_str().unwrap()), "{path} was a {released}: {field}");
    }
}
