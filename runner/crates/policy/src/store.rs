//! Where the plugin store is.

use std::path::PathBuf;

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
}
