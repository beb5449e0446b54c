//! The events of a run, for people, machines and notifier plugins.

use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;

use crate::clock;
use crate::cluster::MemberId;
use crate::cluster::oracle::Forecast;
use crate::policy::summary::RunSummary;
use crate::terms::{LogLevel, Outcome, RunKind, Severity, Step, VerdictKind};

pub(crate) use self::findings::describe_warning;
pub use self::rendering::RenderingSink;

pub mod run_log;

mod findings;
mod rendering;

/// An event. Serialised flat: `{"at": "…", "kind": "…", …}`.
///
/// A run emits events with [messages](crate::message::Message). Readers get them [rendered](Event::render), with strings.
#[derive(Clone, Debug, Serialize)]
pub struct Event<Text = String> {
    /// When it happened.
    pub at: Timestamp,
    /// What happened.
    #[serde(flatten)]
    pub kind: EventKind<Text>,
}

/// What happened. Any release can add kinds: readers must ignore the kinds that they do not know.
#[derive(Clone, Debug, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case", rename_all_fields = "camelCase")]
pub enum EventKind<Text = String> {
    /// A run began, or `resume` or `rollback` continued it.
    RunStarted {
        /// The run's id.
        run: String,
        /// The kind of run.
        operation: RunKind,
        /// The joining member's name.
        member: String,
    },
    /// A large plugin is being compiled for this machine, which takes a while. The compiled code is kept for later
    /// runs.
    PluginCompiling {
        /// The plugin's name.
        plugin: String,
        /// The component's size in bytes.
        bytes: u64,
    },
    /// A plugin was loaded and is ready to be called.
    PluginLoaded {
        /// The plugin's name.
        plugin: String,
        /// The plugin's roles.
        roles: Vec<String>,
        /// The component's digest: `sha256:…`.
        digest: String,
        /// Notes for the operator, for example functions that this runner lacks.
        notes: Vec<String>,
    },
    /// A plugin logged a line.
    PluginLog {
        /// The plugin's name.
        plugin: String,
        /// The line's level.
        level: LogLevel,
        /// The line's text.
        message: String,
    },
    /// A plugin answered, or failed to answer.
    PluginVerdict {
        /// The plugin's name.
        plugin: String,
        /// The result of the call.
        verdict: VerdictKind,
        /// What the verdict would have been if the plugin's answer counted. `None` unless `verdict` is `monitored`.
        #[serde(skip_serializing_if = "Option::is_none")]
        would: Option<VerdictKind>,
        /// The reason for the verdict. Can be empty.
        reason: String,
        /// What the call used.
        usage: Usage,
    },
    /// A step began.
    StepStarted {
        /// The step.
        step: Step,
    },
    /// A step finished.
    StepFinished {
        /// The step.
        step: Step,
        /// How long the step took.
        #[serde(serialize_with = "millis", rename = "durationMs")]
        duration: Duration,
        /// The result in a few words.
        summary: Text,
    },
    /// A step failed.
    StepFailed {
        /// The step.
        step: Step,
        /// The reason.
        error: Text,
    },
    /// A check reported a finding.
    Finding {
        /// `runner`, or the plugin's name.
        source: String,
        /// How serious the finding is.
        severity: Severity,
        /// A stable identifier for this kind of finding.
        code: String,
        /// What was found.
        message: Text,
        /// What to do about it, if known.
        remedy: Option<Text>,
        /// The member that the finding is about, if any.
        member: Option<String>,
        /// The reason for which the policy waives the finding, so that it does not refuse the join. `None` if it is not
        /// waived.
        #[serde(skip_serializing_if = "Option::is_none")]
        waived: Option<String>,
        /// Whether the finding is from a plugin in monitor mode, which cannot refuse the join.
        #[serde(skip_serializing_if = "std::ops::Not::not")]
        monitored: bool,
    },
    /// The run is waiting.
    Waiting {
        /// The step that waits.
        step: Step,
        /// The reason for the wait.
        reason: Text,
        /// The time left before the run gives up, or `None` if the wait has no fixed end.
        #[serde(serialize_with = "optional_millis", rename = "leftMs")]
        left: Option<Duration>,
    },
    /// The forecast for a membership change that the run is about to request: what etcd will answer, and which losses
    /// the cluster survives.
    Forecast(Forecast<Text>),
    /// The member was added to the member list.
    MemberAdded {
        /// The member's id.
        id: MemberId,
    },
    /// How far the learner has caught up.
    SyncProgress(Progress),
    /// The undo of a step began.
    Undoing {
        /// The step.
        step: Step,
    },
    /// The undo of a step finished.
    Undone {
        /// The step.
        step: Step,
        /// What was undone, in a few words.
        summary: Text,
    },
    /// The undo of a step failed: an operator must act.
    UndoFailed {
        /// The step.
        step: Step,
        /// The reason.
        error: Text,
        /// What the operator must do.
        remedy: Text,
    },
    /// The run ended.
    RunFinished {
        /// How the run ended.
        outcome: Outcome,
        /// The command's exit status.
        exit_status: u8,
        /// The result in one sentence.
        message: Text,
        /// What to do next, one line each.
        hints: Vec<Text>,
        /// The time since [`EventKind::RunStarted`].
        #[serde(serialize_with = "millis", rename = "durationMs")]
        duration: Duration,
        /// What else is known of the run. Only the command's own JSON has it, so notifiers do not get it.
        #[serde(skip)]
        details: EndDetails,
    },
}

