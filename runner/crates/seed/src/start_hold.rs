//! Holds a starting etcd for a moment, so that it takes a start from a copy for a first start.
//!
//! etcd makes its initial corruption check only if it finds a log at the very beginning (`StartEtcd`,
//! server/embed/etcd.go). It then writes a file to test its data directory, and only afterwards looks for data to start from
//! (`bootstrap`, server/etcdserver/bootstrap.go). A lease on that file makes the write wait, and the copy is put in place
//! meanwhile. No flag differs, so every later start has the check.
//!
//! If runner dies, the kernel ends the lease: etcd then finds no data, and joins without the copy. So does an etcd that
//! does not write that file.

use std::fs::{self, File, OpenOptions};
use std::io;
use std::os::fd::AsRawFd;
use std::os::unix::fs::{OpenOptionsExt, fchown};
use std::path::Path;

use tokio::signal::unix::{Signal, SignalKind, signal};

use super::disk::give_to_owner;
use runner_launch::WRITE_TEST_FILE;

/// Dropping it lets etcd go on.
pub(crate) struct StartHold {
    file: File,
    /// The kernel tells of a waiting process with SIGIO, which would end runner without a handler.
    signals: Signal,
}

impl StartHold {
    /// Whether the file system that has, or will have, this directory grants leases. Leaves nothing behind.
    pub(crate) fn is_possible(data_dir: &Path) -> bool {
        let file = data_dir.ancestors().find(|folder| folder.is_dir()).map(tempfile::tempfile_in);
        // The file has no name, so nobody can break this lease.
        matches!(file, Some(Ok(file)) if call_fcntl(&file, libc::F_SETLEASE, libc::F_WRLCK).is_ok())
    }

    /// Must be called before etcd is started, and within the async runtime.
    pub(crate) fn take(data_dir: &Path) -> io::Result<Self> {
        let signals = signal(SignalKind::io())?;
        let path = data_dir.join(WRITE_TEST_FILE);
        // Only a file that nobody has open for writing gets this kind of lease.
        let file = OpenOptions::new().read(true).mode(0o600).custom_flags(libc::O_CREAT | libc::O_NOFOLLOW).open(&path)?;
        give_to_owner(&file.metadata()?, &path, |user, group| fchown(&file, user, group))?;
        call_fcntl(&file, libc::F_SETLEASE, libc::F_RDLCK)?;
        Ok(Self { file, signals })
    }

    /// Returns once etcd waits. The kernel lets it go on after 45 s by default (`/proc/sys/fs/lease-break-time`).
    pub(crate) async fn wait_for_etcd(&mut self) {
        while call_fcntl(&self.file, libc::F_GETLEASE, 0).is_ok_and(|lease| lease == libc::F_RDLCK) {
            self.signals.recv().await;
        }
    }

    /// Removes the file of a hold that no etcd has come to. etcd removes it itself, and fails if it is gone too early.
    pub(crate) fn remove_unused(data_dir: &Path) -> io::Result<()> {
        match fs::remove_file(data_dir.join(WRITE_TEST_FILE)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

fn call_fcntl(file: &File, command: libc::c_int, argument: libc::c_int) -> io::Result<libc::c_int> {
    #[expect(unsafe_code, reason = "neither std nor rustix has file leases")]
    // SAFETY: The descriptor is open, and the commands for leases take a number and touch no memory.
    let result = unsafe { libc::fcntl(file.as_raw_fd(), command, argument) };
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_writer_goes_on_only_after_the_hold() {
        let folder = tempfile::tempdir().unwrap();
        let data_dir = folder.path().to_owned();
        assert!(StartHold::is_possible(&data_dir.join("not/there")));
        assert_eq!(fs::read_dir(&data_dir).unwrap().count(), 0);

        let mut hold = StartHold::take(&data_dir).unwrap();
        let writer = std::thread::spawn(move || {
            fs::write(data_dir.join(WRITE_TEST_FILE), "").unwrap();
            data_dir.join("member").exists()
        });
        hold.wait_for_etcd().await;
        fs::create_dir(folder.path().join("member")).unwrap();
        drop(hold);
        assert!(writer.join().unwrap());
    }
}
