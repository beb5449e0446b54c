//! One machine: its data directory, its etcd process, and the data that the process receives.

use std::time::Duration;

use super::builder::Settings;
use super::raft::is_cut;
use super::rules::{self, CatchUp};
use super::state::{Done, LaunchCall, Pending, State};
use runner_core::cluster::{MemberId, MemberMetrics, Version};
use runner_core::ports::{Identity, MemberSpec};

/// What the data directory holds.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Data {
    Absent,
    Empty,
    Member { cluster_id: u64, id: MemberId },
    Foreign(String),
}

/// What a member receives per second by the leader's heartbeats, in bytes: one of 76 bytes every 100 ms (measured with
/// etcd 3.6.16).
const HEARTBEATS: f64 = 760.0;

/// How long after sending a snapshot a leader still does not compact its log (`releaseDelayAfterSnapshot`,
/// server/etcdserver/server.go).
const LOG_HELD_SECONDS: f64 = 30.0;

/// How long a supervisor waits before it starts etcd again, as in runner's systemd unit.
const RESPAWN_DELAY: Duration = Duration::from_secs(5);

/// A snapshot that is being received.
#[derive(Clone, Copy, Debug)]
pub(super) struct Snapshot {
    done: f64,
    total: f64,
    pub(super) index: f64,
}

#[derive(Clone, Debug)]
pub(super) struct Node {
    pub(super) name: String,
    pub(super) version: Version,
    pub(super) version_text: String,
    pub(super) peer_urls: Vec<String>,
    pub(super) client_urls: Vec<String>,
    pub(super) metrics_url: String,
    pub(super) data: Data,
    /// Bytes in the data directory.
    pub(super) size: f64,
    /// Since when the process has run.
    pub(super) up_since: Option<Duration>,
    /// Counts starts and stops; events that were scheduled under an older count are void.
    pub(super) generation: u64,
    /// Whether the process is past its bootstrap: raft runs and the metrics port is open.
    pub(super) booted: bool,
    pub(super) client_open: bool,
    /// The index at which the member last proposed its own name.
    pub(super) published: Option<f64>,
    pub(super) spec: Option<MemberSpec>,
    pub(super) log: Vec<String>,
    /// The last index in its log.
    pub(super) matched: f64,
    pub(super) applied: f64,
    pub(super) snapshot: Option<Snapshot>,
    /// How many snapshots have been received since the process started.
    snapshots: u64,
    /// The last index in the snapshot that was received since the process started.
    installed: f64,
    /// The last index that it had applied before that snapshot.
    before_installed: f64,
    /// For how many more seconds the leader keeps its log for this member, after a snapshot.
    log_held_seconds: f64,
    /// Bytes received from its peers since the process started.
    received: f64,
    /// The side of a network split; nodes on different sides cannot reach each other.
    pub(super) side: u8,
    pub(super) side_since: Duration,
    /// Whether the runner cannot reach it.
    pub(super) hidden: bool,
    /// Whether no member can connect to it.
    pub(super) blocks_inbound: bool,
    /// Whether no member receives its messages.
    pub(super) is_mute: bool,
    /// Whether its etcd is started again when it ends.
    pub(super) is_supervised: bool,
    /// The id with which it founds a cluster if it starts without data.
    pub(super) founds_as: Option<MemberId>,
    /// Whether its disk hangs.
    pub(super) frozen: bool,
    /// The member that it believes to be the leader.
    pub(super) belief: Option<MemberId>,
    /// Whether it sees itself as a learner although it is a voter.
    pub(super) mistaken: bool,
}

impl Node {
    pub(super) fn new(name: &str, version: &str, settings: &Settings) -> Self {
        Self {
            name: name.to_owned(),
            version: Version::parse(version).unwrap_or_default(),
            version_text: version.to_owned(),
            peer_urls: vec![settings.peer_url(name)],
            client_urls: vec![settings.client_url(name)],
            metrics_url: format!("http://{name}:2381"),
            data: Data::Absent,
            size: 0.0,
            up_since: None,
            generation: 0,
            booted: false,
            client_open: false,
            published: None,
            spec: None,
            log: Vec::new(),
            matched: 0.0,
            applied: 0.0,
            snapshot: None,
            snapshots: 0,
            installed: 0.0,
            before_installed: 0.0,
            log_held_seconds: 0.0,
            received: 0.0,
            side: 0,
            side_since: Duration::ZERO,
            hidden: false,
            blocks_inbound: false,
            is_mute: false,
            is_supervised: false,
            founds_as: None,
            frozen: false,
            belief: None,
            mistaken: false,
        }
    }

