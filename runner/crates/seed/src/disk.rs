//! The disk operations that write a new member's data. All of them go through these traits, so that a test can simulate
//! a loss of power at any point.

use std::fs::{self, DirBuilder, File, Metadata, OpenOptions};
use std::io::{self, Seek, Write};
use std::num::NonZeroU64;
use std::os::unix::fs::{DirBuilderExt, MetadataExt, OpenOptionsExt, fchown, lchown};
use std::path::Path;

use rustix::fs::{Advice, FallocateFlags, OFlags, fadvise, fallocate};
use rustix::io::Errno;

/// A disk. Before it is synced, nothing is sure to survive a loss of power: neither a file's bytes nor a folder's
/// entries.
pub trait Disk: Send + Sync {
    /// Creates a folder that only its owner can enter. Fails if the path exists.
    ///
    /// # Errors
    ///
    /// Returns the system's error, as do the other methods.
    fn make_folder(&self, path: &Path) -> io::Result<()>;

    /// Creates an empty file that only its owner can read. Fails if the path exists.
    ///
    /// # Errors
    ///
    /// See [`Disk::make_folder`].
    fn make_file(&self, path: &Path) -> io::Result<Box<dyn DiskFile>>;

    /// Renames a folder. Does not replace a folder that is not empty.
    ///
    /// # Errors
    ///
    /// See [`Disk::make_folder`].
    fn rename_folder(&self, from: &Path, to: &Path) -> io::Result<()>;

    /// Syncs a folder, so that its current entries survive a loss of power.
    ///
    /// # Errors
    ///
    /// See [`Disk::make_folder`].
    fn sync_folder(&self, path: &Path) -> io::Result<()>;

    /// Removes a folder with everything in it, and returns whether it existed. Does not follow links.
    ///
    /// # Errors
    ///
    /// See [`Disk::make_folder`].
    fn remove_folder(&self, path: &Path) -> io::Result<bool>;
}

/// A file that is written from its beginning.
pub trait DiskFile: Send {
    /// Appends bytes to the file.
    ///
    /// # Errors
    ///
    /// Returns the system's error, as do the other methods.
    fn append(&mut self, bytes: &[u8]) -> io::Result<()>;

    /// Truncates the file to this length.
    ///
    /// # Errors
    ///
    /// See [`DiskFile::append`].
    fn cut(&mut self, length: u64) -> io::Result<()>;

    /// Extends the file to this length with zeros, and reserves the space on the disk.
    ///
    /// # Errors
    ///
    /// See [`DiskFile::append`].
    fn reserve(&mut self, length: u64) -> io::Result<()>;

    /// Syncs the file, so that its bytes survive a loss of power.
    ///
    /// # Errors
    ///
    /// See [`DiskFile::append`].
    fn sync(&mut self) -> io::Result<()>;
}

/// The disk of this machine. Everything gets the owner and the group of the folder that it is in: etcd may run as another
/// user than runner, and the data directory is that user's then.
pub struct LocalDisk;

impl Disk for LocalDisk {
    fn make_folder(&self, path: &Path) -> io::Result<()> {
        DirBuilder::new().mode(0o700).create(path)?;
        give_to_owner(&fs::symlink_metadata(path)?, path, |user, group| lchown(path, user, group))
    }

    fn make_file(&self, path: &Path) -> io::Result<Box<dyn DiskFile>> {
        let flags = OFlags::NOFOLLOW.bits().cast_signed();
        let file = OpenOptions::new().write(true).create_new(true).mode(0o600).custom_flags(flags).open(path)?;
        give_to_owner(&file.metadata()?, path, |user, group| fchown(&file, user, group))?;
        Ok(Box::new(file))
    }

    fn rename_folder(&self, from: &Path, to: &Path) -> io::Result<()> {
        fs::rename(from, to)
    }

    fn sync_folder(&self, path: &Path) -> io::Result<()> {
        File::open(path)?.sync_all()
    }

    fn remove_folder(&self, path: &Path) -> io::Result<bool> {
        match fs::remove_dir_all(path) {
            Ok(()) => Ok(true),
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
            Err(error) => Err(error),
        }
    }
}

/// Gives what is new at this path to the user and the group of its folder, unless it is theirs. Only root can do that;
/// anyone else starts etcd as themselves.
pub(crate) fn give_to_owner(
    new: &Metadata,
    path: &Path,
    chown: impl FnOnce(Option<u32>, Option<u32>) -> io::Result<()>,
) -> io::Result<()> {
    let folder = fs::metadata(path.parent().unwrap_or(Path::new("/")))?;
    if (new.uid(), new.gid()) == (folder.uid(), folder.gid()) {
        return Ok(());
    }
    match chown(Some(folder.uid()), Some(folder.gid())) {
        Err(error) if error.kind() == io::ErrorKind::PermissionDenied => Ok(()),
        done => done,
    }
}

impl DiskFile for File {
    fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        let offset = self.stream_position()?;
        self.write_all(bytes)?;
        // Linux starts to write these pages, and keeps them because they are dirty. The disk then works while more
        // arrives, and a later sync has little left to do.
        if let Some(length) = NonZeroU64::new(bytes.len() as u64) {
            let _ = fadvise(&*self, offset, Some(length), Advice::DontNeed);
        }
        Ok(())
    }

    fn cut(&mut self, length: u64) -> io::Result<()> {
        self.set_len(length)
    }

    fn reserve(&mut self, length: u64) -> io::Result<()> {
        loop {
            match fallocate(&*self, FallocateFlags::empty(), 0, length) {
                Err(Errno::INTR) => {}
                // The file system cannot reserve space. etcd continues without it too.
                Err(Errno::OPNOTSUPP) => return self.set_len(length),
                other => return Ok(other?),
            }
        }
    }

    fn sync(&mut self) -> io::Result<()> {
        self.sync_all()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_written_belongs_to_the_owner_of_the_data_directory() {
        let folder = tempfile::tempdir().unwrap();
        let own = folder.path().metadata().unwrap();
        let etcd = if own.uid() == 0 { (4_711, 4_712) } else { (own.uid(), own.gid()) };
        lchown(folder.path(), Some(etcd.0), Some(etcd.1)).unwrap();
        let (copy, file) = (folder.path().join("copy"), folder.path().join("copy/db"));
        LocalDisk.make_folder(&copy).unwrap();
        drop(LocalDisk.make_file(&file).unwrap());
        for path in [copy, file] {
            let made = path.metadata().unwrap();
            assert_eq!((made.uid(), made.gid()), etcd);
        }
    }
}
