//! The details of an [`Event`](crate::Event), as types.
//!
//! ```
//! use runner_plugin::events::Details;
//! use runner_plugin::{Event, Result, log};
//!
//! fn tell(event: &Event) -> Result<()> {
//!     match event.details()? {
//!         Details::RunFinished(end) => log::info(format!("{}: {}", end.outcome, end.message)),
//!         Details::StepFailed(failed) => log::warn(format!("{} failed: {}", failed.step, failed.error)),
//!         _ => {}
//!     }
//!     Ok(())
//! }
//! ```
//!
//! Words such as a step's name or an outcome are text, as later releases of runner add some. A field that an event lacks has its
//! default (empty, zero, `None`): an older runner did not send it yet, or a test made the event up without it.

use serde::{Deserialize, Serialize};

use crate::Severity;
use crate::change::{Change, Participant};

/// What happened in a run. Any release may add kinds, and fields to a kind.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(tag = "kind", rename_all = "kebab-case")]
#[non_exhaustive]
pub enum Details {
    /// A run started, or was resumed or rolled back.
    RunStarted(RunStarted),
    /// A large plugin is being compiled for this machine.
    PluginCompiling(PluginCompiling),
    /// A plugin is loaded.
    PluginLoaded(PluginLoaded),
    /// A plugin wrote to its log.
    PluginLog(PluginLog),
    /// A plugin answered.
    PluginVerdict(PluginVerdict),
    /// A step started.
    StepStarted(StepStarted),
    /// A step is done.
    StepFinished(StepFinished),
    /// A step failed.
    StepFailed(StepFailed),
    /// A check found something.
    Finding(Found),
    /// The run waits for something outside it.
    Waiting(Waiting),
    /// The answer that runner expects from etcd to the next change of the member list.
    Forecast(Forecast),
    /// The member was added to the member list, as a learner.
    MemberAdded(MemberAdded),
    /// The progress of the copy of another member's database.
    CopyProgress(CopyProgress),
    /// The progress of the learner.
    SyncProgress(SyncProgress),
    /// The learner's data is the same as a voter's.
    DataCompared(DataCompared),
    /// runner starts to undo a step.
    Undoing(Undoing),
    /// A step is undone.
    Undone(Undone),
    /// A step could not be undone: the operator has to do it.
    UndoFailed(UndoFailed),
    /// The run ended.
    RunFinished(RunFinished),
    /// The checks have passed. Only for notifiers with `notifyOn: [start]`.
    ChangeStarted(ChangeStarted),
    /// A promotion plugin does not approve yet. Only for notifiers with `notifyOn: [waiting]`.
    ApprovalAwaited(ApprovalAwaited),
    /// A voter has stopped answering. Like the next two, only for notifiers with `notifyOn: [voters]`.
    VoterLost(VoterNews),
    /// A lost voter answers again.
    VoterBack(VoterNews),
    /// A lost voter is no longer a member.
    VoterRemoved(VoterNews),
    /// A kind that this SDK does not know.
    #[serde(other)]
    Other,
}

