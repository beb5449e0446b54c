//! Finds the last write in a log. A database lags 100 ms behind its log, and so does the commit index that the log stores.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read};
use std::path::Path;

use prost::Message;
use prost::encoding::{DecodeContext, decode_key, skip_field};
use runner_core::cluster::stored_key::OWN_PREFIX;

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

/// The requests that change users or roles (`etcdserverpb.InternalRaftRequest`). Leases are left out, as they would expire in
/// any cluster.
const AUTH_FIELDS: [u32; 11] = [1000, 1011, 1100, 1101, 1103, 1104, 1105, 1200, 1201, 1203, 1204];

/// The requests that change keys (`etcdserverpb.InternalRaftRequest`).
#[derive(Message)]
struct Request {
    #[prost(message, tag = "4")]
    put: Option<Put>,
    #[prost(message, tag = "5")]
    delete: Option<Deletion>,
    #[prost(message, tag = "6")]
    transaction: Option<Transaction>,
}

/// `etcdserverpb.RequestOp`
#[derive(Message)]
struct Operation {
    #[prost(message, tag = "2")]
    put: Option<Put>,
    #[prost(message, tag = "3")]
    delete: Option<Deletion>,
    #[prost(message, tag = "4")]
    transaction: Option<Transaction>,
}

#[derive(Message)]
struct Put {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
}

#[derive(Message)]
struct Deletion {
    #[prost(bytes = "vec", tag = "1")]
    key: Vec<u8>,
    #[prost(bytes = "vec", tag = "2")]
    range_end: Vec<u8>,
}

#[derive(Message)]
struct Transaction {
    #[prost(message, repeated, tag = "2")]
    success: Vec<Operation>,
    #[prost(message, repeated, tag = "3")]
    failure: Vec<Operation>,
}

impl Operation {
    fn changes_client_keys(&self) -> bool {
        let is_clients = |key: &[u8]| !key.starts_with(OWN_PREFIX.as_bytes());
        let mut inner = self.transaction.iter().flat_map(|it| it.success.iter().chain(&it.failure));
        self.put.iter().any(|put| is_clients(&put.key))
            || self.delete.iter().any(|it| is_clients(&it.key) || (!it.range_end.is_empty() && is_clients(&it.range_end)))
            || inner.any(Self::changes_client_keys)
    }
}

impl Entry {
    /// Whether the entry may change more than runner's own keys.
    fn is_write(&self) -> bool {
        if self.kind != 0 {
            return false;
        }
        // Requests to etcd's old store have the same numbers for other fields.
        if let Ok(Request { put, delete, transaction }) = Request::decode(self.data.as_slice())
            && (Operation { put, delete, transaction }).changes_client_keys()
        {
            return true;
        }
        let mut rest = self.data.as_slice();
        while let Ok((field, wire_type)) = decode_key(&mut rest) {
            if AUTH_FIELDS.contains(&field) {
                return true;
            }
            if skip_field(wire_type, field, &mut rest, DecodeContext::default()).is_err() {
                break;
            }
        }
        false
    }
}

/// Returns the index of the last write in this folder's log, committed or not, or zero if it has none. Fails if the log can be
/// read only in part.
pub(crate) fn find_last_write(folder: &Path) -> io::Result<u64> {
    let mut segments = folder.read_dir()?.map(|entry| Ok(entry?.path())).collect::<io::Result<Vec<_>>>()?;
    segments.retain(|path| path.extension().is_some_and(|extension| extension == "wal"));
    segments.sort();
    for path in segments.iter().rev() {
        let (mut reader, mut writes) = (BufReader::new(File::open(path)?), Vec::new());
        let mut crc = 0;
        while let Some(record) = read_record(&mut reader)? {
            let is_intact = match record.kind {
                kind::CHECKSUM => true,
                kind::METADATA..=kind::SNAPSHOT => {
                    crc32c::crc32c_append(crc, record.data.as_deref().unwrap_or_default()) == record.crc
                }
                _ => false,
            };
            if !is_intact {
                return Err(io::Error::other("a record is damaged"));
            }
            crc = record.crc;
            if record.kind == kind::ENTRY {
                let entry = Entry::decode(record.data.unwrap_or_default().as_slice())?;
                // A new leader's entry takes the place of all from its index on.
                writes.truncate(writes.partition_point(|index| *index < entry.index));
                writes.extend(entry.is_write().then_some(entry.index));
            }
        }
        if !has_only_zeros(reader)? {
            return Err(io::Error::other("a segment goes on after a gap"));
        }
        if let Some(last) = writes.pop() {
            return Ok(last);
        }
    }
    Ok(0)
}

