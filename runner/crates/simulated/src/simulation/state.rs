//! The state of the simulated world. It is brought up to the present time whenever it is used.
//!
//! Nothing runs in the background. Each use first lets the time pass ([`State::sync`]): scheduled events happen in
//! order, and between two events writes, log replay and snapshots advance at their rates.

use std::collections::BTreeMap;
use std::time::Duration;

use rand::rngs::SmallRng;
use rand::{Rng, SeedableRng};
use tokio::time::Instant;

use super::builder::Settings;
use super::faults::{Incident, Op, When};
use super::lock::Place;
use super::members::{Entry, Outcome, Proposal};
use super::node::{Data, Node};
use super::{Call, Mutation};
use runner_core::cluster::{Alarm, MemberId, MemberList};
use runner_core::ports::Identity;

/// The time at which the world's clock starts. It is not zero, so that there can be connections that are already old.
pub(super) const ORIGIN: Duration = Duration::from_secs(3600);

/// A scheduled event.
#[derive(Debug)]
pub(super) enum Pending {
    /// A node's etcd has read its flags, and now looks at the cluster.
    Boot { node: usize, generation: u64 },
    /// A node's etcd proposes its name.
    Publish { node: usize, generation: u64 },
    /// A removed member's etcd learns of it.
    Exit { node: usize, generation: u64 },
    /// A supervisor starts an etcd that has ended.
    Respawn { node: usize, generation: u64 },
    /// The voters notice that the leader is gone.
    LeaderTimeout { timer: u64 },
    /// The voters elect a leader.
    Election { timer: u64 },
    /// Nodes that are cut off forget the leader.
    Forget,
    /// A request that was delayed beyond its caller's deadline arrives.
    Late { node: String, proposal: Proposal },
    /// A launcher's delayed call takes effect.
    LateLaunch { node: usize, call: LaunchCall },
    /// A planned incident happens.
    Incident(Incident),
}

/// A change that a launcher makes.
#[derive(Clone, Debug)]
pub(super) enum LaunchCall {
    Start(Box<runner_core::ports::MemberSpec>),
    Stop(Identity),
    Discard { whose: Identity, folder: bool },
}

/// The result of a launcher's change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Done {
    /// The change was made.
    It,
    /// There was nothing to do.
    Nothing,
    /// The data belongs to another member, or to no member; the text says to which.
    NotOurs(String),
}

pub(super) struct State {
    pub(super) settings: Settings,
    epoch: Instant,
    /// When the time was last read.
    seen: Instant,
    pub(super) now: Duration,
    pub(super) rng: SmallRng,
    queue: BTreeMap<(Duration, u64), Pending>,
    sequence: u64,
    pub(super) cluster_id: u64,
    pub(super) entries: Vec<Entry>,
    pub(super) removed: Vec<MemberId>,
    pub(super) nodes: Vec<Node>,
    pub(super) alarms: Vec<Alarm>,
    /// Pairs of nodes that cannot reach each other.
    pub(super) cuts: Vec<[usize; 2]>,
    /// The number of the call that wrote the last test entry, if no member was changed since.
    pub(super) proposed_at: Option<u64>,
    /// The number of the call at which the last incident happened.
    pub(super) disturbed_at: Option<u64>,
    /// The harm that the runner's changes have done, in words.
    pub(super) harms: Vec<String>,
    /// The leader's last index. It is a fraction because writes advance it by a rate.
    pub(super) index: f64,
    pub(super) write_rate: f64,
    pub(super) term: u64,
    pub(super) leader: Option<MemberId>,
    /// Whether the leader runs and reaches a quorum.
    pub(super) healthy: bool,
    /// Whether some voter runs and reaches a quorum.
    pub(super) quorum: bool,
    /// Counts leader timers; a timer with an older count is void.
    pub(super) timer: u64,
    pub(super) timer_runs: bool,
    /// Proposals in the log of a leader that has no quorum.
    pub(super) uncommitted: Vec<(u64, MemberId, Proposal)>,
    pub(super) committed: BTreeMap<u64, Outcome>,
    pub(super) tickets: u64,
    pub(super) places: Vec<Place>,
    pub(super) refused: Vec<(Op, runner_core::cluster::Reason)>,
    pub(super) calls: u64,
    pub(super) counts: BTreeMap<Op, usize>,
    pub(super) trace: Vec<Call>,
    pub(super) happened: Vec<(Duration, String)>,
    pub(super) mutations: Vec<Mutation>,
    pub(super) voters: Vec<(Duration, Vec<MemberId>)>,
    pub(super) quorum_lost: Duration,
    pub(super) leaderless: Duration,
    pub(super) baseline: MemberList,
    pub(super) newcomer: Option<usize>,
    /// The names of the nodes that [`Incident::LacksKeys`] has befallen.
    pub(super) nodes_without_keys: Vec<String>,
    /// The same for [`Incident::ListsRemovedVoter`].
    pub(super) nodes_with_removed_voter: Vec<String>,
    /// Runs that lost their lease in the join lock.
    pub(super) lost: Vec<String>,
    /// Members that another operator put on a machine: the machine's name and the member's id.
    pub(super) rejoined: Vec<(String, MemberId)>,
}

