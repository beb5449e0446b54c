//! The lock that lets only one join run at a time: keys with leases in etcd itself, queued by their create revision.
//!
//! Each run that waits or works has one key, `/runner.dev/join-lock/<run>`, and the oldest key holds the lock. A lease
//! removes the key of a run that died. A run that comes back under the same id takes over its own key if that still
//! exists, and with it its place in the queue. Like any lock with a lease, this lock is not a fence: a holder that was
//! frozen for longer than [`LEASE_TTL`] may believe for a moment that it still holds the lock. The fence is etcd
//! itself, which accepts one learner at a time.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use async_trait::async_trait;
use etcd_client::{Compare, CompareOp, GetOptions, KeyValue, PutOptions, SortOrder, SortTarget, Txn, TxnOp};
use jiff::{SignedDuration, Timestamp};
use parking_lot::Mutex;
use serde::{Deserialize, Serialize};
use tokio::task::JoinHandle;
use tokio::time::sleep;

use super::{CHANGE_TIMEOUT, EtcdCluster, READ_TIMEOUT};
use crate::lease;
use runner_core::clock;
use runner_core::cluster::stored_key::KeyError;
use runner_core::cluster::{ClusterError, Reason, Result, stored_key};
use runner_core::ports::{JoinLock, Queue};

/// How long the key of a dead run remains. Long enough to survive an election (1 s by default, and an election extends
/// leases) and a lost connection; short enough that the next run does not wait long. etcd checks leases every 500 ms.
pub const LEASE_TTL: Duration = Duration::from_secs(15);
/// How often the lease is renewed: three tries fit into its time.
const RENEW_EVERY: Duration = Duration::from_secs(4);
/// How soon a failed renewal is tried again, at the next endpoint.
const RENEW_AGAIN: Duration = Duration::from_millis(500);

/// The default prefix of the lock's keys. A distribution may have another one.
pub const PREFIX: &str = "/runner.dev/join-lock/";

/// The join lock in etcd. Dropping it without [`release`](JoinLock::release) stops the renewal, so that the key is
/// removed when its lease ends.
pub struct EtcdLock {
    cluster: Arc<EtcdCluster>,
    run: String,
    node: String,
    prefix: String,
    place: tokio::sync::Mutex<Option<Place>>,
    endpoints: Endpoints,
    /// Whether the renewal has found that our lease is gone.
    lost: Arc<AtomicBool>,
}

/// All endpoints that were ever given; the last one that worked comes first.
type Endpoints = Arc<Mutex<Vec<String>>>;

/// Our key in the queue, and the task that keeps it alive.
struct Place {
    created: i64,
    lease: i64,
    /// Whether another run was ahead of ours in the queue since our key was last written.
    waited: bool,
    keeper: JoinHandle<()>,
}

/// The value of a key, for other runs and for operators who look with etcdctl.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
struct Entry {
    run: String,
    node: String,
    /// When the run began to wait or, once it holds the lock, when it got the lock; by the clock of its node.
    since: Timestamp,
    /// The lease as etcdctl prints it.
    lease: String,
}

impl EtcdLock {
    /// Creates the lock for this run, which joins this node to the cluster. Sends nothing yet.
    ///
    /// `run` becomes part of a key, so it should be a plain word such as a UUID.
    pub fn new(cluster: Arc<EtcdCluster>, run: String, node: String) -> Self {
        let prefix = PREFIX.to_owned();
        let (place, endpoints, lost) = (tokio::sync::Mutex::default(), Arc::default(), Arc::default());
        Self { cluster, run, node, prefix, place, endpoints, lost }
    }

    /// Uses another prefix for the lock's keys, `/…/`. Runs exclude each other only if they use the same prefix.
    #[must_use]
    pub fn with_prefix(self, prefix: String) -> Self {
        Self { prefix, ..self }
    }

    fn key(&self) -> String {
        format!("{}{}", self.prefix, self.run)
    }

    /// Remembers the endpoint for the renewal, which may use every endpoint that was ever given.
    fn remember(&self, endpoint: &str) {
        prefer(&self.endpoints, endpoint);
    }

