//! Finds the last write in a log. A database lags 100 ms behind its log, and so does the commit index that the log stores.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};

use super::messages::Record;
use super::{WORD, kind};

/// The largest record that is read. etcd advises against requests above 10 MiB.
const MAX_RECORD_BYTES: u64 = 64 << 20;

/// An entry of the log (`raftpb.Entry`).
#[derive(Message)]
pub(super) struct Entry {
    /// Zero for a request, and otherwise a change of the members.
    #[prost(int32, tag = "1")]
    pub(super) kind: i32,
    #[prost(uint64, tag = "2")]
    pub(super) term: u64,
    #[prost(uint64, tag = "3")]
    pub(super) index: u64,
    #[prost(bytes = "vec", tag = "4")]
    pub(super) data: Vec<u8>,
}

/// The requests that change keys, users or roles (`etcdserverpb.InternalRaftRequest`). Leases are left out, as they would
/// expire in any cluster.
const WRITE_FIELDS: [u32; 14] = [4, 5, 6, 1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204];

impl Entry {
    fn is_write(&self) -> bool {
        let mut rest = self.data.as_slice();
        while let Ok((field, wire_type)) = decode_key(&mut rest) {
            if self.kind == 0 && WRITE_FIELDS.contains(&field) {
                return true;
            }
            if skip_field(wire_type, field, &mut rest, DecodeContext::default()).is_err() {
                break;
            }
        }
        false
    }
}

/// Returns the index of the last write in this folder's log, committed or not, or zero if it has none.
pub(crate) fn find_last_write(folder: &Path) -> io::Result<u64> {
    let mut segments = folder.read_dir()?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "wal"));
    segments.sort();
    for path in segments.iter().rev() {
        let (mut reader, mut writes) = (BufReader::new(File::open(path)?), Vec::new());
        while let Some(record) = read_record(&mut reader)? {
            if record.kind == kind::ENTRY {
                let entry = Entry::decode(record.data.unwrap_or_default().as_slice())?;
                // A new leader's entry takes the place of all from its index on.
                writes.truncate(writes.partition_point(|index| *index < entry.index));
                writes.extend(entry.is_write().then_some(entry.index));
            }
        }
        if let Some(last) = writes.pop() {
            return Ok(last);
        }
    }
    Ok(0)
}

/// Returns `None` at the segment's end, and at a record that a kill has torn.
pub(super) fn read_record(reader: &mut impl Read) -> io::Result<Option<Record>> {
    let mut word = [0; WORD];
    match reader.read_exact(&mut word) {
        Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(None),
        read => read?,
    }
    let word = u64::from_le_bytes(word);
    let length = word & 0x00ff_ffff_ffff_ffff;
    let padding = if word >> 63 == 1 { word >> 56 & 7 } else { 0 };
    if length > MAX_RECORD_BYTES {
        return Err(io::Error::other("a record is too long"));
    }
    let mut frame = Vec::new();
    reader.take(length + padding).read_to_end(&mut frame)?;
    Ok(frame.get(..length as usize).filter(|_| length > 0).and_then(|bytes| Record::decode(bytes).ok()))
}
