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

/// The CRC-32C of each byte.
const CRC_TABLE: [u32; 256] = {
    let mut table = [0; 256];
    let mut byte = 0;
    while byte < table.len() {
        let (mut crc, mut bit) = (byte as u32, 0);
        while bit < 8 {
            crc = crc >> 1 ^ if crc & 1 == 1 { 0x82f6_3b78 } else { 0 };
            bit += 1;
        }
        table[byte] = crc;
        byte += 1;
    }
    table
};

/// Returns the CRC-32C (Castagnoli) of the bytes, continued from `seed`.
pub(crate) fn crc32c(seed: u32, bytes: &[u8]) -> u32 {
    !bytes.iter().fold(!seed, |crc, byte| crc >> 8 ^ CRC_TABLE[usize::from(crc as u8 ^ byte)])
}

#[cfg(test)]
mod tests {
    use super::crc32c;

    #[test]
    fn the_checksum_is_castagnolis() {
        // The check value that CRC catalogues give for "123456789".
        assert_eq!(crc32c(0, b"123456789"), 0xe306_9283);
        assert_eq!(crc32c(crc32c(0, b"1234"), b"56789"), 0xe306_9283);
    }
}
