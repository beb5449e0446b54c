//! Clients that write a new key each time, and remember which writes were acknowledged.

use std::collections::HashSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use anyhow::Result;
use etcd_client::{Client, GetOptions};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

/// When a client tries again. etcd drops a write that meets a handover without telling the client.
const RETRY_TIMEOUT: Duration = Duration::from_millis(250);
/// The pause of a client between an answer and its next write.
const WRITE_DELAY: Duration = Duration::from_millis(1);
/// The time between two writes of the client that waits for no answer.
const PROBE_INTERVAL: Duration = Duration::from_millis(10);

/// What the clients have seen.
#[derive(Default)]
pub(super) struct Written {
    /// The acknowledged keys.
    pub(super) keys: Vec<String>,
    /// The longest time without an acknowledgement for one client that waits for each answer.
    pub(super) pause_ms: f64,
    /// The same for a client that does not wait: how long the cluster itself took no write.
    pub(super) gap_ms: f64,
}

impl Written {
    pub(super) fn merge(&mut self, other: Self) {
        self.keys.extend(other.keys);
        self.pause_ms = self.pause_ms.max(other.pause_ms);
        self.gap_ms = self.gap_ms.max(other.gap_ms);
    }

    /// Counts the acknowledged keys that this client's member does not have.
    pub(super) async fn count_missing(&self, client: &Client) -> Result<usize> {
        let all = GetOptions::new().with_all_keys().with_keys_only();
        let answer = client.kv_client().max_decoding_message_size(usize::MAX).get("", Some(all)).await?;
        let stored: HashSet<&[u8]> = answer.kvs().iter().map(|pair| pair.key()).collect();
        Ok(self.keys.iter().filter(|key| !stored.contains(key.as_bytes())).count())
    }
}

/// One client of each kind at each member.
pub(super) struct Writers {
    tasks: JoinSet<Written>,
    stop: Arc<AtomicBool>,
}

impl Writers {
    pub(super) fn start(clients: &[Client], prefix: &str) -> Self {
        let stop = Arc::new(AtomicBool::new(false));
        let mut tasks = JoinSet::new();
        for (number, client) in clients.iter().enumerate() {
            for waits in [true, false] {
                tasks.spawn(write(client.clone(), format!("{prefix}/{number}/{waits}"), waits, Arc::clone(&stop)));
            }
        }
        Self { tasks, stop }
    }

    pub(super) async fn stop(self) -> Written {
        self.stop.store(true, Ordering::Relaxed);
        let mut all = Written::default();
        self.tasks.join_all().await.into_iter().for_each(|written| all.merge(written));
        all
    }
}

async fn write(client: Client, prefix: String, waits: bool, stop: Arc<AtomicBool>) -> Written {
    let mut times = vec![Instant::now()];
    let mut answers = Vec::new();
    let mut open = JoinSet::new();
    for number in (0..u64::MAX).take_while(|_| !stop.load(Ordering::Relaxed)) {
        let mut store = client.kv_client();
        let key = format!("{prefix}/{number}");
        let put = async move {
            timeout(RETRY_TIMEOUT, store.put(key.clone(), "x", None)).await.ok()?.ok()?;
            Some((key, Instant::now()))
        };
        if waits {
            answers.push(put.await);
        } else {
            open.spawn(put);
        }
        sleep(if waits { WRITE_DELAY } else { PROBE_INTERVAL }).await;
    }
    times.push(Instant::now());
    answers.extend(open.join_all().await);

    let (keys, acknowledged): (Vec<_>, Vec<_>) = answers.into_iter().flatten().unzip();
    times.extend(acknowledged);
    times.sort();
    let longest_ms = times.windows(2).map(|pair| (pair[1] - pair[0]).as_secs_f64() * 1000.0).fold(0.0, f64::max);
    if waits {
        Written { keys, pause_ms: longest_ms, gap_ms: 0.0 }
    } else {
        Written { keys, pause_ms: 0.0, gap_ms: longest_ms }
    }
}
