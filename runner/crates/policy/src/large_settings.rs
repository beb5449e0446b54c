//! Keeps a plugin's large settings once in a member's state folder, by their digest. A playbook may leave a journal every day, and
//! each would otherwise have all rule files.
//!
//! The journal has the digest in their place. That is no JSON object, so no release loads the plugin without its settings.

use std::path::{Path, PathBuf};

use runner_core::user_file;
use runner_core::whole_file;
use runner_supply::Digest;
use serde_json::Value;

use super::chosen_plugin::ChosenPlugin;

/// Settings up to this size stay in the journal.
const MAX_INLINE_BYTES: usize = 32 << 10;

/// The size of the largest file that is written and read.
const MAX_FILE_BYTES: u64 = 64 << 20;

/// Moves the large settings to files. Settings that cannot be written stay where they are.
pub fn keep_apart(plugins: &mut [ChosenPlugin], folder: &Path) {
    for plugin in plugins {
        let text = plugin.settings.to_string();
        if text.len() <= MAX_INLINE_BYTES || text.len() as u64 > MAX_FILE_BYTES {
            continue;
        }
        let digest = Digest::of(text.as_bytes()).to_string();
        if read(folder, &digest).is_some() || whole_file::write_private(&locate(folder, &digest), text.as_bytes()).is_ok() {
            plugin.settings = digest.into();
        }
    }
}

/// Gives the plugins of an unfinished run their settings back. A plugin whose file is gone fails when it is loaded.
pub(crate) fn restore(plugins: &mut [ChosenPlugin], folder: &Path, warn: impl Fn(&str)) {
    for plugin in plugins {
        let Value::String(digest) = &plugin.settings else { continue };
        match read(folder, digest) {
            Some(settings) => plugin.settings = settings,
            None => warn(&format!(
                "{} has the settings of {}, and is missing or damaged",
                locate(folder, digest).display(),
                plugin.name
            )),
        }
    }
}

fn read(folder: &Path, digest: &str) -> Option<Value> {
    let bytes = user_file::read(&locate(folder, digest), MAX_FILE_BYTES).ok()?;
    (Digest::of(&bytes).to_string() == digest).then(|| serde_json::from_slice(&bytes).ok())?
}

fn locate(folder: &Path, digest: &str) -> PathBuf {
    folder.join(format!("settings-{}.json", digest.trim_start_matches("sha256:")))
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use serde_json::json;

    use super::*;

    #[test]
    fn large_settings_are_kept_once_and_a_damaged_file_is_not_used() {
        let folder = tempfile::tempdir().unwrap();
        let make =
            |size| ChosenPlugin { settings: json!({ "data": "x".repeat(size) }), ..ChosenPlugin::new("a.wasm".into()) };
        let whole = [make(10), make(1 << 20), make(1 << 20)];
        let mut kept = whole.clone();
        keep_apart(&mut kept, folder.path());
        let files: Vec<_> = folder.path().read_dir().unwrap().map(|entry| entry.unwrap().path()).collect();
        assert!(files.len() == 1 && kept[0] == whole[0] && json!(kept).to_string().len() < 4096);

        let mut restored = kept.clone();
        restore(&mut restored, folder.path(), |text| panic!("{text}"));
        assert_eq!(restored, whole);

        std::fs::write(&files[0], "{}").unwrap();
        let warnings = Cell::new(0);
        restore(&mut kept, folder.path(), |_| warnings.set(warnings.get() + 1));
        assert!(warnings.get() == 2 && kept[1].settings.is_string());
    }
}
