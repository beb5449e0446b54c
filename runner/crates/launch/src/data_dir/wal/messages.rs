//! The protobuf messages of the write-ahead log. Fields that etcd's own types always write, even if they are zero, are
//! `required` here, so that the bytes are the same.
//!
//! Source: `walpb/record.proto` and `etcdserver.proto` of etcd, and `raftpb/raft.proto` of its raft. Numbers and types
//! are the same from 3.4 to 3.7, but `conf_state` in a snapshot was added in 3.5.

use prost::Message;

/// A record of the log (`walpb.Record`).
#[derive(Clone, PartialEq, Message)]
pub struct Record {
    /// The kind of the message in `data`: one of the constants in `kind`.
    #[prost(int64, required, tag = "1")]
    pub kind: i64,
    /// The CRC-32C over the data of all records so far.
    #[prost(uint32, required, tag = "2")]
    pub crc: u32,
    /// The encoded message, or `None` if the record has none.
    #[prost(bytes = "vec", optional, tag = "3")]
    pub data: Option<Vec<u8>>,
}

/// The member to which a log belongs (`etcdserverpb.Metadata`).
#[derive(Clone, Copy, PartialEq, Message)]
pub struct Metadata {
    /// The id of the member that writes this log.
    #[prost(uint64, required, tag = "1")]
    pub member_id: u64,
    /// The id of its cluster.
    #[prost(uint64, required, tag = "2")]
    pub cluster_id: u64,
}

/// The position of a snapshot in the log (`walpb.Snapshot`).
#[derive(Clone, PartialEq, Message)]
pub struct LogSnapshot {
    /// The index of the last entry in the snapshot.
    #[prost(uint64, required, tag = "1")]
    pub index: u64,
    /// The term of that entry.
    #[prost(uint64, required, tag = "2")]
    pub term: u64,
    /// The voters and learners at that entry. Added in etcd 3.5.
    #[prost(message, optional, tag = "3")]
    pub conf_state: Option<ConfState>,
}

/// The state that raft keeps on disk (`raftpb.HardState`).
#[derive(Clone, Copy, PartialEq, Message)]
pub struct HardState {
    /// The newest term that the member has seen.
    #[prost(uint64, required, tag = "1")]
    pub term: u64,
    /// The id of the member that it voted for in this term, or 0 if it has not voted.
    #[prost(uint64, required, tag = "2")]
    pub vote: u64,
    /// The index of the last entry that is known to be on a quorum.
    #[prost(uint64, required, tag = "3")]
    pub commit: u64,
}

/// raft's configuration (`raftpb.ConfState`).
#[derive(Clone, PartialEq, Message)]
pub struct ConfState {
    /// The ids of the voters.
    #[prost(uint64, repeated, packed = "false", tag = "1")]
    pub voters: Vec<u64>,
    /// The ids of the learners.
    #[prost(uint64, repeated, packed = "false", tag = "2")]
    pub learners: Vec<u64>,
    /// The ids of the voters before a joint change that is still in progress. etcd makes no joint changes.
    #[prost(uint64, repeated, packed = "false", tag = "3")]
    pub voters_outgoing: Vec<u64>,
    /// The ids of the voters that become learners when a joint change is finished.
    #[prost(uint64, repeated, packed = "false", tag = "4")]
    pub learners_next: Vec<u64>,
    /// Whether raft finishes a joint change by itself.
    #[prost(bool, required, tag = "5")]
    pub auto_leave: bool,
}
