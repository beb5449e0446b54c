//! A private folder: only the current user can write to it, files are written whole, and links are never followed.

use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};

use rustix::fs::{AtFlags, Dir, FileType, FlockOperation, Mode, OFlags, flock, fsync, open, openat, renameat, unlinkat};

use crate::lockable_file::LockableFile;
use crate::owned::{ours, refused};

/// The file that is locked while the folder is changed, by one process at a time.
const BUSY: &str = ".busy";

/// The beginning of the names of half-written files, which are never read.
const DRAFT: &str = ".draft-";

/// A folder that only the current user can write to.
#[derive(Debug)]
pub struct Folder {
    path: PathBuf,
    handle: File,
}

/// Keeps other processes from changing the folder until it is dropped. The kernel releases it when the process ends,
/// however it ends.
#[derive(Debug)]
pub struct Held(#[cfg_attr(not(test), expect(dead_code, reason = "holding it is its use"))] LockableFile);

impl Folder {
    /// Opens the folder, and creates it (mode 0700) if it does not exist.
    ///
    /// # Errors
    ///
    /// The folder cannot be created, is a link, belongs to another user, or may be written to by others.
    pub fn create(path: &Path) -> io::Result<Self> {
        if let Some(parent) = path.parent() {
            std::fs::create_dir_all(parent)?;
        }
        match std::fs::DirBuilder::new().mode(0o700).create(path) {
            Err(e) if e.kind() != io::ErrorKind::AlreadyExists => Err(e),
            _ => Self::open(path),
        }
    }

    /// Opens the folder. Fails as [`create`](Self::create) does, or with the kind `NotFound` if the folder does not
    /// exist.
    pub fn open(path: &Path) -> io::Result<Self> {
        let flags = OFlags::DIRECTORY | OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::RDONLY;
        let handle = open(path, flags, Mode::empty()).map_err(|e| match e {
            rustix::io::Errno::LOOP | rustix::io::Errno::NOTDIR => refused("it is a link, or not a directory"),
            other => other.into(),
        })?;
        let handle = File::from(handle);
        ours(&handle, FileType::Directory)?;
        Ok(Self { path: path.to_owned(), handle })
    }

    /// The path of the folder.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Keeps other processes from changing the folder. Returns `None` if another process is changing it now.
    pub fn hold(&self) -> io::Result<Option<Held>> {
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::RDWR | OFlags::CREATE;
        let file = File::from(openat(&self.handle, BUSY, flags, Mode::RUSR | Mode::WUSR)?);
        ours(&file, FileType::RegularFile)?;
        match flock(&file, FlockOperation::NonBlockingLockExclusive) {
            Ok(()) => Ok(Some(Held(file.into()))),
            Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
            Err(e) => Err(e.into()),
        }
    }

    /// Reads a whole file of at most `limit` bytes that only the current user can write to.
    pub fn read(&self, name: &str, limit: u64) -> io::Result<Vec<u8>> {
        // Not blocking: if another process had put a pipe there, opening it would wait for its writer.
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::RDONLY | OFlags::NONBLOCK;
        let file = openat(&self.handle, name, flags, Mode::empty()).map_err(|e| match e {
            rustix::io::Errno::LOOP => refused("it is a link"),
            other => other.into(),
        })?;
        let file = File::from(file);
        ours(&file, FileType::RegularFile)?;
        crate::user_file::read_open(file, limit)
    }

    /// Writes a whole file (mode 0600) in one step, and makes sure that it is on the disk.
    pub fn write(&self, name: &str, content: &[u8]) -> io::Result<()> {
        let draft = format!("{DRAFT}{}", uuid::Uuid::now_v7());
        let written = self.write_draft(&draft, content).and_then(|()| {
            renameat(&self.handle, &draft, &self.handle, name)?;
            Ok(fsync(&self.handle)?)
        });
        if written.is_err() {
            // Best effort: a leftover is never read.
            let _ = self.remove(&draft);
        }
        written
    }

    /// Removes a file. Succeeds if it does not exist.
    pub fn remove(&self, name: &str) -> io::Result<()> {
        match unlinkat(&self.handle, name, AtFlags::empty()) {
            Ok(()) | Err(rustix::io::Errno::NOENT) => Ok(()),
            Err(e) => Err(e.into()),
        }
    }

    /// The names of the files in the folder.
    pub fn names(&self) -> io::Result<Vec<String>> {
        let mut names = Vec::new();
        for entry in Dir::read_from(&self.handle)? {
            names.extend(entry?.file_name().to_str().ok().map(str::to_owned));
        }
        Ok(names)
    }

    fn write_draft(&self, draft: &str, content: &[u8]) -> io::Result<()> {
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL;
        let mut file = File::from(openat(&self.handle, draft, flags, Mode::RUSR | Mode::WUSR)?);
        file.write_all(content)?;
        file.sync_all()
    }
}

/// Whether a name in the folder is that of a half-written file.
pub fn is_draft(name: &str) -> bool {
    name.starts_with(DRAFT)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::os::unix::fs::{PermissionsExt, symlink};

    use super::*;

    fn mode(path: &Path) -> u32 {
        fs::metadata(path).unwrap().permissions().mode() & 0o777
    }

    #[test]
    fn files_are_private_whole_and_never_behind_a_link() {
        let scratch = tempfile::tempdir().unwrap();
        let path = scratch.path().join("a/store");
        let folder = Folder::create(&path).unwrap();
        folder.write("x", b"one").unwrap();
        folder.write("x", b"two").unwrap();
        assert_eq!(folder.read("x", 3).unwrap(), b"two");
        assert_eq!((mode(&path), mode(&path.join("x"))), (0o700, 0o600));
        assert_eq!(folder.names().unwrap().iter().filter(|n| is_draft(n)).count(), 0);
        assert!(folder.read("x", 2).unwrap_err().kind() == io::ErrorKind::FileTooLarge);

        fs::write(scratch.path().join("aside"), "theirs").unwrap();
        symlink(scratch.path().join("aside"), path.join("y")).unwrap();
        assert!(folder.read("y", 10).unwrap_err().to_string().contains("link"));
        folder.write("y", b"ours").unwrap();
        assert_eq!(fs::read(scratch.path().join("aside")).unwrap(), b"theirs", "the link was replaced, not followed");

        fs::set_permissions(path.join("x"), fs::Permissions::from_mode(0o666)).unwrap();
        assert!(folder.read("x", 10).unwrap_err().to_string().contains("other users can write"));
    }

    #[test]
    fn a_folder_that_others_may_change_and_a_link_to_one_are_refused() {
        let scratch = tempfile::tempdir().unwrap();
        let open = scratch.path().join("open");
        fs::create_dir(&open).unwrap();
        fs::set_permissions(&open, fs::Permissions::from_mode(0o777)).unwrap();
        assert!(Folder::create(&open).unwrap_err().to_string().contains("other users can write"));
        let good = scratch.path().join("good");
        Folder::create(&good).unwrap();
        symlink(&good, scratch.path().join("link")).unwrap();
        assert!(Folder::create(&scratch.path().join("link")).unwrap_err().to_string().contains("link"));
        assert_eq!(Folder::open(&scratch.path().join("gone")).unwrap_err().kind(), io::ErrorKind::NotFound);
    }

    #[test]
    fn the_lock_ends_although_a_child_has_the_descriptor() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = Folder::create(&scratch.path().join("s")).unwrap();
        let held = folder.hold().unwrap().unwrap();
        // A duplicate shares the lock exactly as a forked child's descriptor does.
        let _inherited = held.0.try_clone().unwrap();
        drop(held);
        assert!(folder.hold().unwrap().is_some());
    }

    #[test]
    fn one_process_at_a_time() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = Folder::create(&scratch.path().join("s")).unwrap();
        let held = folder.hold().unwrap();
        assert!(held.is_some());
        assert!(folder.hold().unwrap().is_none());
        drop(held);
        assert!(folder.hold().unwrap().is_some());
    }
}
