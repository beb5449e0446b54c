//! A simulated etcd cluster, its machines, its join lock, and what can go wrong with them.
//!
//! The pipeline runs on it unchanged, under tokio's clock, without background tasks, threads, files or sockets. With
//! the clock paused a join takes microseconds, and the same seed gives the same calls, answers and times. `answers.rs`,
//! `members.rs` and `rules.rs` hold what etcd answers: its words, the order of its checks, and the differences between
//! 3.4 and 3.7.
//!
//! It models membership, leadership, log positions, and the life of a starting member. It does not model keys
//! and values, TLS, authentication, leases, compaction, or what a client library does on top.
//!
//! ```
//! # #[tokio::main(flavor = "current_thread")] async fn main() {
//! use runner_simulated::{Fault, Faults, Op, Simulation};
//! use runner_core::cluster::{Cluster, Reason};
//!
//! let faults = Faults::none().at(Op::AddLearner, 1, Fault::ConnectionLost);
//! let simulation = Simulation::builder().version("3.5.16").voters(3).faults(faults).build();
//! let cluster = simulation.cluster();
//! let endpoint = &simulation.endpoints()[0];
//!
//! // The answer is lost, and the member is there.
//! let urls = [simulation.peer_url("node-4")];
//! let error = cluster.add_learner(endpoint, &urls).await.unwrap_err();
//! assert_eq!(error.reason, Reason::ConnectionLost);
//! assert!(simulation.members().by_peer_urls(&urls).is_some());
//! # }
//! ```

use std::future::{Future, pending};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::sync::Notify;

pub use builder::Builder;
pub use cluster::SimulatedCluster;
pub use faults::{Fault, Faults, Incident, Op, When};
pub use launcher::SimulatedLauncher;
pub use lock::SimulatedLock;
pub use rules::CatchUp;

use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{MemberId, MemberList, Reason};
use runner_core::ports::DataDir;
use state::State;

mod answers;
mod audit;
mod boot;
mod builder;
mod calls;
mod cluster;
mod faults;
mod history;
mod incidents;
mod launcher;
mod lock;

mod members;
mod node;
mod raft;
mod records;
mod rules;
mod state;
#[cfg(test)]
mod tests;

/// A simulated world: one cluster and the machines around it. All clones refer to the same world.
#[derive(Clone)]
pub struct Simulation {
    shared: Arc<Shared>,
}

/// The state that all handles share.
struct Shared {
    state: Mutex<State>,
    crashes: Mutex<Vec<Point>>,
    policy_keys: Mutex<PolicyKeys>,
    history_keys: Mutex<history::HistoryKeys>,
    /// The records of recoveries, as a test has set them.
    origins: Mutex<Vec<runner_core::diagnosis::Origin>>,
}

/// A call in which the runner dies or is suspended.
struct Point {
    number: u64,
    moment: Moment,
    reached: Arc<Notify>,
    /// How long the runner is suspended, or `None` if it dies.
    suspended: Option<Duration>,
}

/// Whether something happens before a call does anything, or after it has taken effect but before its caller sees the
/// answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Moment {
    /// Before the call does anything.
    Before,
    /// After the call has taken effect, and before its caller sees the answer.
    After,
}

/// A call in which the runner dies or is suspended. Created by [`Simulation::crash_at`] and [`Simulation::suspend_at`], and
/// disarmed when it is dropped.
#[must_use = "it is disarmed when it is dropped"]
pub struct CrashPoint {
    shared: Arc<Shared>,
    reached: Arc<Notify>,
}

/// The record of one call.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Call {
    /// The number among all calls, counted from one.
    pub number: u64,
    /// When the call ended, since the simulation was built.
    pub at: Duration,
    /// The kind of call.
    pub op: Op,
    /// The endpoint that was called: a URL, or the machine's name for a launcher's calls.
    pub endpoint: String,
    /// Why the call failed, or `None` if it succeeded.
    pub error: Option<Reason>,
}

/// One change of the member list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mutation {
    /// When the change was applied, since the simulation was built.
    pub at: Duration,
    /// The kind of change.
    pub kind: MutationKind,
    /// The member that was changed.
    pub id: MemberId,
    /// Who made the change.
    pub by: By,
}

/// What a change of the member list did.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MutationKind {
    /// A learner was added.
    Added,
    /// A learner became a voter.
    Promoted,
    /// A member was removed.
    Removed,
}

/// Who changed the member list.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum By {
    /// A call through [`SimulatedCluster`].
    Runner,
    /// An incident.
    OtherOperator,
}

impl Simulation {
    /// Makes the cluster require a policy.
    pub fn require(&self, requirement: runner_core::cluster::requirement::Requirement) {
        self.edit_policy_keys(|keys| keys.with_required(&requirement.policies, false, true).unwrap());
    }

