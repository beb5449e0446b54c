//! Makes logs for tests.

use prost::Message;

use super::kind;
use super::messages::{ConfState, HardState, LogSnapshot, Metadata};
use super::write::Log;

/// Returns the records of the first segment, without the zeros that fill the rest of the file. The log contains no
/// entries: everything up to `index` is in the snapshot and committed. The member has not voted in that term.
pub(crate) fn first_segment(whose: Metadata, index: u64, term: u64, conf_state: ConfState) -> Vec<u8> {
    let mut log = Log::default();
    log.push(kind::CHECKSUM, None);
    log.push(kind::METADATA, Some(whose.encode_to_vec()));
    // etcd begins every log with an empty snapshot record.
    log.push(kind::SNAPSHOT, Some(LogSnapshot::default().encode_to_vec()));
    log.push(kind::SNAPSHOT, Some(LogSnapshot { index, term, conf_state: Some(conf_state) }.encode_to_vec()));
    log.push(kind::STATE, Some(HardState { term, vote: 0, commit: index }.encode_to_vec()));
    log.bytes
}
