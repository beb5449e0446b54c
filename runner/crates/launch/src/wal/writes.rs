//! Finds committed writes that a database does not show yet. etcd commits its database only every 100 ms.

use std::fs::File;
use std::io::{self, BufReader, Read};
use std::path::Path;

use prost::Message;

use super::messages::{HardState, Record};
use super::{WORD, kind};

/// The largest record that is read. etcd advises against requests above 10 MiB.
const MAX_RECORD_BYTES: u64 = 64 << 20;

/// An entry of the log (`raftpb.Entry`).
#[derive(Message)]
struct Entry {
    /// Zero for a request, and otherwise a change of the members.
    #[prost(int32, tag = "1")]
    kind: i32,
    #[prost(uint64, tag = "3")]
    index: u64,
    #[prost(bytes = "vec", tag = "4")]
    data: Vec<u8>,
}

/// The requests that can change keys (`etcdserverpb.InternalRaftRequest`). Those that a lease's end deletes are left out:
/// they would expire in any cluster.
#[derive(Message)]
struct Request {
    #[prost(bytes = "vec", optional, tag = "4")]
    put: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "5")]
    delete_range: Option<Vec<u8>>,
    #[prost(bytes = "vec", optional, tag = "6")]
    transaction: Option<Vec<u8>>,
}

impl Entry {
    fn is_write(&self) -> bool {
        let request = Request::decode(self.data.as_slice()).ok().filter(|_| self.kind == 0);
        request.is_some_and(|request| request.put.or(request.delete_range).or(request.transaction).is_some())
    }
}

/// Whether the log in this folder has a committed write after the entry `index`.
pub(crate) fn has_write_after(folder: &Path, index: u64) -> io::Result<bool> {
    let mut segments = Vec::new();
    for entry in folder.read_dir()? {
        let path = entry?.path();
        let name = path.file_name().and_then(|name| name.to_str()?.strip_suffix(".wal")?.split_once('-'));
        segments.extend(name.and_then(|(_, first)| u64::from_str_radix(first, 16).ok()).map(|first| (path.clone(), first)));
    }
    segments.sort();
    let start = segments.iter().rposition(|(_, first)| *first <= index).unwrap_or(0);

    let (mut first_write, mut committed) = (None, 0);
    for (path, _) in &segments[start..] {
        let mut reader = BufReader::new(File::open(path)?);
        while let Some(record) = read_record(&mut reader)? {
            let data = record.data.unwrap_or_default();
            if record.kind == kind::STATE {
                committed = HardState::decode(data.as_slice())?.commit;
            } else if record.kind == kind::ENTRY {
                let entry = Entry::decode(data.as_slice())?;
                // A new leader's entry takes the place of all from its index on.
                first_write.take_if(|first| *first >= entry.index);
                first_write = first_write.or((entry.index > index && entry.is_write()).then_some(entry.index));
            }
        }
    }
    Ok(first_write.is_some_and(|first| first <= committed))
}

/// Returns `None` at the segment's end, and at a record that a kill has torn.
fn read_record(reader: &mut impl Read) -> io::Result<Option<Record>> {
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