    /// Changes the cluster's rules, and returns them.
    pub fn edit_policy_keys(&self, edit: impl FnOnce(&PolicyKeys) -> PolicyKeys) -> PolicyKeys {
        let mut keys = self.shared.policy_keys.lock().unwrap();
        *keys = edit(&keys);
        keys.clone()
    }

    /// Returns a builder for a simulated world.
    pub fn builder() -> Builder {
        Builder::default()
    }

    /// Returns a client for the cluster.
    pub fn cluster(&self) -> Arc<SimulatedCluster> {
        Arc::new(SimulatedCluster::new(self.shared.clone()))
    }

    /// Returns the launcher of the machine with this name, which is created if it does not exist. A second launcher
    /// with the same name finds the machine as the first one left it.
    pub fn launcher(&self, node: &str) -> Arc<SimulatedLauncher> {
        let at = self.shared.with(|state| state.machine(node));
        Arc::new(SimulatedLauncher::new(self.shared.clone(), at, node))
    }

    /// Returns the join lock for this run on this node.
    pub fn lock(&self, run: &str, node: &str) -> Arc<SimulatedLock> {
        Arc::new(SimulatedLock::new(self.shared.clone(), run, node))
    }

    /// The client URLs of the voters that the world began with, in order.
    pub fn endpoints(&self) -> Vec<String> {
        self.shared.with(|s| (0..s.settings.voters).map(|n| s.settings.client_url(&format!("node-{}", n + 1))).collect())
    }

    /// The name of the n-th voter that the world began with, from one: `node-1`.
    pub fn voter(&self, number: usize) -> String {
        format!("node-{number}")
    }

    /// The peer URL of the machine with this name.
    pub fn peer_url(&self, node: &str) -> String {
        self.shared.with(|s| s.settings.peer_url(node))
    }

    /// The client URL of the machine with this name.
    pub fn client_url(&self, node: &str) -> String {
        self.shared.with(|s| s.settings.client_url(node))
    }

    /// Triggers an incident now.
    pub fn incident(&self, incident: Incident) {
        self.shared.with(|s| s.befall(incident));
    }

    /// Schedules an incident. A time that has already passed means now.
    pub fn schedule(&self, when: When, incident: Incident) {
        self.shared.with(|s| s.plan(when, incident));
    }

    /// Makes the k-th call of all (counted from one) never return, for as long as the crash point exists. Drop the
    /// future that makes the call once the point is reached: that is the runner's death. The machines and everything
    /// else live on.
    pub fn crash_at(&self, k: u64, moment: Moment) -> CrashPoint {
        self.point(k, moment, None)
    }

    /// Makes the k-th call of all (counted from one) take this much longer, because the runner's machine is suspended. Other
    /// runners go on meanwhile.
    pub fn suspend_at(&self, k: u64, moment: Moment, time: Duration) -> CrashPoint {
        self.point(k, moment, Some(time))
    }

    fn point(&self, number: u64, moment: Moment, suspended: Option<Duration>) -> CrashPoint {
        let reached = Arc::new(Notify::new());
        self.shared.points().push(Point { number, moment, reached: reached.clone(), suspended });
        CrashPoint { shared: self.shared.clone(), reached }
    }

    /// Runs `run` until it ends or dies in the k-th call. Returns `None` if it died.
    pub async fn run_until_crash<T>(&self, k: u64, moment: Moment, run: impl Future<Output = T>) -> Option<T> {
        self.crash_at(k, moment).run(run).await
    }

    /// The member list as it really is, whatever the members say.
    pub fn members(&self) -> MemberList {
        self.shared.with(|s| s.list())
    }

    /// The member list that the world began with.
    pub fn baseline(&self) -> MemberList {
        self.shared.with(|s| s.baseline.clone())
    }

    /// Whether the member list equals the one that the world began with, in ids, names, URLs and roles.
    pub fn at_baseline(&self) -> bool {
        self.shared.with(|s| s.list() == s.baseline)
    }

    /// Every change of the member list, in order.
    pub fn mutations(&self) -> Vec<Mutation> {
        self.shared.with(|s| s.mutations.clone())
    }

    /// The ids of the members that the runner's calls added, in order.
    pub fn added(&self) -> Vec<MemberId> {
        let ours = |m: &Mutation| m.by == By::Runner && m.kind == MutationKind::Added;
        self.mutations().into_iter().filter(ours).map(|m| m.id).collect()
    }

    /// The ids of all members that were ever removed, in order.
    pub fn removed(&self) -> Vec<MemberId> {
        self.shared.with(|s| s.removed.clone())
    }

