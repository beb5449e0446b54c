//! The run record: one JSON document that tells afterwards how a run went.

use std::collections::BTreeMap;
use std::io::{self};
use std::path::Path;
use std::time::Duration;

use jiff::Timestamp;
use parking_lot::Mutex;
use runner_core::whole_file;
use serde::Serialize;

use self::summary::{LagSample, Summary, add_lag_sample};
use super::text::shape;
use runner_core::cluster::MemberId;
use runner_core::cluster::oracle::Forecast;
use runner_core::event::{Event, EventKind, EventSink, Progress, Usage};
use runner_core::policy::summary::Author;
use runner_core::terms::{self, Outcome, RunKind, Severity, VerdictKind};

pub(crate) mod summary;

/// How many differently worded verdicts of one plugin, or reasons for waiting, are told apart; further ones are counted
/// with the last.
const SHAPES: usize = 16;

const RECORD_VERSION: u32 = 1;

/// How many findings are kept: a check that finds more has made its point.
const FINDINGS: usize = 1_000;

/// Collects a run's events into its record. Its size is bounded: repeated events are counted, not kept.
#[derive(Default)]
pub struct RunRecord {
    record: Mutex<Record>,
}

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Record {
    /// The version of this document's layout.
    record_version: u32,
    run: String,
    operation: Option<RunKind>,
    member: String,
    member_id: Option<MemberId>,
    started: Option<Timestamp>,
    finished: Option<Timestamp>,
    duration_ms: Option<u64>,
    outcome: Option<Outcome>,
    exit_status: Option<u8>,
    changed: bool,
    message: Option<String>,
    hints: Vec<String>,
    #[serde(flatten)]
    summary: Summary,
    steps: Vec<Step>,
    findings: Vec<Finding>,
    forecasts: Vec<Told>,
    waits: Vec<Wait>,
    sync: Option<Progress>,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    lag_samples: Vec<LagSample>,
    plugins: BTreeMap<String, Plugin>,
    undo: Vec<Undo>,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Step {
    name: terms::Step,
    started: Timestamp,
    /// `running`, `done` or `failed`.
    state: &'static str,
    duration_ms: Option<u64>,
    summary: Option<String>,
    error: Option<String>,
}

#[derive(Serialize)]
struct Finding {
    source: String,
    severity: Severity,
    code: String,
    message: String,
    remedy: Option<String>,
    member: Option<String>,
    /// Why the finding did not refuse the join, if it was waived.
    #[serde(skip_serializing_if = "Option::is_none")]
    waived: Option<String>,
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    monitored: bool,
}

/// The oracle's forecast for a change.
#[derive(Serialize)]
struct Told {
    at: Timestamp,
    #[serde(flatten)]
    forecast: Forecast<String>,
}

/// A reason for waiting, in its latest wording.
#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Wait {
    step: terms::Step,
    reason: String,
    times: u64,
    first: Timestamp,
    last: Timestamp,
    #[serde(skip)]
    shape: String,
}

#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Plugin {
    roles: Vec<String>,
    digest: Option<String>,
    notes: Vec<String>,
    verdicts: Vec<Said>,
    usage: Total,
}

/// A verdict, in its latest wording.
#[derive(Serialize)]
struct Said {
    verdict: VerdictKind,
    /// The verdict that it would have been, for a monitored plugin.
    #[serde(skip_serializing_if = "Option::is_none")]
    would: Option<VerdictKind>,
    reason: String,
    times: u64,
    first: Timestamp,
    last: Timestamp,
    #[serde(skip)]
    shape: String,
}

/// What all calls of one plugin used: sums, and the highest value for the longest call and the memory.
#[derive(Default, Serialize)]
#[serde(rename_all = "camelCase")]
struct Total {
    calls: u64,
    cpu_us: u64,
    wall_us: u64,
    longest_wall_us: u64,
    most_memory: u64,
    host_calls: u64,
    bytes_in: u64,
    bytes_out: u64,
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct Undo {
    step: terms::Step,
    started: Timestamp,
    /// `running`, `done`, `failed`, or `nothing` if there was nothing to undo.
    state: &'static str,
    duration_ms: Option<u64>,
    summary: Option<String>,
    error: Option<String>,
    remedy: Option<String>,
}

impl RunRecord {
    /// An empty record.
    pub fn new() -> Self {
        Self::default()
    }

