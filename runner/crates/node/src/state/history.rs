//! Finds the journals that describe a node's member among those of all its runs.
//!
//! `journal` is the newest run's, which may have been refused or undone. Earlier ones are named
//! `journal-<run>`. When the member leaves, all of them get the prefix `left-`.

use std::path::{Path, PathBuf};

use runner_core::Failure;
use runner_core::cluster::MemberId;
use runner_core::pipeline::{Journal, JournalState};
use runner_core::terms::Outcome;

use super::{MemberState, StateDir, open};

const ARCHIVED_PREFIX: &str = "journal-";
const LEFT_PREFIX: &str = "left-";

/// A run that has set up a member or taken one over.
pub(crate) struct MemberRun {
    pub state: JournalState,
    path: PathBuf,
}

/// The journal that describes the member. No other command works on the member while it is open.
pub(crate) struct MemberJournal {
    pub(crate) journal: Journal,
    /// The newest run's journal, if that is another one. It is the one that commands lock.
    _newest: Option<Journal>,
}

/// Whether a node's journals name a cluster.
pub(crate) enum ClusterSearch {
    Found,
    Absent,
    /// The journals cannot tell, for this reason.
    Unknown(String),
}

impl StateDir {
    /// Returns the names that have a member, or whose journal cannot be read.
    pub(crate) fn installed_members(&self) -> Vec<String> {
        let mut names = list_names(&self.path);
        names.retain(|name| {
            self.path.join(name).is_dir() && !self.member(name).member_runs().is_ok_and(|runs| runs.is_empty())
        });
        names
    }

    /// Returns the names under which a recovery was begun.
    pub(crate) fn members_with_recoveries(&self) -> Vec<String> {
        let mut names = list_names(&self.path);
        names.retain(|name| !runner_recovery::Recovery::list_files(&self.path.join(name)).is_empty());
        names
    }

    /// Returns each name that has a journal and no member, with its last run. Its member has left, or its join was refused or undone.
    pub(crate) fn list_gone_members(&self) -> Vec<(String, JournalState)> {
        let (installed, mut gone) = (self.installed_members(), Vec::new());
        for name in list_names(&self.path) {
            let state = self.member(&name);
            if self.former_members().contains(&name) {
                gone.push((name.clone(), state.read_last_left().unwrap_or_default()));
            }
            // A command that was only refused the member leaves an empty journal.
            if !installed.contains(&name)
                && let Ok(Some(seen)) = state.peek()
                && seen.state.begun.is_some()
            {
                gone.push((name, seen.state));
            }
        }
        gone
    }

    /// Returns the names under which a member has left.
    pub(crate) fn former_members(&self) -> Vec<String> {
        let mut names = list_names(&self.path);
        names.retain(|name| list_names(&self.path.join(name)).iter().any(|file| file.starts_with(LEFT_PREFIX)));
        names
    }
}

impl MemberState {
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the endpoints that the newest run was given, even if it was refused.
    pub(crate) fn last_endpoints(&self) -> Result<Vec<String>, Failure> {
        Ok(self.peek()?.and_then(|seen| seen.state.begun).map(|begun| begun.plan.endpoints).unwrap_or_default())
    }

    /// Returns the id of the newest member of this name.
    pub fn read_member_id(&self) -> Result<Option<MemberId>, Failure> {
        Ok(self.member_runs()?.first().and_then(|run| run.state.member()))
    }

    /// Whether the state folder knows no member of this node, under any name.
    pub(crate) fn knows_no_member(&self) -> bool {
        self.others().iter().chain([self]).all(|state| matches!(state.read_member_id(), Ok(None)))
    }

    /// Whether a run in this folder has started a member itself.
    pub(crate) fn has_started_member(&self) -> bool {
        let paths = self.list_journals(&[ARCHIVED_PREFIX]).into_iter();
        paths.filter_map(|path| Journal::skim(&path)).any(|run| run.start_intended && !run.was_running && has_member(&run))
    }

    /// Looks for this cluster in the journals of all members of this name, even of those that have left.
    pub(crate) fn find_cluster(&self, cluster_id: u64) -> ClusterSearch {
        let paths = self.list_journals(&[ARCHIVED_PREFIX, LEFT_PREFIX]);
        let runs = Vec::from_iter(paths.into_iter().map(|path| (Journal::skim(&path), path)));
        let ids = Vec::from_iter(runs.iter().filter_map(|(run, _)| Some(run.as_ref()?.identity()?.cluster_id)));
        match runs.into_iter().find(|(run, _)| run.is_none()) {
            _ if ids.contains(&cluster_id) => ClusterSearch::Found,
            Some((_, path)) => ClusterSearch::Unknown(format!("cannot read {}", path.display())),
            None if ids.is_empty() => ClusterSearch::Unknown("no journal on this node names a cluster".to_owned()),
            None => ClusterSearch::Absent,
        }
    }

