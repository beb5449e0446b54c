//! Reads from a database when Kubernetes has last written to it.
//!
//! etcd stores no times, and the time of its file changes with each start and each copy. But every kubelet and every controller
//! renews a Lease every few seconds. Source: `k8s.io/api/coordination/v1/generated.proto`, and `runtime.Unknown` for the envelope.

use jiff::Timestamp;
use prost::Message;

use super::bolt::{Database, Direction, ReadAt};
use super::stored::KeyValue;

const LEASE_PREFIX: &[u8] = b"/registry/leases/";
const PROTOBUF_MAGIC: &[u8] = b"k8s\0";

/// How many of the newest revisions are searched. An older Lease says little about the last write.
const MAX_REVISIONS: usize = 1000;

#[derive(Message)]
struct Envelope {
    #[prost(message, optional, tag = "2")]
    lease: Option<Lease>,
}

#[derive(Message)]
struct Lease {
    #[prost(message, optional, tag = "2")]
    spec: Option<LeaseSpec>,
}

#[derive(Message)]
struct LeaseSpec {
    #[prost(message, optional, tag = "4")]
    renew_time: Option<MicroTime>,
}

#[derive(Message)]
struct MicroTime {
    #[prost(int64, tag = "1")]
    seconds: i64,
}

/// Returns when the newest Lease was renewed, or `None` if the data has none that can be read.
pub fn read_last_renewal<F: ReadAt + ?Sized>(file: &F) -> Option<Timestamp> {
    let database = Database::open(file).ok()?.allow_large_pages();
    let keys = database.bucket(b"key").ok()??;
    let (mut renewal, mut visited) = (None, 0);
    let searched = database.visit(&keys, Direction::Descending, &mut |_, value| {
        renewal = KeyValue::decode(value).ok().and_then(|pair| read_renewal(&pair));
        visited += 1;
        renewal.is_none() && visited < MAX_REVISIONS
    });
    searched.ok().and(renewal)
}

fn read_renewal(pair: &KeyValue) -> Option<Timestamp> {
    if !pair.key.starts_with(LEASE_PREFIX) {
        return None;
    }
    let envelope = Envelope::decode(pair.value.strip_prefix(PROTOBUF_MAGIC)?).ok()?;
    Timestamp::from_second(envelope.lease?.spec?.renew_time?.seconds).ok()
}
