//! Removes the copy of a database that a killed join of runner 0.3.0 or earlier has left. It holds every secret of the cluster.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::Path;

use super::{MEMBER, UNFINISHED, WRITE_TEST_FILE};

/// Removes the copy and nothing else. With `folder`, also removes the data directory if nothing else is in it. Returns whether
/// there was anything to remove.
///
/// # Errors
///
/// Returns the disk's error.
pub fn discard_copy(data_dir: &Path, folder: bool) -> io::Result<bool> {
    let had_copy = was_removed(fs::remove_dir_all(data_dir.join(UNFINISHED)))?;
    // An etcd that has made its own folder may be testing the directory right now.
    if had_copy && !data_dir.join(MEMBER).exists() {
        was_removed(fs::remove_file(data_dir.join(WRITE_TEST_FILE)))?;
    }
    Ok((folder && was_removed(fs::remove_dir(data_dir))?) || had_copy)
}

fn was_removed(removal: io::Result<()>) -> io::Result<bool> {
    match removal {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::DirectoryNotEmpty) => Ok(false),
        removal => removal.map(|()| true),
    }
}
