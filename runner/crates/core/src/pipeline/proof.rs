//! The proof that comes right before every change of the voters: the cluster works as it will be
//! afterwards. A quorum of the future voters applies a fresh entry under the future leader.

use std::time::Duration;

use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use super::learner_link;
use crate::cluster::same_data::describe_other_members;
use crate::cluster::{
    Class, Cluster, ClusterError, Member, MemberId, MemberList, MemberView, Result, VOTER_APPLY_TIMEOUT, View, quorum,
};
use crate::code::Code;
use crate::diagnosis::Fact;
use crate::{Failure, message, runner};

/// How long the learner may take to apply the entry: ten heartbeats with etcd's defaults. A learner
/// that needs longer would delay every write once its vote is needed.
const LEARNER_APPLY_TIMEOUT: Duration = Duration::from_secs(1);

/// The first pause between two questions to a member: about a round trip within a data centre.
const MIN_POLL_INTERVAL: Duration = Duration::from_millis(2);

/// How long an attempt to connect to a peer may take beyond the election timeout: 1 s
/// (`PeerDialTimeout`, server/config/config.go), and a margin for the pause between two attempts.
const DIAL_TIME: Duration = Duration::from_millis(1500);

/// The time between the two entries under a new leader. Its links to the other voters were idle, and
/// TCP delivers without acknowledgements until its retransmission timeout, at least 200 ms.
const HANDOVER_SETTLE_TIME: Duration = Duration::from_secs(1);

/// A change of the voters. If one leaves and one joins, the proof is for both in this order.
#[derive(Clone, Copy)]
pub(super) struct VoterChange<'a> {
    pub(super) leaves: Option<MemberId>,
    pub(super) joins: Option<&'a Candidate>,
    /// The voter that has come in the place of the member that leaves.
    pub(super) successor: Option<MemberId>,
}

/// A learner that is to get a vote.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Candidate {
    id: MemberId,
    client_url: String,
    /// When every voter that cannot connect to it has noticed that.
    dial_deadline: Instant,
}

impl Candidate {
    /// Describes a learner that has been running for at least `age`.
    pub(super) fn new(id: MemberId, client_url: String, age: Duration, election_timeout: Duration) -> Self {
        Self { id, client_url, dial_deadline: Instant::now() + (DIAL_TIME + election_timeout).saturating_sub(age) }
    }
}

/// Whether the change may be made.
pub(super) enum Proof {
    /// It may be sent to this endpoint now. Nothing that can wait must come between.
    Given { leader: String, gaps: Gaps },
    /// Not now, for this reason.
    Missing { reason: String },
    /// The learner has the entry, but its links to the voters work only one way.
    OneWay { reason: String },
    /// No voter can take over from the leader. More tries would only disturb the clients.
    Refused { reason: String },
    /// The learner has the entry, but not the leader's keys or members.
    Diverged(Failure),
}

/// What a proof could not look at.
#[derive(Default)]
pub(super) struct Gaps {
    /// These voters serve no metrics, so that their links to the learner were checked only as far as this machine sees them.
    pub(super) voters_without_metrics: Vec<String>,
    /// Why the learner's member list could not be read.
    pub(super) member_list_error: Option<ClusterError>,
}

/// How the learner's member list compares with the leader's.
enum LearnerList {
    Same,
    Differs(String),
    Unread(ClusterError),
}

/// What has become of a fresh entry.
enum Entry<'a> {
    /// These voters of the future cluster have applied the entry, and so has its learner.
    AppliedBy(Vec<Voter<'a>>),
    /// Says what the proof lacks.
    Unproved(Proof),
}

/// A voter of the future cluster that is healthy now.
#[derive(Clone, Copy)]
struct Voter<'a> {
    member: &'a Member,
    endpoint: &'a str,
}

impl<'a> Voter<'a> {
    fn of(seen: &'a MemberView) -> Option<Self> {
        Some(Self { member: &seen.member, endpoint: seen.endpoint.as_deref()? })
    }
}

/// The cluster after the change.
struct FutureCluster<'a> {
    cluster: &'a dyn Cluster,
    view: &'a View,
    voters: Vec<Voter<'a>>,
    /// How many of these must apply the entry.
    needed: usize,
    candidate: Option<&'a Candidate>,
}

