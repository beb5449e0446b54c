//! A private folder: only the current user can write to it, files are written whole, and links are never followed.

use std::cmp::Reverse;
use std::fs::File;
use std::io::{self, Write};
use std::os::unix::fs::DirBuilderExt;
use std::path::{Path, PathBuf};
use std::time::SystemTime;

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

/// A lock that lasts until it is dropped. The kernel releases it when the process ends, however it ends.
#[derive(Debug)]
pub struct Held(#[cfg_attr(not(test), expect(dead_code, reason = "holding it is its use"))] LockableFile);

/// A file in a folder.
#[derive(Clone, Debug)]
pub struct ListedFile {
    /// Its name.
    pub name: String,
    /// Its size.
    pub bytes: u64,
    /// When it was last written or touched.
    pub used_at: SystemTime,
}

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
        try_lock(file)
    }

    /// Keeps everybody from tidying the folder. Waits while somebody does.
    pub fn begin_writing(&self) -> io::Result<Held> {
        let handle = self.open_file(".")?;
        handle.lock_shared()?;
        Ok(Held(handle.into()))
    }

    /// Keeps everybody from writing, and removes the drafts of processes that were killed. Returns `None` if somebody is
    /// writing now.
    pub fn begin_tidying(&self) -> io::Result<Option<Held>> {
        let Some(held) = try_lock(self.open_file(".")?)? else { return Ok(None) };
        for draft in self.names()?.iter().filter(|name| is_draft(name)) {
            self.remove(draft)?;
        }
        Ok(Some(held))
    }

    /// Reads a whole file of at most `limit` bytes that only the current user can write to.
    pub fn read(&self, name: &str, limit: u64) -> io::Result<Vec<u8>> {
        let file = self.open_file(name)?;
        ours(&file, FileType::RegularFile)?;
        crate::user_file::read_open(file, limit)
    }

    /// Writes a whole file (mode 0600) in one step, and makes sure that it is on the disk.
    pub fn write(&self, name: &str, content: &[u8]) -> io::Result<()> {
        self.replace(name, |mut file| file.write_all(content).and_then(|()| file.sync_all()))?;
        Ok(fsync(&self.handle)?)
    }

    /// Writes a whole file from these parts in one step, without waiting for the disk. A crash of the machine may damage it.
    pub fn write_unflushed(&self, name: &str, parts: &[&[u8]]) -> io::Result<()> {
        self.replace(name, |mut file| parts.iter().try_for_each(|part| file.write_all(part)))
    }

    /// Notes that a file is used now.
    pub fn touch(&self, name: &str) -> io::Result<()> {
        self.open_file(name)?.set_modified(SystemTime::now())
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

    /// Lists the regular files.
    pub fn list_files(&self) -> io::Result<Vec<ListedFile>> {
        let mut files = Vec::new();
        for name in self.names()? {
            let metadata = match self.path.join(&name).symlink_metadata() {
                Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
                found => found?,
            };
            if metadata.is_file() {
                files.push(ListedFile { name, bytes: metadata.len(), used_at: metadata.modified()? });
            }
        }
        Ok(files)
    }

    /// Removes the oldest of these files until the others have at most this size. Of two with the same age, the later one
    /// in the list goes first.
    pub fn keep_newest(&self, mut files: Vec<ListedFile>, max_bytes: u64) -> io::Result<()> {
        files.sort_by_key(|file| Reverse(file.used_at));
        let mut bytes = files.iter().map(|file| file.bytes).sum::<u64>();
        while bytes > max_bytes
            && let Some(oldest) = files.pop()
        {
            self.remove(&oldest.name)?;
            bytes -= oldest.bytes;
        }
        Ok(())
    }

    fn open_file(&self, name: &str) -> io::Result<File> {
        // Not blocking: if another process had put a pipe there, opening it would wait for its writer.
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::RDONLY | OFlags::NONBLOCK;
        let file = openat(&self.handle, name, flags, Mode::empty()).map_err(|e| match e {
            rustix::io::Errno::LOOP => refused("it is a link"),
            other => other.into(),
        })?;
        Ok(File::from(file))
    }

    /// Lets `fill` write a draft, which then takes the name.
    fn replace(&self, name: &str, fill: impl FnOnce(File) -> io::Result<()>) -> io::Result<()> {
        let _writing = self.begin_writing()?;
        let draft = format!("{DRAFT}{}", uuid::Uuid::now_v7());
        let flags = OFlags::NOFOLLOW | OFlags::CLOEXEC | OFlags::WRONLY | OFlags::CREATE | OFlags::EXCL;
        let file = File::from(openat(&self.handle, &draft, flags, Mode::RUSR | Mode::WUSR)?);
        let written = fill(file).and_then(|()| Ok(renameat(&self.handle, &draft, &self.handle, name)?));
        if written.is_err() {
            // Best effort: a leftover is never read.
            let _ = self.remove(&draft);
        }
        written
    }
}

/// Locks a file for this caller alone. Returns `None` if somebody else has a lock.
fn try_lock(file: File) -> io::Result<Option<Held>> {
    match flock(&file, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(Some(Held(file.into()))),
        Err(rustix::io::Errno::WOULDBLOCK) => Ok(None),
        Err(e) => Err(e.into()),
    }
}

/// Whether a name in the folder is that of a half-written file.
fn is_draft(name: &str) -> bool {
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
    fn a_draft_is_removed_only_while_nobody_writes() {
        let scratch = tempfile::tempdir().unwrap();
        let folder = Folder::create(&scratch.path().join("s")).unwrap();
        let draft = folder.path().join(".draft-x");
        fs::write(&draft, "half").unwrap();
        let writing = folder.begin_writing().unwrap();
        folder.write("x", b"whole").unwrap();
        assert!(folder.begin_tidying().unwrap().is_none() && draft.exists());
        drop(writing);
        assert!(folder.begin_tidying().unwrap().is_some() && !draft.exists());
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
