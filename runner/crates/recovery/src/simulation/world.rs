//! The simulated nodes after a disaster, and the judge of what becomes of them.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard};

use runner_core::cluster::{Member, MemberId, quorum};
use runner_core::diagnosis::{Holdings, Lineage, Origin, Position};
use tempfile::TempDir;

const CLUSTER_ID: u64 = 7;

/// The number of writes in the snapshot, in stale data, in most members' data, and in data that is ahead.
const WRITES: [u64; 4] = [10, 20, 30, 40];

/// What has become of another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Other {
    Working,
    Ahead,
    Behind,
    /// It was started again, and answers no client until it has had a quorum.
    Restarted,
    RestartedAhead,
    /// It refuses this client.
    AheadWithLogin,
    CutOff,
    Gone,
}

/// What has become of the member on the first operator's node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Own {
    Running,
    Restarted,
    Stopped,
    Stale,
    Damaged,
    Gone,
}

impl Other {
    pub(super) const ALL: [Self; 8] = [
        Self::Working,
        Self::Ahead,
        Self::Behind,
        Self::Restarted,
        Self::RestartedAhead,
        Self::AheadWithLogin,
        Self::CutOff,
        Self::Gone,
    ];
}

impl Own {
    pub(super) const ALL: [Self; 6] =
        [Self::Running, Self::Restarted, Self::Stopped, Self::Stale, Self::Damaged, Self::Gone];
}

#[derive(Clone, Debug)]
pub(super) struct Scene {
    pub(super) own: Own,
    pub(super) others: Vec<Other>,
    pub(super) standby: Option<Other>,
    pub(super) has_etcdutl: bool,
    pub(super) is_own_id_lowest: bool,
}

/// What happens at the action with this number, counted over all nodes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Fault {
    Fail(usize),
    KillBefore(usize),
    KillAfter(usize),
}

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Data {
    pub(super) cluster_id: u64,
    pub(super) id: MemberId,
    pub(super) members: Vec<Member>,
    pub(super) removed: Vec<MemberId>,
    /// The number of the action with which its cluster's recovery made the data, or zero.
    pub(super) generation: usize,
    pub(super) index: u64,
    pub(super) revision: u64,
    /// It has the first so many of the clients' writes.
    pub(super) writes: u64,
    pub(super) origins: Vec<Origin>,
    /// The keys that take old members off the list.
    pub(super) cleaned: Vec<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) enum Process {
    #[default]
    Stopped,
    Waiting,
    Serving,
}

#[derive(Default)]
pub(super) struct SimulatedHost {
    pub(super) data: Option<Data>,
    pub(super) is_damaged: bool,
    pub(super) process: Process,
    pub(super) is_cut_off: bool,
    pub(super) asks_for_login: bool,
    /// Whether its etcd exits at each start, and if so, whether the next look finds its peer port open.
    pub(super) crash_loop: Option<bool>,
    pub(super) staged: Option<Data>,
    /// The old data, by the time in its name.
    pub(super) archives: BTreeMap<String, Option<Data>>,
    /// Whether the recovery that holds its peer port has won.
    pub(super) claim: Option<bool>,
}

#[derive(Default)]
pub(super) struct State {
    pub(super) hosts: Vec<SimulatedHost>,
    pub(super) snapshot: Option<Data>,
    pub(super) has_etcdutl: bool,
    /// Hides from the guards all that they could not see before: snapshots' members, and members that tell nothing.
    pub(super) is_blind: bool,
    /// Lets no etcd tell a member that it was removed, as if each recovery had changed the cluster's id.
    pub(super) ignores_removals: bool,
    /// Whether the question of a recovery has said that there is no fence.
    pub(super) was_warned_of_gap: bool,
    pub(super) fault: Option<Fault>,
    pub(super) actions: usize,
    pub(super) commands: usize,
    pub(super) story: Vec<String>,
    /// The hosts whose writes an operator has given up by a flag.
    pub(super) given_up: BTreeSet<usize>,
    pub(super) was_warned_of_revisions: bool,
    /// Each host's data at the start, and whether the first operator could have got at it.
    before: Vec<(Option<Data>, bool)>,
    most_clusters: usize,
}

#[derive(Clone)]
pub(super) struct World {
    state: Arc<Mutex<State>>,
    folder: Arc<TempDir>,
}

pub(crate) fn make_member(host: usize, id: u64, learner: bool) -> Member {
    let urls = |port: u16| vec![format!("http://m{host}:{port}")];
    Member { id: MemberId(id), name: format!("m{host}"), peer_urls: urls(2380), client_urls: urls(2379), learner }
}

