//! The facts that runner gives to a plugin.
//!
//! In a component they are handles into the host, and each method is one call across the boundary. That is cheap but
//! not free, so keep a value that you need twice. On any other target they are what a test made up with
//! [`fake`](crate::fake).

#[cfg(not(target_family = "wasm"))]
use crate::fake::source;
#[cfg(target_family = "wasm")]
use crate::guest::source;

/// The cluster that the node joins, as it was observed before the call.
#[derive(Debug)]
pub struct Cluster(pub(crate) source::Cluster);

/// One member of the cluster, as the member list and its own status describe it.
#[derive(Debug)]
pub struct Member(pub(crate) source::Member);

/// The member that is about to join, as planned. It is in the member list only after it has been added.
#[derive(Debug)]
pub struct Newcomer(pub(crate) source::Newcomer);

/// A window of samples of the candidate's progress, oldest first.
#[derive(Debug)]
pub struct Samples(pub(crate) source::Samples);

/// One sample of the window.
#[derive(Clone, Copy, Debug)]
pub struct Sample<'a> {
    window: &'a Samples,
    index: u32,
}

/// Whether a member has a vote.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Role {
    /// The member has a vote.
    Voter,
    /// The member receives the log and has no vote.
    Learner,
    /// A role that a later release added, by its name.
    Other(String),
}

impl Cluster {
    /// The cluster id in lower-case hex.
    pub fn id(&self) -> String {
        self.0.id()
    }

    /// All members, voters and learners, in the order of the member list.
    pub fn members(&self) -> Vec<Member> {
        self.0.members().into_iter().map(Member).collect()
    }

    /// The leader, or `None` while the cluster has no leader.
    pub fn leader(&self) -> Option<Member> {
        self.0.leader().map(Member)
    }

    /// The number of voters that must agree on a write: more than half of them.
    pub fn quorum(&self) -> u32 {
        self.0.quorum()
    }

    /// How many more voters may fail before the cluster loses its quorum. Voters that did not answer count as failed
    /// already.
    pub fn fault_tolerance(&self) -> u32 {
        self.0.fault_tolerance()
    }

    /// When the cluster was observed, in milliseconds since 1970 (UTC).
    pub fn observed_at_ms(&self) -> u64 {
        self.0.observed_at_ms()
    }

    /// A label that the operator gave the run with `--label`.
    pub fn label(&self, key: &str) -> Option<String> {
        self.0.label(key)
    }
}

impl Member {
    /// etcd's member id in lower-case hex, for example `8e9e05c52164694d`.
    pub fn id(&self) -> String {
        self.0.id()
    }

    /// The member's name; empty if the member was added but has not started. See [`display_name`](Self::display_name).
    pub fn name(&self) -> String {
        self.0.name()
    }

    /// The member's name for messages: its name, or its id if it has no name.
    pub fn display_name(&self) -> String {
        let name = self.name();
        if name.is_empty() { self.id() } else { name }
    }

    /// The member's role.
    pub fn role(&self) -> Role {
        match self.0.role().as_str() {
            "voter" => Role::Voter,
            "learner" => Role::Learner,
            other => Role::Other(other.to_owned()),
        }
    }

    /// Whether the member has been started at least once: it has published its name and client URLs.
    pub fn is_started(&self) -> bool {
        self.0.started()
    }

    /// Whether the member is the leader.
    pub fn is_leader(&self) -> bool {
        self.0.leader()
    }

    /// Whether the member answered its status request in this observation.
    pub fn is_reachable(&self) -> bool {
        self.0.reachable()
    }

    /// The URLs at which the other members reach this one.
    pub fn peer_urls(&self) -> Vec<String> {
        self.0.peer_urls()
    }

    /// The URLs at which clients reach this member; empty until it has started.
    pub fn client_urls(&self) -> Vec<String> {
        self.0.client_urls()
    }

    /// The etcd version that the member reports, for example `3.5.16`, or `None` if it did not answer.
    pub fn version(&self) -> Option<String> {
        self.0.version()
    }

    /// The size of the member's database file in bytes, or `None` if it did not answer.
    pub fn db_size(&self) -> Option<u64> {
        self.0.db_size()
    }

    /// The bytes of the database file that hold data, or `None` if the member did not answer. Defragmentation would
    /// free the rest.
    pub fn db_size_in_use(&self) -> Option<u64> {
        self.0.db_size_in_use()
    }

