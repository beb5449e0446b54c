//! Looks for learners that are ready for a vote, for as long as the program runs. The promotion itself is a run like
//! any other.
//!
//! Several watchers may work at the same time: each promotion takes the join lock, and whoever comes second finds a voter,
//! or as many voters as are wanted.

use std::collections::{BTreeMap, BTreeSet};
use std::mem::{Discriminant, discriminant};
use std::sync::Arc;
use std::time::Duration;

use runner_core::clock::Moment;
use runner_core::cluster::split::is_about_other_id;
use runner_core::cluster::{
    Cluster, ClusterError, Member, MemberId, MemberList, MemberView, NodeSource, Reason, Result, Selector, View,
};
use runner_core::message::Message;
use runner_core::pipeline::absent::SignOfLife;
use runner_core::pipeline::{Absent, find_untested, makes_way, quiet};
use runner_core::ports::JoinLock;
use runner_core::{Problem, message, runner};
use tokio::time::Instant;

use crate::Consent;
use crate::learner::{Learner, MIN_LEARNER_UPTIME, Waits, find_wait};
use crate::revision::HighestRevision;
use crate::selection::{LeftAlone, MAX_NODE_AGE, MAX_REPORTED_NODE_AGE, Selection};

/// The pause between two looks at a cluster without a learner.
const QUIET_INTERVAL: Duration = Duration::from_secs(5);
/// How long a cluster does not count as quiet after its members have changed. A learner often follows a removal.
const QUIET_DELAY: Duration = Duration::from_secs(60);
/// The pause while a learner stands by.
const STANDBY_INTERVAL: Duration = Duration::from_millis(250);
/// The same while a learner that is to get a vote catches up.
const CATCH_UP_INTERVAL: Duration = Duration::from_millis(100);
/// The pause after a failed promotion of the same learner. It doubles with each failure.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(5);
/// The longest such pause.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(10 * 60);

/// How long the plugins may think about a learner at the first try. Meanwhile no other node can join.
const FIRST_APPROVAL_TIMEOUT: Duration = Duration::from_secs(30);

/// How long a learner that is ready is left to a join in progress, which may be its own. After that the watcher waits in
/// the queue for the join lock: the join may be waiting for this learner, and makes way for whoever queues.
const JOIN_GRACE_PERIOD: Duration = Duration::from_secs(5);

/// How long a lost voter is known to be lost. [`Absent`] looks every few seconds; after a longer pause, for
/// example because this process was stopped, it must look again.
const MAX_LOSS_AGE: Duration = Duration::from_secs(30);

/// How often all endpoints are asked while the members stay the same. A second cluster may answer at one of them.
const FULL_LOOK_INTERVAL: Duration = Duration::from_secs(5 * 60);

/// Which learners get a vote, and how many voters there are to be.
#[derive(Clone, Debug, PartialEq, Eq)]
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
    pub(crate) wanted: Wanted,
    pub(crate) selection: Arc<Selection>,
    /// What was last reported about the members that are left alone because of their Nodes.
    pub(crate) left_alone: BTreeMap<MemberId, Discriminant<LeftAlone>>,
    /// What was last reported about each voter.
    presence: BTreeMap<MemberId, SignOfLife>,
    /// The voters that are down, and whose Nodes protected them when they were last read.
    pub(crate) protected: BTreeSet<MemberId>,
    /// Whether a voter has been down for too long, whatever its Node says. It then matters when a learner comes up.
    is_overdue: bool,
    /// The endpoints that were given.
    given: Vec<String>,
    /// The endpoints of the voters, the leader's first. Empty until the cluster was read.
    known: Vec<String>,
    /// The cluster's id, once it was read. Its endpoints may belong to another cluster some day.
    cluster: Option<u64>,
    highest: HighestRevision,
    /// The members of a cluster that answers with a lower revision, and the alert about that.
    setback: Option<(MemberList, Problem)>,
    /// When all endpoints were last asked, or `None` if the next look must ask them.
    full_look_at: Option<Moment>,
    pub(crate) learners: BTreeMap<MemberId, Learner>,
    /// The member list at the last look.
    pub(crate) list: MemberList,
    /// When it last differed from the one before.
    changed_at: Option<Instant>,
    /// A voter that is lost, and makes way for a learner, and when [`Self::set_lost`] last said so. `None` if that is in doubt.
    pub(crate) lost: Option<(Member, Option<Moment>)>,
    /// Why the cluster could not be read, or `None` if it could.
    last_error: Option<Reason>,
    /// The warnings about untested versions that were reported.
    version_warnings: BTreeSet<Message>,
}

