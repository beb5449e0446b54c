//! What goes wrong, and when: faults of single calls, and incidents in the simulated world.

use std::time::Duration;

use rand::rngs::SmallRng;
use rand::seq::IndexedRandom;
use rand::{Rng, SeedableRng};

use runner_core::cluster::{AlarmKind, Reason};

/// A call that the runner makes to the simulated world.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Op {
    /// `Cluster::member_list`.
    MemberList,
    /// `Cluster::status`.
    Status,
    /// `Cluster::propose`.
    Propose,
    /// `Cluster::add_learner`.
    AddLearner,
    /// `Cluster::promote`.
    Promote,
    /// `Cluster::remove`.
    Remove,
    /// `Cluster::move_leader`.
    MoveLeader,
    /// `Cluster::linearizable_read`.
    Read,
    /// `Cluster::peer_members`.
    PeerMembers,
    /// `Cluster::metrics`.
    Metrics,
    /// `Cluster::read_series`.
    ReadSeries,
    /// `Cluster::read_history`.
    ReadHistory,
    /// `Cluster::write_history`.
    WriteHistory,
    /// `Launcher::preflight`.
    Preflight,
    /// `Launcher::data_dir`.
    DataDir,
    /// `Launcher::start`.
    Start,
    /// `Launcher::running`.
    Running,
    /// `Launcher::stop`.
    Stop,
    /// `Launcher::discard_data`.
    DiscardData,
    /// `Launcher::data_size`.
    DataSize,
    /// `JoinLock::try_acquire`.
    Acquire,
    /// `JoinLock::held`.
    Held,
    /// `JoinLock::waited_for`.
    WaitedFor,
    /// `JoinLock::release`.
    Release,
}

/// What goes wrong with one call.
///
/// Calls to a launcher have no etcd reason: [`Fault::Fail`] becomes a `Problem`, and a lost answer becomes a `Problem`
/// that says so. `running` and `data_size` cannot fail: with any fault other than a delay they return "unknown" and
/// zero. A call to the lock with [`Fault::AppliedLate`] is lost altogether.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// The call fails before anything is done, with this reason in etcd's own words.
    Fail(Reason),
    /// The call takes effect, but its caller gets no answer before its deadline.
    AnswerLost,
    /// The call takes effect, but the connection breaks before the answer.
    ConnectionLost,
    /// The caller gets no answer before its deadline; the call takes effect only this long after it was made.
    AppliedLate(Duration),
    /// The request arrives this much later. A delay beyond the deadline is the same as [`Fault::AppliedLate`].
    Delay(Duration),
    /// The call takes effect at once, and its answer arrives this much later.
    DelayAnswer(Duration),
}

