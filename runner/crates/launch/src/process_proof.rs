//! What another user cannot claim about a process: its user, and its locks.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};

use rustix::fs::Mode;
use rustix::process::{Pid, geteuid};

use crate::data_dir::DATABASE;

/// Whether root, this user or the owner of the data directory has started the process. `folder` is its folder in /proc.
pub(crate) fn is_trusted(folder: &Path, data_dir: Option<&Path>) -> bool {
    // A program such as sudo becomes root with the name and the variables that its caller has chosen.
    if fs::metadata(folder.join("exe")).is_ok_and(|program| Mode::from_raw_mode(program.mode()).contains(Mode::SUID)) {
        return false;
    }
    let owner = data_dir.and_then(|data_dir| fs::metadata(data_dir).ok()).map(|found| found.uid());
    read_real_user(folder).is_some_and(|user| user == 0 || user == geteuid().as_raw() || Some(user) == owner)
}

/// Whether the process has this database open, and a lock on a write-ahead log. A backup has no such lock, and neither has
/// `etcdutl defrag`.
pub(crate) fn holds_data(pid: Pid, data_dir: &Path) -> bool {
    let folder = PathBuf::from(format!("/proc/{pid}"));
    let identify = |path: &Path| fs::metadata(path).ok().map(|found| (found.dev(), found.ino()));
    let Some(database) = identify(&data_dir.join(DATABASE)) else { return false };
    let (mut has_database, mut has_log) = (false, false);
    for descriptor in fs::read_dir(folder.join("fd")).into_iter().flatten().flatten() {
        // The name comes first, because a file on a dead network disk would not tell its inode.
        let name = fs::read_link(descriptor.path()).unwrap_or_default();
        if name.ends_with("snap/db") {
            has_database |= identify(&descriptor.path()) == Some(database);
        } else if name.extension().is_some_and(|extension| extension == "wal") {
            let facts = fs::read_to_string(folder.join("fdinfo").join(descriptor.file_name())).unwrap_or_default();
            has_log |= facts.lines().any(|line| line.starts_with("lock:") && line.contains("WRITE"));
        }
    }
    has_database && has_log
}

/// The owner of the process's folder proves nothing: any process can make that root.
fn read_real_user(folder: &Path) -> Option<u32> {
    let status = fs::read(folder.join("status")).ok()?;
    let status = String::from_utf8_lossy(&status);
    status.lines().find_map(|line| line.strip_prefix("Uid:"))?.split_whitespace().next()?.parse().ok()
}
