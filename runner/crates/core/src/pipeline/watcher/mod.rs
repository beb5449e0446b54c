//! Looks for learners that are ready for a vote, for as long as the program runs. The promotion itself is a run like
//! any other.
//!
//! Several watchers may work at the same time: each promotion takes the join lock, and whoever comes second finds a voter,
//! or as many voters as are wanted.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::mem::{Discriminant, discriminant};
use std::sync::Arc;
use std::time::Duration;

use tokio::time::Instant;

pub use self::consent::Consent;
pub use self::continuity::Continuity;
pub(crate) use self::obstacle::Obstacle;
pub use self::selection::NodeSource;
pub use self::selector::{NodeMetadata, Selector};

use self::selection::{FRESH, LeftAlone, STALE, Selection};
use super::absent::Presence;
use super::quiet::{self, Quiet};
use super::removal::makes_way;
use super::versions::find_untested;
use super::{Absent, JoinLock};
use crate::clock::Moment;
use crate::cluster::split::is_about_other_id;
use crate::cluster::{Cluster, ClusterError, Member, MemberId, MemberList, MemberView, Reason, Result, View};
use crate::human;
use crate::runner;

mod consent;
mod continuity;
mod obstacle;
mod selection;
mod selector;

/// The pause between two looks at a cluster without a learner.
const QUIET: Duration = Duration::from_secs(5);
/// How long a cluster does not count as quiet after its members have changed. A learner often follows a removal.
const QUIET_DELAY: Duration = Duration::from_secs(60);
/// The pause while a learner stands by.
const IDLE: Duration = Duration::from_millis(250);
/// The same while a learner that is to get a vote catches up.
const SOON: Duration = Duration::from_millis(100);
/// The pause after a failed promotion of the same learner. It doubles with each failure.
const AGAIN: Duration = Duration::from_secs(5);
/// The longest such pause.
const LONGEST: Duration = Duration::from_secs(10 * 60);

/// How long the plugins may think about a learner at the first try. Meanwhile no other node can join.
const THINK: Duration = Duration::from_secs(30);

/// How long a learner that is ready is left to a join in progress, which may be its own. After that the watcher waits in
/// the queue for the join lock: the join may be waiting for this learner, and makes way for whoever queues.
const OWN_JOIN: Duration = Duration::from_secs(5);

/// How long a lost voter is known to be lost. [`Absent`] looks every few seconds; after a longer pause, for
/// example because this process was stopped, it must look again.
const KNOWN: Duration = Duration::from_secs(30);

/// How long a learner that came up after a voter was lost must be ready before it takes that voter's place. After a power cut
/// the machines do not come back at the same time.
const STEADY: Duration = Duration::from_secs(5 * 60);

/// Which learners get a vote, and how many voters there are to be.
#[derive(Clone, Debug)]
pub struct Wanted {
    /// The learners. If this is empty, all learners.
    pub members: Vec<Selector>,
    /// Those that are left alone: learners get no vote, and voters keep theirs.
    pub except: Vec<Selector>,
    /// The number of voters with which nobody else gets a vote.
    pub voters: usize,
    /// The most entries that a learner may be behind when its promotion begins.
    pub max_lag: u64,
    /// How long a learner may make no progress until that is reported.
    pub stall: Duration,
}

/// What a look at the cluster has found.
#[derive(Debug)]
pub enum Look {
    /// Nobody can be promoted now.
    Nothing,
    /// A learner is ready.
    Ready {
        /// The learner.
        learner: Box<MemberView>,
        /// How long its plugins may think: the more often it has failed, the longer.
        think: Duration,
        /// The lost voter whose place it takes, if there is one.
        in_place_of: Option<Member>,
    },
    /// The cluster cannot be read.
    Unreachable,
    /// Another cluster answers, for example because this one was restored from a backup.
    OtherCluster(ClusterError),
}

