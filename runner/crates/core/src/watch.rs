//! The loop of `runner watch` for one cluster: it looks, promotes, removes and waits.
//!
//! [`Watcher`] says who is ready and who is lost. Each change is a run like any other, which a
//! [`WatchHost`] executes.

use std::collections::BTreeMap;
use std::fmt;
use std::future::pending;
use std::sync::Arc;
use std::time::Duration;

use tokio::time::{Instant, sleep};

pub use self::alert::deliver_alerts;
pub use self::news::LoadNotifiers;
pub use self::old_members::{OldMemberCount, follow_old_members};
pub use self::probes::{ClusterHealth, MemberHealth};
pub use self::same_data::follow_agreement;
pub use self::unrecorded::follow_history;
use self::voters::Sighting;
use crate::cluster::{Cluster, Member, MemberList, MemberView};
use crate::human;
use crate::overload::Overload;
use crate::pipeline::{
    Absent, Consent, Continuity, Failure, Interrupt, JoinLock, JoinPlan, Look, NodeSource, Outcome, Selector, Wanted,
    Watcher,
};
use crate::workflow::{Initiator, RemovalCondition, plan_promotion, plan_removal};

mod alert;
mod news;
mod old_members;
mod probes;
mod same_data;
mod unrecorded;
mod voters;

/// How often the host connects anew. Connections outlive their certificates, and a new learner
/// needs a new connection.
const RECONNECT_INTERVAL: Duration = Duration::from_secs(10 * 60);

/// The same while the cluster cannot be read. It doubles up to its limit: each time loads the keys, and a list may have
/// hundreds of clusters that are away.
const MIN_UNREACHABLE_RECONNECT_INTERVAL: Duration = Duration::from_secs(2);
const MAX_UNREACHABLE_RECONNECT_INTERVAL: Duration = Duration::from_secs(30);

/// How often to ask for lost voters during a promotion.
const LOST_VOTER_POLL_INTERVAL: Duration = Duration::from_secs(1);

/// What a watcher is to do for a cluster. It is displayed as the watcher's first message.
#[derive(Clone, Debug)]
pub struct WatchSettings {
    /// Who gets a vote.
    pub wanted: Wanted,
    /// Remove a learner that nobody has started for this long.
    pub remove_unstarted: Option<Duration>,
    /// Give a learner the place of a voter that has been down for this long.
    pub replace_lost: Option<Duration>,
}

/// What a watcher reports, besides the events of its runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WatchEvent {
    /// It has finished a look at the cluster.
    Looked {
        /// Whether the cluster answered.
        is_reachable: bool,
    },
    /// It has probed the members, which it does every few seconds, also during a run.
    Probed(ClusterHealth),
    /// A promotion has failed, and its hints may name commands.
    PromotionFailed {
        /// Where those commands find the cluster.
        endpoints: Vec<String>,
    },
    /// A sentence for the operator. Names and errors in it come from the cluster.
    Message(String),
}

/// A promotion that a watcher has decided on.
pub struct WatchedPromotion {
    /// Its plan.
    pub plan: JoinPlan,
    /// The learner's version of etcd, if it has told.
    pub learner_version: Option<String>,
    /// The run's [`Platform`](crate::pipeline::Platform).
    pub consent: Arc<Consent>,
    /// Ends the run when the watcher stops, or when a Node withdraws its consent.
    pub interrupt: Interrupt,
}

/// What the loop needs from the program that runs it.
pub trait WatchHost {
    /// Returns the client of the cluster.
    fn cluster(&self) -> Arc<dyn Cluster>;

    /// Returns the join lock. The loop only asks whether somebody holds it.
    fn lock(&self) -> Arc<dyn JoinLock>;

    /// Returns the Nodes, or `None` without Kubernetes.
    fn nodes(&self) -> Option<Arc<dyn NodeSource>>;

    /// Returns the way to the notifiers that want to hear of lost voters, or `None` if none does.
    fn voter_notifiers(&self) -> Option<LoadNotifiers>;

    /// Reads the certificates again. If that fails, the present client stays.
    fn reconnect(&mut self);

    /// Returns a plan with a new id and the limits. The loop adds the endpoints and the members.
    fn new_plan(&mut self) -> JoinPlan;

    /// Executes a promotion, and shows how it went.
    fn promote(&mut self, promotion: WatchedPromotion) -> impl Future<Output = Outcome>;

    /// Executes a removal, and shows how it went.
    fn remove(&mut self, plan: JoinPlan, interrupt: Interrupt) -> impl Future<Output = Outcome>;

    /// Takes the voters' endpoints after each look: over the years, all given ones may be replaced.
    fn note_endpoints(&self, _endpoints: &[String]) {}

    /// Takes the member list after each look that has read it.
    #[doc(hidden)]
    fn note_members(&self, _list: &MemberList) {}

    /// Returns where the program notes that it is too slow.
    #[doc(hidden)]
    fn share_overload(&self) -> Arc<Overload> {
        Arc::default()
    }