    /// The index of the last raft entry that the member knows to be committed, or `None` if it did not answer.
    pub fn raft_index(&self) -> Option<u64> {
        self.0.raft_index()
    }

    /// The index of the last raft entry that the member has applied to its database, or `None` if it did not answer.
    pub fn raft_applied_index(&self) -> Option<u64> {
        self.0.raft_applied_index()
    }

    /// The member's raft term, or `None` if it did not answer. A new term means a new election.
    pub fn raft_term(&self) -> Option<u64> {
        self.0.raft_term()
    }

    /// How long the member's status request took from this node, in microseconds, or `None` if it did not answer.
    pub fn round_trip_us(&self) -> Option<u32> {
        self.0.round_trip_us()
    }

    /// The errors that the member reports about itself (for example `NOSPACE`), and the alarms raised for it.
    pub fn problems(&self) -> Vec<String> {
        self.0.problems()
    }

    /// A label of the member's Node, or `None` without such a label or without Kubernetes.
    pub fn label(&self, key: &str) -> Option<String> {
        self.0.label(key)
    }

    /// All labels of the member's Node.
    pub fn labels(&self) -> crate::change::Labels {
        #[cfg(target_family = "wasm")]
        return crate::guest::change::read_member_labels(&self.id());
        #[cfg(not(target_family = "wasm"))]
        return self.0.labels();
    }

    /// The member's metric that the plugin's entry in the policy calls `name`.
    ///
    /// # Errors
    ///
    /// Fails if the entry has no such metric, or if the metric could not be read.
    pub fn metric(&self, name: &str) -> crate::Result<crate::change::Measurement> {
        crate::change::member_metric(&self.id(), name)
    }
}

impl Newcomer {
    /// The name that the member will have.
    pub fn name(&self) -> String {
        self.0.name()
    }

    /// The URLs at which the other members will reach it.
    pub fn peer_urls(&self) -> Vec<String> {
        self.0.peer_urls()
    }

    /// The URLs at which clients will reach it.
    pub fn client_urls(&self) -> Vec<String> {
        self.0.client_urls()
    }

    /// The etcd version that the member will run, or `None` if neither its launcher nor the operator tells it.
    pub fn version(&self) -> Option<String> {
        self.0.version()
    }

    /// A label of the run, or else of the newcomer's Node.
    pub fn label(&self, key: &str) -> Option<String> {
        self.0.label(key)
    }
}

impl Samples {
    /// The number of samples.
    pub fn len(&self) -> u32 {
        self.0.len()
    }

    /// Whether the window has no samples.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The sample at `index`, or `None` past the end. The oldest sample has the index 0.
    pub fn get(&self, index: u32) -> Option<Sample<'_>> {
        (index < self.len()).then_some(Sample { window: self, index })
    }

    /// The newest sample, or `None` if the window is empty.
    pub fn last(&self) -> Option<Sample<'_>> {
        self.iter().next_back()
    }

    /// Iterates over the samples, oldest first; `.rev()` starts with the newest.
    pub fn iter(&self) -> impl DoubleEndedIterator<Item = Sample<'_>> + ExactSizeIterator {
        (0..self.len()).map(|index| Sample { window: self, index })
    }
}

impl Sample<'_> {
    /// The sample's position in the window; the oldest sample has 0.
    pub fn index(&self) -> u32 {
        self.index
    }

    /// When the sample was taken, in milliseconds since 1970 (UTC).
    pub fn at_ms(&self) -> u64 {
        self.window.0.at_ms(self.index)
    }

    /// The leader's committed raft index.
    pub fn leader_index(&self) -> u64 {
        self.window.0.leader_index(self.index)
    }

    /// The candidate's applied raft index.
    pub fn applied_index(&self) -> u64 {
        self.window.0.applied_index(self.index)
    }

    /// How many entries the candidate was behind the leader; never below zero.
    pub fn lag(&self) -> u64 {
        self.window.0.lag(self.index)
    }

    /// The leader's member id, or `None` if the cluster had no leader.
    pub fn leader(&self) -> Option<String> {
        self.window.0.leader(self.index)
    }

    /// The raft term.
    pub fn term(&self) -> u64 {
        self.window.0.term(self.index)
    }

    /// Whether the candidate answered its own status request.
    pub fn is_reachable(&self) -> bool {
        self.window.0.reachable(self.index)
    }
}