/// The search for learners, with what is known from earlier looks.
pub struct Watcher {
    wanted: Wanted,
    selection: Arc<Selection>,
    /// What was last reported about the members that are left alone because of their Nodes.
    left_alone: BTreeMap<MemberId, Discriminant<LeftAlone>>,
    /// What was last reported about each voter.
    presence: BTreeMap<MemberId, Presence>,
    /// The voters that are down, and whose Nodes protected them when they were last read.
    protected: BTreeSet<MemberId>,
    /// Whether a voter has been down for too long, whatever its Node says. It then matters when a learner comes up.
    overdue: bool,
    /// The endpoints that were given.
    given: Vec<String>,
    /// The endpoints of the voters, the leader's first. Empty until the cluster was read.
    known: Vec<String>,
    /// The cluster's id, once it was read. Its endpoints may belong to another cluster some day.
    cluster: Option<u64>,
    continuity: Arc<Continuity>,
    learners: BTreeMap<MemberId, Learner>,
    /// The member list at the last look.
    list: MemberList,
    /// When it last differed from the one before.
    changed_at: Option<Instant>,
    /// A voter that is lost, and makes way for a learner, and when [`Self::set_lost`] last said so. `None` if that is in doubt.
    lost: Option<(Member, Option<Moment>)>,
    /// Why the cluster could not be read, or `None` if it could.
    silent: Option<Reason>,
    /// The warnings about untested versions that were reported.
    version_warnings: BTreeSet<String>,
}

/// What is known about a learner that has no vote yet.
#[derive(Default)]
struct Learner {
    /// Whether it has a place, and its Node allows it a vote.
    eligible: bool,
    /// What was last reported about it.
    told: Option<Discriminant<Waits>>,
    /// While it catches up: what it had applied when it last made progress, and when that was.
    progress: Option<(u64, Instant)>,
    /// Whether its lack of progress was reported.
    stuck: bool,
    /// When its promotion may be tried again, and the pause before that.
    failed: Option<(Instant, Duration)>,
    /// Since when it is ready and waits for a join in progress.
    joins: Option<Instant>,
    /// When it last did not answer, or was first seen, while a voter was lost.
    silent: Option<Instant>,
    quiet: Quiet,
}

/// Why a learner has no vote yet.
enum Waits {
    Unstarted,
    Silent(ClusterError),
    Behind(u64),
    Enough(usize),
    Join,
    Back,
}

impl Watcher {
    /// Starts from these endpoints. Sends nothing yet.
    pub fn new(wanted: Wanted, endpoints: Vec<String>) -> Self {
        let (known, learners, list) = (Vec::new(), BTreeMap::new(), MemberList::default());
        let (selection, left_alone) =
            (Arc::new(Selection::new(wanted.members.clone(), wanted.except.clone(), None)), BTreeMap::new());
        Self {
            wanted,
            selection,
            left_alone,
            presence: BTreeMap::new(),
            protected: BTreeSet::new(),
            overdue: false,
            given: endpoints,
            known,
            cluster: None,
            continuity: Arc::default(),
            learners,
            list,
            changed_at: None,
            lost: None,
            version_warnings: BTreeSet::new(),
            silent: None,
        }
    }

    /// Reads labels and annotations from these Nodes. Without them, no member has a Node.
    #[must_use]
    pub fn with_nodes(mut self, nodes: Option<Arc<dyn NodeSource>>) -> Self {
        self.selection = Arc::new(Selection::new(self.wanted.members.clone(), self.wanted.except.clone(), nodes));
        self
    }

    /// Stays with the cluster that an earlier watcher has followed.
    #[must_use]
    pub(crate) fn with_continuity(self, continuity: Arc<Continuity>) -> Self {
        Self { continuity, ..self }
    }

