//! The file format of a recording: JSON lines, one for each call and one for each fact that calls share.
//!
//! A promotion is evaluated many times, each time with a longer window, so a window is written as what it adds to the
//! one before.

use std::path::PathBuf;
use std::time::Duration;

use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use runner_config::grants::Grants;
use runner_core::cluster::{MemberId, View};
use runner_core::event::Usage;
use runner_core::policy::change::{Change, ChangeContext};
use runner_core::policy::{Newcomer, PluginFault, Sample};
use runner_host::{Answered, Exchange, Limits, Role, ToldEvent};

/// The version of the file's layout. A reader refuses every other version.
pub const FORMAT: u32 = 1;

/// One line of a recording, as it is read.
#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) enum Line {
    Run(RunLine),
    Plugin(Box<PluginLine>),
    View {
        id: u64,
        view: View,
    },
    Change {
        id: u64,
        change: Box<Change>,
        #[serde(default)]
        context: Box<ChangeContext>,
    },
    Window(WindowLine),
    Call(Box<CallLine>),
    Left(Left),
}

/// The first line that a process writes.
#[derive(Serialize, Deserialize)]
pub(super) struct RunLine {
    pub(super) format: u32,
    pub(super) run: String,
    pub(super) runner: String,
    pub(super) at: Timestamp,
}

/// A plugin, written before its first call.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct PluginLine {
    pub(super) id: u64,
    pub(super) name: String,
    pub(super) path: PathBuf,
    pub(super) digest: String,
    pub(super) contract: Option<String>,
    pub(super) settings: Value,
    pub(super) grants: Grants,
    pub(super) limits: Limited,
}

/// The [`Limits`] of a call, as a recording has them.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Limited {
    /// Processor time, in milliseconds.
    pub cpu_ms: u64,
    /// Wall-clock time, in milliseconds.
    pub wall_ms: u64,
    /// Linear memory, in bytes.
    pub memory: u64,
    /// Handles at the same time.
    pub handles: usize,
    /// Bytes across the boundary.
    pub bytes: u64,
    /// Findings of one check.
    pub findings: usize,
    /// Log lines that are shown.
    pub log_lines: usize,
    /// Bytes of log text that are shown.
    pub log_bytes: usize,
}

/// A window of samples: those of the window `base`, if any, and then these.
#[derive(Serialize, Deserialize)]
pub(super) struct WindowLine {
    pub(super) id: u64,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) base: Option<u64>,
    pub(super) samples: Vec<Sample>,
}

/// A call. `view`, `window`, `change` and `plugin` are the ids of earlier lines.
#[derive(Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct CallLine {
    pub(super) plugin: u64,
    /// `None` for a question about the settings.
    pub(super) role: Option<Role>,
    pub(super) now: Timestamp,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) change: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) view: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) newcomer: Option<Newcomer>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) candidate: Option<MemberId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) window: Option<u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) events: Option<Vec<ToldEvent>>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) asked: Vec<Exchange>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) wasi_clock: Vec<u64>,
    pub(super) result: Result<Answered, PluginFault>,
    #[serde(skip_deserializing)]
    pub(super) usage: Usage,
}

/// Calls that are not in the file.
#[derive(Serialize, Deserialize)]
pub(super) struct Left {
    /// The number of calls.
    pub(super) calls: u64,
    pub(super) why: String,
}

impl Limited {
    pub(super) fn of(limits: &Limits) -> Self {
        let Limits { cpu, wall, memory, handles, bytes, findings, log_lines, log_bytes } = limits.clone();
        let (cpu_ms, wall_ms) = (cpu.as_millis() as u64, wall.as_millis() as u64);
        Self { cpu_ms, wall_ms, memory, handles, bytes, findings, log_lines, log_bytes }
    }

    /// Returns the limits as they were in the run.
    pub fn limits(self) -> Limits {
        let Self { cpu_ms, wall_ms, memory, handles, bytes, findings, log_lines, log_bytes } = self;
        let (cpu, wall) = (Duration::from_millis(cpu_ms), Duration::from_millis(wall_ms));
        Limits { cpu, wall, memory, handles, bytes, findings, log_lines, log_bytes }
    }
}
