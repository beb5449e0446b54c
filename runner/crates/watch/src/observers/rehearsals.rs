//! Rehearses a repair from time to time, so that the metrics show a policy that would stop one before a voter dies.

use std::convert::Infallible;
use std::time::Duration;

use runner_core::Problem;
use runner_core::cluster::View;
use tokio::sync::watch::{Receiver, Sender};
use tokio::time::{sleep, timeout};

use super::Observer;
use crate::policy::Current;
use crate::{RepairOutlook, WatchEvent, WatchHost};

/// A rehearsal loads every plugin, so the clusters of a list have theirs less often.
const INTERVAL: Duration = Duration::from_secs(60);
const INTERVAL_IN_LIST: Duration = Duration::from_secs(10 * 60);

/// How soon a plugin that could not be loaded is tried again, and a cluster that could not be read.
const RETRY_DELAY: Duration = Duration::from_secs(10);

/// A learner that is ready at the start gets the processor first.
const FIRST_DELAY: Duration = Duration::from_secs(2);

/// Also rehearses whenever the policy changes. `unusable` takes why no repair would start.
pub(super) async fn follow<H: WatchHost>(
    host: &H,
    observer: &Observer<'_>,
    mut policies: Receiver<Current<H::Rules>>,
    unusable: &Sender<Option<Problem>>,
) -> Infallible {
    let interval = if host.get_name().is_some() { INTERVAL_IN_LIST } else { INTERVAL };
    let mut told = Vec::new();
    sleep(FIRST_DELAY).await;
    loop {
        let current = policies.borrow_and_update().clone();
        let (mut answers, mut pause) = (Vec::new(), RETRY_DELAY);
        if let Some(rehearsal) = Box::pin(rehearse(host, observer, current)).await {
            for obstacle in rehearsal.obstacles.iter().filter(|obstacle| !told.contains(*obstacle)) {
                observer.say(obstacle.clone());
            }
            if rehearsal.unusable.is_none() {
                pause = interval;
            }
            unusable.send_replace(rehearsal.unusable);
            (answers, told) = (rehearsal.answers, rehearsal.obstacles);
        }
        observer.report(WatchEvent::Repairs(answers));
        let _ = timeout(pause, policies.changed()).await;
    }
}

/// Returns `None` if the policy's files or the cluster cannot be read. An old answer is no answer then.
async fn rehearse<H: WatchHost>(host: &H, observer: &Observer<'_>, current: Current<H::Rules>) -> Option<RepairOutlook> {
    let Current { policy, keys, error: None } = current else { return None };
    if !policy.has_own_rules && keys.list_names().is_empty() {
        return Some(RepairOutlook::default());
    }
    let sighting = observer.get_sighting();
    let cluster = &*sighting.connection.cluster;
    let view = View::read(cluster, &sighting.voter_endpoints).await.ok()?;
    Some(host.rehearse(&policy.rules, cluster, &view, &keys).await)
}