impl Watcher {
    /// Starts from these endpoints. Sends nothing yet.
    pub fn new(wanted: Wanted, endpoints: Vec<String>) -> Self {
        Self {
            selection: Arc::new(Selection::new(wanted.members.clone(), wanted.except.clone(), None)),
            wanted,
            left_alone: BTreeMap::new(),
            presence: BTreeMap::new(),
            protected: BTreeSet::new(),
            is_overdue: false,
            given: endpoints,
            known: Vec::new(),
            cluster: None,
            highest: HighestRevision::default(),
            setback: None,
            full_look_at: None,
            learners: BTreeMap::new(),
            list: MemberList::default(),
            changed_at: None,
            lost: None,
            version_warnings: BTreeSet::new(),
            last_error: None,
        }
    }

    /// Reads labels and annotations from these Nodes. Without them, no member has a Node.
    #[must_use]
    pub(crate) fn with_nodes(mut self, nodes: Option<Arc<dyn NodeSource>>) -> Self {
        self.selection = Arc::new(Selection::new(self.wanted.members.clone(), self.wanted.except.clone(), nodes));
        self
    }

    /// Watches for other learners or numbers from now on.
    pub(crate) fn set_wanted(&mut self, wanted: Wanted) {
        let selection = Selection::new(wanted.members.clone(), wanted.except.clone(), self.selection.nodes.clone());
        (self.wanted, self.selection) = (wanted, Arc::new(selection));
        self.learners.clear();
        self.left_alone.clear();
        self.protected.clear();
        self.lost = None;
    }

    /// Looks at the cluster once. `tell` gets a sentence whenever something has changed that an operator should know.
    pub async fn observe(&mut self, cluster: &dyn Cluster, lock: &dyn JoinLock, tell: &(dyn Fn(Message) + Sync)) -> Look {
        let ready = match self.find_ready(cluster, lock, tell).await {
            Ok(ready) => ready,
            // A second cluster with the same id has not replaced this one, and is a reason for the watcher's alerts.
            Err(error) if is_about_other_id(&error) && self.cluster.is_some() => return Look::OtherCluster(error),
            Err(error) => {
                // A second cluster often appears during an outage.
                self.full_look_at = None;
                if self.last_error.replace(error.reason) != Some(error.reason) {
                    let is_split = error.reason == Reason::ClusterIdMismatch;
                    let hint = if is_split { message!("; run {}", runner!(Status)) } else { Message::default() };
                    tell(message!("cannot read the cluster, trying again until it answers: {error}{}", hint));
                }
                return Look::Unreachable;
            }
        };
        if self.setback.is_some() {
            return Look::Unreachable;
        }
        if self.last_error.take().is_some() {
            tell("the cluster answers again".into());
        }

        let Some(learner) = ready else { return Look::Nothing };
        if let Some((_, confirmed_at)) = &self.lost
            && confirmed_at.is_none_or(|at| at.elapsed() > MAX_LOSS_AGE)
        {
            return Look::Nothing;
        }
        let failed = self.learners.get(&learner.member.id).and_then(|learner| learner.failed);
        Look::Ready {
            learner: Box::new(learner),
            think: failed.map_or(FIRST_APPROVAL_TIMEOUT, |(_, pause)| 12 * pause),
            in_place_of: self.makes_way().cloned(),
        }
    }

    /// Returns the voters' endpoints, and then the other given ones.
    pub(crate) fn list_all_endpoints(&self) -> Vec<String> {
        let given = self.given.iter().filter(|url| !self.known.contains(url));
        self.known.iter().chain(given).cloned().collect()
    }

    /// Returns the members of the cluster that has last answered, even if the watcher does not act on that cluster.
    pub(crate) fn get_answering_list(&self) -> &MemberList {
        self.setback.as_ref().map_or(&self.list, |(list, _)| list)
    }

