//! A launcher for a member that runs already, on any machine, and that runner neither starts nor stops.

use std::path::PathBuf;
use std::time::Duration;

use async_trait::async_trait;
use serde::{Deserialize, Serialize};

use runner_core::Problem;
use runner_core::cluster::{Member, MemberId};
use runner_core::pipeline::{
    DEFAULT_ELECTION_TIMEOUT, DataDir, Discard, Finding, Guarded, Identity, Launcher, MemberSpec, Running, Started,
};

/// What a message calls a member that is left alone.
const LEFT: &str = "the member, which runner did not start";

/// A launcher that leaves the member as it is.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct UnmanagedLauncher {
    /// The version of the member's etcd, if it is known.
    pub version: Option<String>,
}

#[async_trait]
impl Launcher for UnmanagedLauncher {
    async fn preflight(&self) -> Result<(), Problem> {
        Ok(())
    }

    fn version(&self) -> Option<String> {
        self.version.clone()
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        Ok(DataDir::Unknown)
    }

    fn data_dir_path(&self) -> PathBuf {
        PathBuf::new()
    }

    fn knows_log_dir(&self) -> bool {
        false
    }

    fn data_dir_name(&self) -> String {
        "the member's data directory".to_owned()
    }

    async fn start(&self, _spec: &MemberSpec) -> Result<Started, Problem> {
        Ok(Started::Already)
    }

    async fn running(&self) -> Running {
        Running::Unknown
    }

    async fn stop(&self, _whose: &Identity) -> Result<Guarded, Problem> {
        Ok(Guarded::NotOurs(LEFT.to_owned()))
    }

    async fn discard_data(&self, _whose: &Identity, _how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        Ok(Guarded::NotOurs(LEFT.to_owned()))
    }

    async fn data_size(&self) -> u64 {
        0
    }

    fn metrics_url(&self) -> Option<String> {
        None
    }

    /// The member runs already, on a node that this launcher does not see.
    async fn check_new_member(&self, _: &[String], _: &[String], _: &[Member]) -> Vec<Finding> {
        Vec::new()
    }

    async fn check_former_member(&self, _: Option<MemberId>) -> Result<(), Problem> {
        Ok(())
    }

    fn quota(&self) -> Option<u64> {
        None
    }

    async fn free_space(&self) -> Option<u64> {
        None
    }

    async fn restart(&self, _spec: &MemberSpec) -> Result<bool, Problem> {
        Ok(false)
    }

    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    async fn age(&self) -> Option<Duration> {
        None
    }

    async fn is_orphaned(&self) -> bool {
        false
    }

    async fn taken_over(&self, _whose: &Identity) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    fn max_learners(&self) -> usize {
        1
    }

    fn election_timeout(&self) -> Duration {
        DEFAULT_ELECTION_TIMEOUT
    }

    async fn where_to_look(&self) -> Vec<String> {
        Vec::new()
    }
}
