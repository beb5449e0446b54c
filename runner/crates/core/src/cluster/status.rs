//! The status and the metrics of a member, and the alarms that are raised in the cluster.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::MemberId;

/// One member's answer to `Status`. Learners answer too, and no quorum is needed: it is only that member's own view.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MemberStatus {
    /// The id of the cluster that the member belongs to, as far as the member knows.
    pub cluster_id: u64,
    /// The member's id.
    pub member_id: MemberId,
    /// The member's etcd version, for example `3.5.16`.
    pub version: String,
    /// The size of the member's database file in bytes.
    pub db_size: u64,
    /// Bytes of the database that hold data. etcd has reported this since 3.4.
    pub db_size_in_use: u64,
    /// The leader, as far as the member knows, or `None` if it knows of none.
    pub leader: Option<MemberId>,
    /// The index of the last raft entry that the member knows to be committed.
    pub raft_index: u64,
    /// The index of the last raft entry that the member has applied.
    pub raft_applied_index: u64,
    /// The member's raft term.
    pub raft_term: u64,
    /// Whether the member considers itself a learner.
    pub learner: bool,
    /// The errors that the member reports, such as alarms and the lack of a leader.
    pub errors: Vec<String>,
    /// How long the call took.
    pub round_trip: Duration,
}

impl MemberStatus {
    /// Returns the alarms that the member knows of. etcd reports each among the errors (`Status` in
    /// server/etcdserver/api/v3rpc/maintenance.go) as protobuf's text: `memberID:10276657743932975437 alarm:NOSPACE`.
    /// The spaces can vary, and zero values are left out: a CORRUPT alarm for which etcd cannot tell the member is
    /// `alarm:CORRUPT`.
    pub fn alarms(&self) -> Vec<Alarm> {
        let read = |error: &String| {
            let (mut member, mut kind) = (0, None);
            for word in error.split_whitespace() {
                match word.split_once(':')? {
                    ("memberID", id) => member = id.parse().ok()?,
                    ("alarm", "NOSPACE") => kind = Some(AlarmKind::Nospace),
                    ("alarm", "CORRUPT") => kind = Some(AlarmKind::Corrupt),
                    ("alarm", _) => kind = Some(AlarmKind::Unknown),
                    _ => return None,
                }
            }
            Some(Alarm { member: MemberId(member), kind: kind? })
        };
        self.errors.iter().filter_map(read).collect()
    }
}

/// The kind of an alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "SCREAMING_SNAKE_CASE")]
pub enum AlarmKind {
    /// The database has reached its quota: writes are refused until it is compacted and defragmented, and the alarm
    /// disarmed.
    Nospace,
    /// A member's data differs from the other members' data.
    Corrupt,
    /// A kind that this runner does not know.
    Unknown,
}

/// One raised alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Alarm {
    /// The member that the alarm is about. Its id is 0 if etcd cannot tell which member it is.
    pub member: MemberId,
    /// The kind of alarm.
    pub kind: AlarmKind,
}

/// What a starting member shows on its metrics listener before its client port is open. A field is `None` if the metric
/// does not exist (yet). Names and kinds of the metrics are the same from etcd 3.4 to 3.7.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberMetrics {
    /// `etcd_server_id`: whose metrics these are. Absent until the member has loaded its data.
    pub member: Option<MemberId>,
    /// `etcd_server_proposals_applied_total`: the index of the last applied entry.
    pub applied_index: Option<u64>,
    /// `etcd_server_proposals_committed_total`: the index of the last entry that the member knows to be committed and has
    /// on its disk. 0 until it has learned that of an entry since its process started.
    pub committed_index: Option<u64>,
    /// `etcd_network_peer_received_bytes_total`, summed over the peers. Absent until a peer has sent something. A
    /// snapshot's bytes are added only once all of it has arrived: until then, `snapshot_in_flight` shows that data is
    /// coming in.
    pub received_bytes: Option<u64>,
    /// Whether a snapshot is being received (`etcd_network_snapshot_receive_inflights_total`) or applied
    /// (`etcd_server_snapshot_apply_in_progress_total`). The former metric is absent until a first snapshot comes; the
    /// latter always exists.
    pub snapshot_in_flight: Option<bool>,
    /// `etcd_network_snapshot_receive_success`, summed over the peers: how many snapshots the member has received since
    /// its process started. Absent until it has received one.
    pub snapshots_received: Option<u64>,
    /// `etcd_server_proposals_pending`: how many of its proposals the member has not seen applied. Before it serves clients,
    /// that is its name (`publishV3`, server/etcdserver/server.go), or an alarm that its quota is used up.
    pub proposals_pending: Option<u64>,
    /// `etcd_server_has_leader`: whether the member hears from a leader.
    pub has_leader: Option<bool>,
    /// `etcd_debugging_mvcc_keys_total`: the number of keys in the member's memory. While the member loads a database, these
    /// are the ones that it has loaded (`restore`, server/storage/mvcc/kvstore.go).
    pub keys: Option<u64>,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn alarms_are_read_off_the_errors() {
        let errors = [
            "etcdserver: no leader",
            "memberID:10276657743932975437 alarm:NOSPACE ",
            "memberID:1  alarm:CORRUPT",
            "memberID:2 alarm:7",
            "memberID:x alarm:NOSPACE",
            "alarm:CORRUPT ",
        ];
        let status = MemberStatus {
            cluster_id: 1,
            member_id: MemberId(1),
            version: String::new(),
            db_size: 0,
            db_size_in_use: 0,
            leader: None,
            raft_index: 0,
            raft_applied_index: 0,
            raft_term: 0,
            learner: false,
            errors: errors.map(str::to_owned).into(),
            round_trip: Duration::ZERO,
        };
        let alarm = |id, kind| Alarm { member: MemberId(id), kind };
        let expected = [
            (0x8e9e_05c5_2164_694d, AlarmKind::Nospace),
            (1, AlarmKind::Corrupt),
            (2, AlarmKind::Unknown),
            (0, AlarmKind::Corrupt),
        ]
        .map(|(id, kind)| alarm(id, kind));
        assert_eq!(status.alarms(), expected);
    }
}
