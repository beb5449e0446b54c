//! Encodes records of the log.

use prost::Message;

use super::WORD;
use super::messages::Record;

/// Encoded records, one after the other, with the checksum over their data.
#[derive(Default)]
pub(super) struct Log {
    pub(super) bytes: Vec<u8>,
    pub(super) crc: u32,
}

impl Log {
    pub(super) fn push(&mut self, kind: i64, data: Option<Vec<u8>>) {
        self.crc = crc32c::crc32c_append(self.crc, data.as_deref().unwrap_or_default());
        let record = Record { kind, crc: self.crc, data }.encode_to_vec();
        let padding = record.len().next_multiple_of(WORD) - record.len();
        let top = if padding == 0 { 0 } else { (0x80 | padding as u64) << 56 };
        self.bytes.extend((record.len() as u64 | top).to_le_bytes());
        self.bytes.extend(record);
        self.bytes.resize(self.bytes.len() + padding, 0);
    }
}
