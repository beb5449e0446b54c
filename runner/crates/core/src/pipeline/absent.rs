//! Finds members that nobody runs, so that they can be removed: learners that were added and never started, of which etcd
//! allows only one by default, and voters that are lost.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use futures::future::join_all;
use parking_lot::Mutex;
use tokio::time::{Instant, sleep};
use tokio_util::task::AbortOnDropHandle;

use crate::clock::Moment;
use crate::cluster::{Cluster, ClusterError, Member, MemberId, MemberList, MemberStatus, Result};
use crate::overload::attend;

/// How often a member is looked at.
const EVERY: Duration = Duration::from_secs(5);
/// After a pause of this length, nobody knows any more who was absent all the time.
const FORGETS: Duration = Duration::from_secs(60);
/// A longer pause between two looks counts for no member, because the watcher could not look.
const MAX_COUNTED_PAUSE: Duration = Duration::from_secs(20);
/// How often the leader's metrics are tried while all members answer. The page is large.
const METRICS_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// What is known of a member's etcd.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SignOfLife {
    /// It answers this machine.
    Answers,
    /// It answers, but has not applied what was committed at the look before.
    Stalled,
    /// It does not answer this machine, but the leader hears from it.
    Heard,
    /// Nobody hears from it, but something listens at its peer port.
    Listens,
    /// There is no sign of it, but this machine does not reach most other members either.
    Unknown,
    /// Nobody runs it.
    Absent,
}

/// The members that nobody runs, and for how long.
pub struct Absent {
    after: Duration,
    looked: Option<(Instant, Moment)>,
    /// How long the last look took.
    look_time: Duration,
    /// When the leader last served its metrics.
    metrics_read_at: Option<Instant>,
    silent: BTreeMap<MemberId, Duration>,
    /// What the last look found.
    presence: BTreeMap<MemberId, SignOfLife>,
    /// The leader's commit index at the last look.
    committed: u64,
    /// Why the cluster does not tell who is absent, or `None` if it does.
    trouble: Option<ClusterError>,
}

impl Absent {
    /// Finds members that were absent for this long at every look.
    pub fn new(after: Duration) -> Self {
        Self {
            after,
            looked: None,
            look_time: Duration::ZERO,
            metrics_read_at: None,
            silent: BTreeMap::new(),
            presence: BTreeMap::new(),
            committed: 0,
            trouble: None,
        }
    }

    /// Looks at these members, unless the last look was a moment ago, and returns one that has been absent for long
    /// enough. `voters` are endpoints of the cluster, the leader's first if it is known.
    ///
    /// After a long pause between two looks, every member gets its time again, also if this machine was suspended.
    /// A pause of more than 20 s does not count, and neither does a look during which this process was held up.
    pub async fn find(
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
            let since = since.filter(|since| *since <= self.look_time + MAX_COUNTED_PAUSE);
            let began = Instant::now();
            self.looked = Some((began, Moment::present()));
            self.silent.retain(|id, _| known && members.iter().any(|member| member.id == *id));
            let ((), is_in_time) = attend(self.find_presences(cluster, voters, list, members)).await;
            self.look_time = began.elapsed();
            if !is_in_time {
                // The next look must not count this one's time either.
                (self.looked, self.look_time) = (self.looked.map(|(_, moment)| (Instant::now(), moment)), Duration::ZERO);
            }
            for member in members {
                if self.presence(member.id) != Some(SignOfLife::Absent) {
                    self.silent.remove(&member.id);
                } else if is_in_time {
                    let since = since.unwrap_or_default();
                    self.silent.entry(member.id).and_modify(|silent| *silent += since).or_default();
                }
            }
            self.presence.retain(|_, _| is_in_time);
        }
        members.iter().find(|member| self.for_long(member.id)).cloned()
    }

    async fn find_presences(&mut self, cluster: &dyn Cluster, voters: &[String], list: &MemberList, members: &[Member]) {
        if self.trouble.take().is_some() {
            self.metrics_read_at = None;
        }
        let leader = if members.is_empty() { None } else { leader_among(cluster, voters).await };
        let committed = std::mem::replace(&mut self.committed, leader.map_or(0, |(_, committed)| committed));
        self.presence.clear();
        let Some(((leader, _), first)) = leader.zip(members.first()) else { return };
        // Missing metrics must not first show when a voter is lost.
        if self.metrics_read_at.is_none_or(|at| at.elapsed() >= METRICS_INTERVAL) {
            (self.trouble, self.metrics_read_at) = (cluster.connected(leader, first.id).await.err(), Some(Instant::now()));
        }
        for member in members {
            match find_presence(cluster, leader, list, member, committed).await {
                Ok(presence) => drop(self.presence.insert(member.id, presence)),
                Err(error) => self.trouble = Some(error),
            }
            // At once, because the caller may drop the rest of the look.
            if self.presence(member.id) != Some(SignOfLife::Absent) {
                self.silent.remove(&member.id);
            }
        }
    }

    /// Returns what the last look found of this member, or `None` if the leader did not tell.
    pub fn presence(&self, id: MemberId) -> Option<SignOfLife> {
        self.presence.get(&id).copied()
    }

    /// Says what this means for a voter, as the rest of a sentence that begins with its name.
    pub fn describe(&self, presence: SignOfLife) -> String {
        let text = match presence {
            SignOfLife::Answers => "works again",
            SignOfLife::Stalled => {
                "does not apply new entries, and is not replaced while its etcd runs: look at its disk and its network"
            }
            SignOfLife::Heard => "does not answer this machine, and is not replaced, as the leader hears from it",
            SignOfLife::Listens => {
                "has stopped answering, and is not replaced while something listens at its peer port: its etcd is starting, or hangs \
                 and must be stopped"
            }
            SignOfLife::Unknown => {
                "has stopped answering, and is not replaced, as this machine does not reach most other peer ports either"
            }
            SignOfLife::Absent => {
                return format!("has stopped answering, and may be replaced after {}", crate::human::duration(self.after));
            }
        };
        text.to_owned()
    }

    /// Whether this member was absent at the last look.
    pub fn has(&self, id: MemberId) -> bool {
        self.silent.contains_key(&id)
    }

    /// Whether this member had been absent for long enough at the last look.
    pub fn for_long(&self, id: MemberId) -> bool {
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
    was_listening: Arc<AtomicBool>,
}

