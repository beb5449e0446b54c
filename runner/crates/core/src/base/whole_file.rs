//! Replaces a file in one step, so that no reader and no crash ever leaves a part of it.

use std::fs::{File, Permissions};
use std::io::{self, Write};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

use tempfile::NamedTempFile;

/// Writes a file that only this user can read.
pub fn write_private(path: &Path, content: &[u8]) -> io::Result<()> {
    write(path, content, |_| Ok(()))
}

/// Writes a file that every user can read.
pub fn write_public(path: &Path, content: &[u8]) -> io::Result<()> {
    write(path, content, |draft| draft.set_permissions(Permissions::from_mode(0o644)))
}

/// Returns once the file is on the disk. `prepare` gets the draft, which has the mode 0600 and a hidden name without an extension.
pub fn write(path: &Path, content: &[u8], prepare: impl Fn(&File) -> io::Result<()>) -> io::Result<()> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    // This comes first, so that the error for a missing directory does not name the draft.
    let handle = File::open(directory)?;
    let mut draft = NamedTempFile::new_in(directory)?;
    draft.write_all(content)?;
    prepare(draft.as_file())?;
    draft.as_file().sync_all()?;
    draft.persist(path)?;
    handle.sync_all()
}
