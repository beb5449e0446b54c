//! Waits once for an address that neither accepts nor refuses connections, such as that of a machine that is off.
//!
//! A task goes on trying such an address. Once all tries of a whole [`CONNECT_TIMEOUT`] are without an answer, a further caller
//! has the same evidence after a short try of its own. A command has several clients, so the process keeps what is known.

use std::collections::BTreeMap;
use std::io::{self, ErrorKind};
use std::net::SocketAddr;
use std::pin::pin;
use std::sync::{Arc, Weak};
use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use parking_lot::Mutex;
use tokio::net::{TcpStream, lookup_host};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::CONNECT_TIMEOUT;

/// How long each caller tries by itself at least.
pub(super) const OWN_TRY_TIME: Duration = Duration::from_millis(40);

/// When the task's tries begin. A distant member has answered by then, and etcd logs each connection that ends without a word.
const FIRST_TRY_DELAY: Duration = Duration::from_secs(1);
const TRY_INTERVAL: Duration = Duration::from_millis(200);

/// After a longer gap between two tries, as in a process that was stopped, the silence begins anew.
const MAX_TRY_GAP: Duration = Duration::from_millis(600);

/// How long the task goes on after the last caller.
const FOLLOW_TIME: Duration = Duration::from_secs(30);

/// Each address takes ten sockets, and a watcher may lose its way to thousands. Callers wait their whole time for the others.
const MAX_ADDRESSES: usize = 8;

/// By host and port.
static SILENCES: Mutex<BTreeMap<String, Weak<Mutex<Silence>>>> = Mutex::new(BTreeMap::new());

struct Silence {
    /// `None` once the address has answered.
    since: Option<Instant>,
    tried_at: Instant,
    needed_at: Instant,
}

/// Connects to this host and port. Fails early with [`ErrorKind::TimedOut`] if the address has been silent for long enough.
/// The caller limits the time in all other cases.
pub(super) async fn connect(authority: &str) -> io::Result<TcpStream> {
    let addresses: Vec<SocketAddr> = lookup_host(authority).await?.collect();
    let (began, mut attempt) = (Instant::now(), pin!(TcpStream::connect(addresses.as_slice())));
    let mut silence = None;
    loop {
        if let Ok(result) = timeout(OWN_TRY_TIME, &mut attempt).await {
            if let Some(silence) = find(authority).filter(|_| is_answer(&result)) {
                silence.lock().since = None;
            }
            return result;
        }
        let followed = silence.get_or_insert_with(|| follow(authority, &addresses, began));
        if followed.as_ref().is_some_and(|silence| silence.lock().is_proved()) {
            return Err(ErrorKind::TimedOut.into());
        }
    }
}

/// Whether the latest tries to connect to this host and port have had no answer yet.
pub(super) fn is_suspected(authority: &str) -> bool {
    find(authority).is_some()
}

fn find(authority: &str) -> Option<Arc<Mutex<Silence>>> {
    let silence = SILENCES.lock().get(authority)?.upgrade();
    silence.filter(|silence| silence.lock().since.is_some())
}

fn follow(authority: &str, addresses: &[SocketAddr], began: Instant) -> Option<Arc<Mutex<Silence>>> {
    let mut silences = SILENCES.lock();
    silences.retain(|_, silence| silence.upgrade().is_some_and(|silence| silence.lock().since.is_some()));
    if let Some(silence) = silences.get(authority).and_then(Weak::upgrade) {
        silence.lock().needed_at = began;
        return Some(silence);
    }
    (silences.len() < MAX_ADDRESSES).then(|| {
        let silence =
            Arc::new(Mutex::new(Silence { since: Some(began), tried_at: began + FIRST_TRY_DELAY, needed_at: began }));
        silences.insert(authority.to_owned(), Arc::downgrade(&silence));
        tokio::spawn(keep_trying(addresses.to_vec(), Arc::clone(&silence)));
        silence
    })
}

async fn keep_trying(addresses: Vec<SocketAddr>, silence: Arc<Mutex<Silence>>) {
    let first_try_at = silence.lock().tried_at;
    sleep_until(first_try_at).await;
    let mut tries = FuturesUnordered::new();
    'tries: while silence.lock().note_try() {
        tries.push(timeout(CONNECT_TIMEOUT, TcpStream::connect(addresses.as_slice())));
        let mut pause = pin!(sleep(TRY_INTERVAL));
        loop {
            tokio::select! {
                biased;
                Some(result) = tries.next() => if result.is_ok_and(|result| is_answer(&result)) {
                    break 'tries;
                },
                () = &mut pause => break,
            }
        }
    }
    silence.lock().since = None;
}

/// The kernel or a router reports a neighbour that is off. Any other error, such as a lack of sockets, proves no silence.
fn is_answer(result: &io::Result<TcpStream>) -> bool {
    !result.as_ref().is_err_and(|error| error.kind() == ErrorKind::HostUnreachable)
}

impl Silence {
    fn is_proved(&self) -> bool {
        self.since.is_some_and(|since| since.elapsed() >= CONNECT_TIMEOUT) && self.tried_at.elapsed() <= MAX_TRY_GAP
    }

    /// Returns whether the try is still needed.
    fn note_try(&mut self) -> bool {
        if self.tried_at.elapsed() > MAX_TRY_GAP {
            self.since = self.since.map(|_| Instant::now());
        }
        self.tried_at = Instant::now();
        self.since.is_some() && self.needed_at.elapsed() < FOLLOW_TIME
    }
}

#[cfg(test)]
mod tests {
    use tokio::net::TcpSocket;

    use super::*;

    #[tokio::test]
    async fn silence_counts_after_a_whole_timeout_and_ends_with_the_first_answer() {
        // Linux drops the connections for which the listener's queue has no room.
        let socket = TcpSocket::new_v4().unwrap();
        socket.bind("127.0.0.1:0".parse().unwrap()).unwrap();
        let listener = socket.listen(0).unwrap();
        let authority = listener.local_addr().unwrap().to_string();
        let _queued = TcpStream::connect(&authority).await.unwrap();

        let began = Instant::now();
        assert_eq!(connect(&authority).await.unwrap_err().kind(), ErrorKind::TimedOut);
        assert!(began.elapsed() >= CONNECT_TIMEOUT && is_suspected(&authority));

        drop(listener);
        assert_eq!(connect(&authority).await.unwrap_err().kind(), ErrorKind::ConnectionRefused);
        assert!(!is_suspected(&authority));
    }

    #[test]
    fn time_without_tries_proves_nothing() {
        let then = Instant::now() - 2 * CONNECT_TIMEOUT;
        let mut silence = Silence { since: Some(then), tried_at: then, needed_at: then };
        assert!(!silence.is_proved());
        assert!(silence.note_try() && !silence.is_proved());
    }
}