    /// Looks at the cluster once. `tell` gets a sentence whenever something has changed that an operator should know.
    /// `lock` is only read.
    ///
    /// Without a learner that may get a vote, this costs one member list.
    #[doc(hidden)]
    pub async fn observe(&mut self, cluster: &dyn Cluster, lock: &dyn JoinLock, tell: &(dyn Fn(String) + Sync)) -> Look {
        match self.next(cluster, lock, tell).await {
            Ok(ready) => {
                if self.silent.take().is_some() {
                    tell("the cluster answers again".to_owned());
                }
                let Some(learner) = ready else { return Look::Nothing };
                let in_doubt = |known: Option<Moment>| known.is_none_or(|known| known.elapsed() > KNOWN);
                if self.lost.as_ref().is_some_and(|(_, known)| in_doubt(*known)) {
                    return Look::Nothing;
                }
                let failed = self.learners.get(&learner.member.id).and_then(|learner| learner.failed);
                Look::Ready {
                    learner: Box::new(learner),
                    think: failed.map_or(THINK, |(_, pause)| 12 * pause),
                    in_place_of: self.makes_way().cloned(),
                }
            }
            // A second cluster with the same id has not replaced this one, and is a reason for the watcher's alerts.
            Err(error) if is_about_other_id(&error) && self.cluster.is_some() => Look::OtherCluster(error),
            Err(error) => {
                self.continuity.outdate_mark();
                let is_split = error.reason == Reason::ClusterIdMismatch;
                if is_split {
                    self.continuity.note_second_cluster();
                }
                if self.silent.replace(error.reason) != Some(error.reason) {
                    let hint = if is_split { format!("; run {}", runner!("status")) } else { String::new() };
                    tell(format!("cannot read the cluster, trying again until it answers: {error}{hint}"));
                }
                Look::Unreachable
            }
        }
    }

    /// Returns the endpoints of the voters, the leader's first. Empty if the cluster was never read.
    pub fn endpoints(&self) -> &[String] {
        &self.known
    }

    /// Returns the member list at the last look.
    pub fn list(&self) -> &MemberList {
        &self.list
    }

    /// Returns the voters that may lose their place while they are down, unless their Nodes forbid it.
    pub fn replaceable(&self) -> Vec<Member> {
        self.list.voters().filter(|voter| !self.selection.excepts(voter)).cloned().collect()
    }

    /// Looks for a voter that has been absent for too long and may lose its place, and calls [`Self::set_lost`].
    #[doc(hidden)]
    pub async fn find_lost(&mut self, absent: &mut Absent, cluster: &dyn Cluster, tell: &(dyn Fn(String) + Sync)) {
        let voters = self.replaceable();
        absent.find(cluster, &self.known, &self.list, &voters).await;
        self.protected.retain(|id| absent.has(*id));
        self.overdue = false;
        let mut lost = None;
        self.presence.retain(|id, _| self.list.get(*id).is_some());
        for voter in voters {
            if let Some(now) = absent.presence(voter.id)
                && self.presence.insert(voter.id, now).unwrap_or(Presence::Answers) != now
            {
                tell(format!("{} {}", voter.label(), absent.describe(now)));
            }
            if !absent.has(voter.id) {
                self.left_alone.remove(&voter.id);
                continue;
            }
            // Whoever ends a maintenance may remove the label while the machine still boots.
            if self.protected.contains(&voter.id) {
                absent.forgive(voter.id);
            }
            let due = absent.for_long(voter.id);
            self.overdue |= due;
            match self.node_allows(&voter, if due { FRESH } else { STALE }, tell).await {
                Ok(()) if due => lost = lost.or(Some(voter)),
                Ok(()) => drop(self.protected.remove(&voter.id)),
                Err(LeftAlone::Excepted(_)) => drop(self.protected.insert(voter.id)),
                _ => {}
            }
        }
        self.set_lost(lost, tell);
    }

    /// Returns the consent that the promotion of this learner needs.
    pub fn consent(&self, learner: &Member, in_place_of: Option<&Member>) -> Consent {
        Consent {
            selection: Arc::clone(&self.selection),
            members: std::iter::once(learner).chain(in_place_of).cloned().collect(),
        }
    }