    /// Returns the record so far as an indented JSON document. Its `outcome` is null until the run is over.
    pub fn to_json(&self) -> String {
        let record = self.record.lock();
        // Strings, numbers and lists always serialise.
        serde_json::to_string_pretty(&*record).unwrap_or_default()
    }

    /// Writes the record to `path`, readable by the owner alone. Writes all of it or nothing, and replaces an existing
    /// file.
    ///
    /// Fails if the directory does not exist or cannot be written to.
    pub fn write(&self, path: &Path) -> io::Result<()> {
        // Names, addresses and plugins' words are private.
        whole_file::write_private(path, format!("{}\n", self.to_json()).as_bytes())
    }

    /// Returns the record of a command that has not gone through the pipeline.
    pub fn of_events(events: &[Event]) -> Self {
        let mut record = Record::default();
        record.summary.author = Some(Author::current());
        for event in events {
            record.take(event.clone());
        }
        Self { record: Mutex::new(record) }
    }
}

impl EventSink for RunRecord {
    fn emit(&self, event: Event) {
        self.record.lock().take(event);
    }
}

impl Record {
    fn take(&mut self, event: Event) {
        let at = event.at;
        // An undo that found nothing to do has no event for its end.
        if matches!(event.kind, EventKind::Undoing { .. } | EventKind::StepStarted { .. } | EventKind::RunFinished { .. }) {
            self.undo.iter_mut().filter(|u| u.state == "running").for_each(|u| u.state = "nothing");
        }
        match event.kind {
            EventKind::RunStarted { run, operation, member } => {
                self.record_version = RECORD_VERSION;
                (self.run, self.operation, self.member) = (run, Some(operation), member);
                self.started = Some(at);
            }
            EventKind::StepStarted { step } => self.steps.push(Step {
                name: step,
                started: at,
                state: "running",
                duration_ms: None,
                summary: None,
                error: None,
            }),
            EventKind::StepFinished { step, duration, summary } => {
                if let Some(step) = self.steps.iter_mut().rfind(|s| s.name == step) {
                    (step.state, step.duration_ms, step.summary) = ("done", Some(millis(duration)), Some(summary));
                }
            }
            EventKind::StepFailed { step, error } => {
                if let Some(step) = self.steps.iter_mut().rfind(|s| s.name == step) {
                    (step.state, step.duration_ms, step.error) = ("failed", Some(between(step.started, at)), Some(error));
                }
            }
            EventKind::RunFinished { outcome, exit_status, message, hints, duration, details } => {
                (self.finished, self.duration_ms) = (Some(at), Some(millis(duration)));
                (self.outcome, self.exit_status) = (Some(outcome), Some(exit_status));
                (self.message, self.hints) = (Some(message), hints);
                self.changed = details.changed;
                if let Some(summary) = details.summary.as_deref() {
                    let passed = self.plugins.iter().filter(|(_, plugin)| plugin.has_passed()).map(|(name, _)| name.clone());
                    self.summary = Summary { passed_plugins: passed.collect(), ..summary.into() };
                }
            }
            EventKind::PluginLoaded { plugin, roles, digest, notes } => {
                let plugin = self.plugins.entry(plugin).or_default();
                (plugin.roles, plugin.digest, plugin.notes) = (roles, Some(digest), notes);
            }
            EventKind::PluginVerdict { plugin, verdict, would, reason, usage } => {
                self.plugins.entry(plugin).or_default().take(at, (verdict, would), reason, &usage);
            }
            EventKind::Finding { source, severity, code, message, remedy, member, waived, monitored }
                if self.findings.len() < FINDINGS =>
            {
                self.findings.push(Finding { source, severity, code, message, remedy, member, waived, monitored });
            }
            EventKind::Waiting { step, reason, .. } => self.wait(at, step, reason),
            EventKind::Forecast(forecast) if self.forecasts.len() < FINDINGS => {
                self.forecasts.push(Told { at, forecast });
            }
            EventKind::MemberAdded { id } => self.member_id = Some(id),
            EventKind::SyncProgress(progress) => {
                add_lag_sample(&mut self.lag_samples, LagSample { at, lag: progress.lag });
                self.sync = Some(progress);
            }
            EventKind::Undoing { step } => self.undo.push(Undo {
                step,
                started: at,
                state: "running",
                duration_ms: None,
                summary: None,
                error: None,
                remedy: None,
            }),
            EventKind::Undone { step, summary } => {
                if let Some(undo) = self.undo.iter_mut().rfind(|u| u.step == step) {
                    (undo.state, undo.summary) = ("done", Some(summary));
                    undo.duration_ms = Some(between(undo.started, at));
                }
            }
            EventKind::UndoFailed { step, error, remedy } => {
                if let Some(undo) = self.undo.iter_mut().rfind(|u| u.step == step) {
                    (undo.state, undo.error, undo.remedy) = ("failed", Some(error), Some(remedy));
                    undo.duration_ms = Some(between(undo.started, at));
                }
            }
            _ => {}
        }
    }

