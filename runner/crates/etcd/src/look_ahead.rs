//! Uses the wait for a silent client port to ask what a command asks next: the member's peer port, and the leader.

use std::convert::Infallible;
use std::future::pending;
use std::time::Duration;

use futures::future::{join, join_all};
use runner_core::cluster::{Cluster as _, Member};
use runner_core::text::get_authority;
use tokio::time::sleep;

use super::{EtcdCluster, hearing, silence};

/// How long a call waits before anybody else is asked. A distant member's handshake should not cost the others their metrics.
const LISTEN_DELAY: Duration = Duration::from_millis(400);

/// Long enough for the call to have found its address silent. A call to an address that is known to be silent ends before.
const POLL_INTERVAL: Duration = silence::OWN_TRY_TIME.saturating_mul(2);

impl EtcdCluster {
    /// Tells the client who the members probably are, so that its first wait for one of them is used, too.
    pub fn expect_members(&self, members: Vec<Member>) {
        *self.members.lock() = members;
    }

    /// Runs beside a call to this endpoint. The answers stay in [`silence`] and [`hearing`].
    pub(super) async fn look_ahead(&self, endpoint: &str) -> Infallible {
        // An earlier call may have used up a part of the wait.
        let delay = if silence::is_suspected(get_authority(endpoint)) { Duration::ZERO } else { LISTEN_DELAY };
        loop {
            sleep(POLL_INTERVAL).await;
            if !silence::is_suspected(get_authority(endpoint)) {
                return pending().await;
            }
            // Another call may still be reading the list.
            let members = self.members.lock().clone();
            let has_endpoint =
                |member: &&Member| member.client_urls.iter().any(|url| get_authority(url) == get_authority(endpoint));
            if let Some(silent) = members.iter().find(has_endpoint) {
                Box::pin(self.ask_about(silent, &members, delay)).await;
                return pending().await;
            }
        }
    }

    async fn ask_about(&self, silent: &Member, members: &[Member], delay: Duration) {
        let listen = async {
            sleep(delay).await;
            let others = members.iter().filter(|other| other.voter() && other.id != silent.id);
            let urls = others.flat_map(|other| &other.client_urls);
            join_all(urls.map(|url| hearing::listen_ahead(&self.http, url, silent.id))).await
        };
        join(join_all(silent.peer_urls.iter().map(|url| self.listens(url))), listen).await;
    }
}