/// Proves that the cluster works after this change. A leader that is to leave hands over first, and
/// gets the leadership back if there is no proof.
pub(super) async fn prove(cluster: &dyn Cluster, view: &View, change: VoterChange<'_>) -> Result<Proof> {
    let Some(leader) = view.leader_view().and_then(Voter::of) else {
        return Ok(Proof::Missing { reason: "the cluster has no leader".to_owned() });
    };
    let staying: Vec<_> = view.voters().filter(|seen| Some(seen.member.id) != change.leaves).collect();
    // A new voter is the most likely one to fail, so the others must be a quorum without it. Only
    // a single voter cannot be.
    let needed = quorum(staying.len() + usize::from(change.joins.is_some())).min(staying.len());
    let voters = staying.into_iter().filter(|seen| seen.healthy()).filter_map(Voter::of).collect();
    let future = FutureCluster { cluster, view, voters, needed, candidate: change.joins };

    // This read may wait for a closed port, so it comes first.
    let mut learner_list = future.compare_members(leader).await?;
    let (unreachable, voters_without_metrics) = future.check_links_to_candidate().await.unwrap_or_default();
    // A learner that is cut off has both faults, and this one says more.
    let mut followers = match future.apply_entry(leader).await? {
        Entry::AppliedBy(followers) => followers,
        Entry::Unproved(proof) => return Ok(proof),
    };
    // Only a learner that has applied the entry must know of every change of the members.
    if matches!(learner_list, LearnerList::Differs(_)) {
        learner_list = future.compare_members(leader).await?;
    }
    let member_list_error = match learner_list {
        LearnerList::Same => None,
        LearnerList::Unread(error) => Some(error),
        LearnerList::Differs(difference) => {
            let text = format!("the learner's member list is not the leader's: it {difference}");
            let hint = "if etcd 3.5 runs on a voter, upgrade it to 3.5.26 or later, which repairs the list in its database";
            return Ok(Proof::Diverged(Failure::refusal(Code::LearnerMembersDiffer, text).hint(hint)));
        }
    };
    let gaps = Gaps { voters_without_metrics, member_list_error };
    match unreachable {
        Some(reason) => Ok(Proof::OneWay { reason }),
        None if change.leaves == Some(leader.member.id) => {
            // Any other voter may be the next to be replaced, and each handover can cost a client's write.
            followers.sort_by_key(|voter| Some(voter.member.id) != change.successor);
            // A voter that only the old leader reaches would stop serving its clients.
            FutureCluster { needed: followers.len(), voters: followers, ..future }.hand_over(leader).await
        }
        None => Ok(Proof::Given { leader: leader.endpoint.to_owned(), gaps }),
    }
}