    /// Returns the paths of the newest run's journal, and of the journals whose names have one of these prefixes.
    fn list_journals(&self, prefixes: &[&str]) -> Vec<PathBuf> {
        let mut names = list_names(&self.folder);
        names.retain(|name| name == "journal" || prefixes.iter().any(|prefix| name.starts_with(prefix)));
        names.into_iter().map(|name| self.folder.join(name)).collect()
    }

    /// Returns the runs of the newest member of this name, the newest first. A playbook may repeat a join every day, so a large set-up is
    /// read only for the first and the last run that have found the member running, and for the first and the last other run.
    pub(crate) fn member_runs(&self) -> Result<Vec<MemberRun>, Failure> {
        let newest = self.peek()?.map(|seen| MemberRun { state: seen.state, path: self.journal_path() });
        let archived = self.archived_names().into_iter().rev().filter_map(|name| {
            let path = self.folder.join(name);
            Some(MemberRun { state: Journal::skim(&path)?, path })
        });
        let mut runs: Vec<_> = newest.into_iter().chain(archived).filter(|run| has_member(&run.state)).collect();
        let identity = runs.first().and_then(|run| run.state.identity());
        runs.retain(|run| run.state.identity() == identity);
        for was_running in [false, true] {
            let mut alike = runs.iter_mut().filter(|run| run.state.was_running == was_running);
            for run in [alike.next(), alike.last()].into_iter().flatten().filter(|run| run.state.begun.is_none()) {
                run.state.begun = Journal::peek(&run.path).ok().flatten().and_then(|seen| seen.state.begun);
            }
        }
        Ok(runs)
    }

    /// Opens the journal that describes the member, or the newest one if there is no member.
    pub(crate) fn member_journal(&self) -> Result<MemberJournal, Failure> {
        let newest = self.journal()?;
        Ok(match self.member_runs()?.first().filter(|run| run.path != self.journal_path()) {
            Some(run) => MemberJournal { journal: open(&run.path)?, _newest: Some(newest) },
            None => MemberJournal { journal: newest, _newest: None },
        })
    }

    /// Records that the member has left, so that no command uses its journals again.
    pub(crate) fn mark_left(&self, _locked: MemberJournal) -> Result<(), Failure> {
        let rename = |from: &str, to: &str| {
            let from = self.folder.join(from);
            std::fs::rename(&from, self.folder.join(format!("{LEFT_PREFIX}{to}")))
                .map_err(|error| Failure::new(Outcome::Stuck, format!("cannot rename {}: {error}", from.display())))
        };
        // The oldest first, so that a kill never makes an earlier member the newest one.
        for name in self.archived_names() {
            rename(&name, &name)?;
        }
        let run = self.peek()?.and_then(|seen| seen.state.begun).map(|begun| begun.plan.run);
        rename("journal", &format!("{ARCHIVED_PREFIX}{}", run.as_deref().unwrap_or("empty")))
    }

    /// Returns the state of the last run of a member that has left, if it can be read.
    pub(crate) fn read_last_left(&self) -> Option<JournalState> {
        let name = list_names(&self.folder).into_iter().rfind(|name| name.starts_with(LEFT_PREFIX))?;
        Some(Journal::peek(&self.folder.join(name)).ok()??.state)
    }

    /// Returns the names of earlier runs' journals, the oldest first: an id begins with its time.
    fn archived_names(&self) -> Vec<String> {
        list_names(&self.folder).into_iter().filter(|name| name.starts_with(ARCHIVED_PREFIX)).collect()
    }
}

/// Whether the run has a member that it has not undone. An abandoned run ends as overtaken.
fn has_member(state: &JournalState) -> bool {
    let is_kept = matches!(state.finished, Some(Outcome::Joined | Outcome::StandingBy | Outcome::Overtaken));
    state.identity().is_some() && (is_kept || state.promoted || state.unfinished())
}

fn list_names(folder: &Path) -> Vec<String> {
    let entries = std::fs::read_dir(folder).into_iter().flatten().flatten();
    let mut names: Vec<_> = entries.filter_map(|entry| entry.file_name().into_string().ok()).collect();
    names.sort();
    names
}
