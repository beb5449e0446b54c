//! Writes at a fixed rate, without waiting for answers: a cluster that stalls must not lower the number of slow writes.

use std::time::{Duration, Instant};

use anyhow::Result;
use etcd_client::Client;
use serde::Serialize;
use tokio::sync::oneshot;
use tokio::task::{JoinHandle, JoinSet};
use tokio::time::{interval, timeout};

use super::to_millis;
use runner_harness::Load;

const VALUE_BYTES: usize = 256;
const KEY_COUNT: u64 = 1_000;

/// A write is slow if it takes longer than this. Most take a few milliseconds.
const SLOW_WRITE: Duration = Duration::from_millis(20);

/// What clients have seen.
#[derive(Clone, Copy, Debug, Serialize)]
pub(crate) struct Writes {
    /// The time in milliseconds that 99 of 100 writes did not exceed.
    pub(crate) p99: f64,
    pub(crate) longest: f64,
    pub(crate) slow: usize,
    pub(crate) failed: usize,
}

struct Write {
    due: Instant,
    time: Duration,
    is_acknowledged: bool,
}

pub(super) struct Writer {
    task: JoinHandle<Vec<Write>>,
    stop: oneshot::Sender<()>,
}

impl Writer {
    pub(super) fn start(client: Client, per_second: u32) -> Self {
        let (stop, stopped) = oneshot::channel();
        Self { task: tokio::spawn(write_until(client, per_second, stopped)), stop }
    }

    /// Waits for the last answers, and sums up the writes that were due from `since` on.
    pub(super) async fn stop(self, since: Instant) -> Result<Writes> {
        let _ = self.stop.send(());
        let mut writes = self.task.await?;
        writes.retain(|write| write.due >= since);
        writes.sort_by_key(|write| write.time);
        let p99 = writes.get((writes.len() * 99).div_ceil(100).saturating_sub(1)).map_or(0.0, |write| to_millis(write.time));
        Ok(Writes {
            p99,
            longest: writes.last().map_or(0.0, |write| to_millis(write.time)),
            slow: writes.iter().filter(|write| write.time > SLOW_WRITE).count(),
            failed: writes.iter().filter(|write| !write.is_acknowledged).count(),
        })
    }
}

async fn write_until(client: Client, per_second: u32, mut stopped: oneshot::Receiver<()>) -> Vec<Write> {
    let mut ticks = interval(Duration::from_secs(1) / per_second);
    let mut writes = JoinSet::new();
    for number in 0.. {
        let due = tokio::select! {
            _ = &mut stopped => break,
            due = ticks.tick() => due.into_std(),
        };
        let mut store = client.kv_client();
        writes.spawn(async move {
            let put = store.put(format!("load/{}", number % KEY_COUNT), [b'x'; VALUE_BYTES], None);
            let is_acknowledged = matches!(timeout(Load::MAX_WRITE_TIME, put).await, Ok(Ok(_)));
            Write { due, time: due.elapsed(), is_acknowledged }
        });
    }
    writes.join_all().await
}
