//! Reads recordings.

use std::collections::HashMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use jiff::Timestamp;

use super::format::{CallLine, FORMAT, Left, Limited, Line, PluginLine};
use runner_config::grants::Grants;
use runner_core::cluster::View;
use runner_core::policy::change::{Change, ChangeContext};
use runner_core::policy::{PluginFault, Sample};
use runner_host::{Answered, Exchange, Question, Role};

/// The largest recording that is read, in bytes: several times what the recorder writes.
const MAX_RECORDING_SIZE: u64 = 256 << 20;

/// The recording of a run.
#[derive(Debug, Default)]
pub struct Recording {
    /// The run's id.
    pub run: String,
    /// When the recording began.
    pub started: Option<Timestamp>,
    /// The calls, in the order in which they ended.
    pub calls: Vec<Recorded>,
    /// What is missing in the recording, one sentence each.
    pub missing: Vec<String>,
}

/// A plugin of the run.
#[derive(Debug)]
pub struct RecordedPlugin {
    /// Its name.
    pub name: String,
    /// The path of its component.
    pub path: PathBuf,
    /// The digest of the component, `sha256:…`.
    pub digest: String,
    /// The version of the contract that it was built against.
    pub contract: Option<String>,
    /// Its settings.
    pub settings: serde_json::Value,
    /// What it was granted.
    pub grants: Grants,
    /// The limits of one call.
    pub limits: Limited,
}

/// A recorded call.
#[derive(Debug)]
pub struct Recorded {
    /// The plugin that was asked.
    pub plugin: Arc<RecordedPlugin>,
    /// The question that it was asked.
    pub question: Question,
    /// The time that the plugin saw.
    pub now: Timestamp,
    /// The change that the call was about, if any.
    pub change: Option<Arc<Change>>,
    /// The change's author and the cluster's history.
    pub context: Arc<ChangeContext>,
    /// What the plugin asked, and the answers.
    pub asked: Vec<Exchange>,
    /// What WASI's clocks showed, in nanoseconds since the call began.
    pub wasi_clock: Vec<u64>,
    /// The plugin's answer, or the fault that ended the call.
    pub result: Result<Answered, PluginFault>,
}

/// Reads a recording. An incomplete line (the process was killed, the disk was full) is counted as missing.
///
/// # Errors
///
/// Fails if the file cannot be read, is not a recording, or was written by a version of runner with another format.
pub fn read(path: &Path) -> Result<Recording, String> {
    let text = runner_core::user_file::read(path, MAX_RECORDING_SIZE)
        .map_err(|e| format!("cannot read {}: {e}", path.display()))?;
    let text = String::from_utf8_lossy(&text);
    let mut reader = Reader::default();
    let mut damaged = 0;
    for line in text.lines().filter(|l| !l.trim().is_empty()) {
        match serde_json::from_str(line) {
            Ok(Line::Run(run)) if run.format != FORMAT => {
                return Err(format!("{} was recorded by another version of runner ({})", path.display(), run.runner));
            }
            Ok(line) => damaged += u64::from(reader.take(line).is_none()),
            Err(_) => damaged += 1,
        }
    }
    if reader.recording.started.is_none() {
        return Err(format!("{} is not a recording of a run", path.display()));
    }
    if damaged > 0 {
        reader.recording.missing.push(format!("{damaged} damaged lines"));
    }
    Ok(reader.recording)
}

#[derive(Default)]
struct Reader {
    recording: Recording,
    plugins: HashMap<u64, Arc<RecordedPlugin>>,
    views: HashMap<u64, Arc<View>>,
    changes: HashMap<u64, (Arc<Change>, Arc<ChangeContext>)>,
    windows: HashMap<u64, Arc<[Sample]>>,
}

impl Reader {
    /// Adds a line to the recording. Returns `None` if the line refers to another one that is missing.
    fn take(&mut self, line: Line) -> Option<()> {
        match line {
            Line::Run(run) => {
                // A resumed run continues in the same file, with its own ids.
                self.plugins.clear();
                self.views.clear();
                self.changes.clear();
                self.windows.clear();
                self.recording.run = run.run;
                self.recording.started.get_or_insert(run.at);
            }
            Line::Plugin(line) => {
                let PluginLine { id, name, path, digest, contract, settings, grants, limits } = *line;
                let plugin = RecordedPlugin { name, path, digest, contract, settings, grants, limits };
                self.plugins.insert(id, Arc::new(plugin));
            }
            Line::View { id, view } => {
                self.views.insert(id, Arc::new(view));
            }
            Line::Change { id, change, context } => {
                self.changes.insert(id, (change.into(), context.into()));
            }
            Line::Window(window) => {
                let base = match window.base {
                    Some(base) => self.windows.get(&base)?.to_vec(),
                    None => Vec::new(),
                };
                // Only the newest window is referred to. All windows of a long run would fill the memory.
                self.windows.clear();
                self.windows.insert(window.id, base.into_iter().chain(window.samples).collect());
            }
            Line::Call(call) => {
                let call = self.call(*call)?;
                self.recording.calls.push(call);
            }
            Line::Left(Left { calls, why }) => self.recording.missing.push(format!("{calls} calls: {why}")),
        }
        Some(())
    }

    fn call(&self, line: CallLine) -> Option<Recorded> {
        let view = || line.view.and_then(|id| self.views.get(&id).cloned());
        let question = match line.role {
            None => Question::Settings,
            Some(Role::HealthCheck) => Question::HealthCheck { view: view()?, newcomer: Arc::new(line.newcomer?) },
            Some(Role::Promotion) => Question::Promotion {
                view: view()?,
                candidate: line.candidate?,
                window: self.windows.get(&line.window?)?.clone(),
            },
            Some(Role::Notifier) => Question::Notifier { events: line.events?.into() },
        };
        let plugin = self.plugins.get(&line.plugin)?.clone();
        let (change, context) = match line.change {
            Some(id) => self.changes.get(&id).cloned().map(|(change, context)| (Some(change), context))?,
            None => (None, Arc::default()),
        };
        let CallLine { now, asked, wasi_clock, result, .. } = line;
        Some(Recorded { plugin, question, now, change, context, asked, wasi_clock, result })
    }
}
