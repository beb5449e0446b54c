//! Asks the addresses of the members that a recovery has left behind. Where there is no fence, nobody else notices their return.

use std::convert::Infallible;
use std::time::Duration;

use runner_core::diagnosis::{Fact, OldMembers, RecoveryClient, describe_old};
use runner_core::{message, runner};
use tokio::time::sleep;

use super::{Observer, Sighting};
use crate::{ClusterAccess, WatchEvent};

const POLL_INTERVAL: Duration = Duration::from_secs(10);

/// The same for a cluster that has told of no old member.
const QUIET_POLL_INTERVAL: Duration = Duration::from_secs(30);

/// How many old members there are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OldMemberCount {
    /// Those whose nodes nobody has cleaned.
    pub left: usize,
    /// Those at whose addresses an etcd runs.
    pub running: usize,
}

/// Reports nothing until the cluster has told its list, and then goes by the last list that it has told.
pub(super) async fn follow(observer: &Observer<'_>) -> Infallible {
    let (mut known, mut told) = (None, Vec::new());
    loop {
        let Sighting { connection: ClusterAccess { records: cluster, .. }, endpoints, .. } = observer.get_sighting();
        known = Box::pin(OldMembers::read_latest(&*cluster, &endpoints, known)).await;
        if let Some(old) = &known {
            let running = Box::pin(old.find_running(&*cluster)).await;
            let names: Vec<_> = running.iter().map(|found| describe_old(&found.member)).collect();
            for name in names.iter().filter(|name| !told.contains(*name)) {
                observer.say(message!(
                    "an etcd runs at the address of {name}, which a recovery has left behind, and may be a second cluster; run {}",
                    runner!(Status)
                ));
            }
            observer.report(WatchEvent::OldMembers(OldMemberCount { left: old.list().len(), running: names.len() }));
            told = names;
        }
        // The watcher may replace its client meanwhile, and the old connections must close then.
        drop(cluster);
        let is_quiet = known.as_ref().is_some_and(|old| old.list().is_empty());
        sleep(if is_quiet { QUIET_POLL_INTERVAL } else { POLL_INTERVAL }).await;
    }
}

/// Returns an old member that runs now, or may. An unrelated cluster at such an address does not count.
pub(crate) async fn find_one_running(cluster: &dyn RecoveryClient, endpoints: &[String]) -> Option<String> {
    let old = OldMembers::read_first(cluster, endpoints).await.ok()?;
    let running = old.find_running(cluster).await.into_iter().find(|found| found.is_old != Fact::No)?;
    Some(describe_old(&running.member))
}