macro_rules! details {
    ($($(#[$about:meta])* $name:ident { $($(#[$field_about:meta])* $field:ident: $type:ty,)* })*) => {$(
        $(#[$about])*
        #[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
        #[serde(rename_all = "camelCase", default)]
        #[non_exhaustive]
        pub struct $name {
            $($(#[$field_about])* pub $field: $type,)*
        }
    )*};
}

details! {
    /// The start of a run.
    RunStarted {
        /// The run's id.
        run: String,
        /// `join` (a replacement, too), `promote`, `remove`, `resume`, `rollback` or `check`.
        operation: String,
        /// The name of the joining member.
        member: String,
    }
    /// A plugin whose compilation takes a while.
    PluginCompiling {
        /// The plugin's name.
        plugin: String,
        /// The size of its component in bytes.
        bytes: u64,
    }
    /// A loaded plugin.
    PluginLoaded {
        /// The plugin's name.
        plugin: String,
        /// Its roles, for example `promotion`.
        roles: Vec<String>,
        /// The digest of its component, `sha256:…`.
        digest: String,
        /// Remarks, for example about functions that this runner does not have.
        notes: Vec<String>,
    }
    /// A line of a plugin's log.
    PluginLog {
        /// The plugin's name.
        plugin: String,
        /// `debug`, `info`, `warn` or `error`.
        level: String,
        /// The line.
        message: String,
    }
    /// A plugin's answer.
    PluginVerdict {
        /// The plugin's name.
        plugin: String,
        /// What the answer means for the run: `pass`, `approve`, `wait`, `reject`, `told`, `failed`,
        /// `ignored` or `monitored`.
        verdict: String,
        /// For a monitored plugin: what its verdict would have been.
        would: Option<String>,
        /// The plugin's reason; empty if it gave none.
        reason: String,
        /// What the call used.
        usage: Usage,
    }
    /// The start of a step.
    StepStarted {
        /// The step's name.
        step: String,
    }
    /// The end of a step.
    StepFinished {
        /// The step's name.
        step: String,
        /// How long the step took, in milliseconds.
        duration_ms: u64,
        /// The result in a few words; may be empty.
        summary: String,
    }
    /// The failure of a step.
    StepFailed {
        /// The step's name.
        step: String,
        /// Why the step failed.
        error: String,
    }
    /// What a check found.
    Found {
        /// `runner`, or the plugin's name.
        source: String,
        /// How severe it is.
        severity: Severity,
        /// A stable identifier in kebab-case.
        code: String,
        /// What is wrong, in one sentence.
        message: String,
        /// What the operator can do about it.
        remedy: Option<String>,
        /// The id of the member that it is about.
        member: Option<String>,
        /// The reason of the waiver because of which it does not refuse the join.
        waived: Option<String>,
        /// Whether it is the finding of a monitored plugin, which cannot refuse the join.
        monitored: bool,
    }
    /// A wait for something outside the run.
    Waiting {
        /// The step that waits.
        step: String,
        /// What it waits for.
        reason: String,
        /// The time until the run gives up, in milliseconds. `None` if there is no limit.
        left_ms: Option<u64>,
    }
    /// The answer that runner expects from etcd to a change of the member list.
    Forecast {
        /// The change, in words.
        change: String,
        /// etcd's answer.
        answer: Answer,
        /// Why etcd answers so.
        why: String,
        /// What to do about a refusal, if anything helps.
        fix: Option<String>,
        /// How many voters the cluster can lose.
        tolerance: Tolerance,
    }
    /// etcd's answer to a change of the member list.
    Answer {
        /// `accepted`, `refused` or `unanswered`.
        is: String,
        /// The error, for the latter two.
        reason: Option<String>,
    }
    /// How many voters the cluster can lose and still work. `None` if it does not work already.
    Tolerance {
        /// As the cluster is.
        now: Option<u64>,
        /// After the change.
        after: Option<u64>,
        /// After the change, if the new member is down.
        newcomer_dead: Option<u64>,
    }
    /// The new member.
    MemberAdded {
        /// The member's id.
        id: String,
    }
    /// The progress of the copy of another member's database.
    CopyProgress {
        /// The name of the member that is copied.
        from: String,
        /// The bytes received.
        bytes: u64,
        /// The size of the database in bytes.
        bytes_total: u64,
        /// Bytes per second.
        rate: f64,
        /// The estimated time left, in milliseconds.
        eta_ms: Option<u64>,
    }
    /// The progress of the learner.
    SyncProgress {
        /// The leader's committed raft index.
        leader_index: u64,
        /// The learner's applied raft index.
        applied_index: u64,
        /// The number of entries between the two.
        lag: u64,
        /// The bytes received.
        bytes: u64,
        /// The size of the leader's database in bytes.
        bytes_total: u64,
        /// Bytes per second.
        rate: f64,
        /// Whether the learner is receiving or applying a snapshot.
        snapshot: bool,
        /// The estimated time left, in milliseconds.
        eta_ms: Option<u64>,
    }
    /// A comparison of the learner's data with a voter's, which found no difference.
    DataCompared {
        /// The voter's name.
        with: String,
        /// The revision up to which the data was compared.
        revision: i64,
        /// How long the comparison took, in milliseconds.
        duration_ms: u64,
    }
    /// The start of an undo.
    Undoing {
        /// The step that is being undone.
        step: String,
    }
    /// The end of an undo.
    Undone {
        /// The step that was undone.
        step: String,
        /// What was undone, in a few words.
        summary: String,
    }
    /// An undo that failed.
    UndoFailed {
        /// The step that could not be undone.
        step: String,
        /// Why it could not be undone.
        error: String,
        /// What the operator has to do.
        remedy: String,
    }
    /// The end of a run.
    RunFinished {
        /// The outcome, for example `joined` or `rolled-back`.
        outcome: String,
        /// The exit status of the command.
        exit_status: u8,
        /// The result in one sentence.
        message: String,
        /// What to do next, one hint each.
        hints: Vec<String>,
        /// How long the run took, in milliseconds.
        duration_ms: u64,
    }
    /// The beginning of a change, which [`change::current`](crate::change::current) describes.
    ChangeStarted {}
    /// A wait for approval.
    ApprovalAwaited {
        /// What the plugins wait for.
        reason: String,
        /// The time until the run gives up, in milliseconds.
        left_ms: u64,
    }
    /// What the watcher has seen of a voter.
    VoterNews {
        /// The cluster's id, in hex.
        cluster: String,
        /// The voter's name.
        member: String,
        /// Its id.
        id: String,
        /// How many voters the cluster has.
        voters: u32,
        /// How many of them show a sign of life.
        alive: u32,
        /// The news in one sentence.
        message: String,
    }
    /// What a plugin's call used.
    Usage {
        /// The processor time in the plugin's code, in microseconds.
        cpu_us: u64,
        /// The time from the call to the answer, in microseconds.
        wall_us: u64,
        /// The most linear memory, in bytes.
        memory: u64,
        /// The number of calls to capabilities.
        host_calls: u64,
        /// The bytes passed to the plugin.
        bytes_in: u64,
        /// The bytes that the plugin returned.
        bytes_out: u64,
    }
}

impl RunStarted {
    /// Names the run with the members that it changes: `join of cp-4`, `replace of cp-2 by cp-4`, `remove of cp-2`.
    pub fn describe(&self, change: Option<&Change>) -> String {
        let Self { operation, member, .. } = self;
        let replaced = change.filter(|change| change.joining.is_some()).and_then(|change| change.leaving.as_ref());
        match replaced.map(Participant::describe) {
            Some(old) if operation == "join" || operation == "promote" => format!("replace of {old} by {member}"),
            Some(old) => format!("{operation} of {member} in place of {old}"),
            None => format!("{operation} of {member}"),
        }
    }
}

impl Participant {
    /// Returns its name, or its id if it has never been started.
    pub fn describe(&self) -> &str {
        if self.name.is_empty() { self.id.as_deref().unwrap_or_default() } else { &self.name }
    }
}