    /// The members that another operator put on a machine ([`Incident::RejoinedByOthers`]): the machine's name and the
    /// member's id.
    pub fn rejoined(&self) -> Vec<(String, MemberId)> {
        self.shared.with(|s| s.rejoined.clone())
    }

    /// The voters over time: each entry holds from its time until that of the next entry.
    pub fn voters_over_time(&self) -> Vec<(Duration, Vec<MemberId>)> {
        self.shared.with(|s| s.voters.clone())
    }

    /// The harm that the runner's changes of the voters have done, and that a proof would have prevented.
    pub fn harms(&self) -> Vec<String> {
        self.shared.with(|s| s.harms.clone())
    }

    /// How long no voter has reached a quorum, in total.
    pub fn quorum_lost(&self) -> Duration {
        self.shared.with(|s| s.quorum_lost)
    }

    /// How long there was a quorum but no leader, in total: the time of elections.
    pub fn leaderless(&self) -> Duration {
        self.shared.with(|s| s.leaderless)
    }

    /// The leader, if it reaches a quorum.
    pub fn leader(&self) -> Option<MemberId> {
        self.shared.with(|s| s.leader.filter(|_| s.healthy))
    }

    /// What the machine's data directory holds.
    pub fn data_dir(&self, node: &str) -> DataDir {
        self.shared.with(|s| {
            let at = s.machine(node);
            s.nodes[at].data_dir()
        })
    }

    /// Sets the content of the machine's data directory. Not for a machine whose etcd runs.
    pub fn set_data_dir(&self, node: &str, data: DataDir) {
        self.shared.with(|s| {
            let at = s.machine(node);
            s.nodes[at].set_data_dir(data);
        });
    }

    /// Whether the machine's etcd runs.
    pub fn runs(&self, node: &str) -> bool {
        self.shared.with(|s| s.node_named(node).is_some_and(|n| s.nodes[n].up_since.is_some()))
    }

    /// The run that holds the join lock.
    pub fn lock_holder(&self) -> Option<String> {
        self.shared.with(|s| s.holder().cloned())
    }

    /// How many calls have begun.
    pub fn calls(&self) -> u64 {
        self.shared.with(|s| s.calls)
    }

    /// How many calls of this kind have begun.
    pub fn count(&self, op: Op) -> usize {
        self.shared.with(|s| s.counts.get(&op).copied().unwrap_or(0))
    }

    /// Every call that has ended, in order.
    pub fn trace(&self) -> Vec<Call> {
        self.shared.with(|s| s.trace.clone())
    }

    /// What happened in the simulated world, in words, for readers of a failed test.
    pub fn history(&self) -> Vec<(Duration, String)> {
        self.shared.with(|s| s.happened.clone())
    }

    /// Virtual time since the world was built.
    pub fn elapsed(&self) -> Duration {
        self.shared.with(|s| s.elapsed())
    }
}

impl CrashPoint {
    /// Returns once this point is reached.
    pub async fn reached(&self) {
        self.reached.notified().await;
    }

    /// Runs `run` until it ends or this point is reached. In the latter case `run` is dropped and `None` is returned.
    pub async fn run<T>(&self, run: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.reached() => None,
            result = run => Some(result),
        }
    }
}

impl Drop for CrashPoint {
    fn drop(&mut self) {
        self.shared.points().retain(|point| !Arc::ptr_eq(&point.reached, &self.reached));
    }
}

impl Shared {
    /// Locks the state, and brings it up to the present time.
    fn lock(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.sync();
        state
    }

    /// Calls a function with the state as of now.
    fn with<T>(&self, call: impl FnOnce(&mut State) -> T) -> T {
        call(&mut self.lock())
    }

    fn points(&self) -> MutexGuard<'_, Vec<Point>> {
        self.crashes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Moves the crash point after this call, if there is one, to the next call: the runner no longer waits for this one.
    fn given_up(&self, number: u64) {
        let next = self.with(|s| s.calls) + 1;
        let this = |point: &&mut Point| (point.number, point.moment) == (number, Moment::After);
        for point in self.points().iter_mut().filter(this) {
            (point.number, point.moment) = (next, Moment::Before);
        }
    }

    /// Never returns if the runner dies in this call, and later if it is suspended.
    async fn crash(&self, number: u64, moment: Moment) {
        let is_it = |point: &&Point| point.number == number && point.moment == moment;
        let suspended = self.points().iter().find(is_it).map(|point| {
            point.reached.notify_one();
            point.suspended
        });
        match suspended {
            None => {}
            Some(None) => pending().await,
            Some(Some(time)) => tokio::time::sleep(time).await,
        }
    }
}