/// What the end of a run tells besides its outcome.
#[derive(Clone, Debug, Default, Serialize)]
pub struct EndDetails {
    /// Whether the run leaves the members, or this node's etcd, different from how it found them.
    pub changed: bool,
    /// For a failed run. The command adds it, because only the command knows its own flags.
    #[serde(flatten)]
    pub failure: Option<FailureFields>,
    /// For the record of a run that went through the pipeline.
    #[serde(skip)]
    pub summary: Option<Box<RunSummary>>,
}

/// What a script needs to know of a failure.
#[derive(Clone, Debug, Serialize)]
pub struct FailureFields {
    /// The refusal's code, or else the outcome.
    pub code: &'static str,
    /// The suggested commands, each as its program and its arguments.
    pub commands: Vec<Vec<String>>,
}

/// How far a learner has caught up.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Progress {
    /// The leader's committed raft index.
    pub leader_index: u64,
    /// The learner's applied raft index.
    pub applied_index: u64,
    /// How many entries the learner is behind.
    pub lag: u64,
    /// Bytes received so far, by the member's metrics or the size of its data, whichever is larger.
    pub bytes: u64,
    /// Bytes to receive in total: the leader's database size.
    pub bytes_total: u64,
    /// Average bytes per second since the first measurement.
    pub rate: f64,
    /// Whether a snapshot is being received or applied.
    pub snapshot: bool,
    /// The estimated time left. `None` if it is unknown, or if the learner has caught up.
    #[serde(serialize_with = "optional_millis", rename = "etaMs")]
    pub eta: Option<Duration>,
}

/// What one plugin call used.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Usage {
    /// Processor time.
    #[serde(serialize_with = "micros", rename = "cpuUs")]
    pub cpu: Duration,
    /// Elapsed time, including waits.
    #[serde(serialize_with = "micros", rename = "wallUs")]
    pub wall: Duration,
    /// The peak of the guest's linear memory, in bytes.
    pub memory: u64,
    /// Calls into the host, without the calls to WASI.
    pub host_calls: u64,
    /// Bytes handed to the guest.
    pub bytes_in: u64,
    /// Bytes taken from the guest.
    pub bytes_out: u64,
}

/// A receiver of events. Must not block: a slow receiver buffers or drops events itself.
pub trait EventSink<Text = String>: Send + Sync {
    /// Receives one event.
    fn emit(&self, event: Event<Text>);
}

/// A receiver that discards every event.
pub struct NullSink;

impl<Text> EventSink<Text> for NullSink {
    fn emit(&self, _: Event<Text>) {}
}

impl<Text> Event<Text> {
    /// Creates an event with the current time.
    pub fn now(kind: EventKind<Text>) -> Self {
        Self { at: clock::now(), kind }
    }
}

impl Event {
    /// Returns the kind's name in kebab-case, as serialised.
    pub fn name(&self) -> String {
        let value = serde_json::to_value(self).unwrap_or_default();
        value.get("kind").and_then(|k| k.as_str()).unwrap_or_default().to_owned()
    }
}

impl<Text, T: EventSink<Text> + ?Sized> EventSink<Text> for std::sync::Arc<T> {
    fn emit(&self, event: Event<Text>) {
        (**self).emit(event);
    }
}

fn millis<S: serde::Serializer>(duration: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.serialize_u64(duration.as_millis() as u64)
}

fn optional_millis<S: serde::Serializer>(duration: &Option<Duration>, s: S) -> Result<S::Ok, S::Error> {
    match duration {
        Some(duration) => millis(duration, s),
        None => s.serialize_none(),
    }
}

fn micros<S: serde::Serializer>(duration: &Duration, s: S) -> Result<S::Ok, S::Error> {
    s.serialize_u64(duration.as_micros() as u64)
}

#[cfg(test)]
mod tests;
