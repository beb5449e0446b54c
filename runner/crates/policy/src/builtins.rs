//! Keeps a copy of the reference plugins that a run uses. An upgrade replaces those in the program,
//! but a run is resumed and replayed with the components that it began with.

use std::path::{Path, PathBuf};

use runner_core::{Problem, message, whole_file};
use runner_host::{Builtin, digest_of};

use super::chosen_plugin::ChosenPlugin;

/// Writes the copies that are missing in a member's state folder. A run does not depend on them.
pub fn keep_copies<'a>(sources: impl Iterator<Item = &'a PathBuf>, folder: &Path, warn: impl Fn(&str)) {
    for builtin in sources.filter_map(|source| Builtin::find(source)) {
        let path = copy_path(folder, &builtin.component.digest());
        if !path.exists()
            && let Err(error) = whole_file::write_private(&path, builtin.component.0)
        {
            warn(&format!("cannot keep a copy of {} in {}: {error}", builtin.source(), folder.display()));
        }
    }
}

/// Returns where the component with this digest is now: at its source, or in a copy.
pub fn find_version(source: &Path, digest: &str, folder: &Path) -> Option<PathBuf> {
    [source.to_owned(), copy_path(folder, digest)]
        .into_iter()
        .find(|path| digest_of(path).is_ok_and(|found| found == digest))
}

/// Points the reference plugins of an unfinished run to the components that it began with.
pub(crate) fn restore_versions(plugins: &mut [ChosenPlugin], folder: &Path, warn: impl Fn(&str)) {
    for plugin in plugins {
        let Some(digest) = &plugin.builtin_digest else { continue };
        match find_version(&plugin.path, digest, folder) {
            Some(path) if path == plugin.path => {}
            Some(copy) => {
                plugin.digest = plugin.resolve_pin();
                plugin.path = copy;
            }
            None => warn(&format!(
                "the run began with another version of {}, of which no copy is left; using this program's",
                plugin.path.display()
            )),
        }
    }
}

/// Adds a hint for a plugin that was not found, if a built-in one has its name.
pub fn suggest(mut problem: Problem, name: &str) -> Problem {
    if let Some(builtin) = Builtin::all().iter().find(|builtin| builtin.name == name || builtin.source() == name) {
        problem.hints.insert(
            0,
            message!(
                "a plugin of this name is built in, and need not be added: write {} in a policy or after --plugins",
                builtin.source()
            ),
        );
    }
    problem
}

fn copy_path(folder: &Path, digest: &str) -> PathBuf {
    folder.join(format!("builtin-{}.wasm", digest.trim_start_matches("sha256:")))
}
