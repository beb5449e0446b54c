//! Tells from the beginning of a log whether its member has ever followed a quorum.

use std::fs::File;
use std::io::{self, BufReader};
use std::path::Path;

use prost::Message;

use super::messages::HardState;
use super::writes::read_record;
use super::{FIRST_SEGMENT, kind};

/// Whether the first segment has a commit after this index. etcd deletes that segment once the log is long.
pub(crate) fn has_commit_after(log: &Path, index: u64) -> io::Result<bool> {
    let mut reader = BufReader::new(File::open(log.join(FIRST_SEGMENT))?);
    while let Some(record) = read_record(&mut reader)? {
        if record.kind == kind::STATE && HardState::decode(record.data.as_deref().unwrap_or_default())?.commit > index {
            return Ok(true);
        }
    }
    Ok(false)
}