impl State {
    pub(super) fn new(settings: Settings) -> Self {
        let mut rng = SmallRng::seed_from_u64(settings.seed);
        let cluster_id = rng.random();
        let index = settings.log_index as f64;
        let mut state = Self {
            epoch: Instant::now(),
            seen: Instant::now(),
            now: ORIGIN,
            rng,
            queue: BTreeMap::new(),
            sequence: 0,
            cluster_id,
            entries: Vec::new(),
            removed: Vec::new(),
            nodes: Vec::new(),
            alarms: Vec::new(),
            cuts: Vec::new(),
            proposed_at: None,
            disturbed_at: None,
            harms: Vec::new(),
            index,
            write_rate: settings.write_rate,
            term: 2,
            leader: None,
            healthy: false,
            quorum: false,
            timer: 0,
            timer_runs: false,
            uncommitted: Vec::new(),
            committed: BTreeMap::new(),
            tickets: 0,
            places: Vec::new(),
            refused: Vec::new(),
            calls: 0,
            counts: BTreeMap::new(),
            trace: Vec::new(),
            happened: Vec::new(),
            mutations: Vec::new(),
            voters: Vec::new(),
            quorum_lost: Duration::ZERO,
            leaderless: Duration::ZERO,
            baseline: MemberList::default(),
            newcomer: None,
            nodes_without_keys: Vec::new(),
            nodes_with_removed_voter: Vec::new(),
            lost: Vec::new(),
            rejoined: Vec::new(),
            settings,
        };
        state.found();
        state
    }

    /// Creates the cluster; its voters have already run for a long time.
    fn found(&mut self) {
        for number in 0..self.settings.voters {
            let name = format!("node-{}", number + 1);
            let version = self.settings.version_of(number).to_owned();
            let id = self.fresh_id();
            let mut node = Node::new(&name, &version, &self.settings);
            node.data = Data::Member { cluster_id: self.cluster_id, id };
            node.matched = self.index;
            node.applied = self.index;
            node.size = self.settings.db_size as f64;
            node.up_since = Some(Duration::ZERO);
            node.booted = true;
            node.client_open = true;
            self.entries.push(Entry::voter(id, &node, self.index));
            self.nodes.push(node);
        }
        self.leader = self.entries.first().map(|e| e.member.id);
        self.voters.push((Duration::ZERO, self.entries.iter().map(|e| e.member.id).collect()));
        self.baseline = self.list();
        self.reconsider();
        for (when, incident) in std::mem::take(&mut self.settings.faults.incidents) {
            self.plan(when, incident);
        }
    }

    /// Schedules a planned incident.
    pub(super) fn plan(&mut self, when: When, incident: Incident) {
        match when {
            When::After(time) => self.schedule_at(ORIGIN + time, Pending::Incident(incident)),
            _ => self.settings.faults.incidents.push((when, incident)),
        }
    }

