//! Watches this node's members, and keeps each one stopped once a cluster has removed it.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::connection::trust::Connection;
use crate::host::Host;
use crate::member::NodeMember;
use crate::member::evidence::Evidence;
use crate::state::StateDir;

/// Shorter than the time that a kubelet or systemd usually takes to start etcd again.
const CHECK_INTERVAL: Duration = Duration::from_millis(500);
/// A search for members asks systemd, which costs more than a check.
const SEARCH_INTERVAL: Duration = Duration::from_secs(15);

/// Runs until the process is ended. It talks to no etcd.
pub async fn run(folder: &StateDir, connection: Connection<'_>, host: &dyn Host) -> ! {
    let mut said = Vec::new();
    loop {
        let members = Evidence::collect(folder, None, connection, host).await.members;
        // runner never changes the data directory of k3s or RKE2.
        let mut watched: Vec<&NodeMember> = members.iter().filter(|member| member.supervisor().is_none()).collect();
        let labels: Vec<String> = watched.iter().map(|member| member.label()).collect();
        for label in labels.iter().filter(|label| !said.contains(*label)) {
            host.say(format!("watching {label}"));
        }
        said = labels;

        let next_search = Instant::now() + SEARCH_INTERVAL;
        while Instant::now() < next_search {
            let mut readable = Vec::new();
            for member in watched {
                if check(member, host).await {
                    readable.push(member);
                }
            }
            watched = readable;
            sleep(CHECK_INTERVAL).await;
        }
    }
}

/// Returns false after a failure, which is then reported only once for each search.
async fn check(member: &NodeMember, host: &dyn Host) -> bool {
    let Some(installation) = member.installation() else { return true };
    match installation.update_tombstone().await {
        Ok(false) => true,
        Ok(true) => {
            host.say(format!("fenced {}: a cluster has removed it", member.label()));
            true
        }
        Err(problem) => {
            host.warn(&problem.message);
            false
        }
    }
}
