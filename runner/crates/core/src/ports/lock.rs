//! The lock that lets only one run join at a time, as a trait. It is a key with a lease in etcd.

use std::time::Duration;

use async_trait::async_trait;

use crate::cluster::Result;

/// The holder of the lock, and our position in the queue.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Queue {
    /// The id of the run that holds the lock.
    pub run: String,
    /// The node that this run joins.
    pub node: String,
    /// How long it has held the lock.
    pub age: Duration,
    /// The number of runs ahead of ours, including the holder.
    pub before: usize,
}

/// The lock that lets only one run at a time join a cluster. It belongs to a run, not to a process: a resumed run gets
/// its place in the queue back.
#[async_trait]
pub trait JoinLock: Send + Sync {
    /// Takes a place in the queue, or finds the place that this run already has. Returns the queue ahead of this run,
    /// or `None` if this run holds the lock.
    ///
    /// The place is renewed in the background from the first call until [`release`](Self::release).
    async fn try_acquire(&self, endpoint: &str) -> Result<Option<Queue>>;

    /// Whether this run still holds the lock, according to the cluster.
    async fn held(&self, endpoint: &str) -> Result<bool>;

    /// Whether another run waits behind this one.
    async fn waited_for(&self, endpoint: &str) -> Result<bool>;

    /// Whether the renewal in the background has found that this run's lease has ended. Sends no request.
    fn lost(&self) -> bool;

    /// Releases the lock, or the place in the queue. Succeeds if there is nothing to release.
    async fn release(&self, endpoint: &str) -> Result<()>;
}
