//! Completes the paths of the command line.

use std::path::{Path, PathBuf};

use runner_host::Builtin;

/// Returns the absolute path, so that it means the same from any folder.
pub fn absolute(path: PathBuf) -> PathBuf {
    std::path::absolute(&path).unwrap_or(path)
}

/// Returns the absolute path of a component that is given relative to `folder`. `builtin:NAME` stays as it is.
pub(crate) fn locate_component(folder: &Path, source: impl AsRef<Path>) -> PathBuf {
    let source = source.as_ref();
    if Builtin::is_source(source) { source.to_owned() } else { absolute(folder.join(source)) }
}

/// Whether two paths lead to one file, as far as that can be told.
pub(crate) fn is_same_file(one: &Path, other: &Path) -> bool {
    one == other || one.canonicalize().is_ok_and(|one| other.canonicalize().is_ok_and(|other| one == other))
}
