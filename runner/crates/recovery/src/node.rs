//! All that a recovery reads from its node, and does to it.

use std::path::{Path, PathBuf};
use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use runner_core::cluster::history::HistoryEntry;
use runner_core::cluster::{Alarm, Member, MemberId};
use runner_core::diagnosis::{Fence, Position};
use runner_core::pipeline::Interrupt;
use runner_core::ports::{Identity, MemberSpec};
use runner_core::{Failure, Problem};
use runner_database::stored::Recoveries;
use runner_launch::recovery::Programs;

use crate::{Request, Snapshot};

/// The programs that the operator has named.
#[derive(Clone, Debug, Default)]
pub struct GivenPrograms {
    /// The etcd that prepares the data.
    pub etcd: Option<PathBuf>,
    /// The program that restores a database.
    pub etcdutl: Option<PathBuf>,
}

/// What a database or a snapshot says about itself.
#[derive(Clone, Debug, Default)]
pub(crate) struct StoredData {
    pub(crate) position: Position,
    pub(crate) term: Option<u64>,
    /// Known only for a member's database that has its log beside it.
    pub(crate) cluster_id: Option<u64>,
    pub(crate) members: Vec<Member>,
    pub(crate) removed: Vec<MemberId>,
    pub(crate) alarms: Vec<Alarm>,
    /// `None` if etcd asks for no login.
    pub(crate) users: Option<Vec<String>>,
    pub(crate) age: Option<Age>,
}

/// What is known of the time of a database's last write.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Age {
    /// Kubernetes has written to it at this time.
    Written(Timestamp),
    /// Its file has not changed since this time. A start of etcd or a copy changes the file, so the data may be older.
    Unchanged(Timestamp),
}

/// A node with a member. Every action can be repeated.
#[async_trait]
pub(crate) trait Node: Send + Sync {
    fn data_dir_name(&self) -> String;

    fn database_path(&self) -> PathBuf;

    fn election_timeout(&self) -> Duration;

    /// Whether the member listens at this client URL when it runs.
    async fn listens_at(&self, url: &str) -> bool;

    fn read_data(&self) -> Result<StoredData, Problem>;

    /// Returns whose data is in the data directory, or `None` if it holds no member's whole data.
    fn read_identity(&self) -> Result<Option<Identity>, Problem>;

    /// Reads a snapshot. Returns `None` if it is the member's own database.
    fn read_snapshot(&self, snapshot: &Snapshot) -> Result<Option<StoredData>, Problem>;

    /// Returns the recoveries that a snapshot's data has gone through. Reads the whole file.
    fn read_origins(&self, snapshot: &Snapshot) -> Result<Recoveries, Problem>;

    /// Returns the last entry of a snapshot's history, if that can be read. Reads the whole file.
    fn read_last_entry(&self, snapshot: &Snapshot) -> Option<HistoryEntry>;

    /// Returns the index of the last write in the member's log.
    fn find_last_write(&self) -> u64;

    /// Returns one of the keys that the member has in etcd's v2 store, as far as its files can be read.
    fn find_v2_key(&self) -> Option<String>;

    async fn is_running(&self) -> bool;

    /// Finds the programs, and checks all else that the request needs of this node. Changes nothing.
    async fn check_ready(&self, request: &Request, given: &GivenPrograms) -> Result<Programs, Problem>;

    /// Finds the programs again, and keeps those of a container in `folder`.
    async fn secure_programs(&self, request: &Request, given: &GivenPrograms, folder: &Path) -> Result<Programs, Problem>;

    /// Stops the member so that not even a reboot starts it.
    async fn suspend(&self, folder: &Path) -> Result<(), Problem>;

    /// Ends the suspension, and starts the member if `spec` is given.
    async fn reinstate(&self, folder: &Path, spec: Option<&MemberSpec>) -> Result<(), Problem>;

    /// Lets etcd start on the member's data again, and starts nothing.
    fn lift_hold(&self) -> Result<(), Problem>;

    /// Shows at the stopped member's peer port that a recovery is under way.
    async fn hold_peer_port(&self, url: &str) -> Result<(), Problem>;

    /// Shows there that this recovery yields to no other one.
    async fn announce_win(&self);

    async fn release_peer_ports(&self);

    async fn discard_staged(&self, programs: &Programs) -> Result<(), Problem>;

    async fn stage_copy(&self) -> Result<(), Problem>;

    /// Restores a snapshot, or else the staged database, as a cluster of this one member with new ids.
    async fn stage_restore(
        &self,
        programs: &Programs,
        snapshot: Option<&Path>,
        spec: &MemberSpec,
        token: &str,
        bump: u64,
    ) -> Result<(), Problem>;

    /// Writes a fence into the data that was just restored.
    async fn stage_fence(&self, fence: &Fence) -> Result<(), Problem>;

    /// Runs etcd once on the staged data, and tries the login there. Returns how many entries etcd has discarded.
    async fn run_staged(
        &self,
        programs: &Programs,
        spec: &MemberSpec,
        is_forced: bool,
        log_file: &Path,
    ) -> Result<u64, Failure>;

    async fn read_staged(&self) -> Result<(Identity, StoredData), Problem>;

    async fn seal_staged(&self) -> Result<(), Problem>;

    /// Whether all staged data is there, and none of it has moved yet.
    fn is_prepared(&self) -> bool;

    fn has_staged_database(&self) -> bool;

    /// Returns the places to which an exchange with this `time` has moved old data.
    fn find_old_data(&self, time: &str) -> Vec<PathBuf>;

    /// Moves the old data aside, and the staged data into its place. Returns where the old data is.
    async fn exchange(&self, time: &str) -> Result<Vec<PathBuf>, Problem>;

    async fn wait_until_serving(&self, endpoint: &str, limit: Duration, interrupt: &Interrupt) -> Result<(), Failure>;
}