    /// Returns the lost voter that makes way for the next learner, if there is one.
    fn makes_way(&self) -> Option<&Member> {
        let (lost, _) = self.lost.as_ref()?;
        makes_way(self.list.voters().count(), self.wanted.voters).then_some(lost)
    }

    /// Returns the learners that may get a vote and have not published their names, as of the last look.
    pub fn unstarted(&self) -> Vec<Member> {
        let wanted = |member| self.selection.names(member) && !self.selection.excepts(member);
        self.list.learners().filter(|member| !member.started() && wanted(member)).cloned().collect()
    }

    /// Sets the voter that is lost, or `None` if there is none. It does not count as a voter any more, so a learner may
    /// take its place. `tell` gets a sentence about each new one.
    pub fn set_lost(&mut self, voter: Option<Member>, tell: &(dyn Fn(String) + Sync)) {
        let before = self.lost.take().map(|(before, _)| before.id);
        self.lost = voter.map(|voter| (voter, Some(Moment::present())));
        let Some((lost, _)) = self.lost.as_ref().filter(|(lost, _)| before != Some(lost.id)) else { return };
        let (who, voters) = (lost.label(), self.list.voters().count());
        tell(if self.makes_way().is_some() {
            format!("{who} is down, and makes way for the next learner that is ready")
        } else if voters < self.wanted.voters {
            format!("{who} is down; the next learner that is ready becomes a voter beside it")
        } else {
            format!("{who} is down, and is not replaced, as the cluster has {voters} voters")
        });
    }

    /// Hands out no learner until [`Self::set_lost`] was called again, if a voter is lost: it may have come back.
    pub fn doubt_lost(&mut self) {
        if let Some((_, known)) = &mut self.lost {
            *known = None;
        }
    }

    /// Returns how long to wait before the next look.
    pub fn pause(&self) -> Duration {
        let near = |learner: &Learner| learner.progress.is_some() && !learner.stuck;
        if self.learners.is_empty() && self.changed_at.is_none_or(|at| at.elapsed() >= QUIET_DELAY) {
            return QUIET;
        }
        if self.learners.values().any(near) { SOON } else { IDLE }
    }

    /// Lets every learner be tried again at once.
    pub(crate) fn forget_failures(&mut self) {
        self.learners.values_mut().for_each(|learner| learner.failed = None);
    }

    /// Notes that the promotion of this learner has failed. Returns how long it is left alone.
    pub fn failed(&mut self, id: MemberId) -> Duration {
        let learner = self.learners.entry(id).or_default();
        let pause = learner.failed.map_or(AGAIN, |(_, pause)| (2 * pause).min(LONGEST));
        learner.failed = Some((Instant::now() + pause, pause));
        pause
    }

