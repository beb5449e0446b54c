//! Removes a member that the operator has chosen. This is a change of its own, not a step of a join.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::absent::is_absent;
use super::proof::{Proof, prove};
use super::{Failure, JoinLock};
use crate::clock::Moment;
use crate::cluster::oracle::{Change, Forecast, Situation};
use crate::cluster::{
    Class, Cluster, ClusterError, Member, MemberId, MemberView, Reason, Result as ClusterResult, View, quorum,
};
use crate::terms::Outcome;

/// How long to try. etcd itself gives up a proposal after 7 s, unless its election timeout is longer.
const PATIENCE: Duration = Duration::from_secs(30);

/// The pause before the next look at the cluster.
const PAUSE: Duration = Duration::from_millis(200);

/// How often to try to release the lock.
const RELEASES: usize = 2;

/// How long to wait for a leader: several elections with etcd's defaults.
const ELECTION: Duration = Duration::from_secs(10);

/// How long a removal that nobody waits for queues behind joins. A join that waits for the learner's place makes way.
const QUEUES: Duration = Duration::from_secs(30);

/// How long after the last look at the cluster a member may still be removed because it is down. This process may have
/// been stopped since.
const FRESH: Duration = Duration::from_secs(3);

/// The condition on which a member is removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum While {
    /// None: the operator has chosen it.
    Chosen,
    /// It is a learner, or takes no part in the cluster. If a learner is to take its place, that one follows the leader.
    Down { successor: Option<Successor> },
    /// Nobody runs it: see [`is_absent`].
    Absent,
}

/// A learner that takes a voter's place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Successor {
    pub(super) id: MemberId,
    /// Where it answers clients.
    pub(super) url: String,
}

/// Observes the cluster, and waits for a new leader if the last one was lost a moment ago: until then the others still name
/// it, and refuse changes.
///
/// # Errors
///
/// Fails if the cluster or its leader cannot be reached.
pub async fn observe_led(cluster: &dyn Cluster, endpoints: &[String]) -> Result<View, Failure> {
    let began = Instant::now();
    loop {
        let failure = match View::observe(cluster, endpoints).await {
            Ok(view) if view.leader_view().is_some_and(|leader| leader.status.is_ok()) => return Ok(view),
            Ok(_) => Failure::new(Outcome::Unreachable, "the cluster's leader cannot be reached"),
            Err(error) => {
                let failure = Failure::cluster("cannot read the cluster", &error);
                let failure = Failure { outcome: Outcome::Unreachable, ..failure };
                if error.class() == Class::Fatal {
                    return Err(failure);
                }
                failure
            }
        };
        if began.elapsed() >= ELECTION {
            return Err(failure);
        }
        sleep(PAUSE).await;
    }
}

/// Forecasts the removal of a member.
///
/// # Errors
///
/// Fails if etcd would refuse it, or if the rest of the cluster would have no quorum.
pub fn removable(view: &View, id: MemberId) -> Result<Forecast, Failure> {
    let forecast = Forecast::of(&Situation::of(view), &Change::Remove(id));
    let refused = |text: String| Failure::new(Outcome::CheckRefused, text);
    if !forecast.accepted() {
        let mut failure = refused(format!("etcd would refuse to {}: {}", forecast.change, forecast.why));
        failure.hints.extend(forecast.fix);
        return Err(failure);
    }
    // A voter that answers but knows of no leader may be cut off from the others.
    let others = || view.voters().filter(|other| other.member.id != id);
    if others().filter(|other| other.healthy()).count() < quorum(others().count()) {
        let text = "the cluster would stop: the other voters that are running are no quorum without this member";
        return Err(
            refused(text.to_owned()).hint("bring the other voters back first; or remove one that is permanently lost")
        );
    }
    Ok(forecast)
}

/// Removes a member from the member list, under the join lock, and touches nothing else. `chosen` is the member as the
/// operator saw it: if it has got a vote or other URLs since, or was started, it stays.
///
/// A removal cannot be undone: a removed member's data can never be used again. `cancel` ends it until it is requested.
///
/// # Errors
///
/// Fails if a node is joining, for the reasons of [`removable`], or if the cluster does not answer. The message says if
/// the member may have been removed all the same.
pub async fn remove(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    locked(cluster, lock, endpoints, chosen, While::Chosen, Duration::ZERO, cancel).await
}

/// Like [`remove`], for a member that nobody runs: see [`Absent`](super::Absent). Lets joins in progress go first for a
/// moment, and removes it only if still nobody runs it then.
///
/// # Errors
///
/// As for [`remove`], and if the member was started.
pub async fn remove_absent(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    locked(cluster, lock, endpoints, chosen, While::Absent, QUEUES, cancel).await
}

