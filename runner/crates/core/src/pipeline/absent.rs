//! Finds members that nobody runs, so that they can be removed: learners that were added and never started, of which etcd
//! allows only one by default, and voters that are lost.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use futures::future::join_all;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use crate::clock::Moment;
use crate::cluster::{Cluster, ClusterError, Member, MemberId, MemberList, Result};

/// How often a member is looked at.
const EVERY: Duration = Duration::from_secs(5);
/// After a pause of this length, nobody knows any more who was absent all the time.
const FORGETS: Duration = Duration::from_secs(60);

/// The members that nobody runs, and for how long.
pub struct Absent {
    after: Duration,
    looked: Option<(Instant, Moment)>,
    silent: BTreeMap<MemberId, Duration>,
    /// Why the cluster does not tell who is absent, or `None` if it does.
    trouble: Option<ClusterError>,
}

impl Absent {
    /// Finds members that were absent for this long at every look.
    pub fn new(after: Duration) -> Self {
        Self { after, looked: None, silent: BTreeMap::new(), trouble: None }
    }

    /// Looks at these members, unless the last look was a moment ago, and returns one that has been absent for long
    /// enough. `voters` are endpoints of the cluster, the leader's first if it is known.
    ///
    /// After a long pause between two looks, every member gets its time again, also if this machine was suspended.
    pub async fn look(
        &mut self,
        cluster: &dyn Cluster,
        voters: &[String],
        list: &MemberList,
        members: &[Member],
    ) -> Option<Member> {
        // The time of a suspended machine counts for the pause, and not for the members.
        let paused = self.looked.map(|(_, moment)| moment.elapsed());
        if paused.is_none_or(|paused| paused >= EVERY) {
            let (since, known) = (self.looked.map(|(looked, _)| looked.elapsed()), paused.is_some_and(|p| p < FORGETS));
            self.looked = Some((Instant::now(), Moment::present()));
            self.trouble = None;
            self.silent.retain(|id, _| known && members.iter().any(|member| member.id == *id));
            let leader = leader_among(cluster, voters).await;
            for member in members {
                let absent = match &leader {
                    Some(leader) => is_absent(cluster, leader, list, member).await,
                    None => Ok(false),
                };
                if *absent.as_ref().unwrap_or(&false) {
                    let since = since.unwrap_or_default();
                    self.silent.entry(member.id).and_modify(|silent| *silent += since).or_default();
                } else {
                    self.silent.remove(&member.id);
                }
                self.trouble = absent.err().or(self.trouble.take());
            }
        }
        members.iter().find(|member| self.for_long(member.id)).cloned()
    }

    /// Whether this member was absent at the last look.
    pub(super) fn has(&self, id: MemberId) -> bool {
        self.silent.contains_key(&id)
    }

    /// Whether this member had been absent for long enough at the last look.
    pub(super) fn for_long(&self, id: MemberId) -> bool {
        self.silent.get(&id).is_some_and(|silent| *silent >= self.after)
    }

    /// Returns why the cluster did not tell at the last look who is absent, or `None` if it did.
    pub fn trouble(&self) -> Option<&ClusterError> {
        self.trouble.as_ref()
    }

    /// Gives this member its time again.
    pub fn forgive(&mut self, id: MemberId) {
        self.silent.entry(id).and_modify(|silent| *silent = Duration::ZERO);
    }
}

/// Looks at a voter that was chosen to leave because it is down, until it leaves.
pub(super) struct Returns {
    task: AbortOnDropHandle<()>,
    looked: Arc<Mutex<Moment>>,
}

impl Returns {
    /// Begins to look, at once and then every few seconds. `endpoints` are those of the other voters.
    pub(super) fn watch(cluster: Arc<dyn Cluster>, endpoints: Vec<String>, member: Member) -> Self {
        let looked = Arc::new(Mutex::new(Moment::present()));
        let now = Arc::clone(&looked);
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            while !runs(&*cluster, &endpoints, &member).await {
                *now.lock().unwrap_or_else(PoisonError::into_inner) = Moment::present();
                sleep(EVERY).await;
            }
        }));
        Self { task, looked }
    }

    /// Whether it may have run since, if only for a moment: it was seen to, or nobody has looked for a while.
    pub(super) fn possible(&self) -> bool {
        let looked = *self.looked.lock().unwrap_or_else(PoisonError::into_inner);
        self.task.is_finished() || looked.elapsed() >= FORGETS
    }
}

/// Whether there is a sign that this member runs. One of these other members may have a connection to it although this
/// machine has none.
async fn runs(cluster: &dyn Cluster, others: &[String], member: &Member) -> bool {
    let connected = join_all(others.iter().map(|other| cluster.connected(other, member.id)));
    let (connected, answers, listens) = futures::join!(connected, answers(cluster, member), listens(cluster, member));
    answers || listens || connected.into_iter().any(|connected| matches!(connected, Ok(Some(true))))
}

/// Returns the first of these endpoints whose member says that it leads.
async fn leader_among<'a>(cluster: &dyn Cluster, endpoints: &'a [String]) -> Option<&'a String> {
    let leads =
        async |endpoint: &String| cluster.status(endpoint).await.is_ok_and(|status| status.leader == Some(status.member_id));
    let (first, others) = endpoints.split_first()?;
    if leads(first).await {
        return Some(first);
    }
    let lead = join_all(others.iter().map(leads)).await;
    others.iter().zip(lead).find_map(|(endpoint, leads)| leads.then_some(endpoint))
}

/// Whether nobody runs this member, as far as the cluster and this machine can tell: the leader has no connection to it,
/// it does not answer clients, and nothing answers at its peer port. A member that loads its data listens already
/// (`StartEtcd`, server/embed/etcd.go). The leader has no connection to itself, and answers clients.
///
/// Returns `false` if this machine does not reach the peer ports of most other members, as the member may run unseen
/// then.
///
/// # Errors
///
/// Fails if the leader does not tell whether it is connected to the member.
pub(super) async fn is_absent(cluster: &dyn Cluster, leader: &str, list: &MemberList, member: &Member) -> Result<bool> {
    if cluster.connected(leader, member.id).await? == Some(true) || answers(cluster, member).await {
        return Ok(false);
    }
    Ok(!listens(cluster, member).await && reaches_most(cluster, list, member.id).await)
}

/// Whether this machine reaches the peer ports of most members that have started, this one left out.
async fn reaches_most(cluster: &dyn Cluster, list: &MemberList, except: MemberId) -> bool {
    let others: Vec<_> = list.members.iter().filter(|other| other.started() && other.id != except).collect();
    let there = join_all(others.iter().map(|other| listens(cluster, other))).await;
    2 * there.iter().filter(|there| **there).count() > others.len()
}

/// Whether the member answers clients.
async fn answers(cluster: &dyn Cluster, member: &Member) -> bool {
    let asked = join_all(member.client_urls.iter().map(|url| cluster.status(url))).await;
    asked.into_iter().flatten().any(|status| status.member_id == member.id)
}

/// Whether anything accepts connections at one of the member's peer URLs.
pub(super) async fn listens(cluster: &dyn Cluster, member: &Member) -> bool {
    join_all(member.peer_urls.iter().map(|url| cluster.listens(url))).await.contains(&true)
}
