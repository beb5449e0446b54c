//! Concurrent clients that read, write and compare-and-swap a few keys through all members, and record the history.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use anyhow::ensure;
use etcd_client::{Client, Compare, CompareOp, KeyValue, KvClient, PutOptions, Txn, TxnOp, TxnOpResponse};
use futures::future::join_all;
use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};

use super::history::{Action, Answer, Request};
use super::schedule::pick;
use super::site::{ASK, SERVE, Site};

const CLIENTS: usize = 4;

const KEYS: [&str; 3] = ["register/a", "register/b", "register/c"];

/// All clients send at the multiples of this time, so that requests overlap although there are few.
const TICK_MS: u64 = 150;

/// The clients' common clock, and their requests so far.
struct Recorder {
    began: Instant,
    requests: RefCell<Vec<Request>>,
    last_value: Cell<u64>,
}

/// Sends requests until `is_over` is set, and returns them.
pub(super) async fn record(site: &Site, is_over: &Cell<bool>) -> anyhow::Result<Vec<Request>> {
    let members = site.clients().await?;
    let recorder = Recorder { began: Instant::now(), requests: RefCell::default(), last_value: Cell::new(0) };
    let mut seeds = SmallRng::seed_from_u64(site.schedule.seed);
    join_all((0..CLIENTS).map(|client| recorder.run_client(client, SmallRng::from_rng(&mut seeds), &members, is_over)))
        .await;
    recorder.conclude(&members).await?;
    Ok(recorder.requests.into_inner())
}

impl Recorder {
    async fn run_client(&self, client: usize, mut rng: SmallRng, members: &[(&str, Client)], is_over: &Cell<bool>) {
        let mut last_seen = BTreeMap::new();
        while !is_over.get() {
            let since_tick = u64::try_from(self.began.elapsed().as_millis()).unwrap_or_default() % TICK_MS;
            tokio::time::sleep(Duration::from_millis(TICK_MS - since_tick)).await;

            let key = pick(&mut rng, &KEYS);
            let action = match rng.random_range(0..4) {
                0 => Action::Write { value: self.next_value() },
                1 => Action::Swap { expected: last_seen.get(key).cloned().unwrap_or_default(), value: self.next_value() },
                _ => Action::Read,
            };
            let member = &members[rng.random_range(0..members.len())];
            if let Some(answer) = self.send(client, member, key, action.clone()).await {
                let written = action.value().filter(|_| answer.has_written);
                last_seen.insert(key, written.map_or(answer.found, str::to_owned));
            }
        }
    }

    /// Ends the history of each key with two writes and a read. The first write shows the key's last value, and even the
    /// shortest history then has something to damage.
    async fn conclude(&self, members: &[(&str, Client)]) -> anyhow::Result<()> {
        let began = Instant::now();
        let mut turn = 0;
        for key in KEYS {
            for is_write in [true, true, false] {
                let action = || if is_write { Action::Write { value: self.next_value() } } else { Action::Read };
                while self.send(0, &members[turn], key, action()).await.is_none() {
                    ensure!(began.elapsed() < SERVE, "no member answers the clients' last requests");
                    turn = (turn + 1) % members.len();
                    tokio::time::sleep(Duration::from_millis(TICK_MS)).await;
                }
            }
        }
        Ok(())
    }

    /// Sends a request once, and records it. Any error counts as no answer.
    async fn send(&self, client: usize, member: &(&str, Client), key: &'static str, action: Action) -> Option<Answer> {
        let (name, connection) = member;
        let called = self.began.elapsed();
        let result = tokio::time::timeout(ASK, execute(connection.kv_client(), key, &action)).await;
        let returned = self.began.elapsed();
        let answer = result.ok().and_then(Result::ok).map(|(found, has_written)| Answer { returned, found, has_written });
        let request = Request { client, member: (*name).to_owned(), key, action, called, answer: answer.clone() };
        self.requests.borrow_mut().push(request);
        answer
    }

    /// Returns a value that was never written.
    fn next_value(&self) -> String {
        self.last_value.set(self.last_value.get() + 1);
        self.last_value.get().to_string()
    }
}

/// Returns the value that the request found, and whether it wrote.
async fn execute(mut client: KvClient, key: &str, action: &Action) -> Result<(String, bool), etcd_client::Error> {
    let text =
        |found: Option<&KeyValue>| found.map(|kv| String::from_utf8_lossy(kv.value()).into_owned()).unwrap_or_default();
    match action {
        Action::Read => Ok((text(client.get(key, None).await?.kvs().first()), false)),
        Action::Write { value } => {
            let answer = client.put(key, value.as_str(), Some(PutOptions::new().with_prev_key())).await?;
            Ok((text(answer.prev_key()), true))
        }
        Action::Swap { expected, value } => {
            let condition = match expected.as_str() {
                "" => Compare::version(key, CompareOp::Equal, 0),
                expected => Compare::value(key, CompareOp::Equal, expected),
            };
            let swap = [TxnOp::get(key, None), TxnOp::put(key, value.as_str(), None)];
            let answer = client.txn(Txn::new().when([condition]).and_then(swap).or_else([TxnOp::get(key, None)])).await?;
            let found = match answer.op_responses().first() {
                Some(TxnOpResponse::Get(read)) => text(read.kvs().first()),
                _ => "the transaction's read has no result".to_owned(),
            };
            Ok((found, answer.succeeded()))
        }
    }
}