/// An event in the simulated world that does not depend on the runner's calls.
///
/// Nodes are named as in [`Simulation::voter`](super::Simulation::voter); a name that does not exist is ignored.
#[derive(Clone, Debug, PartialEq)]
pub enum Incident {
    /// The node's etcd dies; its data stays.
    Crash(String),
    /// The node's etcd starts again, if it has data.
    Restart(String),
    /// The leader's etcd dies.
    CrashLeader,
    /// Another voter becomes leader at once: the named one, or the next.
    MoveLeader(Option<String>),
    /// The runner cannot reach the client ports of these nodes: packets vanish.
    Hide(Vec<String>),
    /// The runner can reach all nodes again.
    Show,
    /// These nodes and all others cannot reach each other.
    Split(Vec<String>),
    /// These two nodes cannot reach each other, and both reach all others.
    Cut(String, String),
    /// No member can connect to this node. The connections that it opens itself still work.
    BlockInbound(String),
    /// This node still receives the log, but no member receives its messages.
    Mute(String),
    /// A supervisor starts this node's etcd again whenever it ends, until a launcher stops it. With
    /// `founds`, it has a first member's flags: without data, it founds a cluster with the same ids.
    Supervise {
        /// The node's name.
        node: String,
        /// Whether its flags allow a bootstrap.
        founds: bool,
    },
    /// All nodes reach each other again.
    Heal,
    /// An alarm is raised for a node's member.
    Alarm(String, AlarmKind),
    /// All alarms are cleared.
    Disarm,
    /// Every member that is catching up receives this many log entries per second (and a thousand times as many
    /// snapshot bytes); zero stalls it.
    CatchUpRate(u64),
    /// The node's disk hangs: its etcd still answers and keeps its connections, but neither writes nor applies anything.
    Freeze(String),
    /// Every disk works again.
    Thaw,
    /// The etcd of the last newcomer that was started dies.
    CrashNewcomer,
    /// The etcd of the last newcomer that was started starts again.
    RestartNewcomer,
    /// Another operator adds a learner that never starts.
    RivalAdds,
    /// Another controller removes the last member that the runner added, if it is still a learner, as a controller that
    /// sweeps learners does (cluster-api#14197). Voters are left alone, dead or not.
    RivalRemoves,
    /// Another operator promotes the last member that the runner added, if etcd allows it.
    RivalPromotes,
    /// Another operator wipes this machine and joins it by other means: the member that the runner added is removed,
    /// and a voter with another id and the same peer URL runs there.
    RejoinedByOthers(String),
    /// Another operator adds a learner with the peer URL of this machine, and does not start it.
    TakesUrlOf(String),
    /// Another operator kills this machine's etcd and removes its data.
    Wipe(String),
    /// The lease of the join lock's holder ends.
    LockLost,
    /// Sets whether the status of this node's member says that it is a learner although it is a voter (etcd#18347).
    MistakesItself(String, bool),
    /// The node's member counts as never started: its name and client URLs are gone from the member list.
    Unname(String),
    /// Clients write this many entries a second.
    WriteRate(u64),
    /// This node's member is at revision 1, whatever it has applied.
    LacksKeys(String),
    /// This node's member lists a further voter at its peer port.
    ListsRemovedVoter(String),
    /// Every later call of this kind fails with this reason before anything is done.
    Refuse(Op, Reason),
    /// Calls that were refused by [`Incident::Refuse`] are accepted again.
    Accept,
}

/// When an incident happens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum When {
    /// This long after the simulation was built, in virtual time.
    After(Duration),
    /// Just before the n-th call of this kind, counted from one.
    Call(Op, usize),
    /// Just before the n-th call of any kind, counted from one.
    AnyCall(usize),
}

/// A plan of faults and incidents.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Faults {
    pub(super) placed: Vec<(Op, usize, Fault)>,
    pub(super) incidents: Vec<(When, Incident)>,
}

impl Op {
    /// The calls to the cluster.
    pub const CLUSTER: &[Self] = &[
        Self::MemberList,
        Self::Status,
        Self::Propose,
        Self::AddLearner,
        Self::Promote,
        Self::Remove,
        Self::Read,
        Self::PeerMembers,
        Self::Metrics,
    ];
    /// The calls to the launcher.
    pub const LAUNCHER: &[Self] =
        &[Self::Preflight, Self::DataDir, Self::Start, Self::Running, Self::Stop, Self::DiscardData, Self::DataSize];
    /// The calls to the join lock.
    pub const LOCK: &[Self] = &[Self::Acquire, Self::Held, Self::WaitedFor, Self::Release];
    /// The calls that change something.
    pub const MUTATIONS: &[Self] = &[
        Self::AddLearner,
        Self::Promote,
        Self::Remove,
        Self::Start,
        Self::Stop,
        Self::DiscardData,
        Self::Acquire,
        Self::Release,
    ];
}

impl Faults {
    /// A plan in which nothing goes wrong.
    pub fn none() -> Self {
        Self::default()
    }

    /// Places a fault on the n-th call of this kind, counted from one over the whole life of the simulation.
    pub fn at(mut self, op: Op, nth: usize, fault: Fault) -> Self {
        self.placed.push((op, nth, fault));
        self
    }

    /// Plans an incident.
    pub fn when(mut self, when: When, incident: Incident) -> Self {
        self.incidents.push((when, incident));
        self
    }

