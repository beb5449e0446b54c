//! Who answers a workflow's calls: etcd and this machine, or a simulated cluster.

use std::path::PathBuf;
use std::sync::Arc;

use runner_core::pipeline::{Failure, JoinLock, Launcher};
use runner_etcd::EtcdLock;

use crate::connection::client::{Client, ClientSettings};
use crate::member::launcher::ChosenLauncher;

/// Prints a line from any task.
pub type Announcer = Box<dyn Fn(String) + Send + Sync>;

/// Creates everything through which a run acts.
pub trait Backend {
    /// Creates a client of the cluster. Does not connect yet.
    fn create_client(&self, settings: ClientSettings<'_>) -> Result<Client, Failure>;

    /// Creates a handle of the lock in the client's cluster. Does not take the lock yet.
    fn create_lock(&self, client: &Client, holder: LockHolder) -> Arc<dyn JoinLock>;

    /// Creates the launcher of this node's member. Does not look at the member yet.
    fn create_launcher(
        &self,
        chosen: &ChosenLauncher,
        version_file: Option<PathBuf>,
        announce: Announcer,
    ) -> Arc<dyn Launcher>;
}

/// Who takes the lock.
#[derive(Default)]
pub struct LockHolder {
    /// The id of the run.
    pub run: String,
    /// What other runs call the holder while they wait.
    pub name: String,
    /// The prefix of the lock's keys. `None` uses the default.
    pub prefix: Option<String>,
}

/// etcd, and the launchers of this machine.
pub struct RealBackend;

impl Backend for RealBackend {
    fn create_client(&self, settings: ClientSettings<'_>) -> Result<Client, Failure> {
        Client::new(settings)
    }

    fn create_lock(&self, client: &Client, LockHolder { run, name, prefix }: LockHolder) -> Arc<dyn JoinLock> {
        let lock = EtcdLock::new(Arc::clone(&client.etcd), run, name);
        match prefix {
            Some(prefix) => Arc::new(lock.with_prefix(prefix)),
            None => Arc::new(lock),
        }
    }

    fn create_launcher(
        &self,
        chosen: &ChosenLauncher,
        version_file: Option<PathBuf>,
        announce: Announcer,
    ) -> Arc<dyn Launcher> {
        chosen.build(version_file, announce)
    }
}
