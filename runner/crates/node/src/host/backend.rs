//! Who answers a workflow's calls: etcd and this machine, or a simulated cluster.

use std::path::PathBuf;
use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Failure;
use runner_core::ports::{JoinLock, Launcher};
use runner_etcd::EtcdLock;
use runner_launch::StaticPodConfig;
use runner_launch::foreign::{self, Described, Starter};

use crate::connection::client::{Client, ClientSettings};
use crate::member::launcher::ChosenLauncher;

/// Prints a line from any task.
pub type Announcer = Box<dyn Fn(String) + Send + Sync>;

/// Creates everything through which a run acts, and finds what other tools have started.
#[async_trait(?Send)]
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

    /// Returns the units and manifests that start an etcd on this node. `units` count whatever their names.
    async fn find_starters(&self, kubelet: &StaticPodConfig, units: &[String]) -> Vec<Starter>;

    /// Returns the etcd processes of this node, each with its id.
    fn find_processes(&self) -> Vec<(u32, Described)>;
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

#[async_trait(?Send)]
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

    async fn find_starters(&self, kubelet: &StaticPodConfig, units: &[String]) -> Vec<Starter> {
        foreign::find_starters(kubelet, units).await
    }

    fn find_processes(&self) -> Vec<(u32, Described)> {
        foreign::find_processes()
    }
}