    pub(super) fn id(&self) -> Option<MemberId> {
        match self.data {
            Data::Member { id, .. } => Some(id),
            _ => None,
        }
    }

    /// If the data belongs to another member, or to no member: what it is.
    fn others(&self, whose: &Identity) -> Option<String> {
        match &self.data {
            Data::Absent | Data::Empty => None,
            Data::Member { cluster_id, id } if (*cluster_id, *id) == (whose.cluster_id, whose.member_id) => None,
            Data::Member { id, .. } => Some(format!("it holds the data of member {id}")),
            Data::Foreign(what) => Some(format!("it holds {what}")),
        }
    }

    /// Its id in a cluster that it has founded for itself, if it serves one.
    pub(super) fn id_in_own_cluster(&self) -> Option<MemberId> {
        self.founds_as.filter(|_| self.client_open && self.id().is_none())
    }

    /// Whether it takes part in raft.
    pub(super) fn raft(&self) -> bool {
        self.up_since.is_some() && self.booted && !self.frozen
    }

    pub(super) fn metrics(&self) -> MemberMetrics {
        MemberMetrics {
            member: self.id(),
            applied_index: Some(self.applied as u64),
            committed_index: Some(self.applied as u64),
            received_bytes: Some(self.received as u64),
            snapshot_in_flight: Some(self.snapshot.is_some()),
            snapshots_received: Some(self.snapshots),
            proposals_pending: Some(u64::from(!self.client_open && !self.refuses())),
            has_leader: Some(self.belief.is_some()),
            keys: None,
        }
    }

    /// The last index that the member counts as applied. Those of a snapshot do not count until it applies another entry.
    pub(super) fn counted(&self) -> f64 {
        if self.installed > 0.0 && self.applied.floor() <= self.installed { self.before_installed } else { self.applied }
    }

    /// Whether the member refuses every proposal, because it seems to be far behind (`maxGapBetweenApplyAndCommitIndex`,
    /// server/etcdserver/v3_server.go).
    pub(super) fn refuses(&self) -> bool {
        rules::publishes_as_a_request(self.version) && self.matched > self.counted() + 5_000.0
    }

    /// Ends the process.
    fn end(&mut self, line: Option<String>) {
        self.generation += 1;
        self.up_since = None;
        self.booted = false;
        self.client_open = false;
        self.published = None;
        self.snapshot = None;
        self.belief = None;
        self.log.extend(line);
    }

    /// Lets the member receive data for some time. `first` is the first index that the leader still has in its log.
    fn receive(&mut self, seconds: f64, index: f64, first: f64, total: f64, settings: &Settings) {
        let mut seconds = seconds;
        self.received += seconds * HEARTBEATS;
        let missing = match settings.catch_up {
            CatchUp::Log => false,
            CatchUp::Snapshot => self.matched < 1.0,
            CatchUp::Auto => self.matched < first && self.log_held_seconds <= 0.0,
        };
        self.log_held_seconds -= seconds;
        if missing && self.snapshot.is_none() && settings.replay_rate > 0.0 {
            self.snapshot = Some(Snapshot { done: 0.0, total, index });
        }
        if let Some(snapshot) = &mut self.snapshot {
            let used =
                ((snapshot.total - snapshot.done) / settings.snapshot_rate.max(f64::MIN_POSITIVE)).clamp(0.0, seconds);
            snapshot.done = (snapshot.done + used * settings.snapshot_rate).min(snapshot.total);
            self.received += used * settings.snapshot_rate;
            self.size = self.size.max(snapshot.done);
            seconds -= used;
            // A snapshot counts only once it is complete and installed: match and applied index jump from 0 to almost
            // the end.
            if snapshot.done < snapshot.total {
                return;
            }
            (self.before_installed, self.installed) = (self.applied, snapshot.index);
            self.matched = snapshot.index;
            self.applied = snapshot.index;
            self.snapshot = None;
            self.snapshots += 1;
            self.log_held_seconds = LOG_HELD_SECONDS;
        }
        let matched = (self.matched + settings.replay_rate * seconds).min(index).max(self.matched);
        let bytes = (matched - self.matched) * settings.entry_bytes;
        self.received += bytes;
        self.size += bytes;
        self.matched = matched;
        self.applied = (self.applied + settings.apply_rate * seconds).min(matched);
    }
}

