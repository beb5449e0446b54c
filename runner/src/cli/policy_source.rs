//! Where a run's policies come from, so that it can read them again after a wait, or when it is resumed.

use std::path::{Path, PathBuf};

use runner_core::user_file;
use serde::{Deserialize, Serialize};

use super::defaults::{Defaults, find_policy};
use super::plugin_args::{Chosen, PluginArgs};
use super::store_args::StoreArgs;
use crate::config::policy::MAX_SIZE;
use crate::pipeline::Failure;
use crate::supply::Digest;

/// The files that a run was given, or else the place of the node's policy. The journal keeps it.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct PolicySource {
    pub(super) files: Vec<PathBuf>,
    /// Where the node's policy is or would be, unless other files take its place.
    pub(super) node_policy: Option<PathBuf>,
    pub(super) store: StoreArgs,
    /// What the files held when this process read them.
    #[serde(skip)]
    pub(super) stamp: Option<Stamp>,
}

/// Differs whenever a file appears, changes or goes.
pub(super) type Stamp = Vec<(PathBuf, Option<Digest>)>;

impl PolicySource {
    /// Returns the files to read now. A pipe cannot be read twice, and a tool may have deleted its temporary file: the run then
    /// has what it began with.
    pub(super) fn list_files(&self) -> Vec<PathBuf> {
        let is_gone = |path: &Path| match path.metadata() {
            Ok(metadata) => !metadata.is_file(),
            Err(error) => error.kind() == std::io::ErrorKind::NotFound,
        };
        let given = self.files.iter().filter(|path| !path.starts_with("/dev") || path.starts_with("/dev/shm"));
        given.filter(|path| !is_gone(path)).cloned().chain(self.node_policy.as_deref().and_then(find_policy)).collect()
    }

    pub(super) fn take_stamp(&self) -> Stamp {
        let read = |path: &Path| path.is_file().then(|| user_file::read(path, MAX_SIZE).ok()).flatten();
        self.list_files().into_iter().map(|path| (path.clone(), read(&path).map(|bytes| Digest::of(&bytes)))).collect()
    }

    /// Reads the policies as they are now, with the profile's plugins.
    pub(super) fn read(&self, defaults: &Defaults) -> Result<Chosen, Failure> {
        PluginArgs::with_store(self.store.clone()).read(&self.list_files(), Vec::new(), Vec::new(), defaults)
    }
}
