//! The launcher, as a trait: starts and stops the member's etcd as a process, a static pod or a systemd unit, or asks
//! the operator to do it.

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use crate::cluster::{Member, MemberId};
use crate::message::Message;
use crate::{Finding, Problem};

/// The default of etcd's `--election-timeout`, from 3.4 to 3.7.
pub const DEFAULT_ELECTION_TIMEOUT: Duration = Duration::from_secs(1);

/// etcd's default for `--max-learners`.
pub const DEFAULT_MAX_LEARNERS: usize = 1;

/// The identity of a member: the ids in the header of its write-ahead log. etcd never assigns an id twice, so a member
/// that was removed and added again is another member.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Identity {
    /// The cluster's id.
    pub cluster_id: u64,
    /// The member's id.
    pub member_id: MemberId,
}

/// The member to start.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct MemberSpec {
    /// Its ids, or `None` for the first member of a cluster, which gets them when it starts.
    #[serde(default)]
    pub identity: Option<Identity>,
    /// Its name.
    pub name: String,
    /// Its peer URLs, advertised and (unless the launcher says otherwise) listened on.
    pub peer_urls: Vec<String>,
    /// Its client URLs, advertised and (unless the launcher says otherwise) listened on.
    pub client_urls: Vec<String>,
    /// Every member of the cluster with its peer URLs, this one included: `--initial-cluster`.
    pub initial_cluster: Vec<(String, String)>,
    /// Whether it joins a cluster (`existing`) or is the first member of one (`new`).
    pub existing: bool,
    /// Whether it has run before, so that its data is needed: a member must never start again without its log.
    #[serde(default)]
    pub started: bool,
}

/// The result of [`Launcher::start`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Started {
    /// This call has started the member, or handed it over to the kubelet, for example.
    Now,
    /// The member was already running or handed over, by runner or by another program.
    Already,
}

/// The result of an action that must affect only the given member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Guarded<T = ()> {
    /// The action is done, or there was nothing to do.
    Done(T),
    /// What was found belongs to another member, or may belong to one, and was not touched. The text says whose it is,
    /// as a clause.
    NotOurs(String),
}

/// How to discard data.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Discard {
    /// Whether to remove the directory itself, not only its contents.
    pub folder: bool,
    /// Whether to move the data aside instead of removing it, because the member may have had a vote.
    pub keep: bool,
}

/// The state of the member's data directory.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "state")]
pub enum DataDir {
    /// The directory does not exist.
    Absent,
    /// The directory is empty.
    Empty,
    /// It holds a member's data.
    Member {
        /// The cluster's id, from the write-ahead log's header.
        cluster_id: u64,
        /// The member's id, from the write-ahead log's header.
        member_id: MemberId,
    },
    /// Only a part of a member's data is here: the database or the write-ahead log. The other part may be in a directory
    /// that runner was not told, or on a disk that is not mounted, so this part must neither be used nor moved.
    Incomplete {
        /// What is there, in a few words.
        what: String,
        /// The member, if the part tells it.
        owner: Option<Identity>,
    },
    /// It holds something that is not a member's data, or whose header cannot be read.
    Foreign {
        /// What it holds, in a few words.
        what: String,
    },
    /// The launcher cannot see the directory.
    Unknown,
}

impl DataDir {
    /// Returns whose data this is, or `None` unless it is a member's whole data.
    pub fn identify(&self) -> Option<Identity> {
        match *self {
            Self::Member { cluster_id, member_id } => Some(Identity { cluster_id, member_id }),
            _ => None,
        }
    }
}

/// Whether the member's etcd runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Running {
    /// It runs.
    Yes,
    /// It does not run. If it ever did, the last lines of its log say why it stopped.
    No {
        /// The last lines of its log, oldest first.
        log: Vec<String>,
    },
    /// The launcher cannot know.
    Unknown,
}