impl State {
    pub(super) fn node_named(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|n| n.name == name)
    }

    /// The node that holds this member's data.
    pub(super) fn node_of(&self, id: MemberId) -> Option<usize> {
        self.nodes.iter().position(|n| n.id() == Some(id))
    }

    /// The node that the runner reaches at this client URL.
    pub(super) fn node_at(&self, endpoint: &str) -> Option<usize> {
        self.nodes.iter().position(|n| n.client_urls.iter().any(|u| u == endpoint))
    }

    /// The database's size, which grows with the writes.
    pub(super) fn db_size(&self) -> f64 {
        let written = (self.index - self.settings.log_index as f64).max(0.0);
        self.settings.db_size as f64 + written * self.settings.entry_bytes
    }

    /// Makes a launcher's change. Starting a running process, stopping a stopped one and discarding missing data are
    /// all successes.
    pub(super) fn launch(&mut self, node: usize, call: LaunchCall) -> Result<Done, String> {
        if matches!(&call, LaunchCall::Stop(whose) if self.nodes[node].others(whose).is_none()) {
            self.nodes[node].is_supervised = false;
        }
        match call {
            LaunchCall::Start(spec) if self.nodes[node].up_since.is_none() => {
                if !spec.existing {
                    return Err("the simulated world only knows members that join an existing cluster".to_owned());
                }
                self.nodes[node].peer_urls.clone_from(&spec.peer_urls);
                self.nodes[node].client_urls.clone_from(&spec.client_urls);
                self.nodes[node].spec = Some(*spec);
                self.newcomer = Some(node);
                self.power_on(node);
            }
            LaunchCall::Start(_) => return Ok(Done::Nothing),
            LaunchCall::Stop(_) if self.nodes[node].up_since.is_none() => return Ok(Done::Nothing),
            LaunchCall::Stop(whose) => {
                if let Some(theirs) = self.nodes[node].others(&whose) {
                    return Ok(Done::NotOurs(theirs));
                }
                self.power_off(node, None);
            }
            LaunchCall::Discard { whose, folder } => {
                if let Some(theirs) = self.nodes[node].others(&whose) {
                    return Ok(Done::NotOurs(theirs));
                }
                let target = &mut self.nodes[node];
                if target.up_since.is_some() {
                    return Err(format!("the data of {} cannot be removed while its etcd runs", target.name));
                }
                match target.data {
                    Data::Absent => {}
                    _ => target.data = if folder { Data::Absent } else { Data::Empty },
                }
                (target.size, target.matched, target.applied) = (0.0, 0.0, 0.0);
                self.reconsider();
            }
        }
        Ok(Done::It)
    }

    /// Starts the node's etcd.
    pub(super) fn power_on(&mut self, node: usize) {
        let boot = self.settings.boot_delay;
        let (now, target) = (self.now, &mut self.nodes[node]);
        target.generation += 1;
        target.up_since = Some(now);
        (target.received, target.snapshots, target.installed) = (0.0, 0, 0.0);
        target.log.clear();
        let generation = target.generation;
        self.schedule(boot, Pending::Boot { node, generation });
    }

    /// Ends the node's etcd, whatever it is doing.
    pub(super) fn power_off(&mut self, node: usize, line: Option<String>) {
        if self.nodes[node].up_since.is_some() {
            let name = self.nodes[node].name.clone();
            self.note(|| format!("{name} ends: {}", line.as_deref().unwrap_or("stopped")));
            self.nodes[node].end(line);
            if self.nodes[node].is_supervised {
                self.schedule(RESPAWN_DELAY, Pending::Respawn { node, generation: self.nodes[node].generation });
            }
            self.reconsider();
        }
    }

    /// Sends all members that the leader reaches what they lack, and opens the client port of each member that has
    /// applied its own name.
    pub(super) fn replicate(&mut self, seconds: f64) {
        let Some(leader) = self.leader.filter(|_| self.healthy).and_then(|id| self.node_of(id)) else { return };
        let (index, first, total) = (self.index, self.first_kept(), self.db_size());
        for entry in &mut self.entries {
            let Some(at) = self.nodes.iter().position(|n| n.id() == Some(entry.member.id)) else { continue };
            if !self.nodes[at].raft() || self.nodes[at].side != self.nodes[leader].side || is_cut(&self.cuts, at, leader) {
                continue;
            }
            let node = &mut self.nodes[at];
            // The leader itself, and voters that were never away: they keep up, whatever the catch-up rates are.
            let keeps_up = entry.steady && node.matched + self.write_rate * seconds + 16.0 >= index;
            if at == leader || keeps_up {
                (node.matched, node.applied, node.size) = (index, index, total);
            } else {
                node.receive(seconds, index, first, total, &self.settings);
            }
            entry.match_index = node.matched;
            entry.steady |= !entry.member.learner && node.applied >= index;
            if !node.client_open && node.published.is_some_and(|at| node.applied >= at.floor()) {
                node.client_open = true;
            }
        }
    }
}
