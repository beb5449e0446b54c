//! The runs that have left files in a node's state folder, and the HTML page of one of them.
//!
//! Each kind of file has a function that turns it into a [`PastRun`]; `read_file` chooses it by the
//! file's name.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use runner_core::{Problem, message, runner, user_file};
use serde::Serialize;

use self::stored::StoredRecord;

pub(crate) mod stored;

mod journal;
mod recovery;

/// The size of the largest file that is read. A record usually has 10 KiB.
const MAX_FILE_SIZE: u64 = 16 << 20;

/// How the name of a record ends whose run was resumed or undone later. That later part has a record of its own.
pub const EARLIER_PART_SUFFIX: &str = ".earlier.json";

/// The runs of a node.
#[derive(Debug, Default)]
pub struct History {
    /// The runs, oldest first.
    pub runs: Vec<PastRun>,
    /// A sentence for each file or folder that could not be read.
    pub warnings: Vec<String>,
}

/// One run in the list. Its words are texts, because a later release may have written them.
#[derive(Debug, Default, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct PastRun {
    /// The run's id.
    pub run: String,
    /// When it began.
    pub started: Option<Timestamp>,
    /// What it did: `join`, `replace`, `init` and so on.
    pub operation: String,
    /// The member that it was about.
    pub member: String,
    /// How it ended, or `None` if it is running or was killed.
    pub outcome: Option<String>,
    /// Whether it still has to be resumed or undone, unless it is running.
    pub unfinished: bool,
    /// Whether a process is working on it.
    pub running: bool,
    /// How long it took.
    pub duration_ms: Option<u64>,
    /// Its record, if it has one.
    pub record: Option<PathBuf>,
    /// Its journal, if it has one.
    pub journal: Option<PathBuf>,
}

impl History {
    /// Reads all folders in the state folder. A state folder that does not exist has no runs.
    ///
    /// # Errors
    /// Fails only if the state folder itself cannot be listed.
    pub fn read(state_dir: &Path) -> Result<Self, Problem> {
        let folders = match list_folder(state_dir) {
            Ok(folders) => folders,
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            Err(error) => {
                let problem = Problem::new(format!("cannot read {}: {error}", state_dir.display()));
                return Err(problem.hint("pass another --state-dir, or run as root"));
            }
        };
        let mut history = Self::default();
        folders.iter().filter(|folder| folder.is_dir()).for_each(|folder| history.read_folder(folder));
        history.runs.sort_by(|a, b| (a.started, &a.run).cmp(&(b.started, &b.run)));
        Ok(history)
    }

    /// Returns the run whose id is this one or begins with it, or else the newest run.
    ///
    /// # Errors
    /// Fails if there is no such run, or more than one.
    pub fn find(&self, id: Option<&str>) -> Result<&PastRun, Problem> {
        let Some(id) = id else {
            let problem = || Problem::new("this node has no runs").hint("pass the --state-dir that they were made with");
            return self.runs.last().ok_or_else(problem);
        };
        if let Some(run) = self.runs.iter().rfind(|run| run.run == id) {
            return Ok(run);
        }
        let matches: Vec<&PastRun> = self.runs.iter().filter(|run| run.run.starts_with(id)).collect();
        match matches.as_slice() {
            [run] => Ok(run),
            [first, .., last] if matches.iter().all(|run| run.run == first.run) => Ok(last),
            [] => {
                Err(Problem::new(format!("no run's id begins with {id:?}"))
                    .hint(message!("{} lists the ids", runner!(Runs))))
            }
            many => Err(Problem::new(format!("the ids of {} runs begin with {id:?}", many.len()))
                .hint(message!("give more of the id; {} lists them", runner!(Runs)))),
        }
    }

    fn read_folder(&mut self, folder: &Path) {
        let warnings = &mut self.warnings;
        let mut warn = |path: &Path, error| warnings.push(format!("skipped {}: {error}", path.display()));
        let files = list_folder(folder).unwrap_or_else(|error| {
            warn(folder, error);
            Vec::new()
        });
        let mut runs: BTreeMap<String, PastRun> = BTreeMap::new();
        for file in files {
            match read_file(&file) {
                Ok(Some(run)) if file.to_string_lossy().ends_with(EARLIER_PART_SUFFIX) => self.runs.push(run),
                Ok(Some(run)) => {
                    let run = match runs.remove(&run.run) {
                        Some(other) => other.merge(run),
                        None => run,
                    };
                    runs.insert(run.run.clone(), run);
                }
                Ok(None) => {}
                Err(error) => warn(&file, error),
            }
        }
        self.runs.extend(runs.into_values());
    }
}

impl PastRun {
    /// Returns the outcome, and says so if the run is not over.
    pub fn describe_outcome(&self) -> String {
        match &self.outcome {
            _ if self.running => "running".to_owned(),
            Some(outcome) if self.unfinished => format!("{outcome} (unfinished)"),
            Some(outcome) => outcome.clone(),
            None => "unfinished".to_owned(),
        }
    }

    /// Reads all that is known about the run. What its record lacks is taken from its journal.
    pub(crate) fn read_details(&self) -> Result<StoredRecord, Problem> {
        let unreadable = |path: &Path, error| Problem::new(format!("cannot read {}: {error}", path.display()));
        let mut record = match &self.record {
            Some(path) if self.operation == recovery::OPERATION => {
                recovery::read_record(path).map_err(|error| unreadable(path, error))?
            }
            Some(path) => StoredRecord::read(path).map_err(|error| unreadable(path, error))?,
            None => StoredRecord::default(),
        };
        if let Some(path) = &self.journal {
            journal::complete_record(path, &mut record).map_err(|error| unreadable(path, error))?;
        }
        Ok(record)
    }

    /// Combines what the record and the journal of one run say.
    fn merge(self, other: Self) -> Self {
        let (recorded, journaled) = if self.record.is_some() { (self, other) } else { (other, self) };
        // That journal only describes the recovered member for later commands.
        if recorded.operation == recovery::OPERATION {
            return Self { journal: journaled.journal.or(recorded.journal), ..recorded };
        }
        // A record is written last, so that of a stuck run outlives a resume that was killed.
        let outcome = journaled.outcome.or(recorded.outcome.clone());
        // The records of earlier releases call a replacement a join.
        let is_replacement = recorded.operation == "join" && journaled.operation == "replace";
        Self {
            operation: if is_replacement { journaled.operation } else { recorded.operation },
            journal: journaled.journal,
            unfinished: journaled.unfinished,
            running: journaled.running,
            duration_ms: recorded.duration_ms.filter(|_| outcome == recorded.outcome),
            outcome,
            ..recorded
        }
    }
}

/// Returns the run that a file tells of, or `None` if it is another kind of file.
fn read_file(path: &Path) -> io::Result<Option<PastRun>> {
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let read = if name.starts_with("run-") && name.ends_with(".json") {
        stored::list_run
    } else if name == "journal" || name.starts_with("journal-") || name.starts_with("left-journal-") {
        journal::list_run
    } else if name.starts_with("recovery-") && name.ends_with(".json") {
        recovery::list_run
    } else {
        return Ok(None);
    };
    // Opening a pipe would wait for ever.
    if !fs::metadata(path)?.is_file() {
        return Err(io::Error::other("it is not a regular file"));
    }
    user_file::check_size(path, MAX_FILE_SIZE)?;
    read(path)
}

fn list_folder(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(folder)?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    paths.sort();
    Ok(paths)
}
