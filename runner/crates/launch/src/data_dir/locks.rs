//! Whether any process uses a member's data, by the locks on its files.
//!
//! The files are asked themselves, because `/proc/locks` leaves out the processes of other namespaces.

use std::fs::{self, File, TryLockError};
use std::path::Path;
use std::time::{Duration, Instant};

use rustix::process::{Flock, FlockType, fcntl_getlk};

use super::{DATABASE, Directories, wal_dir};
use runner_core::Problem;

/// How long a process that has ended may still hold its files. Its first thread is gone before the others.
const RELEASE_TIMEOUT: Duration = Duration::from_secs(5);
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Whether the database or the log is locked, or may be because it cannot be opened.
///
/// A defragmentation drops the database's lock for a moment, and etcdutl takes only that one.
pub(crate) fn is_in_use(dirs: &Directories) -> bool {
    let log = dirs.wal.clone().unwrap_or_else(|| dirs.data.join(wal_dir::USUAL));
    let mut segments = fs::read_dir(log).into_iter().flatten().flatten();
    segments.any(|segment| is_segment_locked(&segment.path())) || is_database_locked(&dirs.data)
}

/// bbolt uses flock(2), which can be tested only by taking it. An etcd that starts in that moment tries again.
pub(crate) fn is_database_locked(data_dir: &Path) -> bool {
    ask(&data_dir.join(DATABASE), |file| match file.try_lock_shared() {
        Ok(()) => {
            // Closing is not enough: a child that another thread is starting has a copy of the descriptor.
            let _ = file.unlock();
            false
        }
        Err(error) => matches!(error, TryLockError::WouldBlock),
    })
}

/// Fails unless the data is unused, or becomes so in a moment.
pub(crate) fn require_unused(dirs: &Directories) -> Result<(), Problem> {
    let began = Instant::now();
    while is_in_use(dirs) {
        if began.elapsed() >= RELEASE_TIMEOUT {
            let text = format!("another process has locked the data in {}", dirs.name());
            return Err(Problem::new(text).hint(
                "find it with `lslocks`, and among this node's containers; wait for a tool such as etcdutl, and stop an etcd \
                 together with what starts it",
            ));
        }
        std::thread::sleep(POLL_INTERVAL);
    }
    Ok(())
}

/// etcd locks its log with fcntl(2), and exits if it cannot. So this lock is only asked about, and never taken.
fn is_segment_locked(path: &Path) -> bool {
    ask(path, |file| matches!(fcntl_getlk(&file, &Flock::from(FlockType::WriteLock)), Ok(Some(_))))
}

/// Opening a pipe would wait for a writer.
fn ask(path: &Path, is_locked: impl FnOnce(File) -> bool) -> bool {
    path.is_file() && File::open(path).map_or_else(|error| error.kind() != std::io::ErrorKind::NotFound, is_locked)
}