    /// The kinds of all planned faults and incidents, by the names of their variants; for statistics.
    pub fn kinds(&self) -> Vec<String> {
        let placed = self.placed.iter().map(|(op, _, fault)| format!("{op:?}: {}", kind(fault)));
        placed.chain(self.incidents.iter().map(|(_, incident)| kind(incident))).collect()
    }

    /// A random plan of up to three faults and two incidents; the same seed gives the same plan. `voters` are the names
    /// of the cluster's voters.
    ///
    /// Only disturbances that a join must survive are drawn: voters that are hurt come back, no alarm is raised, and no
    /// call is refused for good. A late request arrives within 15 s, so up to 5 s after the default deadline of its
    /// caller: less than the 7 s for which etcd itself may hold a proposal.
    pub fn random(seed: u64, voters: &[String]) -> Self {
        let mut rng = SmallRng::seed_from_u64(seed);
        let mut plan = Self::none();
        for _ in 0..rng.random_range(0..=3) {
            let ops = *[Op::MUTATIONS, Op::MUTATIONS, Op::CLUSTER].choose(&mut rng).unwrap_or(&Op::CLUSTER);
            let op = *ops.choose(&mut rng).unwrap_or(&Op::AddLearner);
            let nth = rng.random_range(1..=3);
            let fault = random_fault(&mut rng);
            plan = plan.at(op, nth, fault);
        }
        for _ in 0..rng.random_range(0..=2) {
            let at = Duration::from_millis(rng.random_range(0..2_000));
            let back = at + Duration::from_millis(rng.random_range(500..20_000));
            let voter = voters.choose(&mut rng).cloned().unwrap_or_default();
            plan = match rng.random_range(0..9) {
                0 => plan
                    .when(When::After(at), Incident::Crash(voter.clone()))
                    .when(When::After(back), Incident::Restart(voter)),
                1 => plan.when(When::After(at), Incident::MoveLeader(None)),
                2 => plan.when(When::After(at), Incident::Hide(vec![voter])).when(When::After(back), Incident::Show),
                3 => plan.when(When::After(at), Incident::Split(vec![voter])).when(When::After(back), Incident::Heal),
                4 => plan
                    .when(When::After(at), Incident::CatchUpRate(0))
                    .when(When::After(back), Incident::CatchUpRate(50_000)),
                5 => plan.when(When::After(at), Incident::CrashNewcomer),
                6 => plan.when(When::After(at), Incident::RivalAdds),
                7 => plan.when(When::After(at), Incident::RivalRemoves),
                _ => plan.when(When::After(at), Incident::LockLost),
            };
        }
        plan
    }
}

/// The name of a variant.
fn kind(of: &impl std::fmt::Debug) -> String {
    format!("{of:?}").split(['(', ' ']).next().unwrap_or_default().to_owned()
}

fn random_fault(rng: &mut SmallRng) -> Fault {
    // Shorter than the time that a run waits for an unanswered add to show up: a later add cannot be told from a lost
    // one.
    let span = Duration::from_millis(rng.random_range(1..9_000));
    let reasons = [
        Reason::UnhealthyCluster,
        Reason::Unreachable,
        Reason::LeaderChanged,
        Reason::TooManyRequests,
        Reason::RequestTimedOut,
    ];
    match rng.random_range(0..6) {
        0 => Fault::Fail(*reasons.choose(rng).unwrap_or(&Reason::Unreachable)),
        1 => Fault::AnswerLost,
        2 => Fault::ConnectionLost,
        3 => Fault::AppliedLate(span),
        4 => Fault::Delay(span),
        _ => Fault::DelayAnswer(span),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_same_seed_gives_the_same_plan() {
        let voters = ["node-1".to_owned(), "node-2".to_owned()];
        let plans: Vec<_> = (0..200).map(|seed| Faults::random(seed, &voters)).collect();
        assert!(plans.iter().enumerate().all(|(seed, plan)| *plan == Faults::random(seed as u64, &voters)));
        assert!(plans.iter().any(|p| p.placed.is_empty()) && plans.iter().any(|p| p.placed.len() == 3));
    }
}
