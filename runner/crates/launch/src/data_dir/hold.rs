//! The hold: a plain file named `proxy` in the data directory, which keeps every etcd away while a recovery works on the data.
//!
//! etcd takes that name for the data of its old proxy mode, and exits before it opens anything (`identifyDataDirOrDie` in
//! etcdmain/etcd.go). Unlike the seal, the hold leaves the folder `member` in its place.

use std::fs::{self, File};
use std::io::Write;
use std::path::{Path, PathBuf};

use runner_core::{Problem, whole_file};

use super::{Directories, tombstone};

pub(super) const NAME: &str = "proxy";

const TEXT: &str = "A recovery by runner works on this data, and etcd does not start while this file is here.\n\
    runner's command `resume` finishes the recovery, and `rollback` undoes it. Both remove this file.\n";

/// Returns the hold's file, if the data directory has one.
pub fn find_hold(data_dir: &Path) -> Option<PathBuf> {
    if tombstone::exists(data_dir) { None } else { find_file(data_dir) }
}

/// Returns the file of a hold or of a tombstone.
pub(super) fn find_file(data_dir: &Path) -> Option<PathBuf> {
    Some(data_dir.join(NAME)).filter(|path| path.symlink_metadata().is_ok_and(|found| found.is_file()))
}

/// A tombstone serves as the hold, so that it is still there if the recovery is undone.
pub(crate) fn put(dirs: &Directories) -> Result<(), Problem> {
    let data_dir = &dirs.data;
    tombstone::lift_stale(dirs)?;
    if find_file(data_dir).is_some() {
        return Ok(());
    }
    super::ensure(data_dir)?;
    let path = data_dir.join(NAME);
    File::create_new(&path)
        .and_then(|mut file| file.write_all(TEXT.as_bytes()))
        .and_then(|()| File::open(data_dir)?.sync_all())
        .map_err(|error| format!("cannot write {}: {error}", path.display()).into())
}

/// Makes a tombstone a hold, in one step: its data is about to be replaced.
pub(crate) fn replace_tombstone(data_dir: &Path) -> Result<(), Problem> {
    if !tombstone::exists(data_dir) {
        return Ok(());
    }
    let path = data_dir.join(NAME);
    whole_file::write_private(&path, TEXT.as_bytes())
        .map_err(|error| format!("cannot write {}: {error}", path.display()).into())
}

pub(crate) fn lift(data_dir: &Path) -> Result<(), Problem> {
    let Some(path) = find_hold(data_dir) else { return Ok(()) };
    fs::remove_file(&path)
        .and_then(|()| File::open(data_dir)?.sync_all())
        .map_err(|error| format!("cannot remove {}: {error}", path.display()).into())
}