/// Starts and stops one member's etcd on this node. Every call checks the current state first, so a second call changes
/// nothing more. A call that was cancelled halfway, because the run was interrupted, may be repeated.
#[async_trait]
pub trait Launcher: Send + Sync {
    /// Checks everything that can be checked before the cluster is changed: the binary, its version, ports, files,
    /// folders. Changes nothing.
    async fn preflight(&self) -> Result<(), Problem>;

    /// Returns what speaks against a new member with these URLs beside these other members, such as
    /// a host name that leads elsewhere. Changes nothing.
    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding>;

    /// Fails if the unit or manifest of an earlier member would start etcd during a join, in the
    /// directory that is being prepared. `ours` is the joining member, if it has been added.
    /// Changes nothing.
    async fn check_former_member(&self, ours: Option<MemberId>) -> Result<(), Problem>;

    /// Returns the version of the etcd that will be started, or `None` if it is not known.
    fn version(&self) -> Option<String>;

    /// Returns the state of the data directory.
    async fn data_dir(&self) -> Result<DataDir, Problem>;

    /// Returns the path of the data directory.
    fn data_dir_path(&self) -> PathBuf;

    /// Whether runner knows where the member keeps its write-ahead log. It does not if another program starts the member.
    fn knows_log_dir(&self) -> bool;

    /// Returns what messages call the place of the member's data. It names all directories, if there are several.
    fn data_dir_name(&self) -> String;

    /// Starts the member, unless it is running. Returns when the member was handed over, not when it is healthy. The
    /// caller must make sure that the data directory holds no other member's data.
    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem>;

    /// Restarts the member with its existing data. Returns true once it was handed over, and false if nothing was done:
    /// the launcher cannot do that within a second or two (if an operator starts the member, for example), or cannot tell
    /// that the process is this member's. Only called for a learner. An error undoes the join.
    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem>;

    /// Returns how long a restart takes longer than etcd itself needs.
    fn restart_takes(&self) -> Duration;

    /// Returns how long the member's etcd has been running, or `None` if it is not, or if that is not known.
    async fn age(&self) -> Option<Duration>;

    /// Returns whether the member's etcd runs.
    async fn running(&self) -> Running;

    /// Whether the member's etcd runs only until its supervisor notices that its file is gone, as a pod without a manifest does.
    /// Such a member needs [`start`](Self::start) as much as a stopped one, but its data is still in use.
    async fn is_orphaned(&self) -> bool;

    /// Stops this member and waits until it has ended. Succeeds if there is nothing to stop. What belongs to another
    /// member keeps running: right before a process, a manifest or a unit is touched, its owner is determined from the
    /// data and from the process, manifest or unit itself.
    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem>;

    /// Returns what shows, as a clause, that another operator or tool starts this member now and continues the join
    /// that this run began. `None` if nothing shows that, or if the data that they start belongs to another member.
    async fn taken_over(&self, whose: &Identity) -> Result<Option<String>, Problem>;

    /// Removes this member's data, or moves it aside and returns the new path. Only called for a directory that was
    /// absent or empty before. Fails while an etcd uses the directory. Never touches another member's data.
    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem>;

    /// Returns the database size in bytes at which the member will raise NOSPACE, or `None` if it never does or that is
    /// not known.
    fn quota(&self) -> Option<u64>;

    /// Returns how many learners the member allows in its cluster: etcd's `--max-learners`.
    fn max_learners(&self) -> usize;

    /// Returns the member's election timeout, which is the same in the whole cluster. etcd waits for a proposal for 5 s
    /// plus two election timeouts.
    fn election_timeout(&self) -> Duration;

    /// Returns hints on where to find out why the member does not start, one line each.
    async fn where_to_look(&self) -> Vec<Message>;

    /// Returns the size in bytes of the database and of incoming snapshots in the data directory, or 0 if there are
    /// none.
    async fn data_size(&self) -> u64;

    /// Returns the free space in bytes for the member's data on this node, or `None` if that is not known.
    async fn free_space(&self) -> Option<u64>;

    /// Returns the URL where the member shows its metrics before its client port is open, or `None` if it does not.
    fn metrics_url(&self) -> Option<String>;
}