fn has_only_zeros(mut reader: impl BufRead) -> io::Result<bool> {
    // A segment ends with up to 64 MB of zeros. A comparison of slices is fast in an unoptimised build too.
    const ZEROS: [u8; 4096] = [0; _];
    loop {
        let bytes = reader.fill_buf()?;
        let length = bytes.len().min(ZEROS.len());
        if length == 0 || bytes[..length] != ZEROS[..length] {
            return Ok(length == 0);
        }
        reader.consume(length);
    }
}

/// Returns `None` at the segment's end.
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
    let bytes = frame.get(..length as usize).ok_or(io::ErrorKind::UnexpectedEof)?;
    Ok((length > 0).then(|| Record::decode(bytes)).transpose()?)
}

#[cfg(test)]
mod tests {
    use super::super::FIRST_SEGMENT;
    use super::super::write::Log;
    use super::*;

    fn put(key: &str) -> Request {
        Request { put: Some(Put { key: key.into() }), ..Request::default() }
    }

    fn delete(key: &str, range_end: &str) -> Request {
        Request { delete: Some(Deletion { key: key.into(), range_end: range_end.into() }), ..Request::default() }
    }

    fn wrap(Request { put, delete, transaction }: Request) -> Request {
        let failure = vec![Operation { put, delete, transaction }];
        Request { transaction: Some(Transaction { success: Vec::new(), failure }), ..Request::default() }
    }

    fn encode(requests: &[Request]) -> Vec<u8> {
        let mut log = Log::default();
        for (index, request) in (1..).zip(requests) {
            log.push(kind::ENTRY, Some(Entry { kind: 0, term: 1, index, data: request.encode_to_vec() }.encode_to_vec()));
        }
        log.bytes
    }

    fn read(bytes: &[u8]) -> Option<u64> {
        let folder = tempfile::tempdir().unwrap();
        std::fs::write(folder.path().join(FIRST_SEGMENT), [bytes, &[0; 9000]].concat()).unwrap();
        find_last_write(folder.path()).ok()
    }

    #[test]
    fn own_keys_are_no_writes() {
        let own = "/runner.dev/join-lock/1";
        for (last, expected) in [
            (put(own), 1),
            (wrap(put(own)), 1),
            (delete(own, ""), 1),
            (delete(own, "\0"), 2),
            (wrap(wrap(delete("/other", ""))), 2),
        ] {
            assert_eq!(read(&encode(&[put("/first"), last])), Some(expected));
        }
    }

    #[test]
    fn a_single_byte_among_zeros_is_found() {
        assert!(has_only_zeros(&[0; 9000][..]).unwrap());
        for place in [0, 4095, 4096, 8999] {
            let mut bytes = [0; 9000];
            bytes[place] = 1;
            assert!(!has_only_zeros(&bytes[..]).unwrap(), "at byte {place}");
        }
    }

    #[test]
    fn no_damage_hides_a_later_write() {
        let bytes = encode(&[put("/first"), put("/second"), put("/third")]);
        for place in 0..bytes.len() {
            let (mut flipped, mut zeroed) = (bytes.clone(), bytes.clone());
            flipped[place] ^= 0x10;
            zeroed[place / WORD * WORD..][..WORD].fill(0);
            for damaged in [flipped, zeroed] {
                assert!(matches!(read(&damaged), None | Some(3)), "at byte {place}");
            }
        }
    }
}
