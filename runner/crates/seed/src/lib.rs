//! Prepares a new member's data from a copy of another member's database, before the cluster is changed.
//!
//! Reads etcd's files as etcd wrote them, trusts nothing in them unchecked, and writes the files from which etcd
//! starts. `runner-core` decides when a join begins with a copy, and whether the cluster may have the member.

pub mod stored;

mod age;
mod backups;
mod bolt;
mod contents;
mod copier;
mod disk;
mod draft;
mod receive;
mod save;
mod snap;
mod source_watch;
mod start_hold;
mod stream;
#[cfg(test)]
mod testing;
mod v2_store;

pub use age::read_last_renewal;
pub use backups::BackupFolder;
pub use bolt::{BoltError, ReadAt};
pub use contents::{Contents, ContentsError};
pub use copier::Copier;
pub use disk::{Disk, DiskFile, LocalDisk};
pub use draft::{Draft, Drafted, Prepared, SeedError};
pub use runner_launch::UNFINISHED;
pub use save::{is_whole, save};
pub use stream::{StreamCheck, StreamError};