    /// An id that no member has or ever had.
    pub(super) fn fresh_id(&mut self) -> MemberId {
        loop {
            let id = MemberId(self.rng.random_range(1 << 48..u64::MAX));
            if !self.removed.contains(&id) && self.entries.iter().all(|e| e.member.id != id) {
                return id;
            }
        }
    }

    /// The member list as the log has it.
    pub(super) fn list(&self) -> MemberList {
        MemberList { cluster_id: self.cluster_id, members: self.entries.iter().map(|e| e.member.clone()).collect() }
    }

    pub(super) fn schedule(&mut self, after: Duration, pending: Pending) {
        self.schedule_at(self.now + after, pending);
    }

    fn schedule_at(&mut self, at: Duration, pending: Pending) {
        self.sequence += 1;
        self.queue.insert((at.max(self.now), self.sequence), pending);
    }

    /// Carries out the delayed calls to a node's launcher before a new one: the kubelet and systemd do one thing after
    /// the other.
    pub(super) fn finish_late_launches(&mut self, at: usize) {
        let of_node = |pending: &Pending| matches!(pending, Pending::LateLaunch { node, .. } if *node == at);
        while let Some(key) = self.queue.iter().find(|(_, pending)| of_node(pending)).map(|(key, _)| *key) {
            if let Some(pending) = self.queue.remove(&key) {
                self.happen(pending);
            }
        }
    }

    /// How long it is until the next scheduled event.
    pub(super) fn next_event(&self) -> Option<Duration> {
        self.queue.keys().next().map(|(at, _)| at.saturating_sub(self.now))
    }

    /// Virtual time since the simulation was built.
    pub(super) fn elapsed(&self) -> Duration {
        self.now.saturating_sub(ORIGIN)
    }

    /// Records what happened, for readers of a failed test.
    pub(super) fn note(&mut self, what: impl FnOnce() -> String) {
        let at = self.elapsed();
        self.happened.push((at, what()));
    }

    /// Lets the time pass until now.
    pub(super) fn sync(&mut self) {
        let now = Instant::now();
        if now < self.seen {
            // This is another runtime, whose paused clock has begun anew.
            self.epoch = now - (self.now - ORIGIN);
        }
        self.seen = now;
        let until = ORIGIN + now.saturating_duration_since(self.epoch);
        while let Some(next) = self.queue.first_entry().filter(|next| next.key().0 <= until) {
            let ((at, _), pending) = next.remove_entry();
            self.flow(at);
            self.happen(pending);
        }
        self.flow(until);
    }

    /// Advances everything that has a rate.
    fn flow(&mut self, until: Duration) {
        let passed = until.saturating_sub(self.now);
        if !passed.is_zero() {
            let seconds = passed.as_secs_f64();
            if self.healthy {
                self.index += self.write_rate * seconds;
            } else if self.quorum {
                self.leaderless += passed;
            } else {
                self.quorum_lost += passed;
            }
            self.now = until;
            self.replicate(seconds);
        }
    }

    fn happen(&mut self, pending: Pending) {
        match pending {
            Pending::Boot { node, generation } => self.boot(node, generation),
            Pending::Publish { node, generation } => self.publish(node, generation),
            Pending::Exit { node, generation } => self.exit(node, generation),
            Pending::Respawn { node, generation } => {
                if self.nodes[node].generation == generation && self.nodes[node].is_supervised {
                    self.power_on(node);
                }
            }
            Pending::LeaderTimeout { timer } => self.leader_timeout(timer),
            Pending::Election { timer } => self.elect(timer),
            Pending::Forget => self.forget(),
            Pending::Late { node, proposal } => {
                let done = self.node_named(&node).map(|at| self.arrive(at, &proposal));
                self.note(|| format!("late {proposal:?}: {done:?}"));
            }
            Pending::LateLaunch { node, call } => {
                let done = self.launch(node, call);
                self.note(|| format!("late launch: {done:?}"));
            }
            Pending::Incident(incident) => self.befall(incident),
        }
    }
}
