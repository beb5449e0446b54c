//! Enough memory, as on a machine of its own.
//!
//! Some virtual machines return memory to their host within seconds, although there is plenty. The memory of files goes,
//! too: etcd then reads each page of its database from the disk again, in no order, which took ten times as long.

use std::fs::File;
use std::path::Path;

use anyhow::{Context, Result};
use memmap2::Mmap;

/// A database that stays in memory until this is dropped. What etcd adds to the file later may leave the memory.
pub(crate) struct Resident {
    _pages: Mmap,
}

impl Resident {
    /// Reads the database of the member with this data directory.
    ///
    /// # Errors
    /// Fails if it cannot be read, or if the user may not keep so much in memory (`ulimit -l`).
    pub(crate) fn keep(data_dir: &Path) -> Result<Self> {
        let path = data_dir.join("member/snap/db");
        let file = File::open(&path).with_context(|| format!("open {}", path.display()))?;
        #[expect(unsafe_code, reason = "nothing reads the mapping, so it does not matter that etcd changes the file")]
        // SAFETY: as above.
        let pages = unsafe { Mmap::map(&file) }.with_context(|| format!("map {}", path.display()))?;
        pages.lock().with_context(|| format!("keep {} in memory (see `ulimit -l`)", path.display()))?;
        Ok(Self { _pages: pages })
    }
}
