//! Where a run's policies come from, so that it can read them again after a wait, or when it is resumed.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use runner_config::policy::MAX_SIZE;
use runner_core::user_file;
use runner_supply::Digest;
use serde::{Deserialize, Serialize};

use super::chosen_plugin::ChosenPlugin;
use super::store::StoreFolder;
use crate::paths::is_same_file;

/// The files that a run was given, and the places of the node's standing policies. The journal keeps it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct PolicySource {
    pub files: Vec<PathBuf>,
    /// Where the node's standing policies are or would be.
    pub standing: Vec<PathBuf>,
    pub store: StoreFolder,
    /// The name of a cluster of a list, whose backups have a folder of their own.
    #[serde(skip)]
    pub backup_subfolder: Option<String>,
    /// The components that the files named when this process read them.
    #[serde(skip)]
    pub components: Vec<PathBuf>,
    /// What was there then.
    #[serde(skip)]
    pub stamp: Option<Stamp>,
}

/// Differs whenever a policy or one of its components appears, changes or goes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Stamp {
    files: Vec<(PathBuf, Option<Digest>)>,
    /// The inode, the size and the time of the last change of each component, and of its folder.
    components: Vec<Option<(u64, u64, i64, i64)>>,
}

impl PolicySource {
    /// Whether it names no place, as in the journal of a release that did not keep the places.
    pub fn is_empty(&self) -> bool {
        self.files.is_empty() && self.standing.is_empty() && self.store.0.is_none()
    }

    /// Returns the files to read now. A pipe cannot be read twice, and a tool may have deleted its temporary file: the run then
    /// has what it began with.
    pub fn list_files(&self) -> Vec<PathBuf> {
        let is_gone = |path: &Path| match path.metadata() {
            Ok(metadata) => !metadata.is_file(),
            Err(error) => error.kind() == std::io::ErrorKind::NotFound,
        };
        let given = self.files.iter().filter(|path| !path.starts_with("/dev") || path.starts_with("/dev/shm"));
        self.add_standing(given.filter(|path| !is_gone(path)).cloned().collect())
    }

    /// Returns these files, and after them the standing ones that are not among them.
    pub(super) fn add_standing(&self, mut files: Vec<PathBuf>) -> Vec<PathBuf> {
        for standing in self.list_standing() {
            if !files.iter().any(|file| is_same_file(file, &standing)) {
                files.push(standing);
            }
        }
        files
    }

    /// Returns the standing files, also with the ending `.yml`, unless they certainly do not exist. One that cannot be read must not
    /// be passed over.
    pub(crate) fn list_standing(&self) -> Vec<PathBuf> {
        let is_absent =
            |path: &Path| path.symlink_metadata().is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound);
        let places = self.standing.iter().flat_map(|path| [path.clone(), path.with_extension("yml")]);
        places.filter(|path| !is_absent(path)).collect()
    }

    pub(crate) fn take_stamp(&self) -> Stamp {
        let read = |path: &Path| path.is_file().then(|| user_file::read(path, MAX_SIZE).ok()).flatten();
        let files = self.list_files().into_iter().map(|path| (path.clone(), read(&path).map(|bytes| Digest::of(&bytes))));
        let describe = |path: &Path| path.metadata().ok().map(|it| (it.ino(), it.size(), it.ctime(), it.ctime_nsec()));
        let components = self.components.iter().flat_map(|path| path.ancestors().take(2)).map(describe);
        Stamp { files: files.collect(), components: components.collect() }
    }

    /// Returns the source with a stamp that also covers these plugins.
    pub fn following(mut self, plugins: &[ChosenPlugin]) -> Self {
        self.components = plugins
            .iter()
            .flat_map(|plugin| plugin.rule_files.iter().chain([&plugin.path]))
            .filter(|path| path.is_absolute())
            .cloned()
            .collect();
        // The policies may have changed since they were read.
        let components = self.take_stamp().components;
        self.stamp = self.stamp.map(|stamp| Stamp { components, ..stamp });
        self
    }
}
