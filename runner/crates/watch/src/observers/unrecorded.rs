//! Notices the changes of the members that no run has recorded, adds them to the cluster's history, and raises the alert.

use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use jiff::{SignedDuration, Timestamp};
use runner_core::cluster::history::{ClusterHistory, EntryKind, HistoryEntry, Members, Scope};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{Class, Result};
use runner_core::{Problem, clock};
use tokio::sync::watch::Sender;
use tokio::time::{Instant, sleep};

use super::unrecorded_policies::PolicyFollower;
use super::{Observer, Sighting};
use crate::WatchEvent;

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

/// Follows the members and the stored policies. `alert` gets the newest unrecorded change of the last hour. A change of the members
/// counts only while the cluster has a policy.
pub(super) async fn follow(
    observer: &Observer<'_>,
    get_keys: &(dyn Fn() -> Arc<PolicyKeys> + Sync),
    alert: &Sender<Option<Problem>>,
) -> Infallible {
    let (mut follower, mut told_reason) = (Follower::default(), None);
    let mut policies = PolicyFollower::default();
    loop {
        sleep(POLL_INTERVAL).await;
        let (known, known_of_policies) = (follower.newest.clone(), policies.newest.clone());
        let mut looked = Box::pin(follower.look(observer.get_sighting())).await;
        if looked.is_ok() {
            looked = Box::pin(policies.look(observer.get_sighting(), &get_keys())).await;
        }
        // The controller reports a cluster that does not answer.
        if let Err(error) = looked
            && error.class() == Class::Fatal
            && told_reason.replace(error.reason) != Some(error.reason)
        {
            observer.say(format!("cannot keep the cluster's history: {error}"));
        }
        // Until the history was read, nobody knows that there is no such change.
        if follower.cluster.is_none() {
            continue;
        }

        let mut problem = None;
        let is_recent = |entry: &&HistoryEntry| clock::today().duration_since(entry.time) < ALERT_DURATION;
        if let Some(entry) = policies.newest.as_ref().filter(is_recent) {
            let text = format!("the stored policies have changed: {}", entry.describe());
            if policies.newest != known_of_policies {
                observer.say(text.clone());
            }
            problem = Some(Problem::new(text));
        }
        if let Some(entry) = follower.newest.as_ref().filter(is_recent) {
            if follower.newest != known {
                observer.say(format!("the members have changed: {}", entry.describe()));
            }
            if get_keys().has_policy() {
                problem = Some(Problem::new(format!("a change may have got past the policy: {}", entry.describe())));
            }
        }
        observer.report(WatchEvent::UnrecordedChange(problem.is_some()));
        alert.send_replace(problem);
    }
}

impl Follower {
    async fn look(&mut self, sighting: Sighting) -> Result<()> {
        let Some(endpoint) = sighting.voter_endpoints.first() else { return Ok(()) };
        let (cluster, lock) = (&*sighting.connection.cluster, &sighting.connection.lock);
        let (began, suspected) = (clock::today(), self.suspected.take());
        if let Some((recorded, read_at)) = &self.recorded
            && read_at.elapsed() < IDLE_READ_INTERVAL
            && Members::of(&sighting.list.members) == *recorded
        {
            self.seen_at = self.seen_at.max(Some(sighting.seen_at));
            return Ok(());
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
