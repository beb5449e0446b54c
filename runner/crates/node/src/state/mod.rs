//! The folder where runs keep their journal, log and record on this node.

use std::fs::{DirBuilder, File};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use runner_core::pipeline::{Beginning, Journal, JournalError, Peeked, journal_failure};
use runner_core::{Failure, message, runner};
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_recovery::Recovery;

mod history;
mod pruning;
pub mod unfinished;

pub(crate) use history::{ClusterSearch, MemberJournal, MemberRun};

/// The state folder.
#[derive(Clone, Debug)]
pub struct StateDir {
    /// Its absolute path.
    pub path: PathBuf,
}

/// A recording of what a run's plugins were asked.
#[derive(Clone, Debug)]
pub struct RecordingFile {
    pub run: String,
    pub member: String,
    pub path: PathBuf,
}

/// One member's folder in the state folder.
#[derive(Clone, Debug)]
pub struct MemberState {
    folder: PathBuf,
}

impl StateDir {
    /// Returns the given directory, or else the default one.
    pub fn locate(given: Option<PathBuf>, defaults: &Defaults) -> Result<Self, Failure> {
        let path = match given {
            Some(path) => path,
            None => defaults.state_dir()?,
        };
        Ok(Self { path: absolute(path) })
    }

    /// Returns the folder of the member of this name.
    pub fn member(&self, name: &str) -> MemberState {
        MemberState { folder: self.path.join(name) }
    }

    /// Returns the folder for the records of promotions and removals. They have no journals, and their members may run
    /// elsewhere. Each cluster of a list has its own.
    pub fn promotions(&self, cluster: Option<&str>) -> MemberState {
        self.member(&cluster.map_or_else(|| "promotions".to_owned(), |name| format!("promotions-{name}")))
    }

    /// Returns the members that have a journal in the state folder.
    pub fn members(&self) -> Vec<String> {
        let Ok(entries) = std::fs::read_dir(&self.path) else { return Vec::new() };
        let mut names: Vec<String> = entries
            .flatten()
            .filter(|e| e.path().join("journal").is_file())
            .filter_map(|e| e.file_name().into_string().ok())
            .collect();
        names.sort();
        names
    }

    /// Returns the member of this name, or any, whose join is unfinished.
    pub(crate) fn find_unfinished_join(&self, name: Option<&str>) -> Result<Option<String>, Failure> {
        for member in self.members().into_iter().filter(|member| name.is_none_or(|name| name == member)) {
            if self.member(&member).peek()?.is_some_and(|seen| seen.state.unfinished()) {
                return Ok(Some(member));
            }
        }
        Ok(None)
    }

    /// Returns the member of this name, or the only member on this node that has a journal.
    pub(crate) fn the_member(&self, name: Option<String>) -> Result<String, Failure> {
        let folder = self.path.display();
        // A run that was refused under another name has a journal, but no member.
        let installed = self.installed_members();
        let names = if installed.is_empty() { self.members() } else { installed };
        match (name, names.as_slice()) {
            (Some(name), all) if all.contains(&name) => Ok(name),
            (Some(name), all) if self.members().contains(&name) => {
                Err(Failure::bad_input(format!("no run in {folder} has set up a member {name}"))
                    .hint(format!("give one of this node's members as --name: {}", all.join(", "))))
            }
            (None, []) if !self.former_members().is_empty() => {
                Err(Failure::bad_input("this node's member has left its cluster")
                    .hint(message!("add the node again with the tool that has set it up, or with {}", runner!(Join))))
            }
            (Some(name), _) => Err(Failure::bad_input(format!("there is no run of {name} in {folder}"))),
            (None, [name]) => Ok(name.clone()),
            (None, []) => Err(Failure::bad_input(format!("runner has started no member on this node ({folder})"))
                .hint("if runner has started it, pass the --state-dir that it was started with")
                .hint("if a script or you have started it, start it in the same way, with its data")),
            (None, names) => Err(Failure::bad_input(format!("this node has several members: {}", names.join(", ")))
                .hint("choose one with --name")),
        }
    }

