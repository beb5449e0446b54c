//! The snapshot file that a recovery restores.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_database::is_whole;
use runner_launch::recovery::is_member_database;
use serde::{Deserialize, Serialize};

/// The length of the SHA-256 with which a snapshot ends.
const CHECKSUM_BYTES: usize = 32;

/// A snapshot to restore.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Snapshot {
    /// Its absolute path.
    pub path: PathBuf,
    /// What is added to its revision, so that no client sees revisions go back.
    pub revision_bump: u64,
    /// Tells it from another file that takes its path. `None` for a member's own database, which has none.
    checksum: Option<String>,
}

impl Snapshot {
    /// Describes the file that is at this path now, and reads only its end.
    pub fn describe(path: PathBuf, revision_bump: u64) -> Self {
        Self { checksum: read_checksum(&path), path, revision_bump }
    }

    /// Whether this path leads to the snapshot's file.
    pub(crate) fn is_at(&self, path: &Path) -> bool {
        self.path.canonicalize().ok().is_some_and(|own| path.canonicalize().ok() == Some(own))
    }

    /// Fails if another file has taken its place.
    pub(crate) fn check_unchanged(&self) -> Result<(), Problem> {
        if read_checksum(&self.path) == self.checksum {
            return Ok(());
        }
        Err(Problem::new(format!("{} is not the file with which the recovery began", self.path.display())))
    }

    /// Reads the whole file, and fails if it is damaged. etcdutl checks that, too, but only after the member was stopped.
    pub fn verify(&self) -> Result<(), Problem> {
        let path = self.path.display();
        if is_member_database(&self.path) {
            return Ok(());
        }
        match is_whole(&self.path) {
            Ok(true) => Ok(()),
            Ok(false) => Err(Problem::new(format!("cannot use {path}: it does not end with the checksum of its data"))
                .hint("if the file is damaged, fetch it again, or use an older snapshot")
                .hint("a member's own database has no checksum: give it by a path that ends in member/snap/db")),
            Err(error) => Err(Problem::new(format!("cannot use {path}: {error}"))),
        }
    }
}

fn read_checksum(path: &Path) -> Option<String> {
    // Opening a pipe would wait for a writer.
    if is_member_database(path) || !path.is_file() {
        return None;
    }
    let file = File::open(path).ok()?;
    let mut checksum = [0; CHECKSUM_BYTES];
    let offset = file.metadata().ok()?.len().checked_sub(CHECKSUM_BYTES as u64)?;
    file.read_exact_at(&mut checksum, offset).ok()?;
    Some(hex::encode(checksum))
}
