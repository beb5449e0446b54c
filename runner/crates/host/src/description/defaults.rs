//! Fills in the settings whose values only runner knows.

use std::os::unix::fs::MetadataExt as _;
use std::path::{Path, PathBuf};

use runner_core::Finding;
use runner_core::code::Code;
use serde::Deserialize;
use serde_json::Value;

use super::Description;
use crate::config::PluginConfig;

/// A value that a plugin can ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum DefaultValue {
    /// The nearest existing directory on the disk to which the joining member will sync its log.
    DataDir,
    /// `true` if the plugin judges removals although its entry has no `operations`.
    NoOperations,
    /// A value that only a later runner knows.
    #[serde(other)]
    Other,
}

impl Description {
    /// Fills in the settings that the entry leaves out. `log_dir` is where the joining member will sync its log, if that is on
    /// this machine.
    pub fn fill_defaults(&self, config: &mut PluginConfig, log_dir: Option<&Path>) {
        for (setting, value) in &self.defaults {
            if !config.settings[setting].is_null() {
                continue;
            }
            match (value, log_dir) {
                (DefaultValue::NoOperations, _) if config.terms.is_guard => config.settings[setting] = Value::Bool(true),
                (DefaultValue::DataDir, Some(log_dir)) => fill_data_dir(config, setting, log_dir),
                _ => {}
            }
        }
    }

    /// Returns a warning if the plugin is to measure the member's disk, and may measure another one.
    pub(crate) fn find_disk_note(&self, config: &PluginConfig, log_dir: Option<&Path>) -> Option<Finding> {
        let (setting, _) = self.defaults.iter().find(|(_, value)| **value == DefaultValue::DataDir)?;
        let name = &config.name;
        let Some(disk) = log_dir.and_then(find_nearest_dir) else {
            let message =
                format!("{name} measures a disk of this machine, and runner does not know where the member's data is");
            return Some(Finding::warning(Code::DiskNotChecked, message));
        };
        let measured = Path::new(config.settings[setting].as_str()?);
        if Some(read_device(measured)?) == read_device(&disk) {
            return None;
        }
        let (measured, disk) = (measured.display(), disk.display());
        let message = format!("{name} measures {measured}, but the member writes to another disk, below {disk}");
        Some(Finding::warning(Code::DiskNotChecked, message))
    }
}

fn fill_data_dir(config: &mut PluginConfig, setting: &str, log_dir: &Path) {
    let Some(disk) = find_nearest_dir(log_dir) else { return };
    config.settings[setting] = disk.to_string_lossy().into();
    if let Some(probes) = &mut config.grants.probes {
        probes.member_disk = Some(disk);
    }
}

/// Returns this directory, or the nearest one above it that exists.
fn find_nearest_dir(path: &Path) -> Option<PathBuf> {
    path.ancestors().find_map(|directory| directory.canonicalize().ok().filter(|found| found.is_dir()))
}

fn read_device(directory: &Path) -> Option<u64> {
    directory.metadata().ok().map(|metadata| metadata.dev())
}

#[cfg(test)]
mod tests {
    use runner_config::grants::Grants;
    use serde_json::json;

    use super::*;
    use crate::PluginSource;

    #[test]
    fn a_grant_of_fsync_covers_the_members_disk_and_nothing_below_it() {
        let scratch = tempfile::tempdir().unwrap();
        let disk = scratch.path().canonicalize().unwrap();
        let description: Description = serde_json::from_value(json!({ "defaults": { "directory": "data-dir" } })).unwrap();
        for (probes, is_covered) in [(json!({ "fsync": ["/var/lib/etcd"] }), true), (json!({ "memory": true }), false)] {
            let mut config = PluginConfig::new(PluginSource { path: "disk.wasm".into(), name: None });
            config.grants = serde_json::from_value(json!({ "probes": probes })).unwrap();
            description.fill_defaults(&mut config, Some(&disk.join("etcd/member")));
            assert_eq!(config.settings, json!({ "directory": disk }));

            let grant = config.grants.probes.unwrap();
            assert_eq!(grant.for_fsync(disk.to_str().unwrap()).is_ok(), is_covered, "{probes}");
            assert!(grant.for_fsync(disk.join("other").to_str().unwrap()).is_err());
        }
        assert!(serde_json::from_value::<Grants>(json!({ "probes": { "memberDisk": "/" } })).is_err());
    }
}