/// Like [`remove`], for a member that was down when it was chosen. A voter stays if it runs again.
pub(super) async fn remove_down(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    locked(cluster, lock, endpoints, chosen, While::Down { successor: None }, Duration::ZERO, cancel).await
}

/// Takes the lock, for which it queues for `patience`, and removes the member.
async fn locked(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    condition: While,
    patience: Duration,
    cancel: &CancellationToken,
) -> Result<(), Failure> {
    let view = observe_led(cluster, endpoints).await?;
    let (leader, began) = (leader(&view)?, Instant::now());
    let ahead = loop {
        match lock.try_acquire(&leader).await {
            Ok(Some(_)) if began.elapsed() < patience && !cancel.is_cancelled() => sleep(PAUSE).await,
            ahead => break ahead.map_err(|error| Failure::cluster("cannot take the join lock", &error)),
        }
    };
    // The member itself may be the only endpoint that was given, or the leader.
    let others = view.members.iter().filter(|other| other.member.id != chosen.id);
    let others: Vec<String> = others.filter_map(|other| other.endpoint.clone()).collect();
    let mut requested = false;
    let ended = match ahead {
        Ok(None) => under_lock(cluster, lock, &others, chosen, condition, cancel, &mut requested).await,
        Ok(Some(queue)) => {
            Err(Failure::new(Outcome::CheckRefused, format!("{} holds the join lock (run {})", queue.node, queue.run))
                .hint("wait until that run has ended, or end it with Ctrl-C"))
        }
        Err(failure) => Err(failure),
    };
    let ended = ended.map_err(|mut failure| {
        if requested {
            failure
                .message
                .push_str("; its removal was requested, and may take effect all the same: look at `runner status`");
        }
        failure
    });
    // If this fails, the lease expires by itself soon after the command has ended.
    for _ in 0..RELEASES {
        let leads = observe_led(cluster, &others).await.and_then(|view| self::leader(&view));
        if lock.release(&leads.unwrap_or_else(|_| leader.clone())).await.is_ok() {
            break;
        }
        sleep(PAUSE).await;
    }
    ended
}

/// Whether a member takes part in the cluster, even if it does not answer this node: behind a firewall, with an expired
/// certificate, or while it is defragmented. The leader knows, and the other members may; if none of them tells, the
/// member's peer port is tried.
pub async fn takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> bool {
    match connected(cluster, view, seen).await {
        Ok(Some(connected)) => connected,
        Ok(None) | Err(_) => answers_peers(cluster, &seen.member).await,
    }
}

/// Like [`takes_part`], for a voter whose place a learner is to take. Nobody looks at it again before it leaves.
///
/// # Errors
///
/// Fails if the other members do not tell: it may run out of this node's sight then.
pub async fn surely_takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> Result<bool, Failure> {
    match connected(cluster, view, seen).await {
        Ok(Some(connected)) => Ok(connected),
        Ok(None) => Ok(answers_peers(cluster, &seen.member).await),
        Err(error) => {
            let label = seen.member.label();
            let text = format!("{label} does not answer, and the other members do not tell whether it runs: {error}");
            Err(Failure::new(Outcome::CheckRefused, text)
                .hint(format!("look at its machine; if that is lost, `runner remove {label}` removes the member")))
        }
    }
}

