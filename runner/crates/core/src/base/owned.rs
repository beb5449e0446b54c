//! Checks that only this user can write to a file or directory: what other users could have written is not trusted.

use std::fs::File;
use std::io;

use rustix::fs::{FileType, fstat};
use rustix::process::geteuid;

/// Fails unless the file has the expected type, belongs to the effective user, and is not writable by group or others.
///
/// Checks the open file, not a path, so the file cannot be exchanged in between. Does *not* check the directories
/// above.
///
/// # Errors
///
/// Fails with `PermissionDenied` and the reason, or with the error of `fstat`.
pub fn ours(file: &File, expected: FileType) -> io::Result<()> {
    let stat = fstat(file)?;
    if FileType::from_raw_mode(stat.st_mode) != expected {
        return Err(refused("it has the wrong file type"));
    }
    if stat.st_uid != geteuid().as_raw() {
        return Err(refused("it belongs to another user"));
    }
    if stat.st_mode & 0o022 != 0 {
        return Err(refused("other users can write to it"));
    }
    Ok(())
}

/// Returns the error for a file that is not trusted: `PermissionDenied`, with the reason.
pub fn refused(why: &str) -> io::Error {
    io::Error::new(io::ErrorKind::PermissionDenied, why)
}