    /// Returns the recordings in the state folder, oldest first: a run's id begins with its time.
    pub fn recordings(&self) -> Vec<RecordingFile> {
        let Ok(members) = std::fs::read_dir(&self.path) else { return Vec::new() };
        let mut found = Vec::new();
        for member in members.flatten() {
            let Ok(files) = std::fs::read_dir(member.path()) else { continue };
            for file in files.flatten() {
                let name = file.file_name().to_string_lossy().into_owned();
                let run = name.strip_prefix("decisions-").and_then(|rest| rest.strip_suffix(".jsonl"));
                if let Some(run) = run.map(str::to_owned) {
                    let member = member.file_name().to_string_lossy().into_owned();
                    found.push(RecordingFile { run, member, path: file.path() });
                }
            }
        }
        found.sort_by(|a, b| a.run.cmp(&b.run));
        found
    }
}

impl MemberState {
    /// Returns the file with the time at which this node first saw an unrecorded change. All members of the node share it.
    pub fn locate_first_seen(&self) -> PathBuf {
        self.folder.with_file_name("unrecorded-change.json")
    }

    /// Returns the folders of the other members that have a journal on this node.
    pub fn others(&self) -> Vec<Self> {
        let Some(path) = self.folder.parent().map(Path::to_owned) else { return Vec::new() };
        let all = StateDir { path };
        all.members().iter().map(|name| all.member(name)).filter(|other| other.folder != self.folder).collect()
    }

    /// Keeps this policy's plugin store from dropping what the journals and recordings in this state folder name.
    pub(crate) fn keep_components(&self, policy: &NodePolicy, defaults: &Defaults) {
        if let Some(state_dir) = self.folder.parent() {
            policy.source.store.keep_for_runs(state_dir, defaults);
        }
    }

    pub(crate) fn journal_path(&self) -> PathBuf {
        self.folder.join("journal")
    }

    /// Returns the file that records what `runner kubeadm-join` has done on this node.
    pub(crate) fn kubeadm_record(&self) -> PathBuf {
        self.folder.join("kubeadm-join.json")
    }

    /// Returns where another tool's manifest is kept after the member of this run has left.
    pub(crate) fn kept_manifest(&self, run: &str) -> PathBuf {
        self.folder.join(format!("manifest-{run}.yaml"))
    }

    pub fn log_file(&self) -> PathBuf {
        self.folder.join("etcd.log")
    }

    pub fn record_file(&self, run: &str) -> PathBuf {
        self.folder.join(format!("run-{run}.json"))
    }

    /// Creates the folder for a run that has no journal file. Only this user can read it.
    pub fn create(&self) -> Result<(), Failure> {
        DirBuilder::new().recursive(true).mode(0o700).create(&self.folder).map_err(|error| {
            Failure::bad_input(format!("cannot create {}: {error}", self.folder.display()))
                .hint("pass another --state-dir, or run as root")
        })
    }

    /// Returns the file that records what the run's plugins were asked and answered.
    pub fn recording_file(&self, run: &str) -> PathBuf {
        self.folder.join(format!("decisions-{run}.jsonl"))
    }

    /// Returns the state of the journal without locking or changing it, or `None` if there is no journal.
    pub(crate) fn peek(&self) -> Result<Option<Peeked>, Failure> {
        Journal::peek(&self.journal_path()).map_err(|error| unusable(&error))
    }

    /// Opens the journal, whatever it contains. Fails during a recovery.
    pub(crate) fn journal(&self) -> Result<Journal, Failure> {
        let journal = open(&self.journal_path())?;
        self.refuse_during_recovery().map(|()| journal)
    }

    /// Whether the journal has an unfinished run, or cannot be read.
    pub fn may_have_unfinished_run(&self) -> bool {
        self.journal().map_or(true, |journal| journal.state().unfinished())
    }

    /// Whether the last run has given this node's member a vote, and has not taken that member out again.
    pub fn has_voter(&self) -> bool {
        self.peek().ok().flatten().is_some_and(|seen| seen.state.promoted && !seen.state.undo_intended)
    }

    /// Fails if an unfinished run has added this node's member at other peer URLs. New certificates would cut that member off.
    pub fn check_same_address(&self, peer_urls: &[String]) -> Result<(), Failure> {
        let unfinished = self.peek()?.map(|seen| seen.state).filter(|state| state.unfinished() && state.member().is_some());
        let Some(plan) = unfinished.and_then(|state| Some(state.begun?.plan)).filter(|plan| plan.peer_urls != peer_urls)
        else {
            return Ok(());
        };
        let text = format!("an unfinished join has added this node's member at {}", plan.peer_urls.join(", "));
        Err(Failure::bad_input(text)
            .hint(message!("repeat the command with that address; to change the address, first run {}", runner!(Rollback))))
    }