    /// Returns all keys of the queue, the oldest first. The read is linearizable.
    async fn queue(&self, endpoint: &str) -> Result<Vec<KeyValue>> {
        let oldest_first = GetOptions::new().with_prefix().with_sort(SortTarget::Create, SortOrder::Ascend);
        let prefix = self.prefix.clone();
        let mut answer = self
            .cluster
            .call(endpoint, READ_TIMEOUT, |client| async move { client.kv_client().get(prefix, Some(oldest_first)).await })
            .await?;
        Ok(answer.take_kvs())
    }

    /// Writes this run's key if that was created at this revision. The revision 0 stands for an absent key.
    fn plan_put(&self, created: i64, lease: i64) -> Txn {
        let put = TxnOp::put(self.key(), self.entry(lease), Some(PutOptions::new().with_lease(lease)));
        Txn::new().when([Compare::create_revision(self.key(), CompareOp::Equal, created)]).and_then([put])
    }

    /// Adds our key at the end of the queue. Returns `None` if the key exists after all.
    async fn enqueue(&self, endpoint: &str) -> Result<Option<Place>> {
        let lease = lease::grant(&self.cluster, endpoint, LEASE_TTL).await?;
        let txn = self.plan_put(0, lease);
        let answer = self.cluster.transact(endpoint, txn).await?;
        if !answer.succeeded() {
            lease::revoke(&self.cluster, endpoint, lease).await?;
            return Ok(None);
        }
        Ok(Some(self.place(answer.header().map_or(0, |h| h.revision()), lease)))
    }

    fn place(&self, created: i64, lease: i64) -> Place {
        self.lost.store(false, Ordering::Relaxed);
        let keeper = tokio::spawn(keep_alive(self.cluster.clone(), self.endpoints.clone(), lease, self.lost.clone()));
        Place { created, lease, waited: false, keeper }
    }

    fn entry(&self, lease: i64) -> String {
        let entry =
            Entry { run: self.run.clone(), node: self.node.clone(), since: clock::now(), lease: format!("{lease:x}") };
        stored_key::encode(&entry)
    }

    /// Writes into our key since when the run has held the lock, unless the key was replaced. Only other runs read
    /// that, so a failure does not matter.
    async fn note_held(&self, endpoint: &str, place: &Place) {
        let txn = self.plan_put(place.created, place.lease);
        let call = self.cluster.transact(endpoint, txn);
        if let Err(error) = call.await {
            tracing::debug!(%error, "the lock's key was not updated");
        }
    }
}

#[async_trait]
impl JoinLock for EtcdLock {
    async fn try_acquire(&self, endpoint: &str) -> Result<Option<Queue>> {
        self.remember(endpoint);
        let key = self.key();
        let mut place = self.place.lock().await;
        // Read the queue, add our key if it is missing, read again. More rounds are needed only if the key disappears
        // meanwhile.
        for _ in 0..3 {
            let queue = self.queue(endpoint).await?;
            let Some(position) = queue.iter().position(|kv| kv.key() == key.as_bytes()) else {
                *place = self.enqueue(endpoint).await?;
                continue;
            };
            let lease = queue[position].lease();
            if place.as_ref().is_none_or(|p| p.lease != lease) {
                // Left by an earlier process of this run, or put there by a call whose answer was lost.
                if !lease::renew(&self.cluster, endpoint, lease).await? {
                    continue;
                }
                *place = Some(self.place(queue[position].create_revision(), lease));
            }
            let Some(place) = place.as_mut() else { continue };
            if position > 0 {
                place.waited = true;
                return Ok(Some(holder(&queue[0], position)));
            }
            // A later release may have begun this run.
            if std::mem::replace(&mut place.waited, false) && !matches!(read_entry(&queue[0]), Err(KeyError::Later(_))) {
                self.note_held(endpoint, place).await;
            }
            return Ok(None);
        }
        Err(ClusterError::new(Reason::LeaderChanged, "this run's key in the join lock's queue keeps disappearing", endpoint))
    }

    async fn held(&self, endpoint: &str) -> Result<bool> {
        self.remember(endpoint);
        let queue = self.queue(endpoint).await?;
        Ok(queue.first().is_some_and(|kv| kv.key() == self.key().as_bytes()))
    }

