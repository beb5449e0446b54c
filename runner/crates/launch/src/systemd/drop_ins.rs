//! Drop-ins that are left from an earlier unit of the same name, and would change runner's.

use std::fs;
use std::path::PathBuf;

use super::systemctl;
use crate::installation::quote;
use runner_core::pipeline::{Finding, Severity};

/// Returns the unit's drop-ins, also if the unit does not exist.
pub(crate) async fn list(unit: &str) -> Vec<PathBuf> {
    // The property `DropInPaths` is empty until the unit's own file exists.
    let folders = systemctl::list_unit_folders().await.unwrap_or_default();
    let entries = folders.iter().filter_map(|folder| fs::read_dir(folder.join(format!("{unit}.d"))).ok()).flatten();
    let is_drop_in = |path: &PathBuf| path.extension().is_some_and(|extension| extension == "conf");
    let mut files: Vec<_> = entries.flatten().map(|entry| entry.path()).filter(is_drop_in).collect();
    files.sort();
    files
}

/// Warns of the unit's drop-ins. They are no error: an operator may have prepared them.
pub(super) async fn check(unit: &str) -> Option<Finding> {
    let files: Vec<_> = list(unit).await.iter().map(|path| quote(path)).collect();
    (!files.is_empty()).then(|| Finding {
        severity: Severity::Warning,
        code: "unit-has-drop-ins".to_owned(),
        message: format!("systemd will change runner's {unit} by {}", files.join(", ")),
        remedy: Some(
            "if these drop-ins were not written for this member, remove them or give another --unit-name".to_owned(),
        ),
        member: None,
    })
}
