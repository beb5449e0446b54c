//! Reads a run's record, the file that every join leaves.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use runner_core::Failure;
use runner_core::terms::{Outcome, Word};
use serde::Deserialize;

/// The largest record that is read, in bytes.
const MAX_RECORD_SIZE: u64 = 64 << 20;

/// The parts of a run's record that the demo shows.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Record {
    outcome: String,
    duration_ms: u64,
    pub(super) steps: Vec<Step>,
    undo: Vec<Step>,
    plugins: BTreeMap<String, Plugin>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct Step {
    #[serde(alias = "step")]
    pub(super) name: String,
    duration_ms: Option<u64>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct Plugin {
    verdicts: Vec<RecordedVerdict>,
}

#[derive(Clone, Debug, Default, Deserialize)]
#[serde(default)]
struct RecordedVerdict {
    verdict: String,
}

impl Record {
    /// Reads the record of the only run in a member's folder.
    pub(super) fn of(folder: &Path) -> Result<Self, Failure> {
        let bad = |what: String| Failure::new(Outcome::RolledBack, format!("no run record in {}: {what}", folder.display()));
        let entries = std::fs::read_dir(folder).map_err(|e| bad(e.to_string()))?;
        let mut names = entries.flatten().map(|e| e.path()).filter(|path| {
            let name = path.file_name().unwrap_or_default().to_string_lossy();
            name.starts_with("run-") && name.ends_with(".json")
        });
        let file = names.next().ok_or_else(|| bad("there is no file run-*.json".to_owned()))?;
        let text = runner_core::user_file::read_text(&file, MAX_RECORD_SIZE).map_err(|e| bad(e.to_string()))?;
        serde_json::from_str(&text).map_err(|e| bad(e.to_string()))
    }

    /// Whether the member became a voter.
    pub(super) fn has_joined(&self) -> bool {
        Outcome::from_name(&self.outcome) == Some(Outcome::Joined)
    }

    /// Returns how long the run took in total.
    pub(super) fn duration(&self) -> Duration {
        Duration::from_millis(self.duration_ms)
    }

    /// Returns how long the step of this name took, or `None` if the run did not reach it.
    pub(super) fn step(&self, name: &str) -> Option<Duration> {
        self.steps.iter().rfind(|s| s.name == name).and_then(|s| s.duration_ms).map(Duration::from_millis)
    }

    /// Returns how long the undo took.
    pub(super) fn undo(&self) -> Duration {
        self.undo.iter().filter_map(|u| u.duration_ms).map(Duration::from_millis).sum()
    }

    pub(super) fn has_undone(&self) -> bool {
        self.undo.iter().any(|step| step.duration_ms.is_some())
    }

    /// Returns the plugin that refused the join, if any.
    pub(super) fn refused_by(&self) -> Option<&str> {
        let refused = |plugin: &Plugin| plugin.verdicts.iter().any(|v| v.verdict == "reject");
        self.plugins.iter().find(|(_, plugin)| refused(plugin)).map(|(name, _)| name.as_str())
    }
}