    /// Returns what keeps a loop with the cluster of the loops before it.
    #[doc(hidden)]
    fn share_continuity(&self) -> Arc<Continuity> {
        Arc::default()
    }

    /// Whether the policy has changed since the last call, so that a learner that was refused need not wait.
    #[doc(hidden)]
    fn take_policy_change(&mut self) -> bool {
        false
    }
}

/// The loop's state.
struct Controller<'a, H> {
    host: &'a mut H,
    report: &'a (dyn Fn(WatchEvent) + Sync),
    stop: &'a Interrupt,
    watcher: Watcher,
    max_voters: usize,
    unstarted: Option<Absent>,
    lost: Option<Absent>,
    /// Whether it was reported that the leader does not tell who is down.
    is_liveness_unknown: bool,
    /// How the last promotion ended.
    last_outcome: Option<Outcome>,
    sighting: tokio::sync::watch::Sender<Sighting>,
}

/// Watches the cluster at these endpoints until the first signal of `stop`.
///
/// # Errors
///
/// Fails if another cluster answers in the place of this one.
pub async fn watch<H: WatchHost>(
    host: &mut H,
    settings: WatchSettings,
    endpoints: Vec<String>,
    stop: &Interrupt,
    report: &(dyn Fn(WatchEvent) + Sync),
) -> Result<(), Failure> {
    let nothing_seen = Sighting { cluster: host.cluster(), list: MemberList::default(), obstacles: BTreeMap::new() };
    let (sighting, sightings) = tokio::sync::watch::channel(nothing_seen);
    let (news, untold) = tokio::sync::mpsc::unbounded_channel();
    let overload = host.share_overload();
    let follow_voters = voters::follow(sightings, endpoints.clone(), news, &overload, report);
    let notifiers = host.voter_notifiers();
    let notify = async move {
        match notifiers {
            Some(load) => Box::pin(news::deliver_all(untold, load, &say_to(report))).await,
            None => drop(untold),
        }
        pending().await
    };

    let mut controller = Controller {
        max_voters: settings.wanted.voters,
        watcher: Watcher::new(settings.wanted, endpoints).with_nodes(host.nodes()).with_continuity(host.share_continuity()),
        unstarted: settings.remove_unstarted.map(Absent::new),
        lost: settings.replace_lost.map(Absent::new),
        is_liveness_unknown: false,
        last_outcome: None,
        sighting,
        host,
        report,
        stop,
    };
    tokio::select! {
        biased;
        ended = controller.run() => ended,
        never = follow_voters => match never {},
        never = notify => never,
    }
}

