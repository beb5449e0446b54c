//! Where the plugin store is, and who uses it.

use std::path::{Path, PathBuf};

use runner_core::Failure;
use runner_supply::Store;

use crate::defaults::Defaults;
use crate::paths::absolute;

/// The variable that names the plugin store.
pub const STORE_VARIABLE: &str = "RUNNER_PLUGIN_DIR";

/// The plugin store's folder, or `None` for the default one. The journal keeps it.
#[derive(Clone, Debug, Default, serde::Serialize, serde::Deserialize)]
#[serde(transparent)]
pub struct StoreFolder(pub Option<PathBuf>);

impl StoreFolder {
    /// Returns the store of a command without `--store`.
    pub fn of_variable() -> Self {
        Self(std::env::var_os(STORE_VARIABLE).map(PathBuf::from).map(absolute))
    }

    /// Opens the store, or returns `None` if it does not exist.
    pub fn open(&self, defaults: &Defaults) -> Result<Option<Store>, Failure> {
        Ok(Store::open(&self.locate(defaults)?)?)
    }

    /// Returns the folder's absolute path.
    pub fn locate(&self, defaults: &Defaults) -> Result<PathBuf, Failure> {
        self.0.clone().map_or_else(|| defaults.plugin_store(), Ok).map(absolute)
    }

    /// Lets the store keep what the runs in this state directory need.
    pub fn keep_for_runs(&self, state_dir: &Path, defaults: &Defaults) {
        // A store that this user cannot write to is not pruned by this user either.
        if let Ok(Some(store)) = self.open(defaults)
            && let Err(error) = store.keep_for_runs(state_dir)
        {
            tracing::debug!("the store does not know of this state directory: {error}");
        }
    }
}

/// Lists the state directories that count although no run has told the store of them.
pub fn list_usual_state_dirs(defaults: &Defaults) -> Vec<PathBuf> {
    let of_variable = std::env::var_os("RUNNER_STATE_DIR").map(PathBuf::from).map(absolute);
    defaults.state_dir().into_iter().chain(of_variable).collect()
}

/// Removes what nothing needs any more. No command depends on that.
pub fn prune(store: &Store, state_dirs: &[PathBuf]) {
    if let Err(error) = store.prune(state_dirs) {
        tracing::warn!("old plugins are not removed from the store: {error}");
    }
}
