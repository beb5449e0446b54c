//! Notices the changes of the members that no run has recorded, and adds them to the cluster's history.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use tokio::time::{Instant, sleep};

use crate::clock;
use crate::cluster::{Class, Cluster, Result};
use crate::history::{ClusterHistory, EntryKind, HistoryEntry, Members, Scope};
use crate::pipeline::JoinLock;

const POLL_INTERVAL: Duration = Duration::from_secs(5);

/// How often the history is read while the members stay the same.
const IDLE_READ_INTERVAL: Duration = Duration::from_secs(60);

/// How long an unrecorded change is reported.
const ALERT_DURATION: SignedDuration = SignedDuration::from_hours(1);

#[derive(Default)]
struct Follower {
    /// The cluster that answered first. An address may lead to another cluster later.
    cluster: Option<u64>,
    /// The members with which the history was complete, and when that was read.
    recorded: Option<(Members, Instant)>,
    /// When those members were last seen.
    seen_at: Option<Timestamp>,
    /// What the last look would have written about.
    suspected: Option<(Members, Scope)>,
    /// The newest unrecorded change, whoever has noticed it.
    newest: Option<HistoryEntry>,
}

/// Follows the members until it is dropped. `connect` returns today's client, lock and endpoints. After each look, `report` gets
/// the newest unrecorded change of the last hour. `take_sighting` returns the members that the watcher has read since the last
/// call, with that time.
pub async fn follow_history(
    connect: impl Fn() -> (Arc<dyn Cluster>, Arc<dyn JoinLock>, Vec<String>),
    take_sighting: impl Fn() -> Option<(Members, Timestamp)>,
    report: impl Fn(Option<&HistoryEntry>),
    say: impl Fn(&str),
) -> Infallible {
    let (mut follower, mut failures, mut told_reason) = (Follower::default(), 0, None);
    loop {
        sleep(POLL_INTERVAL).await;
        let (cluster, lock, endpoints) = connect();
        let Some(endpoint) = endpoints.get(failures % endpoints.len().max(1)) else { continue };
        let known = follower.newest.clone();
        if let Err(error) = Box::pin(follower.look(&*cluster, &*lock, endpoint, take_sighting())).await {
            failures += 1;
            // The watcher's loop reports a cluster that does not answer.
            if error.class() == Class::Fatal && told_reason.replace(error.reason) != Some(error.reason) {
                say(&format!("cannot keep the cluster's history: {error}"));
            }
        }

        let recent = follower.newest.as_ref().filter(|entry| clock::today().duration_since(entry.time) < ALERT_DURATION);
        if let Some(entry) = recent.filter(|_| follower.newest != known) {
            say(&format!("the members have changed: {}", entry.describe()));
        }
        // Until the history was read, nobody knows that there is no such change.
        if follower.cluster.is_some() {
            report(recent);
        }
    }
}

impl Follower {
    async fn look(
        &mut self,
        cluster: &dyn Cluster,
        lock: &dyn JoinLock,
        endpoint: &str,
        sighting: Option<(Members, Timestamp)>,
    ) -> Result<()> {
        let (began, suspected) = (clock::today(), self.suspected.take());
        if let Some((recorded, _)) = self.recorded.as_ref().filter(|(_, at)| at.elapsed() < IDLE_READ_INTERVAL) {
            let (members, seen_at) = match sighting {
                Some(sighting) => sighting,
                None => (Members::of(&cluster.member_list(endpoint).await?.members), began),
            };
            if members == *recorded {
                self.seen_at = Some(seen_at);
                return Ok(());
            }
        }

        let before = ClusterHistory::read_recent(cluster, endpoint).await?;
        let list = cluster.member_list(endpoint).await?;
        if *self.cluster.get_or_insert(list.cluster_id) != list.cluster_id {
            return Ok(());
        }
        self.take_newest(&before);
        let notice = |scope| {
            let mut after = before.clone();
            after.notice(&list, scope, self.seen_at);
            self.recorded.iter().for_each(|(seen, _)| after.notice_first(seen, &list, scope, self.seen_at));
            after
        };
        let members = Members::of(&list.members);
        if notice(Scope::Members) == before {
            (self.recorded, self.seen_at) = (Some((members, Instant::now())), Some(began));
            return Ok(());
        }

        // A run completes its entry after it has released the lock, so only the second look writes.
        let scope = if lock.waited_for(endpoint).await? { Scope::Voters } else { Scope::Members };
        let after = notice(scope);
        self.suspected = Some((members, scope));
        let Some(write) = before.plan_write(&after).filter(|_| self.suspected == suspected) else { return Ok(()) };
        let written = cluster.write_history(endpoint, &write).await;
        // A change is reported even if the history cannot take it.
        if written != Ok(None) {
            self.take_newest(&after);
        }
        written.map(drop)
    }

    fn take_newest(&mut self, history: &ClusterHistory) {
        let found = history.entries.values().rfind(|entry| entry.operation == EntryKind::Unrecorded);
        let is_news = |found: &&HistoryEntry| {
            self.newest
                .as_ref()
                .is_none_or(|known| found.since >= known.since && found.list_changes() != known.list_changes())
        };
        self.newest = found.filter(is_news).cloned().or(self.newest.take());
    }
}
