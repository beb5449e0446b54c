//! Clients that write: one that writes continuously and counts its failures, and some that fill a database.

use std::time::{Duration, Instant};

use etcd_client::{Client, Txn, TxnOp};
use futures::{StreamExt as _, TryStreamExt as _};
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

use crate::SOON;

/// The pause between an answer and the next write. Almost a hundred writes a second are enough to notice every pause of
/// the cluster; writes without a pause would take the disk and both processors from the clusters of parallel tests.
const PAUSE: Duration = Duration::from_millis(10);

/// How many transactions [`fill`] runs at the same time.
const WRITERS: usize = 8;

/// A background writer. It stops when it is dropped; [`Load::stop`] returns its report.
pub struct Load {
    task: JoinHandle<LoadReport>,
    stop: oneshot::Sender<()>,
}

/// The report of a background writer.
#[derive(Debug, Default)]
pub struct LoadReport {
    /// How many writes were acknowledged.
    pub written: u64,
    /// The error of each write that failed.
    pub failures: Vec<String>,
    /// How long each write took, also if it failed.
    pub times: Vec<Duration>,
}

impl Load {
    /// The longest time for a write in the benchmark. Tests only look for a hang.
    pub const MAX_WRITE_TIME: Duration = Duration::from_secs(5);

    /// Writes one key after the other through this client, 10 ms after each answer, until it is stopped. A failed write
    /// is counted and not repeated.
    pub fn start(client: Client) -> Self {
        Self::start_with_timeout(client, SOON)
    }

    /// Like [`Load::start`], but a write that takes longer than `timeout` counts as failed.
    pub fn start_with_timeout(client: Client, timeout: Duration) -> Self {
        let (stop, stopped) = oneshot::channel();
        Self { task: tokio::spawn(write(client, timeout, stopped)), stop }
    }

    /// Stops after the write that is under way, and returns the report.
    pub async fn stop(self) -> LoadReport {
        let _ = self.stop.send(());
        self.task.await.expect("the writer does not panic")
    }
}

impl LoadReport {
    /// How long the slowest write took.
    pub fn slowest(&self) -> Duration {
        self.times.iter().max().copied().unwrap_or_default()
    }

    /// Panics unless something was written and nothing failed.
    pub fn expect_no_failure(&self) {
        assert!(self.written > 0, "nothing was written: {self:?}");
        assert!(self.failures.is_empty(), "{} of {} writes failed: {:?}", self.failures.len(), self.written, self.failures);
    }
}

/// Writes this many megabytes into the database, in values of 1 KiB, a thousand keys to a megabyte.
///
/// # Errors
/// If the cluster refuses a write.
pub async fn fill(client: &Client, megabytes: usize) -> Result<(), etcd_client::Error> {
    let batches = futures::stream::iter(0..megabytes * 10).map(|batch| {
        let put = |n: usize| TxnOp::put(format!("fill/{batch:06}/{n:02}"), format!("{batch:0>512}{n:0>512}"), None);
        let puts: Vec<_> = (0..100).map(put).collect();
        let mut client = client.clone();
        async move { client.txn(Txn::new().and_then(puts)).await.map(drop) }
    });
    batches.buffer_unordered(WRITERS).try_collect().await
}

async fn write(client: Client, timeout: Duration, mut stopped: oneshot::Receiver<()>) -> LoadReport {
    let mut kv = client.kv_client();
    let mut report = LoadReport::default();
    while matches!(stopped.try_recv(), Err(oneshot::error::TryRecvError::Empty)) {
        let start = Instant::now();
        let key = format!("load/{}", report.written % 1000);
        match tokio::time::timeout(timeout, kv.put(key, "x".repeat(100), None)).await {
            Ok(Ok(_)) => report.written += 1,
            Ok(Err(error)) => report.failures.push(error.to_string()),
            Err(_) => report.failures.push(format!("no answer within {timeout:?}")),
        }
        report.times.push(start.elapsed());
        tokio::time::sleep(PAUSE).await;
    }
    report
}
