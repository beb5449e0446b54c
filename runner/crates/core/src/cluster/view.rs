//! One observation of the whole cluster: the member list, every member's own status, the leader, the alarms.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::future::join_all;
use futures::stream::{FuturesUnordered, StreamExt};
use jiff::Timestamp;
use serde::{Deserialize, Serialize};
use tokio::time::timeout;

use super::member::same_url;
use super::progress::{find_stall, mark_if_stalled};
use super::split::Reference;
use super::{
    Alarm, AlarmKind, Class, Cluster, ClusterError, Member, MemberId, MemberList, MemberStatus, Reason, Result, leads_here,
    quorum,
};
use crate::clock;

/// How long to wait for a status on which nothing depends. That is a learner's: its client port accepts connections long
/// before it answers, and it has no vote. Without this limit, each observation could last as long as a call's deadline.
const BRIEFLY: Duration = Duration::from_secs(1);

/// One observation of the cluster.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct View {
    /// The cluster's id.
    pub cluster_id: u64,
    /// Every member of the list, with its own status.
    pub members: Vec<MemberView>,
    /// The leader: the voter that reports itself as leader, else the one that most voters name. `None` if there is
    /// none.
    pub leader: Option<MemberId>,
    /// The raised alarms.
    pub alarms: Vec<Alarm>,
    /// When the observation was complete.
    pub observed_at: Timestamp,
    /// The errors of the given endpoints that did not answer, or that belong to another cluster.
    pub silent: Vec<ClusterError>,
}

/// One member of the list and its own status.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MemberView {
    /// The member's entry in the member list.
    pub member: Member,
    /// The endpoint that answered, else the first client URL that the member advertises. `None` if it advertises none.
    pub endpoint: Option<String>,
    /// The member's own status, or the reason why there is none.
    pub status: Result<MemberStatus>,
}

impl View {
    /// Observes the cluster, starting from the known endpoints.
    ///
    /// Asks all members at the same time. If one does not answer, that costs one call's deadline for each of its client
    /// URLs, and only its own status is missing.
    ///
    /// Fails if no known endpoint leads to a member list, with the error that says most; if the endpoints belong to two
    /// clusters, as either could be meant; and if no leader can be reached.
    pub async fn read(cluster: &dyn Cluster, known: &[String]) -> Result<Self> {
        Self::read_cluster(cluster, known, None).await
    }

    /// Like [`Self::read`]. If the cluster's id is given in `only`, endpoints of other clusters count as
    /// silent.
    pub async fn read_cluster(cluster: &dyn Cluster, known: &[String], only: Option<u64>) -> Result<Self> {
        let Found { reference, answers: told, silent } = find(cluster, known, only).await?;
        let splits = join_all(told.iter().map(|(endpoint, status)| reference.detect_split(cluster, endpoint, status))).await;
        if let Some(split) = splits.into_iter().flatten().next() {
            return Err(split);
        }
        let list = reference.list.clone();

        // A known endpoint may stand in front of several members, and lead to another one with the next call. So each
        // member counts by a client URL of its own, if it answers there.
        let answered = |m: &Member, at: &dyn Fn(&str) -> bool| {
            told.iter().find(|(endpoint, status)| status.member_id == m.id && at(endpoint)).cloned()
        };
        let asked = join_all(list.members.iter().map(async |m| {
            let own = own_urls(&list, m);
            let answer = match answered(m, &|endpoint| own.iter().any(|url| same_url(url, endpoint))) {
                Some((endpoint, status)) if status.leader.is_some() => Ok((endpoint, status)),
                // An election may have ended between this status and the member list. So a member that knew of no leader
                // is asked again.
                Some(answer) => Ok(ask_in_time(cluster, m, &[&answer.0], m.learner).await.unwrap_or(answer)),
                None => match answered(m, &|_| true) {
                    Some(answer) => Ok(ask_in_time(cluster, m, &own, true).await.unwrap_or(answer)),
                    None => ask_in_time(cluster, m, &own, m.learner).await,
                },
            };
            // The given endpoints say which cluster is meant, so here only this member is unusable.
            let split = match &answer {
                Ok((endpoint, status)) if !known.contains(endpoint) => {
                    reference.detect_split(cluster, endpoint, status).await
                }
                _ => None,
            };
            (m.id, split.map_or(answer, Err))
        }));
        let mut answers: BTreeMap<MemberId, Result<(String, MemberStatus)>> = asked.await.into_iter().collect();

        let members: Vec<MemberView> = list
            .members
            .into_iter()
            .map(|member| match answers.remove(&member.id).unwrap_or_else(|| Err(not_started(&member))) {
                Ok((endpoint, status)) => MemberView { endpoint: Some(endpoint), status: Ok(status), member },
                Err(error) => MemberView { endpoint: member.client_urls.first().cloned(), status: Err(error), member },
            })
            .collect();
        let mut view = Self {
            cluster_id: list.cluster_id,
            leader: leader(&members),
            members,
            alarms: Vec::new(),
            observed_at: clock::now(),
            silent,
        };
        let leader_endpoint = view.membership_endpoint()?.to_owned();
        // The alarms as the leader has applied them. Asking etcd for them would write an entry with every observation.
        let leader = view.get_leader_status();
        let committed = leader.map_or(0, |status| status.raft_index);
        view.alarms = leader.map(MemberStatus::alarms).unwrap_or_default();
        let voters = view.members.iter_mut().filter(|m| m.member.voter());
        join_all(voters.filter_map(|m| {
            Some(mark_if_stalled(cluster, m.endpoint.as_deref()?, m.status.as_mut().ok()?, &leader_endpoint, committed))
        }))
        .await;
        view.observed_at = clock::now();
        Ok(view)
    }

