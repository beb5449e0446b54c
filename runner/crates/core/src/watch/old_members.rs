//! Asks the addresses of the members that a recovery has left behind. Where there is no fence, nobody else notices their return.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::sleep;

use crate::diagnosis::{OldMembers, RecoveryClient, describe_old};
use crate::runner;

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

/// Follows the old members until it is dropped. `connect` returns today's client and endpoints. Reports nothing until the
/// cluster has told its list, and then goes by the last list that it has told.
pub async fn follow_old_members(
    connect: impl Fn() -> (Arc<dyn RecoveryClient>, Vec<String>),
    report: impl Fn(OldMemberCount),
    say: impl Fn(&str),
) -> Infallible {
    let (mut known, mut told) = (None, Vec::new());
    loop {
        let (cluster, endpoints) = connect();
        known = Box::pin(OldMembers::read_latest(&*cluster, &endpoints, known)).await;
        if let Some(old) = &known {
            let running = Box::pin(old.find_running(&*cluster)).await;
            let names: Vec<_> = running.iter().map(|found| describe_old(&found.member)).collect();
            for name in names.iter().filter(|name| !told.contains(*name)) {
                say(&format!(
                    "an etcd runs at the address of {name}, which a recovery has left behind, and may be a second cluster; run {}",
                    runner!("status")
                ));
            }
            report(OldMemberCount { left: old.list().len(), running: names.len() });
            told = names;
        }
        // The watcher may replace its client meanwhile, and the old connections must close then.
        drop(cluster);
        let is_quiet = known.as_ref().is_some_and(|old| old.list().is_empty());
        sleep(if is_quiet { QUIET_POLL_INTERVAL } else { POLL_INTERVAL }).await;
    }
}