    /// Fails if a recovery is unfinished: the member may be stopped on purpose, with its data on the move.
    pub(crate) fn refuse_during_recovery(&self) -> Result<(), Failure> {
        Recovery::find_unfinished(&self.folder)?.map_or(Ok(()), |recovery| Err(recovery.refuse_other_command()))
    }

    /// Gives the member a journal of one finished run, which `write` writes. `empty` is its empty journal.
    ///
    /// The journal appears whole. A part of it would pass for an unfinished join, which an operator would be told to undo.
    pub(crate) fn replace_journal(
        &self,
        empty: Journal,
        write: impl FnOnce(&mut Journal) -> Result<(), Failure>,
    ) -> Result<(), Failure> {
        let (draft, path) = (self.folder.join("draft-journal"), self.journal_path());
        let cannot = |error: std::io::Error| Failure::bad_input(format!("cannot write {}: {error}", path.display()));
        if draft.exists() {
            std::fs::remove_file(&draft).map_err(cannot)?;
        }
        let mut journal = open(&draft)?;
        write(&mut journal)?;
        std::fs::rename(&draft, &path).and_then(|()| File::open(&self.folder)?.sync_all()).map_err(cannot)?;
        // Its lock has kept other commands away until now.
        drop(empty);
        Ok(())
    }

    /// Opens an empty journal for the record of a recovered member, or returns `None` if that run's record is complete.
    pub(crate) fn journal_for_founding(&self, run: &str) -> Result<Option<Journal>, Failure> {
        let path = self.journal_path();
        let journal = open(&path)?;
        if journal.state().begun.as_ref().is_none_or(|begun| begun.plan.run != run) {
            return self.archive_finished(journal).map(Some);
        }
        if !journal.state().unfinished() {
            return Ok(None);
        }
        std::fs::remove_file(&path).map_err(|e| Failure::bad_input(format!("cannot remove {}: {e}", path.display())))?;
        open(&path).map(Some)
    }

    /// Opens a journal for a new run. Renames the journal of a finished run after its run's id, and fails if the
    /// earlier run is unfinished.
    pub(crate) fn fresh_journal(&self) -> Result<Journal, Failure> {
        self.archive_finished(self.journal()?)
    }

    fn archive_finished(&self, journal: Journal) -> Result<Journal, Failure> {
        let path = self.journal_path();
        let state = journal.state();
        let Some(Beginning { plan, .. }) = &state.begun else { return Ok(journal) };
        if state.unfinished() {
            return Err(Failure::bad_input(format!("an earlier join of {} is unfinished ({})", plan.name, path.display()))
                .hint(message!("continue it with {}, or undo it with {}", runner!(Resume), runner!(Rollback))));
        }
        let kept = self.folder.join(format!("journal-{}", plan.run));
        std::fs::rename(&path, &kept).map_err(|e| Failure::bad_input(format!("cannot rename {}: {e}", path.display())))?;
        drop(journal);
        open(&path)
    }

    /// Opens the journal of an unfinished run.
    pub(crate) fn unfinished_journal(&self) -> Result<Journal, Failure> {
        let journal = self.journal()?;
        if journal.state().unfinished() {
            return Ok(journal);
        }
        Err(Failure::bad_input(match (&journal.state().begun, journal.state().finished) {
            (Some(Beginning { plan, .. }), Some(outcome)) => {
                format!("the run of {} has already ended: {outcome}", plan.name)
            }
            _ => format!("{} holds no run", self.journal_path().display()),
        }))
    }
}

fn open(path: &Path) -> Result<Journal, Failure> {
    Journal::open(path).map_err(|error| unusable(&error))
}

fn unusable(error: &JournalError) -> Failure {
    let failure = Failure::bad_input(error.to_string());
    match error {
        JournalError::Busy { .. } => failure.hint("wait for it to end"),
        JournalError::Untrusted { .. } | JournalError::Damaged { .. } => {
            journal_failure(error).with_outcome(failure.outcome)
        }
        JournalError::Io { error, .. } if error.kind() == std::io::ErrorKind::FileTooLarge => failure,
        JournalError::Io { .. } => failure.hint("pass another --state-dir, or run as root"),
    }
}