    /// Returns the member with this id.
    pub fn get(&self, id: MemberId) -> Option<&MemberView> {
        self.members.iter().find(|m| m.member.id == id)
    }

    /// Returns the member list without the statuses.
    pub fn list(&self) -> MemberList {
        MemberList { cluster_id: self.cluster_id, members: self.members.iter().map(|m| m.member.clone()).collect() }
    }

    /// Returns the voters.
    pub fn voters(&self) -> impl Iterator<Item = &MemberView> {
        self.members.iter().filter(|m| m.member.voter())
    }

    /// Returns the number of [healthy](MemberView::healthy) voters.
    pub fn healthy_voters(&self) -> usize {
        self.voters().filter(|m| m.healthy()).count()
    }

    /// Returns how many voters must agree.
    pub fn quorum(&self) -> usize {
        quorum(self.voters().count())
    }

    /// Returns how many more voters may fail before the cluster stops. Voters that are not healthy count as failed.
    pub fn fault_tolerance(&self) -> usize {
        self.healthy_voters().saturating_sub(self.quorum())
    }

    /// Whether a CORRUPT alarm names this member.
    pub fn is_corrupt(&self, id: MemberId) -> bool {
        self.alarms.contains(&Alarm { member: id, kind: AlarmKind::Corrupt })
    }

    /// Returns the leader's entry.
    pub fn leader_view(&self) -> Option<&MemberView> {
        self.leader.and_then(|id| self.get(id))
    }

    /// Returns the leader's status, if the leader has answered.
    pub fn get_leader_status(&self) -> Option<&MemberStatus> {
        self.leader_view()?.status.as_ref().ok()
    }

    /// Returns the endpoint for membership calls: the leader's own. A follower that forwards a call may retry for
    /// seconds and hides the leader's error, and a learner refuses the call.
    pub fn membership_endpoint(&self) -> Result<&str> {
        self.leader_view().and_then(|m| m.endpoint.as_deref()).ok_or_else(|| {
            ClusterError::new(Reason::NoLeader, "the cluster has no leader that can be reached", String::new())
        })
    }

    /// Returns the endpoints of all healthy voters, the leader's first. The next observation starts from them.
    pub fn endpoints(&self) -> Vec<String> {
        let mut found: Vec<_> = self.voters().filter(|m| m.healthy()).collect();
        found.sort_by_key(|m| Some(m.member.id) != self.leader);
        found.into_iter().filter_map(|m| m.endpoint.clone()).collect()
    }
}

impl MemberView {
    /// Whether the member answered, knows of a leader, and is not [stalled](Self::is_stalled).
    pub fn healthy(&self) -> bool {
        self.status.as_ref().is_ok_and(|s| s.leader.is_some()) && !self.is_stalled()
    }

    /// Whether this is a voter that answers, but did not apply in time what the leader had committed,
    /// or whose messages do not reach the leader.
    pub fn is_stalled(&self) -> bool {
        self.status.as_ref().is_ok_and(|s| find_stall(s).is_some())
    }

    /// Says why a member that is not healthy is so.
    pub(crate) fn describe_fault(&self) -> String {
        match &self.status {
            Ok(status) => find_stall(status).unwrap_or("knows of no leader").to_owned(),
            Err(error) => error.to_string(),
        }
    }
}

/// A member list, and the statuses that were received on the way to it.
struct Found {
    reference: Reference,
    answers: Vec<(String, MemberStatus)>,
    silent: Vec<ClusterError>,
}

/// Asks all known endpoints at the same time, and takes the member list from the first voter that returns one.
async fn find(cluster: &dyn Cluster, known: &[String], only: Option<u64>) -> Result<Found> {
    let mut answers: Vec<(String, MemberStatus)> = Vec::new();
    let mut silent = Vec::new();
    let mut list = None;
    let mut refusal: Option<ClusterError> = None;
    let mut asked: FuturesUnordered<_> = known.iter().map(|e| async move { (e.clone(), cluster.status(e).await) }).collect();
    while let Some((endpoint, status)) = asked.next().await {
        match status {
            Ok(status) if only.is_some_and(|id| status.cluster_id != id) => {
                silent.push(other_cluster(&endpoint, status.cluster_id));
            }
            Ok(status) => {
                if let Some((first, other)) = answers.iter().find(|(_, other)| other.cluster_id != status.cluster_id) {
                    return Err(two_clusters((first, other.cluster_id), (&endpoint, status.cluster_id)));
                }
                if list.is_none() && !status.learner {
                    match cluster.member_list(&endpoint).await {
                        Ok(found) if only.is_some_and(|id| found.cluster_id != id) => {
                            refusal = Some(most_telling(refusal, other_cluster(&endpoint, found.cluster_id)));
                        }
                        Ok(found) => {
                            list = Some(Reference { list: found, endpoint: endpoint.clone(), leader: status.leader })
                        }
                        Err(error) => refusal = Some(most_telling(refusal, error)),
                    }
                }
                answers.push((endpoint, status));
            }
            Err(error) => silent.push(error),
        }
    }
    match list {
        Some(reference) => Ok(Found { reference, answers, silent }),
        None => Err(refusal
            .or_else(|| silent.into_iter().reduce(|a, b| most_telling(Some(a), b)))
            .unwrap_or_else(|| no_voter(&answers, known))),
    }
}

