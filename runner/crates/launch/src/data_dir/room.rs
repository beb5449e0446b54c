//! How much room there is for a member's data.

use std::path::Path;

use rustix::fs::statvfs;

use crate::blocking;

/// Returns the free space in bytes for this directory, which need not exist yet, or `None` if the system does not tell.
/// It is the space for users other than root, because etcd may not run as root.
pub async fn free_space(path: &Path) -> Option<u64> {
    let path = path.to_owned();
    blocking(move || {
        let there = path.ancestors().find(|path| path.is_dir()).unwrap_or(Path::new("/"));
        let room = statvfs(there).ok()?;
        Some(room.f_bavail.saturating_mul(room.f_frsize))
    })
    .await
}