pub(super) fn find_host(url: &str) -> usize {
    url.trim_start_matches("http://m").split(':').next().unwrap().parse().unwrap()
}

impl Data {
    pub(super) fn position(&self) -> Position {
        Position { index: Some(self.index), revision: Some(self.revision), own_revisions: 0 }
    }

    /// Returns what its database tells. The records are read only with `reads_all`.
    pub(super) fn describe(&self, reads_all: bool) -> Holdings {
        let lineage = Lineage {
            id: Some(self.cluster_id),
            members: Some(self.members.clone()),
            removed: Some(self.removed.clone()),
            origins: reads_all.then(|| self.origins.clone()),
            ..Lineage::default()
        };
        Holdings { ids: vec![self.id], position: self.position(), last_write: 0, lineage }
    }

    pub(super) fn is_learner(&self) -> bool {
        self.members.iter().any(|member| member.id == self.id && member.learner)
    }

    fn lists(&self, other: &Self) -> bool {
        self.cluster_id == other.cluster_id && self.members.iter().any(|member| member.id == other.id)
    }
}

impl State {
    fn list_hosts(&self) -> Range<usize> {
        0..self.hosts.len()
    }

    pub(super) fn get_running(&self, host: usize) -> Option<&Data> {
        self.hosts[host].data.as_ref().filter(|_| self.hosts[host].process != Process::Stopped)
    }

    /// Returns the hosts that work together with this one, or `None` if they have no quorum.
    pub(super) fn find_cluster(&self, host: usize) -> Option<Vec<usize>> {
        let own = self.get_running(host)?;
        let is_peer = |other: &usize| {
            let is_reached = self.hosts[*other].is_cut_off == self.hosts[host].is_cut_off;
            is_reached && self.get_running(*other).is_some_and(|data| data.lists(own) && own.lists(data))
        };
        let peers: Vec<_> = self.list_hosts().filter(is_peer).collect();
        let votes = peers.iter().filter(|peer| self.get_running(**peer).is_some_and(|data| !data.is_learner())).count();
        (votes >= quorum(own.members.iter().filter(|member| member.voter()).count())).then_some(peers)
    }

    fn list_clusters(&self) -> BTreeSet<Vec<usize>> {
        self.list_hosts().filter(|host| !self.hosts[*host].is_cut_off).filter_map(|host| self.find_cluster(host)).collect()
    }

    /// Lists the data of the members that run at the addresses in this host's list, and that it can reach.
    pub(super) fn list_reached(&self, host: usize) -> impl Iterator<Item = &Data> {
        let listed = self.get_running(host).into_iter().flat_map(|own| &own.members).map(|it| find_host(&it.peer_urls[0]));
        let reached = listed.filter(move |other| self.hosts[*other].is_cut_off == self.hosts[host].is_cut_off);
        reached.filter_map(|other| self.get_running(other))
    }

    /// Ends the members that hear of their removal, and lets the members that have a quorum catch up with each other.
    pub(super) fn converge(&mut self) {
        for host in self.list_hosts().filter(|_| !self.ignores_removals).collect::<Vec<_>>() {
            let Some(own) = self.get_running(host) else { continue };
            if self.list_reached(host).any(|peer| peer.cluster_id == own.cluster_id && peer.removed.contains(&own.id)) {
                self.hosts[host].process = Process::Stopped;
            }
        }
        let clusters = self.list_clusters();
        self.most_clusters = self.most_clusters.max(clusters.len());
        for peers in clusters {
            let newest =
                peers.iter().filter_map(|peer| self.hosts[*peer].data.clone()).max_by_key(|data| data.index).unwrap();
            for peer in peers {
                let host = &mut self.hosts[peer];
                host.process = Process::Serving;
                host.data = host.data.take().map(|data| Data { id: data.id, ..newest.clone() });
            }
        }
    }

    pub(super) fn start(&mut self, host: usize) {
        let node = &mut self.hosts[host];
        if node.process == Process::Stopped && node.data.is_some() && !node.is_damaged {
            assert_eq!(node.claim, None, "etcd cannot have its peer port");
            node.process = Process::Waiting;
        }
        self.converge();
    }
}

