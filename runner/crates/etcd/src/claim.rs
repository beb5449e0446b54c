//! Lets recoveries on different nodes see each other, so that only one of them makes a cluster.
//!
//! A recovery listens at its stopped member's peer port. To `QUESTION` it answers with one byte at once, and with a
//! second one when it has won; if it yields, it closes the connection. Anybody may ask and anybody could answer, but an
//! answer only ever refuses a recovery.

use std::io;
use std::time::Duration;

use runner_core::text::get_authority;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};
use tokio_util::sync::CancellationToken;

use super::{CONNECT_TIMEOUT, READ_TIMEOUT};

/// A request that a real etcd rejects at once, with or without TLS.
const QUESTION: &[u8] = b"GET /runner/recovery HTTP/1.0\r\n\r\n";

/// Begins neither an answer in HTTP nor a record of TLS.
const CLAIMED: u8 = b'?';
const WON: u8 = b'!';

/// How long a rival may take to win or yield: it asks each other node once.
const DECISION_TIMEOUT: Duration = Duration::from_secs(60);

/// The pause after a connection could not be accepted, for example for lack of file descriptors.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(100);

/// The peer ports that a recovery holds.
#[derive(Default)]
pub struct Claim {
    listeners: JoinSet<()>,
    won: CancellationToken,
}

impl Claim {
    /// Begins to listen at this URL.
    pub async fn hold(&mut self, peer_url: &str) -> io::Result<()> {
        let address = get_authority(peer_url);
        let listener = match (TcpListener::bind(address).await, address.rsplit_once(':')) {
            // Behind an address translation, the advertised address is not this machine's.
            (Err(error), Some((_, port))) if error.kind() == io::ErrorKind::AddrNotAvailable => {
                TcpListener::bind(format!("0.0.0.0:{port}")).await?
            }
            (bound, _) => bound?,
        };
        let won = self.won.clone();
        self.listeners.spawn(async move {
            let mut answers = JoinSet::new();
            loop {
                match listener.accept().await {
                    Ok((stream, _)) => drop(answers.spawn(answer(stream, won.clone()))),
                    Err(_) => sleep(ACCEPT_RETRY_DELAY).await,
                }
                while answers.try_join_next().is_some() {}
            }
        });
        Ok(())
    }

    /// Tells all rivals, now and later, that this recovery goes on.
    pub fn win(&self) {
        self.won.cancel();
    }

    /// Returns once etcd can have the ports.
    pub async fn release(mut self) {
        self.listeners.shutdown().await;
    }
}

async fn answer(mut stream: TcpStream, won: CancellationToken) -> io::Result<()> {
    for expected in QUESTION {
        if timeout(READ_TIMEOUT, stream.read_u8()).await?? != *expected {
            return Ok(());
        }
    }
    stream.write_u8(CLAIMED).await?;
    won.cancelled().await;
    stream.write_u8(WON).await
}

/// Whether a recovery holds this port. With `waits`, one that then yields does not count.
pub(super) async fn is_held(peer_url: &str, waits: bool) -> bool {
    let ask = async {
        let mut stream = timeout(CONNECT_TIMEOUT, TcpStream::connect(get_authority(peer_url))).await??;
        stream.write_all(QUESTION).await?;
        let first = timeout(READ_TIMEOUT, stream.read_u8()).await??;
        io::Result::Ok((stream, first))
    };
    let Ok((mut stream, CLAIMED)) = ask.await else { return false };
    !waits || !matches!(timeout(DECISION_TIMEOUT, stream.read_u8()).await, Ok(Err(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn hold_free_port() -> (Claim, String) {
        let url = format!("https://{}", TcpListener::bind("127.0.0.1:0").await.unwrap().local_addr().unwrap());
        let mut claim = Claim::default();
        claim.hold(&url).await.unwrap();
        (claim, url)
    }

    #[tokio::test]
    async fn a_rival_that_waits_learns_whether_the_claim_has_won_or_yielded() {
        let (claim, url) = hold_free_port().await;
        let win = async {
            assert!(is_held(&url, false).await);
            claim.win();
        };
        assert!(tokio::join!(is_held(&url, true), win).0);

        let (claim, url) = hold_free_port().await;
        let give_up = async {
            assert!(is_held(&url, false).await);
            claim.release().await;
        };
        assert!(!tokio::join!(is_held(&url, true), give_up).0);
        assert!(!is_held(&url, false).await);
    }
}
