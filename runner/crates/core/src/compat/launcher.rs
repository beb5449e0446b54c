//! The released trait [`Launcher`].

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;

use crate::cluster::{Member, MemberId};
use crate::pipeline::{
    self, DEFAULT_ELECTION_TIMEOUT, DataDir, Discard, Finding, Guarded, Identity, MemberSpec, Running, Started,
};
use crate::{Problem, unchecked};

/// Starts and stops one member's etcd on this node. Every call checks the current state first, so a second call changes
/// nothing more. A call that was cancelled halfway, because the run was interrupted, may be repeated.
#[async_trait]
pub trait Launcher: Send + Sync {
    /// Whether etcd itself compares the data of a member that starts with a copy with that of every voter, at the first
    /// start. If its flags ask for that, etcd does it at every start with existing data; each voter then reads all of
    /// its own data, and accepts no writes meanwhile. So a launcher whose flags apply to a single start omits the flag
    /// from this one: runner compares the data with one voter in any case.
    fn etcd_compares(&self) -> bool {
        false
    }

    /// Checks everything that can be checked before the cluster is changed: the binary, its version, ports, files,
    /// folders. Changes nothing.
    async fn preflight(&self) -> Result<(), Problem>;

    /// Returns what speaks against a new member with these URLs beside these other members, such as
    /// a host name that leads elsewhere. Changes nothing.
    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
        unchecked::note("Launcher::check_new_member", "whether the new member's addresses and files fit this node");
        let _ = (peer_urls, client_urls, others);
        Vec::new()
    }

    /// Fails if the unit or manifest of an earlier member would start etcd during a join, in the
    /// directory that is being prepared. `ours` is the joining member, if it has been added.
    /// Changes nothing.
    async fn check_former_member(&self, ours: Option<MemberId>) -> Result<(), Problem> {
        unchecked::note(
            "Launcher::check_former_member",
            "whether an earlier member's unit or manifest would start during the join",
        );
        let _ = ours;
        Ok(())
    }

    /// Returns the version of the etcd that will be started, or `None` if it is not known.
    fn version(&self) -> Option<String>;

    /// Returns the state of the data directory.
    async fn data_dir(&self) -> Result<DataDir, Problem>;

    /// Returns the path of the data directory.
    fn data_dir_path(&self) -> PathBuf;

    /// Whether runner knows where the member keeps its write-ahead log. It does not if another program starts the member.
    fn knows_log_dir(&self) -> bool {
        true
    }

    /// Returns what messages call the place of the member's data. It names all directories, if there are several.
    fn data_dir_name(&self) -> String {
        self.data_dir_path().display().to_string()
    }

    /// Starts the member, unless it is running. Returns when the member was handed over, not when it is healthy. The
    /// caller must make sure that the data directory holds no other member's data.
    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem>;

    /// Restarts the member with its existing data. Returns true once it was handed over, and false if nothing was done:
    /// the launcher cannot do that within a second or two (if an operator starts the member, for example), or cannot tell
    /// that the process is this member's. Only called for a learner. An error undoes the join.
    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let _ = spec;
        Ok(false)
    }

    /// Returns how long a restart takes longer than etcd itself needs.
    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    /// Returns how long the member's etcd has been running, or `None` if it is not, or if that is not known.
    async fn age(&self) -> Option<Duration> {
        None
    }

    /// Returns whether the member's etcd runs.
    async fn running(&self) -> Running;

    /// Whether the member's etcd runs only until its supervisor notices that its file is gone, as a pod without a manifest does.
    /// Such a member needs [`start`](Self::start) as much as a stopped one, but its data is still in use.
    async fn is_orphaned(&self) -> bool {
        false
    }

    /// Stops this member and waits until it has ended. Succeeds if there is nothing to stop. What belongs to another
    /// member keeps running: right before a process, a manifest or a unit is touched, its owner is determined from the
    /// data and from the process, manifest or unit itself.
    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem>;

    /// Returns what shows, as a clause, that another operator or tool starts this member now and continues the join
    /// that this run began. `None` if nothing shows that, or if the data that they start belongs to another member.
    async fn taken_over(&self, whose: &Identity) -> Result<Option<String>, Problem> {
        unchecked::note("Launcher::taken_over", "whether another tool has taken over the learner");
        let _ = whose;
        Ok(None)
    }

    /// Removes this member's data, or moves it aside and returns the new path. Only called for a directory that was
    /// absent or empty before. Fails while an etcd uses the directory. Never touches another member's data.
    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem>;

    /// Returns the database size in bytes at which the member will raise NOSPACE, or `None` if it never does or that is
    /// not known.
    fn quota(&self) -> Option<u64> {
        unchecked::note("Launcher::quota", "whether the database fits the new member's quota");
        None
    }

    /// Returns how many learners the member allows in its cluster: etcd's `--max-learners`.
    fn max_learners(&self) -> usize {
        1
    }

    /// Returns the member's election timeout, which is the same in the whole cluster. etcd waits for a proposal for 5 s
    /// plus two election timeouts.
    fn election_timeout(&self) -> Duration {
        DEFAULT_ELECTION_TIMEOUT
    }

    /// Returns hints on where to find out why the member does not start, one line each.
    async fn where_to_look(&self) -> Vec<String> {
        Vec::new()
    }

    /// Returns the size in bytes of the database and of incoming snapshots in the data directory, or 0 if there are
    /// none.
    async fn data_size(&self) -> u64;

    /// Returns the free space in bytes for the member's data on this node, or `None` if that is not known.
    async fn free_space(&self) -> Option<u64> {
        unchecked::note("Launcher::free_space", "whether the database fits the new member's disk");
        None
    }

    /// Returns the URL where the member shows its metrics before its client port is open, or `None` if it does not.
    fn metrics_url(&self) -> Option<String>;

    /// Returns the pipeline's own implementation, which has further methods, if this is one.
    #[doc(hidden)]
    fn as_builtin(&self) -> Option<&dyn pipeline::Launcher> {
        None
    }
}

connect_traits! {
    Launcher, pipeline::Launcher;
    async {
        fn preflight() -> Result<(), Problem>;
        fn check_new_member(peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding>;
        fn check_former_member(ours: Option<MemberId>) -> Result<(), Problem>;
        fn data_dir() -> Result<DataDir, Problem>;
        fn start(spec: &MemberSpec) -> Result<Started, Problem>;
        fn restart(spec: &MemberSpec) -> Result<bool, Problem>;
        fn age() -> Option<Duration>;
        fn running() -> Running;
        fn is_orphaned() -> bool;
        fn stop(whose: &Identity) -> Result<Guarded, Problem>;
        fn taken_over(whose: &Identity) -> Result<Option<String>, Problem>;
        fn discard_data(whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem>;
        fn where_to_look() -> Vec<String>;
        fn data_size() -> u64;
        fn free_space() -> Option<u64>;
    }
    sync {
        fn etcd_compares() -> bool;
        fn version() -> Option<String>;
        fn data_dir_path() -> PathBuf;
        fn knows_log_dir() -> bool;
        fn data_dir_name() -> String;
        fn restart_takes() -> Duration;
        fn quota() -> Option<u64>;
        fn max_learners() -> usize;
        fn election_timeout() -> Duration;
        fn metrics_url() -> Option<String>;
    }
    only_released {}
    only_private {}
}