    async fn next(
        &mut self,
        cluster: &dyn Cluster,
        lock: &dyn JoinLock,
        tell: &(dyn Fn(String) + Sync),
    ) -> Result<Option<MemberView>> {
        // A second cluster often appears during an outage, and stays reported until it is gone.
        if let Some(endpoint) = self.known.first().filter(|_| !self.continuity.is_renewal_due())
            && let Ok(list) = cluster.member_list(endpoint).await
            // Other members may mean another cluster with the same id.
            && list == self.list
        {
            // Over the years, all of these may be replaced.
            let urls = list.voters().flat_map(|voter| &voter.client_urls).filter(|url| *url != endpoint);
            self.known = std::iter::once(endpoint).chain(urls).cloned().collect();
            if !self.any(&list, tell).await {
                return Ok(None);
            }
        }
        let given = self.given.iter().filter(|url| !self.known.contains(url));
        let endpoints: Vec<_> = self.known.iter().chain(given).cloned().collect();
        let view = View::read_cluster(cluster, &endpoints, self.cluster).await?;
        self.continuity.follow(cluster, &view, tell).await?;
        (self.known, self.cluster) = (view.endpoints(), Some(view.cluster_id));
        for finding in find_untested(&view, None) {
            if self.version_warnings.insert(finding.message.clone()) {
                tell(finding.message);
            }
        }
        if !self.any(&view.list(), tell).await {
            return Ok(None);
        }
        // Without the leader's own status, nobody knows how far behind a learner is.
        let Some((leader, committed)) = view
            .leader_view()
            .and_then(|leader| Some((leader.endpoint.as_deref()?, leader.status.as_ref().ok()?.raft_index)))
        else {
            return Ok(None);
        };
        let (mut ready, takes_place) = (None, self.makes_way().is_some());
        for seen in &view.members {
            let Some(learner) = self.learners.get_mut(&seen.member.id) else { continue };
            if (takes_place || self.overdue) && seen.status.is_err() {
                learner.silent = Some(Instant::now());
            }
            if !learner.eligible {
                continue;
            }
            match waits(seen, committed, self.wanted.max_lag) {
                Some(why) => {
                    let waits = quiet::Waits::by_status(seen.status.as_ref(), committed, self.wanted.max_lag);
                    if learner.quiet.is_due(waits, committed) {
                        learner.quiet.write_for(seen.member.id, waits, cluster, leader).await;
                    }
                    learner.waits(&seen.member, why, tell);
                    learner.catches_up(seen, self.wanted.stall, tell);
                }
                None => {
                    (learner.progress, learner.stuck) = (None, false);
                    if takes_place && learner.silent.is_some_and(|silent| silent.elapsed() < STEADY) {
                        learner.waits(&seen.member, Waits::Back, tell);
                    } else if learner.failed.is_none_or(|(until, _)| Instant::now() >= until) {
                        ready = ready.or(Some(seen));
                    }
                }
            }
        }
        let Some(ready) = ready else { return Ok(None) };
        let joining = lock.waited_for(view.membership_endpoint()?).await?;
        let learner = self.learners.entry(ready.member.id).or_default();
        if joining && learner.joins.get_or_insert_with(Instant::now).elapsed() < OWN_JOIN {
            learner.waits(&ready.member, Waits::Join, tell);
            return Ok(None);
        }
        learner.joins = None;
        Ok(Some(ready.clone()))
    }

    /// Whether a learner in this list needs a closer look. Forgets the learners that are gone.
    async fn any(&mut self, list: &MemberList, tell: &(dyn Fn(String) + Sync)) -> bool {
        if self.list.members.is_empty() {
            let unknown =
                |except: &&Selector| !except.needs_node() && !list.members.iter().any(|member| except.names(member));
            for except in self.wanted.except.iter().filter(unknown) {
                tell(format!(
                    "the exception {except} is no member's name or id yet; a Node's label is given as label:{except}"
                ));
            }
        }
        if *list != self.list {
            // What stood in the way of a promotion may be gone.
            self.learners.values_mut().for_each(|learner| learner.failed = None);
            self.left_alone.retain(|id, _| list.get(*id).is_some());
            self.changed_at = (!self.list.members.is_empty()).then(Instant::now);
            self.list = list.clone();
        }
        let voters = list.voters().count();
        self.lost.take_if(|(lost, _)| !list.voters().any(|voter| voter.id == lost.id));
        let has_place = voters - usize::from(self.lost.is_some()) < self.wanted.voters;
        // Nodes are also read while no place is free: a missing permission must not first show when a voter is lost.
        let max_age = if has_place { FRESH } else { STALE };
        let watched: Vec<_> = list.learners().filter(|member| self.selection.may_include(member)).collect();
        self.learners.retain(|id, _| watched.iter().any(|member| member.id == *id));
        for member in watched {
            // A learner has no name before it has started.
            let allowed = !member.started() || self.node_allows(member, max_age, tell).await.is_ok();
            let new = || Learner { silent: self.overdue.then(Instant::now), ..Learner::default() };
            let learner = self.learners.entry(member.id).or_insert_with(new);
            learner.eligible = allowed && has_place;
            if !learner.eligible {
                (learner.progress, learner.stuck) = (None, false);
            }
            if !allowed {
                learner.told = None;
            } else if !has_place && member.started() {
                learner.waits(member, Waits::Enough(voters), tell);
            }
        }
        self.learners.values().any(|learner| learner.eligible || self.overdue)
    }

