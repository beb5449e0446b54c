//! etcd's write-ahead log on disk: reads to which member it belongs, and writes the first one of a member.
//!
//! Every segment (`member/wal/<sequence>-<index>.wal`, hex) begins with a checksum record and a metadata record. Before
//! each record there is a little-endian 64-bit word. Its low 56 bits are the record's length. If its top bit is set,
//! bits 56 to 58 are the number of padding bytes after the record, so that every record begins at a multiple of 8. A
//! record is a protobuf message ([`messages::Record`]) with a CRC-32C over the data of all records so far.
//! Source: etcd's `server/storage/wal` (`encoder.go`, `decoder.go`, `walpb/record.proto`), the same from 3.4 to 3.7.

mod commits;
mod fence;
pub mod messages;
mod new_restore;
mod read;
#[cfg(test)]
mod testing;
mod v2_keys;
mod write;
mod writes;

pub(crate) use commits::has_commit_after;
pub(crate) use fence::write_fence;
pub(crate) use new_restore::{accept_restore, is_new_restore, is_unused_restore};
pub use read::{WalError, read_header};
#[cfg(test)]
pub(crate) use testing::first_segment;
pub(crate) use v2_keys::list_v2_keys;
pub(crate) use writes::find_last_write;

/// The name of the first segment's file: sequence 0, index 0.
pub(crate) const FIRST_SEGMENT: &str = "0000000000000000-0000000000000000.wal";

/// The length of the word before each record, in bytes.
const WORD: usize = 8;

/// The kinds of records.
mod kind {
    /// The member to which the log belongs.
    pub(super) const METADATA: i64 = 1;
    /// An entry of raft's log.
    pub(super) const ENTRY: i64 = 2;
    /// The current term, the vote, and the last committed entry.
    pub(super) const STATE: i64 = 3;
    /// The checksum so far.
    pub(super) const CHECKSUM: i64 = 4;
    /// A snapshot after which the log continues.
    pub(super) const SNAPSHOT: i64 = 5;
}