impl World {
    pub(super) fn new(scene: &Scene) -> Self {
        let [in_snapshot, stale, usual, ahead] = WRITES;
        let others: Vec<_> = scene.others.iter().chain(&scene.standby).collect();
        let id = |host: usize| if host == 0 && !scene.is_own_id_lowest { 99 } else { host as u64 + 1 };
        let members: Vec<_> =
            (0..=others.len()).map(|host| make_member(host, id(host), host > scene.others.len())).collect();
        let make_data = |host: usize, writes: u64| Data {
            cluster_id: CLUSTER_ID,
            id: MemberId(id(host)),
            members: members.clone(),
            removed: Vec::new(),
            generation: 0,
            index: writes + 5,
            revision: writes + 1,
            writes,
            origins: Vec::new(),
            cleaned: Vec::new(),
        };
        let make_host = |host, writes, process| SimulatedHost {
            data: Some(make_data(host, writes)),
            process,
            ..SimulatedHost::default()
        };

        let mut hosts = vec![match scene.own {
            Own::Running => make_host(0, usual, Process::Serving),
            Own::Restarted => make_host(0, usual, Process::Waiting),
            Own::Stopped => make_host(0, usual, Process::Stopped),
            Own::Stale => make_host(0, stale, Process::Stopped),
            Own::Damaged => SimulatedHost { is_damaged: true, ..make_host(0, usual, Process::Stopped) },
            Own::Gone => SimulatedHost::default(),
        }];
        hosts.extend(others.iter().zip(1..).map(|(other, host)| match other {
            Other::Working => make_host(host, usual, Process::Serving),
            Other::Ahead => make_host(host, ahead, Process::Serving),
            Other::Behind => make_host(host, stale, Process::Serving),
            Other::Restarted => make_host(host, usual, Process::Waiting),
            Other::RestartedAhead => make_host(host, ahead, Process::Waiting),
            Other::AheadWithLogin => SimulatedHost { asks_for_login: true, ..make_host(host, ahead, Process::Serving) },
            Other::CutOff => SimulatedHost { is_cut_off: true, ..make_host(host, ahead, Process::Serving) },
            Other::Gone => SimulatedHost { is_cut_off: true, ..SimulatedHost::default() },
        }));

        let mut state =
            State { hosts, snapshot: Some(make_data(0, in_snapshot)), has_etcdutl: scene.has_etcdutl, ..State::default() };
        state.converge();
        state.before = state.hosts.iter().map(|host| (host.data.clone(), !host.is_cut_off && !host.is_damaged)).collect();
        // The journal waits for the disk at each phase.
        let folder = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir()).unwrap();
        Self { state: Arc::new(Mutex::new(state)), folder: Arc::new(folder) }
    }

    pub(super) fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    pub(super) fn make_state_folder(&self, host: usize) -> PathBuf {
        let path = self.folder.path().join(format!("m{host}"));
        std::os::unix::fs::DirBuilderExt::mode(std::fs::DirBuilder::new().recursive(true), 0o700).create(&path).unwrap();
        path
    }

    /// Whether an operator can work on this host.
    pub(super) fn is_usable(&self, host: usize) -> bool {
        self.lock().hosts.get(host).is_some_and(|host| !host.is_cut_off)
    }

    pub(super) fn plan_fault(&self, fault: Fault) {
        self.lock().fault = Some(fault);
    }

    pub(super) fn blind_guards(&self) {
        self.lock().is_blind = true;
    }

    pub(super) fn count_recoveries(&self) -> usize {
        self.lock().hosts.iter().map(|host| host.archives.len()).sum()
    }

    pub(super) fn count_commands(&self) -> usize {
        self.lock().commands
    }

    pub(super) fn count_actions(&self) -> usize {
        self.lock().actions
    }

    pub(super) fn tell_story(&self) -> String {
        self.lock().story.join("\n")
    }

    /// Returns what is wrong with the end.
    pub(super) fn judge(&self) -> Result<(), String> {
        let state = self.lock();
        if state.most_clusters > 1 {
            return Err("there were two clusters that take writes".to_owned());
        }
        let peers = state.list_clusters().pop_first().ok_or("no cluster takes writes")?;
        let end = state.hosts[peers[0]].data.as_ref().unwrap();
        for (host, (data, was_in_reach)) in state.before.iter().enumerate() {
            let Some(data) = data else { continue };
            let now = &state.hosts[host];
            let mut kept = now.archives.values().chain([&now.data]).flatten();
            if !kept
                .any(|kept| kept.cluster_id == data.cluster_id && kept.members == data.members && kept.writes >= data.writes)
            {
                return Err(format!("the old data of m{host} is gone"));
            }
            // Without a recovery, the members that are stopped catch up when they are started.
            let is_left_behind = *was_in_reach && end.members != data.members;
            if is_left_behind && data.writes > end.writes && !state.given_up.contains(&host) {
                return Err(format!("the cluster has lost the writes of m{host}"));
            }
            if end.members != data.members && data.revision > end.revision && !state.was_warned_of_revisions {
                return Err(format!("the revision went back from that of m{host} without a warning"));
            }
        }
        Ok(())
    }
}
