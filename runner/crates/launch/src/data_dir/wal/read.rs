//! Reads the ids in a log's header, which tell to which member a data directory belongs.

use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use prost::Message;
use runner_core::cluster::MemberId;
use runner_core::ports::Identity;

use super::messages::{Metadata, Record};
use super::writes::read_record;
use super::{WORD, kind};

/// How many bytes of a segment are read. The two records of the header take about 60.
const ENOUGH: u64 = 4096;

/// Why the header cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum WalError {
    /// There is no segment.
    #[error("there is no write-ahead log")]
    None,
    /// The file or folder cannot be read.
    #[error("the write-ahead log cannot be read: {0}")]
    Io(#[from] io::Error),
    /// The bytes are not a valid header.
    #[error("the write-ahead log's header is damaged: {0}")]
    Damaged(&'static str),
}

/// Reads the ids of the member whose log this folder has, from the header of its oldest segment.
pub fn read_header(folder: &Path) -> Result<Identity, WalError> {
    let entries = match folder.read_dir() {
        Ok(entries) => entries,
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Err(WalError::None),
        Err(error) => return Err(error.into()),
    };
    let mut segments = Vec::new();
    for entry in entries {
        let path = entry?.path();
        if path.extension().is_some_and(|e| e == "wal") {
            segments.push(path);
        }
    }
    let oldest = segments.into_iter().min().ok_or(WalError::None)?;
    let mut bytes = Vec::new();
    File::open(oldest)?.take(ENOUGH).read_to_end(&mut bytes)?;
    parse(&bytes)
}

fn parse(mut bytes: &[u8]) -> Result<Identity, WalError> {
    let checksum = next_record(&mut bytes)?;
    if checksum.kind != kind::CHECKSUM {
        return Err(WalError::Damaged("it does not begin with a checksum"));
    }
    let metadata = next_record(&mut bytes)?;
    if metadata.kind != kind::METADATA {
        return Err(WalError::Damaged("its second record is not the metadata"));
    }
    // The checksum covers only the data. It continues from the previous segment, whose checksum the first record
    // repeats.
    let data = metadata.data.unwrap_or_default();
    if crc32c::crc32c_append(checksum.crc, &data) != metadata.crc {
        return Err(WalError::Damaged("the checksum does not match"));
    }
    let Ok(Metadata { member_id, cluster_id }) = Metadata::decode(data.as_slice()) else {
        return Err(WalError::Damaged("its metadata cannot be read"));
    };
    if member_id == 0 || cluster_id == 0 {
        return Err(WalError::Damaged("it has no member ID or no cluster ID"));
    }
    Ok(Identity { member_id: MemberId(member_id), cluster_id })
}

fn next_record(bytes: &mut &[u8]) -> Result<Record, WalError> {
    let has_length = bytes.len() >= WORD;
    match read_record(bytes) {
        Ok(Some(record)) => Ok(record),
        Ok(None) if has_length => Err(WalError::Damaged("it is empty")),
        Err(error) if error.kind() == io::ErrorKind::InvalidData => Err(WalError::Damaged("a record cannot be read")),
        _ => Err(WalError::Damaged("it is cut short")),
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::super::messages::ConfState;
    use super::super::write::Log;
    use super::*;

    const ETCDS: Metadata = Metadata { member_id: 0x8e9e_05c5_2164_694d, cluster_id: 0xcdf8_1819_4e3a_8c32 };

    /// The first bytes of the log of a real etcd 3.6.16 that was started alone, with the default name and peer URL.
    const OF_A_REAL_ETCD: [u8; 56] = [
        0x04, 0, 0, 0, 0, 0, 0, 0x84, 0x08, 0x04, 0x10, 0, 0, 0, 0, 0, // the checksum, and its padding
        0x20, 0, 0, 0, 0, 0, 0, 0, 0x08, 0x01, 0x10, 0xbb, 0x81, 0xc7, 0xfc, 0x05, 0x1a, 0x16, // the metadata record
        0x08, 0xcd, 0xd2, 0x91, 0x8b, 0xd2, 0xb8, 0x81, 0xcf, 0x8e, 0x01, // the member's id
        0x10, 0xb2, 0x98, 0xea, 0xf1, 0x94, 0x83, 0x86, 0xfc, 0xcd, 0x01, // the cluster's
    ];

    /// Returns the header of a segment that follows one with this checksum at its end.
    fn header(crc: u32) -> Vec<u8> {
        let mut log = Log { bytes: Vec::new(), crc };
        log.push(kind::CHECKSUM, None);
        log.push(kind::METADATA, Some(ETCDS.encode_to_vec()));
        log.bytes
    }

    #[test]
    fn a_header_is_read_in_a_first_and_in_a_later_segment() {
        for bytes in [OF_A_REAL_ETCD.as_slice(), &header(0), &header(0xdead_beef)] {
            let found = parse(bytes).unwrap();
            assert_eq!(found, Identity { member_id: MemberId(ETCDS.member_id), cluster_id: ETCDS.cluster_id });
        }
    }

    #[test]
    fn what_is_written_is_a_real_etcds() {
        let written = crate::data_dir::wal::first_segment(ETCDS, 77, 3, ConfState::default());
        assert!(written.len().is_multiple_of(8) && written.starts_with(&OF_A_REAL_ETCD));
    }

    #[test]
    fn damage_is_noticed() {
        let good = header(0);
        for at in 0..good.len() - 8 {
            let mut bad = good.clone();
            bad[at] ^= 0x10;
            // A flipped bit in the padding or in its length does not change what is read.
            let harmless = parse(&bad).is_ok_and(|h| h == parse(&good).unwrap());
            assert!(parse(&bad).is_err() || harmless, "byte {at}");
        }
        for length in 0..good.len() - 8 {
            assert!(parse(&good[..length]).is_err(), "cut at {length}");
        }
        assert!(parse(&[0; 4096]).unwrap_err().to_string().contains("it is empty"));
    }

    proptest! {
        #[test]
        fn garbage_never_panics(bytes in proptest::collection::vec(any::<u8>(), 0..200)) {
            let _ = parse(&bytes);
        }

        #[test]
        fn damaged_headers_never_panic(at in 0usize..60, byte: u8) {
            let mut bytes = header(0);
            let at = at % bytes.len();
            bytes[at] = byte;
            let _ = parse(&bytes);
        }
    }
}
