//! Writes the data directory of a member that has received a snapshot and has not started yet, so that it is either
//! complete or absent.
//!
//! Everything is written into `member.copy` inside the data directory, which is on the same disk as the final folder.
//! etcd only warns about a folder of that name. Every file and folder is synced, then the folder is renamed to
//! `member`, and the rename is synced. If `member` exists, it is complete. If it does not, there is no member, and what
//! is left of `member.copy` is removed.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use super::disk::{Disk, DiskFile};
use super::start_hold::StartHold;
use super::{Contents, snap};
use runner_core::cluster::MemberId;
use runner_launch::wal::messages::Metadata;
use runner_launch::wal::{FIRST_SEGMENT, SEGMENT_BYTES, first_segment};
use runner_launch::{MEMBER, UNFINISHED};

/// The most bytes that wait to be synced, so that no sync takes long: giving up a copy waits for the sync in progress.
const SYNC_EVERY: u64 = 64 << 20;

/// A data directory whose database is still being received. Dropping it removes nothing: see [`Draft::discard`].
pub struct Draft {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    database: Box<dyn DiskFile>,
    written: u64,
    unsynced: u64,
}

/// A data directory whose database is complete and on the disk.
pub struct Drafted {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
}

/// A data directory that lacks only what depends on the member's ID: the beginning of its write-ahead log.
pub struct Prepared {
    disk: Arc<dyn Disk>,
    data_dir: PathBuf,
    log: Box<dyn DiskFile>,
    contents: Contents,
}

impl Draft {
    /// Begins a draft in a data directory that exists and is empty. The path must be absolute.
    ///
    /// # Errors
    ///
    /// Returns the disk's error. What an earlier draft has left makes this fail: see [`Draft::discard`].
    pub fn begin(disk: Arc<dyn Disk>, data_dir: &Path) -> io::Result<Self> {
        // The data directory may be new too, so its parent is synced. This is done now, because nothing may fail once
        // there is a member.
        data_dir.parent().map_or(Ok(()), |parent| disk.sync_folder(parent))?;
        let unfinished = data_dir.join(UNFINISHED);
        disk.make_folder(&unfinished)?;
        for name in ["snap", "wal"] {
            disk.make_folder(&unfinished.join(name))?;
        }
        let database = disk.make_file(&unfinished.join("snap/db"))?;
        Ok(Self { disk, data_dir: data_dir.to_owned(), database, written: 0, unsynced: 0 })
    }

    /// Appends the next bytes of the database.
    ///
    /// # Errors
    ///
    /// Returns the disk's error.
    pub fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.database.append(bytes)?;
        let length = bytes.len() as u64;
        (self.written, self.unsynced) = (self.written + length, self.unsynced + length);
        if self.unsynced >= SYNC_EVERY {
            self.unsynced = 0;
            self.database.sync()?;
        }
        Ok(())
    }

    /// Finishes the database, which has this length. Bytes that were written after it do not belong to it. This step
    /// takes long, because the database is synced to the disk.
    ///
    /// # Errors
    ///
    /// Returns the disk's error, or fails if fewer bytes were written.
    pub fn copied(mut self, length: u64) -> io::Result<Drafted> {
        if length > self.written {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        self.database.cut(length)?;
        self.database.sync()?;
        Ok(Drafted { disk: self.disk, data_dir: self.data_dir })
    }

    /// Removes what an unfinished draft has left in the data directory, and nothing else. With `folder`, also removes the
    /// data directory if nothing else is in it. Returns whether there was anything.
    ///
    /// # Errors
    ///
    /// Returns the disk's error.
    pub fn discard(disk: &dyn Disk, data_dir: &Path, folder: bool) -> io::Result<bool> {
        let there = disk.remove_folder(&data_dir.join(UNFINISHED))?;
        if there {
            // An etcd that has made its own folder may be testing the directory right now.
            if !data_dir.join(MEMBER).exists() {
                StartHold::remove_unused(data_dir)?;
            }
            disk.sync_folder(data_dir)?;
        }
        Ok((folder && emptied(data_dir)?) || there)
    }
}

