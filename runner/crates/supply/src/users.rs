//! Who needs the store's files, besides its lock. Each user has a note in the store, which any process can read.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::store::{DIGEST_PREFIX, component_file};
use super::{Digest, Store, SupplyError};

const NOTE_PREFIX: &str = "used-by-";
const MAX_NOTE_BYTES: u64 = 64 << 10;
const VERSION: u32 = 1;

/// How the names of journals and recordings begin.
const RUN_FILES: [&str; 2] = ["journal", "decisions-"];

/// What one user needs.
#[derive(Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct Note {
    version: u32,
    /// The manifests of the signed policies that a cluster stores.
    pub(super) policies: BTreeSet<Digest>,
    /// A state directory with journals and recordings.
    pub(super) state_dir: Option<PathBuf>,
}

impl Store {
    /// Keeps these signed policies for a cluster, in the place of those that it had. `cluster` is its name in a watcher's
    /// list, or `None` for this node's own. Returns whether that is news.
    ///
    /// # Errors
    ///
    /// The store cannot be written to.
    pub fn keep_policies(&self, cluster: Option<&str>, manifests: BTreeSet<Digest>) -> Result<bool, SupplyError> {
        let user = format!("cluster {}", cluster.unwrap_or_default());
        self.write_note(&user, &Note { version: VERSION, policies: manifests, state_dir: None })
    }

    /// Keeps the components that the journals and recordings in this state directory name, now and later.
    ///
    /// # Errors
    ///
    /// The store cannot be written to.
    pub fn keep_for_runs(&self, state_dir: &Path) -> Result<(), SupplyError> {
        let note = Note { version: VERSION, state_dir: Some(state_dir.to_owned()), ..Note::default() };
        self.write_note(&format!("runs {}", state_dir.display()), &note).map(drop)
    }

    /// Fails for a note that this runner cannot read, because it may name anything.
    pub(super) fn read_note(&self, name: &str) -> Result<Option<Note>, SupplyError> {
        if !name.starts_with(NOTE_PREFIX) {
            return Ok(None);
        }
        let Some(bytes) = self.read(name, MAX_NOTE_BYTES)? else { return Ok(None) };
        match serde_json::from_slice::<Note>(&bytes) {
            Ok(note) if note.version == VERSION => Ok(Some(note)),
            _ => Err(self.refuse_note(name, "it is damaged, or from a later runner")),
        }
    }

    fn write_note(&self, user: &str, note: &Note) -> Result<bool, SupplyError> {
        let name = format!("{NOTE_PREFIX}{}.json", Digest::of(user.as_bytes()).hex());
        let bytes = serde_json::to_vec(note).map_err(|error| self.refuse_note(&name, &error.to_string()))?;
        // An empty store has nothing to keep, and a key that anybody may have written must leave no file in it.
        let is_empty = || !self.list_files().iter().any(|name| name.starts_with(DIGEST_PREFIX));
        if self.read(&name, MAX_NOTE_BYTES)?.as_ref() == Some(&bytes) || is_empty() {
            return Ok(false);
        }
        self.write(&name, &bytes)?;
        Ok(true)
    }

    fn refuse_note(&self, name: &str, reason: &str) -> SupplyError {
        SupplyError::Store { path: self.path().join(name), reason: reason.to_owned() }
    }
}

/// Lists the store's file for each digest in a journal or a recording. It searches their text, so it knows every release's format.
pub(super) fn list_files_of_runs(state_dir: &Path) -> std::io::Result<BTreeSet<String>> {
    let mut files = BTreeSet::new();
    for member in list_entries(state_dir)? {
        for file in list_entries(&member)? {
            let name = file.file_name().unwrap_or_default().to_string_lossy();
            if RUN_FILES.iter().any(|start| name.starts_with(start)) {
                files.extend(find_digests(&String::from_utf8_lossy(&std::fs::read(&file)?)).map(|it| component_file(&it)));
            }
        }
    }
    Ok(files)
}

/// Finds `sha256:HEX`, and `sha256-HEX` as in a component's path.
fn find_digests(text: &str) -> impl Iterator<Item = Digest> {
    text.split("sha256").skip(1).filter_map(|rest| format!("sha256:{}", rest.get(1..65)?).parse().ok())
}

/// Returns no entries for what is gone, or is no directory.
fn list_entries(folder: &Path) -> std::io::Result<Vec<PathBuf>> {
    use std::io::ErrorKind::{NotADirectory, NotFound};
    match std::fs::read_dir(folder) {
        Err(error) if matches!(error.kind(), NotFound | NotADirectory) => Ok(Vec::new()),
        entries => entries?.map(|entry| Ok(entry?.path())).collect(),
    }
}