    /// Returns the alert about a cluster whose revision has gone back.
    pub(crate) fn get_setback(&self) -> Option<Problem> {
        self.setback.as_ref().map(|(_, alert)| alert.clone())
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
    pub async fn find_lost(&mut self, absent: &mut Absent, cluster: &dyn Cluster, tell: &(dyn Fn(Message) + Sync)) {
        let voters = self.replaceable();
        absent.find(cluster, &self.known, &self.list, &voters).await;
        self.protected.retain(|id| absent.has(*id));
        self.is_overdue = false;
        let mut lost = None;
        self.presence.retain(|id, _| self.list.get(*id).is_some());
        for voter in voters {
            if let Some(now) = absent.presence(voter.id)
                && self.presence.insert(voter.id, now).unwrap_or(SignOfLife::Answers) != now
            {
                tell(message!("{} {}", voter.label(), absent.describe(now)));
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
            self.is_overdue |= due;
            match self.node_allows(&voter, if due { MAX_NODE_AGE } else { MAX_REPORTED_NODE_AGE }, tell).await {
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
    pub fn set_lost(&mut self, voter: Option<Member>, tell: &(dyn Fn(Message) + Sync)) {
        let before = self.lost.take().map(|(before, _)| before.id);
        self.lost = voter.map(|voter| (voter, Some(Moment::present())));
        let Some((lost, _)) = self.lost.as_ref().filter(|(lost, _)| before != Some(lost.id)) else { return };
        let (who, voters) = (lost.label(), self.list.voters().count());
        tell(if self.makes_way().is_some() {
            message!("{who} is down, and makes way for the next learner that is ready")
        } else if voters < self.wanted.voters {
            message!("{who} is down; the next learner that is ready becomes a voter beside it")
        } else {
            message!("{who} is down, and is not replaced, as the cluster has {voters} voters")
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
        let near = |learner: &Learner| learner.progress.is_some() && !learner.is_stuck;
        if self.learners.is_empty() && self.changed_at.is_none_or(|at| at.elapsed() >= QUIET_DELAY) {
            return QUIET_INTERVAL;
        }
        if self.learners.values().any(near) { CATCH_UP_INTERVAL } else { STANDBY_INTERVAL }
    }

    /// Lets every learner be tried again at once.
    pub(crate) fn forget_failures(&mut self) {
        self.learners.values_mut().for_each(|learner| learner.failed = None);
    }

    /// Notes that the promotion of this learner has failed. Returns how long it is left alone.
    pub fn failed(&mut self, id: MemberId) -> Duration {
        let learner = self.learners.entry(id).or_default();
        let pause = learner.failed.map_or(MIN_RETRY_DELAY, |(_, pause)| (2 * pause).min(MAX_RETRY_DELAY));
        learner.failed = Some((Instant::now() + pause, pause));
        pause
    }

    /// Whether the usual voter has the same members as at the last look, and no lower revision. Other members may mean another
    /// cluster with the same id.
    async fn is_unchanged(&mut self, cluster: &dyn Cluster) -> bool {
        let Some(endpoint) = self.known.first() else { return false };
        if self.full_look_at.is_none_or(|at| at.elapsed() >= FULL_LOOK_INTERVAL) {
            return false;
        }
        if cluster.member_list(endpoint).await.as_ref() != Ok(&self.list) {
            return false;
        }
        !self.highest.is_due() || self.highest.find_setback(cluster, endpoint).await == Ok(None)
    }

    /// Returns a learner that is ready for its vote.
    async fn find_ready(
        &mut self,
        cluster: &dyn Cluster,
        lock: &dyn JoinLock,
        tell: &(dyn Fn(Message) + Sync),
    ) -> Result<Option<MemberView>> {
        if self.is_unchanged(cluster).await {
            // A voter that did not answer at the last full look may be needed for the next.
            let first = self.known[0].clone();
            let others = self.list.voters().flat_map(|voter| voter.client_urls.clone()).filter(|url| *url != first);
            self.known = std::iter::once(first.clone()).chain(others).collect();
            if !self.update_learners(&self.list.clone(), tell).await {
                return Ok(None);
            }
        }
        let view = View::read_cluster(cluster, &self.list_all_endpoints(), self.cluster).await?;
        if let Some(highest) = self.highest.find_setback(cluster, view.membership_endpoint()?).await? {
            let alert = explain_setback(highest);
            if self.setback.is_none() {
                tell(message!("{}; {}", alert.message, Message::join(&alert.hints, "; ")));
            }
            (self.setback, self.full_look_at) = (Some((view.list(), alert)), None);
            return Ok(None);
        }
        if self.setback.take().is_some() {
            tell("the cluster has its revision again".into());
        }
        self.full_look_at = Some(Moment::present());
        (self.known, self.cluster) = (view.endpoints(), Some(view.cluster_id));
        for finding in find_untested(&view, None) {
            if self.version_warnings.insert(finding.message.clone()) {
                tell(finding.message);
            }
        }
        if !self.update_learners(&view.list(), tell).await {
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
            if (takes_place || self.is_overdue) && seen.status.is_err() {
                learner.silent = Some(Instant::now());
            }
            if !learner.is_eligible {
                continue;
            }
            match find_wait(seen, committed, self.wanted.max_lag) {
                Some(why) => {
                    let waits = quiet::Waits::by_status(seen.status.as_ref(), committed, self.wanted.max_lag);
                    if learner.quiet.is_due(waits, committed) {
                        learner.quiet.write_for(seen.member.id, waits, cluster, leader).await;
                    }
                    learner.report_wait(&seen.member, why, tell);
                    learner.follow_progress(seen, self.wanted.stall, tell);
                }
                None => {
                    (learner.progress, learner.is_stuck) = (None, false);
                    if takes_place && learner.silent.is_some_and(|silent| silent.elapsed() < MIN_LEARNER_UPTIME) {
                        learner.report_wait(&seen.member, Waits::Back, tell);
                    } else if learner.failed.is_none_or(|(until, _)| Instant::now() >= until) {
                        ready = ready.or(Some(seen));
                    }
                }
            }
        }
        let Some(ready) = ready else { return Ok(None) };
        let joining = lock.waited_for(view.membership_endpoint()?).await?;
        let learner = self.learners.entry(ready.member.id).or_default();
        if joining && learner.waits_for_join_since.get_or_insert_with(Instant::now).elapsed() < JOIN_GRACE_PERIOD {
            learner.report_wait(&ready.member, Waits::Join, tell);
            return Ok(None);
        }
        learner.waits_for_join_since = None;
        Ok(Some(ready.clone()))
    }

    /// Takes the learners of this list. Returns whether one of them needs a closer look.
    async fn update_learners(&mut self, list: &MemberList, tell: &(dyn Fn(Message) + Sync)) -> bool {
        if self.list.members.is_empty() {
            let unknown =
                |except: &&Selector| !except.needs_node() && !list.members.iter().any(|member| except.names(member));
            for except in self.wanted.except.iter().filter(unknown) {
                tell(message!(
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
        let max_age = if has_place { MAX_NODE_AGE } else { MAX_REPORTED_NODE_AGE };
        let watched: Vec<_> = list.learners().filter(|member| self.selection.may_include(member)).collect();
        self.learners.retain(|id, _| watched.iter().any(|member| member.id == *id));
        for member in watched {
            // A learner has no name before it has started.
            let allowed = !member.started() || self.node_allows(member, max_age, tell).await.is_ok();
            let new = || Learner { silent: self.is_overdue.then(Instant::now), ..Learner::default() };
            let learner = self.learners.entry(member.id).or_insert_with(new);
            learner.is_eligible = allowed && has_place;
            if !learner.is_eligible {
                (learner.progress, learner.is_stuck) = (None, false);
            }
            if !allowed {
                learner.told = None;
            } else if !has_place && member.started() {
                learner.report_wait(member, Waits::Enough(voters), tell);
            }
        }
        self.learners.values().any(|learner| learner.is_eligible || self.is_overdue)
    }

    /// Checks that the member's Node allows a change of it. Reports each new reason why it does not.
    async fn node_allows(
        &mut self,
        member: &Member,
        max_age: Duration,
        tell: &(dyn Fn(Message) + Sync),
    ) -> std::result::Result<(), LeftAlone> {
        let Err(why) = self.selection.node_allows(member, max_age).await else {
            self.left_alone.remove(&member.id);
            return Ok(());
        };
        if self.left_alone.insert(member.id, discriminant(&why)) != Some(discriminant(&why)) {
            let down = if member.voter() { "a voter that is down, and is " } else { "" };
            tell(message!("{}: {down}{}", member.label(), why.describe()));
        }
        Err(why)
    }
}

fn explain_setback(highest: u64) -> Problem {
    Problem::new(format!("the watcher changes nothing: the cluster's revision is below {highest}, which it has had before"))
        .hint(message!("a second cluster with the same id may answer, so run {} on each node", runner!(Status)))
        .hint("if you have restored a snapshot on purpose, restart the watcher")
}