impl<H: WatchHost> Controller<'_, H> {
    async fn run(&mut self) -> Result<(), Failure> {
        let stopped = &self.stop.undo;
        let say = say_to(self.report);
        let mut connected_at = Instant::now();
        let mut unreachable_interval = MIN_UNREACHABLE_RECONNECT_INTERVAL;
        loop {
            let cluster = self.host.cluster();
            if self.host.take_policy_change() {
                self.watcher.forget_failures();
            }
            let Some(look) = stopped.run_until_cancelled(self.watcher.observe(&*cluster, &*self.host.lock(), &say)).await
            else {
                return Ok(());
            };
            let is_reachable = !matches!(look, Look::Unreachable);
            (self.report)(WatchEvent::Looked { is_reachable });
            self.share_sighting(cluster, &look);
            self.host.note_endpoints(self.watcher.endpoints());
            if matches!(look, Look::Nothing | Look::Ready { .. }) {
                self.host.note_members(self.watcher.list());
            }

            // The large futures are boxed, so that a cluster takes their memory only while they run.
            match look {
                Look::Ready { learner, think, in_place_of } => Box::pin(self.promote(&learner, in_place_of, think)).await,
                Look::Nothing => {
                    if let Some(learner) = stopped.run_until_cancelled(Box::pin(self.look_for_absent())).await.flatten() {
                        Box::pin(self.evict(learner)).await;
                    }
                }
                Look::OtherCluster(error) => {
                    return Err(Failure::cluster("the cluster was replaced by another one", &error));
                }
                Look::Unreachable => {}
            }

            if connected_at.elapsed() >= if is_reachable { RECONNECT_INTERVAL } else { unreachable_interval } {
                self.host.reconnect();
                // Old and new connections side by side would double the memory of a long list.
                self.sighting.send_modify(|sighting| sighting.cluster = self.host.cluster());
                connected_at = Instant::now();
                unreachable_interval = MAX_UNREACHABLE_RECONNECT_INTERVAL.min(2 * unreachable_interval);
            }
            if is_reachable {
                unreachable_interval = MIN_UNREACHABLE_RECONNECT_INTERVAL;
            }
            stopped.run_until_cancelled(sleep(self.watcher.pause())).await;
        }
    }

    /// Tells the task that follows the voters what this look has found.
    fn share_sighting(&self, cluster: Arc<dyn Cluster>, look: &Look) {
        let list = self.watcher.list().clone();
        let find =
            |voter: &Member| (voter.id, self.watcher.find_obstacle(voter, look, self.lost.as_ref(), self.last_outcome));
        let obstacles = list.voters().map(find).collect();
        self.sighting.send_replace(Sighting { cluster, list, obstacles });
    }

    /// Tries one promotion. It is interrupted if a Node no longer allows it.
    async fn promote(&mut self, learner: &MemberView, lost_voter: Option<Member>, approval_timeout: Duration) {
        let say = say_to(self.report);
        let interrupt = Interrupt { undo: self.stop.undo.child_token(), leave: self.stop.leave.child_token() };
        let consent = Arc::new(self.watcher.consent(&learner.member, lost_voter.as_ref()));
        let unless = if lost_voter.is_some() { ", unless the lost voter has left already" } else { "" };
        let mut plan =
            plan_promotion(self.new_plan(), learner, lost_voter, Initiator::Watcher { max_voters: self.max_voters });
        plan.timeouts.approval = plan.timeouts.approval.min(approval_timeout);
        let promotion = WatchedPromotion {
            plan,
            learner_version: learner.status.as_ref().ok().map(|status| status.version.clone()),
            consent: Arc::clone(&consent),
            interrupt: interrupt.clone(),
        };

        let follow_consent = async {
            let why = consent.withdrawn().await;
            interrupt.undo.cancel();
            say(format!("interrupting the promotion{unless}: {why}"));
            pending().await
        };
        // A voter that comes back meanwhile is no longer lost, also for the next try.
        let cluster = self.host.cluster();
        let follow_voters = async {
            let Some(lost) = &mut self.lost else { return pending().await };
            loop {
                lost.find(&*cluster, self.watcher.endpoints(), self.watcher.list(), &self.watcher.replaceable()).await;
                sleep(LOST_VOTER_POLL_INTERVAL).await;
            }
        };
        let outcome = tokio::select! {
            biased;
            never = follow_consent => never,
            never = follow_voters => never,
            outcome = self.host.promote(promotion) => outcome,
        };

        // Whether that voter is still lost is looked at before the next try.
        self.watcher.doubt_lost();
        self.last_outcome = Some(outcome);
        if outcome != Outcome::Joined && !interrupt.undo.is_cancelled() {
            (self.report)(WatchEvent::PromotionFailed { endpoints: self.watcher.endpoints().to_vec() });
            let delay = self.watcher.failed(learner.member.id);
            say(format!("trying {} again in {}", learner.member.label(), human::duration(delay)));
        }
    }

    /// Looks for members that nobody runs, as far as that was asked for. Returns a learner that is
    /// to be removed.
    async fn look_for_absent(&mut self) -> Option<Member> {
        let say = say_to(self.report);
        let cluster = self.host.cluster();
        let watcher = &mut self.watcher;

        let mut learner = None;
        if let Some(unstarted) = &mut self.unstarted {
            learner = unstarted.find(&*cluster, watcher.endpoints(), watcher.list(), &watcher.unstarted()).await;
            // If it cannot be removed, it gets its time again.
            if let Some(learner) = &learner {
                unstarted.forgive(learner.id);
            }
        }
        if let Some(lost) = &mut self.lost {
            watcher.find_lost(lost, &*cluster, &say).await;
        }

        let trouble = [&self.unstarted, &self.lost].into_iter().flatten().find_map(Absent::trouble);
        if let Some(error) = trouble.filter(|_| !self.is_liveness_unknown) {
            say(format!("cannot tell which members are down, and removes none until the leader tells: {error}"));
        }
        self.is_liveness_unknown = trouble.is_some();
        learner
    }

    /// Removes a learner that nobody has started, if that is still so.
    async fn evict(&mut self, learner: Member) {
        say_to(self.report)(format!("removing the learner {}, which nobody has started", learner.label()));
        let plan = plan_removal(self.new_plan(), learner, RemovalCondition::StillAbsent);
        self.host.remove(plan, self.stop.clone()).await;
    }

    /// Returns a plan with today's endpoints: over the years, all given ones may be replaced.
    fn new_plan(&mut self) -> JoinPlan {
        JoinPlan { endpoints: self.watcher.endpoints().to_vec(), ..self.host.new_plan() }
    }
}

fn say_to(report: &(dyn Fn(WatchEvent) + Sync)) -> impl Fn(String) + Sync {
    move |text| report(WatchEvent::Message(text))
}

impl fmt::Display for WatchSettings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |selectors: &[Selector]| selectors.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let Wanted { members, except, voters, .. } = &self.wanted;

        write!(f, "watching for {}", if members.is_empty() { "every learner".to_owned() } else { list(members) })?;
        if !except.is_empty() {
            write!(f, " except {}", list(except))?;
        }
        write!(f, ", until there are {voters} voters")?;
        if let Some(time) = self.remove_unstarted {
            write!(f, ", removing learners that nobody starts for {}", human::duration(time))?;
        }
        if let Some(time) = self.replace_lost {
            write!(f, ", replacing voters that are down for {}", human::duration(time))?;
        }
        Ok(())
    }
}