    async fn waited_for(&self, endpoint: &str) -> Result<bool> {
        self.remember(endpoint);
        let queue = self.queue(endpoint).await?;
        Ok(queue.last().is_some_and(|kv| kv.key() != self.key().as_bytes()))
    }

    fn lost(&self) -> bool {
        self.lost.load(Ordering::Relaxed)
    }

    async fn release(&self, endpoint: &str) -> Result<()> {
        self.remember(endpoint);
        let mut place = self.place.lock().await;
        let key = self.key();
        // The key is ours by its name, whichever process of the run has put it there.
        let answer = self
            .cluster
            .call(endpoint, CHANGE_TIMEOUT, |client| async move {
                client.kv_client().delete(key, Some(etcd_client::DeleteOptions::new().with_prev_key())).await
            })
            .await?;
        let lease = answer.prev_kvs().first().map(|kv| kv.lease()).or(place.as_ref().map(|p| p.lease));
        // Without its key the lease does no harm, so the lock is released even if the lease cannot be revoked.
        *place = None;
        if let Some(lease) = lease.filter(|id| *id != 0)
            && let Err(error) = lease::revoke(&self.cluster, endpoint, lease).await
        {
            tracing::debug!(%error, "the lock's lease was not revoked; it ends by itself");
        }
        Ok(())
    }
}

impl Drop for Place {
    fn drop(&mut self) {
        self.keeper.abort();
    }
}

fn read_entry(kv: &KeyValue) -> Result<Entry, KeyError> {
    stored_key::decode(kv.key(), kv.value())
}

/// Describes the holder of the lock from the first key of the queue. If the value cannot be read, the key still names
/// the run.
fn holder(kv: &KeyValue, before: usize) -> Queue {
    // A run's id has no slash in it, and the prefix ends with one.
    let run = String::from_utf8_lossy(kv.key().rsplit(|b| *b == b'/').next().unwrap_or_default()).into_owned();
    let describe = |node: &str| Queue { run: run.clone(), node: node.to_owned(), age: Duration::ZERO, before };
    match read_entry(kv) {
        Ok(entry) => {
            let age = clock::now().duration_since(entry.since).max(SignedDuration::ZERO).unsigned_abs();
            Queue { run: entry.run, node: entry.node, age, before }
        }
        Err(KeyError::Later(_)) => describe("a node with a later runner (upgrade this one)"),
        Err(KeyError::Damaged) => describe("another node"),
    }
}

/// Renews the lease until it is gone, at whichever of the known endpoints answers.
///
/// One renewal is one short stream, so that nothing has to be repaired when a connection or a leader is lost.
async fn keep_alive(cluster: Arc<EtcdCluster>, endpoints: Endpoints, lease: i64, lost: Arc<AtomicBool>) {
    loop {
        let known = endpoints.lock().clone();
        let mut renewed = false;
        for endpoint in known {
            match lease::renew(&cluster, &endpoint, lease).await {
                Ok(true) => {
                    prefer(&endpoints, &endpoint);
                    renewed = true;
                    break;
                }
                Ok(false) => {
                    tracing::warn!("the join lock's lease {lease:x} has ended");
                    return lost.store(true, Ordering::Relaxed);
                }
                Err(error) => tracing::debug!(%error, "the join lock's lease was not renewed at this endpoint"),
            }
        }
        sleep(if renewed { RENEW_EVERY } else { RENEW_AGAIN }).await;
    }
}

/// Puts the endpoint first.
fn prefer(endpoints: &Mutex<Vec<String>>, endpoint: &str) {
    let mut known = endpoints.lock();
    known.retain(|e| e != endpoint);
    known.insert(0, endpoint.to_owned());
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_entry_reads_as_it_was_written() {
        let entry = Entry {
            run: "r1".into(),
            node: "cp-2".into(),
            since: "2026-01-02T03:04:05Z".parse().unwrap(),
            lease: "694d8e9e05c52164".into(),
        };
        let text = stored_key::encode(&entry);
        insta::assert_snapshot!(text, @r#"{"version":1,"run":"r1","node":"cp-2","since":"2026-01-02T03:04:05Z","lease":"694d8e9e05c52164"}"#);
        assert_eq!(stored_key::decode(b"key", text.as_bytes()), Ok(entry));
    }
}
