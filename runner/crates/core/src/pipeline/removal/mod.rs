//! Removes a member that the operator has chosen. This is a change of its own, not a step of a join.

use std::time::Duration;

use async_trait::async_trait;
use tokio::time::{Instant, sleep};
use tokio_util::sync::CancellationToken;

use super::absent::is_absent;
use super::proof::{Candidate, Gaps, Proof, VoterChange, prove};
use crate::clock::Moment;
use crate::cluster::liveness::{surely_takes_part, takes_part};
use crate::cluster::oracle::{Forecast, MemberChange, Situation};
use crate::cluster::{Class, Cluster, ClusterError, Member, MemberId, MemberView, Reason, View, quorum};
use crate::ports::JoinLock;
use crate::terms::Outcome;
use crate::{Failure, message, runner};

pub(crate) mod refusals;

/// How long to try. etcd itself gives up a proposal after 7 s, unless its election timeout is longer.
const PATIENCE: Duration = Duration::from_secs(30);

/// The pause before the next look at the cluster.
const PAUSE: Duration = Duration::from_millis(200);

/// How often to try to release the lock.
const RELEASES: usize = 2;

/// How long to wait for a leader: several elections with etcd's defaults.
const ELECTION: Duration = Duration::from_secs(10);

/// How long a removal queues for the lock. A join that waits for the learner's place makes way.
const QUEUE_TIMEOUT: Duration = Duration::from_secs(30);

/// How long after the last look at the cluster a member may still be removed because it is down. This process may have
/// been stopped since.
const FRESH: Duration = Duration::from_secs(3);

/// How long the renewal of a decision may take until the cluster has to be observed again.
const MAX_RENEWAL_TIME: Duration = Duration::from_secs(1);

/// The condition on which a member is removed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum While {
    /// None: the operator has chosen it.
    Chosen,
    /// None: this voter has taken its place.
    Replaced { successor: MemberId },
    /// It is a learner, or takes no part in the cluster. If a learner is to take its place, that one follows the leader.
    Down { successor: Option<Candidate> },
    /// Nobody runs it: see [`is_absent`].
    Absent,
}

/// Which member is to be removed, and what may still stop that.
pub(super) struct Removal<'a> {
    /// The member, as it was when it was chosen.
    pub(super) chosen: &'a Member,
    pub(super) condition: While,
    /// Ends the removal until it is requested.
    pub(super) cancel: &'a CancellationToken,
}

/// The decision for a removal, which the wait for the lock may have outdated.
#[async_trait]
pub(super) trait Decision: Send {
    /// Fails if the removal is no longer allowed in this cluster.
    async fn renew(&mut self, view: &View) -> Result<(), Failure>;