    fn wait(&mut self, at: Timestamp, step: terms::Step, reason: String) {
        let shape = shape(&reason);
        let full = self.waits.len() >= SHAPES;
        let same = self.waits.iter().position(|w| w.step == step && w.shape == shape);
        match same.or(if full { self.waits.len().checked_sub(1) } else { None }) {
            Some(place) => {
                let wait = &mut self.waits[place];
                (wait.reason, wait.last, wait.shape, wait.step) = (reason, at, shape, step);
                wait.times += 1;
            }
            None => self.waits.push(Wait { step, reason, times: 1, first: at, last: at, shape }),
        }
    }
}

impl Plugin {
    /// Whether its last answer that counted let the run go on.
    fn has_passed(&self) -> bool {
        let last = self.verdicts.iter().filter(|said| said.verdict != VerdictKind::Told).max_by_key(|said| said.last);
        last.is_some_and(|said| matches!(said.verdict, VerdictKind::Pass | VerdictKind::Approve))
    }

    fn take(&mut self, at: Timestamp, (verdict, would): (VerdictKind, Option<VerdictKind>), reason: String, usage: &Usage) {
        self.usage.add(usage);
        let shape = shape(&reason);
        let full = self.verdicts.len() >= SHAPES;
        let same = self.verdicts.iter().position(|s| (s.verdict, s.would) == (verdict, would) && s.shape == shape);
        // If there is no room for another wording, the latest of the same verdict is replaced; a new verdict always has
        // room.
        let instead =
            || if full { self.verdicts.iter().rposition(|s| (s.verdict, s.would) == (verdict, would)) } else { None };
        match same.or_else(instead) {
            Some(place) => {
                let said = &mut self.verdicts[place];
                (said.reason, said.last, said.shape) = (reason, at, shape);
                said.times += 1;
            }
            None => self.verdicts.push(Said { verdict, would, reason, times: 1, first: at, last: at, shape }),
        }
    }
}

impl Total {
    fn add(&mut self, usage: &Usage) {
        self.calls += 1;
        self.cpu_us += micros(usage.cpu);
        self.wall_us += micros(usage.wall);
        self.longest_wall_us = self.longest_wall_us.max(micros(usage.wall));
        self.most_memory = self.most_memory.max(usage.memory);
        self.host_calls = self.host_calls.saturating_add(usage.host_calls);
        self.bytes_in = self.bytes_in.saturating_add(usage.bytes_in);
        self.bytes_out = self.bytes_out.saturating_add(usage.bytes_out);
    }
}

fn millis(duration: Duration) -> u64 {
    duration.as_millis() as u64
}

fn micros(duration: Duration) -> u64 {
    duration.as_micros() as u64
}

fn between(from: Timestamp, to: Timestamp) -> u64 {
    Duration::try_from(to.duration_since(from)).map(millis).unwrap_or_default()
}

#[cfg(test)]
mod tests;
