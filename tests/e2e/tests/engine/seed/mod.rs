//! Tests of members that begin with a copy: the databases that real members send, and the files that real members start
//! from.

mod auto;
mod contents;
mod diverged;
mod faults;
mod files;
mod first_start;
mod joins;
mod soak;
mod wrong_term;

use etcd_client::{Client, MemberAddOptions};
use runner_harness::{EtcdBinary, RealCluster, SOON, Tls, eventually};
use runner_seed::StreamCheck;

/// Returns the database that the member sends, without the hash at the end of the stream. Panics if the stream is not
/// sound.
async fn copied(client: &mut Client) -> Vec<u8> {
    let mut stream = client.snapshot().await.expect("it sends its database");
    let (mut check, mut bytes) = (StreamCheck::default(), Vec::new());
    while let Some(piece) = stream.message().await.expect("it goes on sending") {
        check.push(piece.blob(), piece.remaining_bytes()).expect("it comes to its end");
        bytes.extend_from_slice(piece.blob());
    }
    let length = check.finish().expect("it came whole");
    bytes.truncate(usize::try_from(length).expect("it fits"));
    bytes
}

/// Starts a cluster of three, with a learner that never starts.
async fn cluster(etcd: &EtcdBinary) -> RealCluster {
    let cluster = RealCluster::start(3, etcd, Tls::Off).await;
    add_learner(&cluster).await;
    // A follower's copy has only what the follower has applied, and a linearizable read waits for that.
    for number in 0..3 {
        cluster.client_of(number).await.get("any", None).await.expect("the member serves");
    }
    cluster
}

/// Adds a learner that never starts. etcd adds no member until its voters have been connected for 5 s.
async fn add_learner(cluster: &RealCluster) {
    let added = async || {
        let learner = MemberAddOptions::new().with_is_learner();
        let added = cluster.client().await.member_add(["http://127.0.0.1:1"], Some(learner)).await;
        added.map_err(|error| error.to_string())
    };
    eventually("a learner", SOON, added).await;
}