impl Returns {
    /// Begins to look, at once and then every few seconds. `endpoints` are those of the other voters.
    pub(super) fn watch(cluster: Arc<dyn Cluster>, endpoints: Vec<String>, member: Member) -> Self {
        let looked = Arc::new(Mutex::new(Moment::present()));
        let now = Arc::clone(&looked);
        let was_listening = Arc::new(AtomicBool::new(false));
        let first_look = Arc::clone(&was_listening);
        let task = AbortOnDropHandle::new(tokio::spawn(async move {
            first_look.store(listens(&*cluster, &member).await, Ordering::Relaxed);
            while !runs(&*cluster, &endpoints, &member).await {
                *now.lock() = Moment::present();
                sleep(EVERY).await;
            }
        }));
        Self { task, looked, was_listening }
    }

    /// Whether its etcd listened when it was chosen as down. It then hangs or loads its data, which look the same.
    pub(super) fn was_listening(&self) -> bool {
        self.was_listening.load(Ordering::Relaxed)
    }

    /// Whether it may have run since, if only for a moment: it was seen to, or nobody has looked for a while.
    pub(super) fn possible(&self) -> bool {
        let looked = *self.looked.lock();
        self.task.is_finished() || looked.elapsed() >= FORGETS
    }
}

/// Whether there is a sign that this member runs. One of these other members may have a connection to it although this
/// machine has none.
async fn runs(cluster: &dyn Cluster, others: &[String], member: &Member) -> bool {
    let connected = join_all(others.iter().map(|other| cluster.hears_from(other, member.id)));
    let (connected, answers, listens) = futures::join!(connected, ask_status(cluster, member), listens(cluster, member));
    answers.is_some() || listens || connected.into_iter().any(|connected| matches!(connected, Ok(Some(true))))
}

/// Returns the first of these endpoints whose member says that it leads, and its commit index.
async fn leader_among<'a>(cluster: &dyn Cluster, endpoints: &'a [String]) -> Option<(&'a String, u64)> {
    let ask = |endpoint: &'a String| async move {
        let status = cluster.status(endpoint).await.ok()?;
        (status.leader == Some(status.member_id)).then_some((endpoint, status.raft_index))
    };
    let (first, others) = endpoints.split_first()?;
    if let Some(leader) = ask(first).await {
        return Some(leader);
    }
    join_all(others.iter().map(ask)).await.into_iter().flatten().next()
}

/// Whether nobody runs this member, as far as the cluster and this machine can tell: the leader hears nothing from it,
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
    Ok(find_presence(cluster, leader, list, member, 0).await? == SignOfLife::Absent)
}

/// Looks for signs of a member. `committed` is an index that it has had time to apply.
async fn find_presence(
    cluster: &dyn Cluster,
    leader: &str,
    list: &MemberList,
    member: &Member,
    committed: u64,
) -> Result<SignOfLife> {
    if let Some(status) = ask_status(cluster, member).await {
        let is_behind = status.leader != Some(member.id) && status.raft_applied_index < committed;
        return Ok(if is_behind { SignOfLife::Stalled } else { SignOfLife::Answers });
    }
    Ok(if cluster.hears_from(leader, member.id).await? == Some(true) {
        SignOfLife::Heard
    } else if listens(cluster, member).await {
        SignOfLife::Listens
    } else if reaches_most(cluster, list, member.id).await {
        SignOfLife::Absent
    } else {
        SignOfLife::Unknown
    })
}

/// Whether this machine reaches the peer ports of most members that have started, this one left out.
async fn reaches_most(cluster: &dyn Cluster, list: &MemberList, except: MemberId) -> bool {
    let others: Vec<_> = list.members.iter().filter(|other| other.started() && other.id != except).collect();
    let there = join_all(others.iter().map(|other| listens(cluster, other))).await;
    2 * there.iter().filter(|there| **there).count() > others.len()
}

/// Returns the member's status, if it answers clients.
pub async fn ask_status(cluster: &dyn Cluster, member: &Member) -> Option<MemberStatus> {
    let asked = join_all(member.client_urls.iter().map(|url| cluster.status(url))).await;
    asked.into_iter().flatten().find(|status| status.member_id == member.id)
}

/// Whether anything accepts connections at one of the member's peer URLs.
pub(super) async fn listens(cluster: &dyn Cluster, member: &Member) -> bool {
    join_all(member.peer_urls.iter().map(|url| cluster.listens(url))).await.contains(&true)
}