/// Removes a folder if it is empty, and returns whether it did.
fn emptied(path: &Path) -> io::Result<bool> {
    match fs::remove_dir(path) {
        Ok(()) => Ok(true),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::DirectoryNotEmpty) => Ok(false),
        Err(error) => Err(error),
    }
}

impl Drafted {
    /// Returns the path of the database.
    pub fn database(&self) -> PathBuf {
        self.data_dir.join(UNFINISHED).join("snap/db")
    }

    /// Writes everything that does not depend on the member's ID, so that little is left to do once the member was
    /// added. The contents must be what this draft's database says about itself.
    ///
    /// # Errors
    ///
    /// Returns the disk's error.
    pub fn prepare(self, contents: Contents) -> io::Result<Prepared> {
        let unfinished = self.data_dir.join(UNFINISHED);
        let (snap, wal) = (unfinished.join("snap"), unfinished.join("wal"));
        let mut about = self.disk.make_file(&snap.join(snap::name(&contents)))?;
        about.append(&snap::bytes(&contents))?;
        about.sync()?;
        let mut log = self.disk.make_file(&wal.join(FIRST_SEGMENT))?;
        log.reserve(SEGMENT_BYTES)?;
        for folder in [&snap, &wal, &unfinished] {
            self.disk.sync_folder(folder)?;
        }
        Ok(Prepared { disk: self.disk, data_dir: self.data_dir, log, contents })
    }
}

impl Prepared {
    /// Turns the draft into the data of this member of this cluster. The caller must know that a member can start from a
    /// copy of this version, and that the copy's term is that of its index: see [`Contents`].
    ///
    /// # Errors
    ///
    /// Fails if an ID is missing, or if the copy already knows the member. Such a copy was made after the member was
    /// added, and its raft configuration is not the one with which the member begins. Fails with the disk's error, too:
    /// then there is no `member`, or a complete one that may not survive a loss of power.
    pub fn finish(mut self, member: MemberId, cluster: u64) -> Result<(), SeedError> {
        self.write_log(member, cluster)?;
        Ok(self.put_in_place()?)
    }

    /// The first half of [`Self::finish`].
    pub(crate) fn write_log(&mut self, member: MemberId, cluster: u64) -> Result<(), SeedError> {
        if member.0 == 0 || cluster == 0 {
            return Err(SeedError::Nameless);
        }
        if self.contents.members.iter().any(|listed| listed.id == member) {
            return Err(SeedError::Listed(member));
        }
        if self.contents.removed.contains(&member) {
            return Err(SeedError::Removed(member));
        }
        let whose = Metadata { member_id: member.0, cluster_id: cluster };
        let configuration = snap::conf_state(&self.contents);
        self.log.append(&first_segment(whose, self.contents.index, self.contents.term, configuration))?;
        Ok(self.log.sync()?)
    }

    /// The second half of [`Self::finish`]. Fails if an etcd has begun to write its own data.
    pub(crate) fn put_in_place(self) -> io::Result<()> {
        self.disk.rename_folder(&self.data_dir.join(UNFINISHED), &self.data_dir.join(MEMBER))?;
        self.disk.sync_folder(&self.data_dir)
    }
}

/// Why a member cannot start from a copy.
#[derive(Debug, thiserror::Error)]
pub enum SeedError {
    /// The member was added before the copy was made. It may have run since, and would no longer know what it has told
    /// other members.
    #[error(
        "member {0} is already in the member list of the copy: only a member that was added after the copy can start from it"
    )]
    Listed(MemberId),
    /// The member was removed, and etcd never uses an id again.
    #[error("member {0} was removed from the cluster")]
    Removed(MemberId),
    /// An answer from etcd contained no id.
    #[error("the member's ID or its cluster's ID is not known")]
    Nameless,
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] io::Error),
}

#[cfg(test)]
mod tests;
