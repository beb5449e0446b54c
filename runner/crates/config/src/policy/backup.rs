//! What a policy says about backups.

use std::path::PathBuf;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::quantity::HumanDuration;

/// The backups that are made before the cluster's members change.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Backup {
    /// The folder on the machine that runs runner, as an absolute path. It is created if its parent exists, and only its
    /// owner may be able to write to it: the files hold every secret of the cluster.
    pub folder: PathBuf,
    /// How many backups of a cluster are kept there. Older ones are removed once a new one is complete. Default: 3.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub keep: Option<u16>,
    /// No new backup is made if the newest one is no older than this. Default: `10m`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub max_age: Option<HumanDuration>,
}

impl Backup {
    /// Returns the key of an invalid value and what is wrong with it, or `None` if all are valid.
    pub fn trouble(&self) -> Option<(&'static str, &'static str)> {
        if !self.folder.is_absolute() {
            return Some(("folder", "the path must be absolute, for example /var/backups/etcd"));
        }
        (self.keep == Some(0)).then_some(("keep", "at least one backup must be kept"))
    }
}