fn other_cluster(endpoint: &str, id: u64) -> ClusterError {
    ClusterError::new(Reason::ClusterIdMismatch, format!("this endpoint belongs to another cluster ({id:x})"), endpoint)
}

fn two_clusters(a: (&str, u64), b: (&str, u64)) -> ClusterError {
    let text = format!("the endpoints belong to two clusters: {} to {:x}, {} to {:x}", a.0, a.1, b.0, b.1);
    ClusterError::new(Reason::ClusterIdMismatch, text, b.0)
}

/// Returns the error that says more: a fatal one (wrong CA, no permission) rather than "unreachable".
fn most_telling(held: Option<ClusterError>, new: ClusterError) -> ClusterError {
    match held {
        Some(held) if held.class() == Class::Fatal || new.class() != Class::Fatal => held,
        _ => new,
    }
}

fn no_voter(answers: &[(String, MemberStatus)], known: &[String]) -> ClusterError {
    let (message, endpoint) = match answers.first() {
        Some((endpoint, _)) => ("only learners answered; give the endpoint of a voter", endpoint.clone()),
        None => ("no endpoint was given", known.join(",")),
    };
    ClusterError::new(Reason::Unreachable, message, endpoint)
}

/// Returns the client URLs that only this member advertises, or all that it advertises if there is none.
fn own_urls<'a>(list: &MemberList, member: &'a Member) -> Vec<&'a String> {
    let shared =
        |url: &String| list.members.iter().any(|m| m.id != member.id && m.client_urls.iter().any(|u| same_url(u, url)));
    let own: Vec<_> = member.client_urls.iter().filter(|url| !shared(url)).collect();
    if own.is_empty() { member.client_urls.iter().collect() } else { own }
}

/// Asks one member for its status at these URLs. `briefly`: for no longer than [`BRIEFLY`].
async fn ask_in_time(
    cluster: &dyn Cluster,
    member: &Member,
    urls: &[&String],
    briefly: bool,
) -> Result<(String, MemberStatus)> {
    let limit = if briefly { BRIEFLY } else { Duration::MAX };
    timeout(limit, ask(cluster, member, urls)).await.unwrap_or_else(|_| {
        let text = format!("{} does not answer within {} s", member.label(), BRIEFLY.as_secs());
        Err(ClusterError::new(Reason::DeadlineExceeded, text, member.client_urls.first().cloned().unwrap_or_default()))
    })
}

/// Asks one member for its status at these URLs, one after the other.
async fn ask(cluster: &dyn Cluster, member: &Member, urls: &[&String]) -> Result<(String, MemberStatus)> {
    let mut errors = Vec::new();
    for url in urls {
        match cluster.status(url).await {
            Ok(status) if status.member_id == member.id => return Ok(((*url).clone(), status)),
            Ok(status) => {
                let text = format!("another member ({}) answers at the client URL of {}", status.member_id, member.label());
                errors.push(ClusterError::new(Reason::Other, text, *url));
            }
            Err(error) => errors.push(error),
        }
    }
    // A URL of this very machine says nothing about the member's.
    Err(errors.into_iter().max_by_key(|error| !leads_here(&error.endpoint)).unwrap_or_else(|| not_started(member)))
}

fn not_started(member: &Member) -> ClusterError {
    let text = format!("{} advertises no client URL: it has not started", member.label());
    ClusterError::new(Reason::Unreachable, text, String::new())
}

/// Returns the leader: the voter that reports itself as leader (with the highest term, if several do), else the member
/// that most voters name.
fn leader(members: &[MemberView]) -> Option<MemberId> {
    let voters = || members.iter().filter(|m| m.member.voter()).filter_map(|m| m.status.as_ref().ok());
    let own_word = voters().filter(|s| s.leader == Some(s.member_id)).max_by_key(|s| s.raft_term);
    if let Some(status) = own_word {
        return Some(status.member_id);
    }
    let mut named: BTreeMap<MemberId, usize> = BTreeMap::new();
    voters().filter_map(|s| s.leader).for_each(|id| *named.entry(id).or_default() += 1);
    named.into_iter().max_by_key(|(_, votes)| *votes).map(|(id, _)| id)
}
