//! The proof that a learner follows the leader: it applies an entry that is written as a test.

use std::time::Duration;

use tokio::time::{sleep, timeout};

use crate::cluster::{Cluster, MemberId, Result};

/// How long the learner may take to apply the entry: ten heartbeats with etcd's defaults. A learner that needs longer
/// would delay every write once its vote is needed.
const PATIENCE: Duration = Duration::from_secs(1);

/// How often to check whether it has applied the entry: about a round trip within a data centre.
const LOOK_EVERY: Duration = Duration::from_millis(2);

/// Whether the learner has applied the test entry.
pub(super) enum Proof {
    /// It has, a moment ago.
    Given,
    /// There is no proof, for this reason.
    Missing { reason: String },
}

/// Writes an entry at `leader`, and waits until the learner that answers at `url` has applied it.
pub(super) async fn prove(cluster: &dyn Cluster, leader: &str, learner: MemberId, url: &str) -> Result<Proof> {
    cluster.propose(leader).await?;
    let written = cluster.status(leader).await?;
    if written.leader != Some(written.member_id) {
        return Ok(Proof::Missing { reason: "the leader has changed".to_owned() });
    }
    // The committed index covers the entry. The applied one may not yet: etcd answers a proposal right before it counts
    // the entry as applied (`apply` in server/etcdserver/server.go).
    let entry = written.raft_index;
    let applied = async {
        loop {
            let seen = cluster.status(url).await.ok().filter(|own| own.member_id == learner);
            if seen.is_some_and(|own| own.raft_applied_index >= entry) {
                return;
            }
            sleep(LOOK_EVERY).await;
        }
    };
    Ok(match timeout(PATIENCE, applied).await {
        Ok(()) => Proof::Given,
        Err(_) => Proof::Missing {
            reason: format!(
                "the learner does not apply new entries: it has not applied entry {entry} within {} s",
                PATIENCE.as_secs()
            ),
        },
    })
}
