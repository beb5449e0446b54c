//! Writes a fence into the log that `etcdutl snapshot restore` has just made.
//!
//! etcdutl cannot keep a cluster's id, and forgets the removed members. So the log gets the old id in its header, and two committed
//! entries for each old member, which etcd applies at its first start. etcd removes only a member that it lists, so the first entry adds
//! the member as a learner.

use std::fs::File;
use std::io::{self, BufReader, Seek};
use std::os::unix::fs::FileExt;
use std::path::Path;

use prost::Message;
use runner_core::diagnosis::Fence;

use super::messages::{HardState, Metadata};
use super::write::Log;
use super::writes::{Entry, read_record};
use super::{FIRST_SEGMENT, kind};

/// etcd dials a learner until the next entry has removed it. Nothing can listen at port 0.
const UNUSED_PEER_URL: &str = "http://127.0.0.1:0";

/// `raftpb.EntryConfChange`
const CHANGE_OF_MEMBERS: i32 = 1;
/// `raftpb.ConfChangeRemoveNode`
const REMOVAL: i32 = 1;
/// `raftpb.ConfChangeAddLearnerNode`
const NEW_LEARNER: i32 = 3;

/// `raftpb.ConfChange`
#[derive(Message)]
struct ConfChange {
    #[prost(int32, tag = "2")]
    kind: i32,
    #[prost(uint64, tag = "3")]
    member_id: u64,
    #[prost(bytes = "vec", tag = "4")]
    context: Vec<u8>,
}

/// Rewrites the log in this folder, from which no etcd has started yet.
pub(crate) fn write_fence(folder: &Path, fence: &Fence) -> io::Result<()> {
    let file = File::options().read(true).write(true).open(folder.join(FIRST_SEGMENT))?;
    let (mut reader, mut log, mut state) = (BufReader::new(&file), Log::default(), None);
    while let Some(mut record) = read_record(&mut reader)? {
        let data = record.data.as_deref().unwrap_or_default();
        match record.kind {
            kind::METADATA => {
                record.data = Some(Metadata { cluster_id: fence.cluster_id, ..Metadata::decode(data)? }.encode_to_vec());
            }
            kind::STATE => state = Some(HardState::decode(data)?),
            _ => {}
        }
        log.push(record.kind, record.data);
    }

    let mut index = state.ok_or_else(|| io::Error::other("the log has no committed entry"))?.commit;
    for id in &fence.removed {
        let learner = serde_json::json!({ "id": id.0, "peerURLs": [UNUSED_PEER_URL], "isLearner": true });
        for (change, context) in [(NEW_LEARNER, learner.to_string().into_bytes()), (REMOVAL, Vec::new())] {
            index += 1;
            let data = ConfChange { kind: change, member_id: id.0, context }.encode_to_vec();
            log.push(kind::ENTRY, Some(Entry { kind: CHANGE_OF_MEMBERS, term: fence.term, index, data }.encode_to_vec()));
        }
    }
    log.push(kind::STATE, Some(HardState { term: fence.term, vote: 0, commit: index }.encode_to_vec()));

    // Zeros end a log, so nothing of the old records may remain behind the new ones.
    let old_length = usize::try_from(reader.stream_position()?).map_err(io::Error::other)?;
    log.bytes.resize(log.bytes.len().max(old_length), 0);
    file.write_all_at(&log.bytes, 0)?;
    file.sync_all()
}