    /// Checks that the member's Node allows a change of it. Reports each new reason why it does not.
    async fn node_allows(
        &mut self,
        member: &Member,
        max_age: Duration,
        tell: &(dyn Fn(String) + Sync),
    ) -> std::result::Result<(), LeftAlone> {
        let Err(why) = self.selection.node_allows(member, max_age).await else {
            self.left_alone.remove(&member.id);
            return Ok(());
        };
        if self.left_alone.insert(member.id, discriminant(&why)) != Some(discriminant(&why)) {
            let down = if member.voter() { "a voter that is down, and is " } else { "" };
            tell(format!("{}: {down}{why}", member.label()));
        }
        Err(why)
    }
}

impl Learner {
    /// Reports why the learner waits, unless that was the last report about it.
    fn waits(&mut self, member: &Member, why: Waits, tell: &(dyn Fn(String) + Sync)) {
        if self.told.replace(discriminant(&why)) != Some(discriminant(&why)) {
            tell(format!("{}: {why}", member.label()));
        }
    }

    /// Reports once if the learner has made no progress for too long.
    fn catches_up(&mut self, seen: &MemberView, stall: Duration, tell: &(dyn Fn(String) + Sync)) {
        let (now, applied) = (Instant::now(), seen.status.as_ref().map_or(0, |status| status.raft_applied_index));
        let (last, since) = *self.progress.get_or_insert((applied, now));
        if applied > last {
            (self.progress, self.stuck) = (Some((applied, now)), false);
        } else if now - since >= stall && !std::mem::replace(&mut self.stuck, true) {
            let (who, time) = (seen.member.label(), human::duration(now - since));
            tell(match (seen.member.started(), &seen.status) {
                (false, _) => format!(
                    "{who} has not published its name for {time}: it may be loading a large database, or not be running; if nobody will start \
                     it, {} makes room for another one",
                    runner!("remove {}", seen.member.id)
                ),
                (true, Err(error)) => format!("{who} has not answered for {time}, look at its etcd's log: {error}"),
                (true, Ok(_)) => format!("{who} has made no progress for {time}, look at its etcd's log"),
            });
        }
    }
}

/// Returns why this learner cannot be promoted now, or `None` if it can. `committed` is the leader's last entry.
fn waits(seen: &MemberView, committed: u64, max_lag: u64) -> Option<Waits> {
    if !seen.member.started() {
        return Some(Waits::Unstarted);
    }
    match &seen.status {
        Err(error) => Some(Waits::Silent(error.clone())),
        Ok(status) => {
            let lag = committed.saturating_sub(status.raft_applied_index);
            (lag > max_lag).then_some(Waits::Behind(lag))
        }
    }
}

impl fmt::Display for Waits {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Unstarted => f.write_str("a learner that has not published its name yet"),
            Self::Silent(error) => write!(f, "a learner that does not answer yet: {error}"),
            Self::Behind(lag) => write!(f, "a learner that is catching up, {lag} entries behind"),
            Self::Enough(1) => f.write_str("stays a learner, as the cluster has 1 voter"),
            Self::Enough(voters) => write!(f, "stays a learner, as the cluster has {voters} voters"),
            Self::Back => write!(
                f,
                "a learner that has just come up, and takes the place of the voter that is down if that one stays down for {} more",
                human::duration(STEADY)
            ),
            Self::Join => f.write_str("a learner that has caught up, and is left to the join in progress for a moment"),
        }
    }
}