/// Whether another member is connected to this one, or `None` if it never was.
///
/// # Errors
///
/// Fails with the leader's error if no other member tells.
async fn connected(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> ClusterResult<Option<bool>> {
    if seen.healthy() {
        return Ok(Some(true));
    }
    let id = seen.member.id;
    let leader = view.membership_endpoint()?;
    let told = cluster.connected(leader, id).await;
    if let Ok(Some(_)) = told {
        return told;
    }
    let others = view.members.iter().filter(|other| other.member.id != id);
    let others = others.filter_map(|other| other.endpoint.as_deref()).filter(|endpoint| *endpoint != leader);
    let others = join_all(others.map(|other| cluster.connected(other, id))).await;
    if others.contains(&Ok(Some(true))) {
        return Ok(Some(true));
    }
    if others.iter().any(Result::is_ok) { Ok(None) } else { told }
}

async fn answers_peers(cluster: &dyn Cluster, member: &Member) -> bool {
    let absent = |error: &ClusterError| matches!(error.reason, Reason::Unreachable | Reason::DeadlineExceeded);
    let asked = member.peer_urls.iter().map(|url| cluster.peer_members(url));
    join_all(asked).await.iter().any(|answer| answer.as_ref().map_or_else(|error| !absent(error), |_| true))
}

/// Whether a voter that is down makes way for a learner in a cluster of this many voters. It does if no more are wanted.
/// It does with an odd number, too: the learner as one more would raise the quorum by one.
pub(super) fn makes_way(voters: usize, wanted: usize) -> bool {
    voters == wanted || (voters < wanted && voters % 2 == 1)
}

/// Sets `requested` once etcd has accepted the removal, or has not answered. Until then it can be cancelled.
pub(super) async fn under_lock(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    chosen: &Member,
    condition: While,
    cancel: &CancellationToken,
    requested: &mut bool,
) -> Result<(), Failure> {
    let (label, began, mut answered) = (chosen.label(), Instant::now(), false);
    let refused = |text: String| Failure::new(Outcome::CheckRefused, text);
    loop {
        let view = observe_led(cluster, endpoints).await?;
        let Some(now) = view.get(chosen.id) else {
            let gone = Failure::new(Outcome::Overtaken, format!("{label} was removed by somebody else"));
            return if *requested { Ok(()) } else { Err(gone) };
        };
        let of = |member: &Member| (member.learner, member.started(), member.peer_urls.clone());
        if of(&now.member) != of(chosen) {
            let text =
                format!("{label} has changed since it was chosen: it has got a vote or other peer URLs, or was started");
            return Err(refused(text).hint("look at `runner status` and choose again"));
        }
        let leader = leader(&view)?;
        match &condition {
            While::Down { successor: None } if now.member.voter() && takes_part(cluster, &view, now).await => {
                return Err(refused(format!("{label} answers again")).hint("keep it; or run the command again"));
            }
            While::Down { successor: Some(_) } if surely_takes_part(cluster, &view, now).await? => {
                return Err(refused(format!("{label} answers again, and stays")));
            }
            While::Absent if !matches!(is_absent(cluster, &leader, &view.list(), &now.member).await, Ok(true)) => {
                return Err(refused(format!("somebody may have started {label} meanwhile")));
            }
            While::Chosen | While::Down { .. } | While::Absent => {}
        }
        let looked = Moment::present();
        removable(&view, chosen.id)?;
        let held = lock.held(&leader).await;
        let waits = match held {
            Ok(true) => stays(cluster, &leader, &condition, looked).await,
            _ => None,
        };
        let problem = match (held, waits) {
            (Ok(true), Some(reason)) => reason,
            (Ok(true), None) if cancel.is_cancelled() && !*requested => return Err(Failure::interrupted()),
            (Ok(true), None) => {
                let answer = cluster.remove(&leader, chosen.id).await;
                *requested |= answer.as_ref().map_or_else(ClusterError::ambiguous, |()| true);
                match answer {
                    // The next look mostly shows that it is gone.
                    Ok(()) if !std::mem::replace(&mut answered, true) => continue,
                    Ok(()) => "it is still in the member list".to_owned(),
                    Err(error) if error.class() == Class::Fatal && error.reason != Reason::MemberNotFound => {
                        return Err(Failure::cluster("cannot remove the member", &error));
                    }
                    Err(error) => error.to_string(),
                }
            }
            (Ok(false), _) => return Err(refused("the join lock was lost".to_owned()).hint("run the command again")),
            (Err(error), _) => error.to_string(),
        };
        if began.elapsed() >= PATIENCE {
            return Err(Failure::new(Outcome::TimedOut, format!("{label} could not be removed: {problem}")));
        }
        sleep(PAUSE).await;
    }
}

/// Returns why the member stays for now, or `None` if it may leave. Nothing that can wait comes after this. `looked` is
/// when the member was looked at.
async fn stays(cluster: &dyn Cluster, leader: &str, condition: &While, looked: Moment) -> Option<String> {
    if let While::Down { successor: Some(new) } = condition {
        match prove(cluster, leader, new.id, &new.url).await {
            Ok(Proof::Given) => {}
            Ok(Proof::Missing { reason }) => return Some(reason),
            Err(error) => return Some(error.to_string()),
        }
    }
    (*condition != While::Chosen && looked.elapsed() > FRESH).then(|| "the last look at it was too long ago".to_owned())
}

fn leader(view: &View) -> Result<String, Failure> {
    let endpoint = view.leader_view().and_then(|MemberView { endpoint, .. }| endpoint.clone());
    endpoint.ok_or_else(|| Failure::new(Outcome::Unreachable, "the cluster's leader cannot be reached"))
}
