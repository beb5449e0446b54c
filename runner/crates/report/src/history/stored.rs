//! Reads the record of any release. Words stay texts and fields may be missing, as a later release may add
//! words, and an earlier one lacks fields.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use jiff::Timestamp;
use runner_core::user_file;
use serde::Deserialize;

use super::{MAX_FILE_SIZE, PastRun};
use crate::record::summary::{LagSample, Summary};

#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(crate) struct StoredRecord {
    record_version: u32,
    run: String,
    operation: String,
    member: String,
    pub(crate) started: Option<Timestamp>,
    duration_ms: Option<u64>,
    pub(crate) outcome: Option<String>,
    pub(crate) exit_status: Option<u8>,
    pub(crate) message: Option<String>,
    pub(crate) hints: Vec<String>,
    pub(crate) steps: Vec<Step>,
    pub(crate) undo: Vec<Step>,
    pub(crate) waits: Vec<Wait>,
    pub(crate) findings: Vec<Finding>,
    pub(crate) sync: Option<LastSample>,
    pub(crate) lag_samples: Vec<LagSample>,
    pub(crate) plugins: BTreeMap<String, Plugin>,
    #[serde(flatten)]
    pub(crate) summary: Summary,
}

/// A step, or the undo of one.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Step {
    #[serde(alias = "step")]
    pub(crate) name: String,
    pub(crate) started: Timestamp,
    pub(crate) state: String,
    pub(crate) duration_ms: Option<u64>,
    pub(crate) summary: Option<String>,
    pub(crate) error: Option<String>,
    pub(crate) remedy: Option<String>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Wait {
    pub(crate) step: String,
    pub(crate) reason: String,
    pub(crate) first: Timestamp,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Finding {
    pub(crate) source: String,
    pub(crate) severity: String,
    pub(crate) code: String,
    pub(crate) message: String,
    pub(crate) remedy: Option<String>,
    pub(crate) member: Option<String>,
    pub(crate) waived: Option<String>,
    #[serde(default)]
    pub(crate) monitored: bool,
}

#[derive(Debug, Deserialize)]
pub(crate) struct LastSample {
    pub(crate) lag: u64,
}

#[derive(Debug, Deserialize)]
pub(crate) struct Plugin {
    pub(crate) digest: Option<String>,
    pub(crate) verdicts: Vec<StoredVerdict>,
}

#[derive(Debug, Deserialize)]
pub(crate) struct StoredVerdict {
    pub(crate) verdict: String,
    pub(crate) would: Option<String>,
    pub(crate) reason: String,
    pub(crate) times: u64,
    pub(crate) first: Timestamp,
    pub(crate) last: Timestamp,
}

impl StoredRecord {
    pub(super) fn read(path: &Path) -> io::Result<Self> {
        let content = user_file::read(path, MAX_FILE_SIZE)?;
        let record: Self =
            serde_json::from_slice(&content).map_err(|error| io::Error::other(format!("it is damaged: {error}")))?;
        match record.record_version {
            2.. => Err(io::Error::other(format!("a later runner wrote it (recordVersion {})", record.record_version))),
            1 if !record.run.is_empty() => Ok(record),
            _ => Err(io::Error::other("it is not the record of a run")),
        }
    }
}

impl StoredVerdict {
    /// Returns the verdict, or for a monitored plugin the one that it would have been.
    pub(crate) fn describe(&self) -> String {
        self.would.as_ref().map_or_else(|| self.verdict.clone(), |would| format!("would {would}"))
    }
}

/// Returns the record's run.
pub(super) fn list_run(path: &Path) -> io::Result<Option<PastRun>> {
    let record = StoredRecord::read(path)?;
    let is_replacement =
        record.summary.change.as_deref() == Some("replace") && matches!(record.operation.as_str(), "join" | "promote");
    Ok(Some(PastRun {
        run: record.run,
        started: record.started,
        operation: if is_replacement { "replace".to_owned() } else { record.operation },
        member: record.member,
        outcome: record.outcome,
        duration_ms: record.duration_ms,
        record: Some(path.to_owned()),
        ..PastRun::default()
    }))
}