    /// Writes to the cluster's history that the member is about to be removed. A second call does nothing. Returns `false` if the
    /// history has changed, so that the decision must be renewed.
    async fn record_removal(&mut self, view: &View, id: MemberId) -> bool;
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
        let failure = match View::read(cluster, endpoints).await {
            Ok(view) if view.get_leader_status().is_some() => return Ok(view),
            Ok(_) => Failure::new(Outcome::Unreachable, "the cluster's leader cannot be reached").hint(message!(
                "{} names it: add a URL that leads to it to --endpoints, or run the command on its node",
                runner!(Status)
            )),
            Err(error) => {
                let failure = Failure::cluster("cannot read the cluster", &error);
                let failure = failure.with_outcome(Outcome::Unreachable);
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
pub fn check_removal(view: &View, id: MemberId) -> Result<Forecast, Failure> {
    let forecast = Forecast::of(&Situation::of(view), &MemberChange::Remove(id));
    let others = || view.voters().filter(|other| other.member.id != id);
    let would_stop = others().filter(|other| other.healthy()).count() < quorum(others().count());
    // etcd may still count a voter that answers, so the refusal is then runner's own.
    let misleads_etcd = others().any(|other| !other.healthy() && other.status.is_ok());
    if would_stop && (forecast.accepted() || misleads_etcd) {
        let unwell = others().filter(|other| !other.healthy());
        return Err(refusals::refuse_stop(unwell.map(|other| (other.member.label(), other.describe_fault()))));
    }
    if !forecast.accepted() {
        return Err(refusals::refuse_as_etcd(&forecast.change, &forecast.why, forecast.fix.clone()));
    }
    let is_sound = |voter: &&MemberView| voter.healthy() && !view.is_corrupt(voter.member.id);
    if view.voters().filter(is_sound).any(|voter| voter.member.id == id)
        && others().filter(is_sound).count() < quorum(others().count())
        && let Some(corrupt) = others().find(|other| view.is_corrupt(other.member.id))
    {
        return Err(refusals::refuse_corrupt_quorum(&corrupt.member.label()));
    }
    Ok(forecast)
}

/// Takes the lock, and removes the member; a leader hands over first. If the member has got a vote or other URLs since it was
/// chosen, or was started, it stays.
///
/// A removal cannot be undone: a removed member's data can never be used again. A failure says if the member may have been
/// removed all the same.
pub(super) async fn locked(
    cluster: &dyn Cluster,
    lock: &dyn JoinLock,
    endpoints: &[String],
    removal: Removal<'_>,
    decision: &mut dyn Decision,
) -> Result<(), Failure> {
    let Removal { chosen, cancel, .. } = removal;
    let view = observe_led(cluster, endpoints).await?;
    let mut leader = leader(&view)?;
    let began = Instant::now();
    let ahead = loop {
        let answer = lock.try_acquire(&leader).await;
        let may_retry = began.elapsed() < QUEUE_TIMEOUT && !cancel.is_cancelled();
        match answer {
            Ok(Some(_)) if may_retry => sleep(PAUSE).await,
            // In an idle cluster, a leader whose disk hangs loses its place with this very write.
            Err(error) if may_retry && error.class() != Class::Fatal => {
                sleep(PAUSE).await;
                leader = observe_led(cluster, &view.endpoints()).await.and_then(|now| self::leader(&now)).unwrap_or(leader);
            }
            ahead => break ahead,
        }
    };
    let others = other_endpoints(&view, chosen.id);
    let mut requested = false;
    let ended = match ahead {
        Ok(None) => under_lock(cluster, Some(lock), &view, removal, decision, &mut requested).await,
        // An alarm forbids writing the lock, and the removal may be its cure. No join gets past an alarm.
        Err(error) if matches!(error.reason, Reason::NoSpace | Reason::Corrupt) => {
            under_lock(cluster, None, &view, removal, decision, &mut requested).await
        }
        Ok(Some(_)) if cancel.is_cancelled() => Err(Failure::interrupted()),
        Ok(Some(queue)) => Err(refusals::refuse_held_lock(&queue.node, &queue.run)),
        Err(error) => Err(Failure::cluster("cannot take the join lock", &error)),
    };
    // If this fails, the lease expires by itself soon after the command has ended.
    let mut answers = true;
    for _ in 0..RELEASES {
        let leads = observe_led(cluster, &others).await.and_then(|view| self::leader(&view));
        answers = leads.is_ok();
        if lock.release(&leads.unwrap_or_else(|_| leader.clone())).await.is_ok() {
            answers = true;
            break;
        }
        sleep(PAUSE).await;
    }

    // A voter that the cluster needs may have failed after the proof.
    if requested && !answers && chosen.voter() {
        let text = format!("the removal of {} was requested, and the cluster has stopped answering", chosen.label());
        return Err(Failure::new(Outcome::Stuck, text)
            .hint(message!("make sure that the other voters run and reach each other, then look at {}", runner!(Status))));
    }
    ended.map_err(|mut failure| {
        if requested {
            failure.message.push(&message!(
                "; its removal was requested, and may take effect all the same: look at {}",
                runner!(Status)
            ));
        }
        failure
    })
}

/// Whether a voter that is down makes way for a learner in a cluster of this many voters. It does if no more are wanted.
/// It does with an odd number, too: the learner as one more would raise the quorum by one.
pub fn makes_way(voters: usize, wanted: usize) -> bool {
    voters == wanted || (voters < wanted && voters % 2 == 1)
}

/// Sets `requested` once etcd has accepted the removal, or has not answered. Until then it can be cancelled.
/// `before` is the cluster for which the removal was decided. `lock` is `None` if an alarm forbids it.
pub(super) async fn under_lock(
    cluster: &dyn Cluster,
    lock: Option<&dyn JoinLock>,
    before: &View,
    removal: Removal<'_>,
    decision: &mut dyn Decision,
    requested: &mut bool,
) -> Result<(), Failure> {
    let Removal { chosen, condition, cancel } = removal;
    let (label, began, mut answered) = (chosen.label(), Instant::now(), false);
    let endpoints = other_endpoints(before, chosen.id);
    let (joins, successor) = match &condition {
        While::Down { successor } => (successor.as_ref(), None),
        While::Replaced { successor } => (None, Some(*successor)),
        While::Chosen | While::Absent => (None, None),
    };
    let change = VoterChange { leaves: Some(chosen.id), joins, successor };
    loop {
        let mut view = observe_led(cluster, &endpoints).await?;
        if !*requested && view.get(chosen.id).is_some() {
            let observed_at = Instant::now();
            decision.renew(&view).await?;
            if observed_at.elapsed() > MAX_RENEWAL_TIME {
                view = observe_led(cluster, &endpoints).await?;
            }
        }
        let Some(now) = view.get(chosen.id) else {
            let gone = Failure::new(Outcome::Overtaken, format!("{label} was removed by somebody else"));
            return if *requested { Ok(()) } else { Err(gone) };
        };
        let of = |member: &Member| (member.learner, member.started(), member.peer_urls.clone());
        if of(&now.member) != of(chosen) {
            return Err(refusals::refuse_changed_member(&label));
        }
        if let Some(gone) = before.voters().find(|voter| chosen.voter() && view.get(voter.member.id).is_none()) {
            return Err(refusals::refuse_changed_voters(&label, &gone.member.label()));
        }
        let leader = leader(&view)?;
        match &condition {
            While::Down { successor: None } if now.member.voter() && takes_part(cluster, &view, now).await => {
                return Err(refusals::refuse_answering(&label));
            }
            While::Down { successor: Some(_) } if surely_takes_part(cluster, &view, now).await? => {
                return Err(refusals::refuse_replaced_answering(&label));
            }
            While::Absent if !matches!(is_absent(cluster, &leader, &view.list(), &now.member).await, Ok(true)) => {
                return Err(refusals::refuse_started(&label));
            }
            While::Chosen | While::Replaced { .. } | While::Down { .. } | While::Absent => {}
        }
        let looked = Moment::present();
        check_removal(&view, chosen.id)?;
        let held = match lock {
            Some(lock) => lock.held(&leader).await,
            None => Ok(true),
        };
        let is_interrupted = || cancel.is_cancelled() && !*requested;
        if held == Ok(true) && !is_interrupted() {
            let held_at = Instant::now();
            if !decision.record_removal(&view, chosen.id).await || held_at.elapsed() > MAX_RENEWAL_TIME {
                continue;
            }
        }
        let proof = match held {
            _ if is_interrupted() => return Err(Failure::interrupted()),
            Ok(false) => return Err(refusals::refuse_lost_lock()),
            Ok(true) if chosen.voter() => prove(cluster, &view, change).await,
            Ok(true) => Ok(Proof::Given { leader, gaps: Gaps::default() }),
            Err(error) => Err(error),
        };
        let problem = match proof {
            _ if is_interrupted() => return Err(Failure::interrupted()),
            Ok(Proof::Given { .. })
                if matches!(condition, While::Down { .. } | While::Absent) && looked.elapsed() > FRESH =>
            {
                "the last look at it was too long ago".to_owned()
            }
            Ok(Proof::Given { leader, .. }) => {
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
            Ok(Proof::Missing { reason } | Proof::OneWay { reason }) => reason,
            Ok(Proof::Refused { reason }) => return Err(refusals::refuse_unproved(&reason)),
            Ok(Proof::Diverged(refusal)) => return Err(refusal),
            Err(error) => error.to_string(),
        };
        if began.elapsed() >= PATIENCE {
            return Err(Failure::new(Outcome::TimedOut, format!("{label} could not be removed: {problem}")));
        }
        sleep(PAUSE).await;
    }
}

/// Returns the endpoints without that of the member that leaves: it may be down, and it does not
/// learn of its own removal.
fn other_endpoints(view: &View, leaving: MemberId) -> Vec<String> {
    let others = view.members.iter().filter(|other| other.member.id != leaving);
    others.filter_map(|other| other.endpoint.clone()).collect()
}

fn leader(view: &View) -> Result<String, Failure> {
    let endpoint = view.leader_view().and_then(|MemberView { endpoint, .. }| endpoint.clone());
    endpoint.ok_or_else(|| Failure::new(Outcome::Unreachable, "the cluster's leader cannot be reached"))
}
