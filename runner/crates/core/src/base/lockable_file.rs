//! A file whose lock ends when its owner drops it.

use std::fs::File;
use std::ops::{Deref, DerefMut};

/// A file that is unlocked before it is closed.
///
/// Closing alone releases a lock only with the last copy of the descriptor (flock(2)). A child that
/// another thread has just forked has such a copy until it calls `exec`, even with `O_CLOEXEC`.
#[derive(Debug)]
pub struct LockableFile(File);

impl From<File> for LockableFile {
    fn from(file: File) -> Self {
        Self(file)
    }
}

impl Deref for LockableFile {
    type Target = File;

    fn deref(&self) -> &File {
        &self.0
    }
}

impl DerefMut for LockableFile {
    fn deref_mut(&mut self) -> &mut File {
        &mut self.0
    }
}

impl Drop for LockableFile {
    fn drop(&mut self) {
        // This does not affect a lock that was taken through another `open` of the same file.
        let _ = self.0.unlock();
    }
}