impl<'a> FutureCluster<'a> {
    /// Writes an entry at this leader. Returns the voters that follow it, or what the proof lacks.
    /// Waits for more of them than needed only if this leader is to leave.
    async fn apply_entry(&self, leader: Voter<'_>) -> Result<Entry<'a>> {
        let missing = |reason| Ok(Entry::Unproved(Proof::Missing { reason }));
        let received_before = match self.candidate {
            Some(learner) => self.cluster.received_bytes(leader.endpoint, learner.id).await,
            None => None,
        };
        let revision = match self.candidate {
            Some(_) => self.cluster.read_linearizable_revision(leader.endpoint).await?,
            None => None,
        };
        self.cluster.propose(leader.endpoint).await?;
        let written = self.cluster.status(leader.endpoint).await?;
        if written.leader != Some(leader.member.id) {
            return missing("the leader has changed".to_owned());
        }
        // The committed index covers the entry. The applied one may not yet: etcd answers a proposal
        // right before it counts the entry as applied (`apply` in server/etcdserver/server.go).
        let entry = written.raft_index;

        let mut waits = FuturesUnordered::new();
        for &voter in &self.voters {
            waits.push(async move { (voter, voter.member.id == leader.member.id || self.follows(voter, entry).await) });
        }
        let leader_stays = self.voters.iter().any(|voter| voter.member.id == leader.member.id);
        let mut followers = Vec::new();
        let mut late = String::new();
        while !(leader_stays && followers.len() >= self.needed) {
            match waits.next().await {
                Some((voter, true)) => followers.push(voter),
                Some((voter, false)) => late.push_str(&format!("; {} does not", voter.member.label())),
                None => break,
            }
        }
        drop(waits);
        if followers.len() < self.needed {
            return missing(format!(
                "with {} as leader, {} of the voters that stay must apply and acknowledge new entries, and only {} did{late}",
                leader.member.label(),
                self.needed,
                followers.len()
            ));
        }

        // The learner comes last, because etcd would also promote one that has just died.
        let Some(learner) = self.candidate else { return Ok(Entry::AppliedBy(followers)) };
        // It serves no linearizable read, so the leader's metrics must show its acknowledgement.
        let has_grown = || async { self.cluster.received_bytes(leader.endpoint, learner.id).await > received_before };
        let began = Instant::now();
        let is_heard = received_before.is_none() || poll(VOTER_APPLY_TIMEOUT, has_grown).await;
        // A late acknowledgement counts against its time. Without one, the wait only finds the cause.
        let spent = if is_heard { began.elapsed() } else { Duration::ZERO };
        if !poll(LEARNER_APPLY_TIMEOUT.saturating_sub(spent), || self.has_applied(learner.id, &learner.client_url, entry))
            .await
        {
            let seconds = LEARNER_APPLY_TIMEOUT.as_secs();
            return missing(format!(
                "the learner does not apply new entries: it has not applied entry {entry} within {seconds} s"
            ));
        }
        if let Some(wanted) = revision {
            match self.cluster.read_revision(&learner.client_url).await {
                Some(reached) if reached >= wanted => {}
                Some(reached) => return Ok(Entry::Unproved(Proof::Diverged(refuse_lower_revision(reached, wanted)))),
                None => return missing("the learner does not tell its revision".to_owned()),
            }
        }
        let unheard = "the leader receives nothing from the learner: open the learner's peer port for the voters";
        Ok(if is_heard {
            Entry::AppliedBy(followers)
        } else {
            Entry::Unproved(Proof::OneWay { reason: unheard.to_owned() })
        })
    }

    /// Says how the learner's member list differs from the leader's. A learner tells its list only at its peer port.
    async fn compare_members(&self, leader: Voter<'_>) -> Result<LearnerList> {
        let learner = self.candidate.and_then(|candidate| self.view.get(candidate.id));
        let Some(peer_url) = learner.and_then(|seen| seen.member.peer_urls.first()) else { return Ok(LearnerList::Same) };
        match self.cluster.peer_members(peer_url).await {
            Ok(list) if describe_damage(&self.view.list(), &list).is_none() => Ok(LearnerList::Same),
            // The view may be older than the learner's list.
            Ok(list) => {
                let leaders_list = self.cluster.member_list(leader.endpoint).await?;
                Ok(describe_damage(&leaders_list, &list).map_or(LearnerList::Same, LearnerList::Differs))
            }
            Err(error) => Ok(LearnerList::Unread(error)),
        }
    }

    /// Whether this voter applies the entry, and the leader hears it. Others may have committed the
    /// entry, so only the read, for which the voter asks the leader, shows the way back.
    async fn follows(&self, voter: Voter<'_>, entry: u64) -> bool {
        let is_following = || async {
            self.cluster.linearizable_read(voter.endpoint).await.is_ok()
                && self.has_applied(voter.member.id, voter.endpoint, entry).await
        };
        poll(VOTER_APPLY_TIMEOUT, is_following).await
    }

    async fn has_applied(&self, id: MemberId, endpoint: &str, entry: u64) -> bool {
        self.cluster.status(endpoint).await.is_ok_and(|own| own.member_id == id && own.raft_applied_index >= entry)
    }

    /// Says which voters cannot connect to the learner, if any. Entries still reach such a learner
    /// over the connections that it opens itself, but it can get no snapshot, and as a voter it
    /// makes etcd refuse every further member. Also returns the voters that serve no metrics.
    async fn check_links_to_candidate(&self) -> Option<(Option<String>, Vec<String>)> {
        let candidate = self.candidate?;
        let (learner, list) = (&self.view.get(candidate.id)?.member, &self.view.list());
        let checks = self.voters.iter().map(|voter| async move {
            let has_dialled = self.cluster.has_dialled(voter.endpoint, voter.member, learner).await;
            if !has_dialled {
                sleep_until(candidate.dial_deadline).await;
            }
            learner_link::read(self.cluster, voter.endpoint, voter.member, learner, list, has_dialled).await
        });
        let links = join_all(checks.collect::<Vec<_>>()).await;
        let select = |wanted: Fact| -> Vec<String> {
            self.voters
                .iter()
                .zip(&links)
                .filter(|(_, link)| **link == wanted)
                .map(|(voter, _)| voter.member.label())
                .collect()
        };
        let blocked = select(Fact::No);
        let reason = (!blocked.is_empty()).then(|| learner_link::describe_blocked(&blocked, learner));
        Some((reason, select(Fact::Unknown)))
    }

    /// Makes one of the voters the leader, and repeats the proof under it. They have just
    /// applied an entry: a leader accepts no writes while it waits for its successor to catch up.
    async fn hand_over(&self, old: Voter<'_>) -> Result<Proof> {
        let mut reasons = Vec::new();
        for &successor in &self.voters {
            let label = successor.member.label();
            if self.view.is_corrupt(successor.member.id) {
                reasons.push(format!("{label} has a CORRUPT alarm"));
                continue;
            }
            let disconnected = self.list_disconnected(successor).await;
            if !disconnected.is_empty() {
                reasons.push(format!("{label} has no connection to {}", disconnected.join(", ")));
                continue;
            }
            // A request without an answer may have taken effect: the proof shows who leads.
            let failed_move = match self.cluster.move_leader(old.endpoint, successor.member.id).await {
                Err(error) if error.class() == Class::Retry => return Err(error),
                moved => moved.err().map(|error| format!("{label} did not take over: {error}")),
            };
            let mut applied = self.apply_entry(successor).await;
            if matches!(applied, Ok(Entry::AppliedBy(_))) {
                sleep(HANDOVER_SETTLE_TIME).await;
                applied = self.apply_entry(successor).await;
            }
            let reason = match applied {
                Ok(Entry::AppliedBy(_)) => {
                    return Ok(Proof::Given { leader: successor.endpoint.to_owned(), gaps: Gaps::default() });
                }
                Ok(Entry::Unproved(Proof::Missing { reason })) => reason,
                Ok(Entry::Unproved(about_learner)) => return Ok(about_learner),
                Err(error) => error.to_string(),
            };
            reasons.push(failed_move.unwrap_or(reason));
            // The old leader may be the only member that reaches all the others.
            if let Err(error) = self.cluster.move_leader(successor.endpoint, old.member.id).await {
                tracing::debug!(%error, "the leadership was not handed back");
            }
        }
        let reason =
            format!("{} is the leader, and no voter that stays can take over: {}", old.member.label(), reasons.join("; "));
        Ok(Proof::Refused { reason })
    }

    /// Returns the voters that this one knows to have lost its connection to.
    async fn list_disconnected(&self, voter: Voter<'_>) -> Vec<String> {
        let mut disconnected = Vec::new();
        for other in &self.voters {
            if other.member.id != voter.member.id
                && self.cluster.connected(voter.endpoint, other.member.id).await == Ok(Some(false))
            {
                disconnected.push(other.member.label());
            }
        }
        disconnected
    }
}

/// Says how a learner's list differs from the leader's. With its own list, a voter would take the others for learners or for unstarted.
fn describe_damage(leaders: &MemberList, learners: &MemberList) -> Option<String> {
    let is_damaged = |voter: &&Member| {
        learners
            .get(voter.id)
            .is_some_and(|listed| listed.learner || listed.name.is_empty() || listed.client_urls.is_empty())
    };
    let started = leaders.voters().filter(|voter| !voter.name.is_empty() && !voter.client_urls.is_empty());
    let damaged: Vec<_> = started.filter(is_damaged).map(Member::label).collect();
    describe_other_members(leaders, learners).or_else(|| {
        (!damaged.is_empty()).then(|| format!("lacks the vote, the name or the client URLs of {}", damaged.join(", ")))
    })
}

fn refuse_lower_revision(reached: u64, wanted: u64) -> Failure {
    let text = format!(
        "the learner lacks the cluster's data: it has applied the whole log, but is at revision {reached} instead of {wanted}"
    );
    Failure::refusal(Code::LearnerDataDiffers, text)
        .hint(message!("run {}, which compares the voters' data", runner!(Status)))
        .hint("if this cluster was restored, its etcdutl may be newer than its etcd: restore it with the etcdutl of its own version")
}

/// Whether the condition holds within the limit.
async fn poll<F: Future<Output = bool>>(limit: Duration, holds: impl Fn() -> F) -> bool {
    let began = Instant::now();
    let wait = async {
        while !holds().await {
            sleep(MIN_POLL_INTERVAL.max(began.elapsed() / 8)).await;
        }
    };
    timeout(limit, wait).await.is_ok()
}
