//! Saves etcd's database in a file, keeps backups, and reads such files.
//!
//! Reads etcd's files as etcd wrote them, and trusts nothing in them unchecked.

pub mod contents;
pub mod stored;

mod age;
mod backups;
mod bolt;
mod receive;
mod save;
mod source_watch;
mod stream;
#[cfg(test)]
mod testing;

pub use age::read_last_renewal;
pub use backups::BackupFolder;
pub use bolt::{BoltError, ReadAt};
pub use contents::ContentsError;
pub use save::{is_whole, save};
use stream::{StreamCheck, StreamError};
