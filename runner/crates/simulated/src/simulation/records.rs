//! The records of recoveries, which a watcher reads. The crate `recovery` has a simulation of its own for the recovery itself.

use async_trait::async_trait;
use runner_core::cluster::history::HistoryWrite;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{Alarm, Result};
use runner_core::diagnosis::{Origin, OriginsError, RecoveryClient};

use super::SimulatedCluster;

#[async_trait]
impl RecoveryClient for SimulatedCluster {
    async fn count_keys(&self, _endpoint: &str) -> Option<u64> {
        None
    }

    async fn is_recovering(&self, _peer_url: &str, _waits: bool) -> bool {
        false
    }

    async fn read_origins(&self, _endpoint: &str) -> Result<Vec<Origin>, OriginsError> {
        Ok(self.caller.shared.origins.lock().unwrap().clone())
    }

    async fn write_origin(&self, _endpoint: &str, origin: &Origin, _entry: Option<&HistoryWrite>) -> Result<()> {
        self.caller.shared.origins.lock().unwrap().push(origin.clone());
        Ok(())
    }

    async fn list_cleaned(&self, _endpoint: &str) -> Result<Vec<String>> {
        Ok(Vec::new())
    }

    async fn mark_cleaned(&self, _endpoint: &str, _key: &str) -> Result<()> {
        panic!("no simulated run cleans a node")
    }

    async fn replace_policy_keys(&self, _: &str, _: &PolicyKeys, _: &PolicyKeys, _: Option<&HistoryWrite>) -> Result<bool> {
        panic!("no simulated node has old data with policies")
    }

    async fn disarm(&self, _endpoint: &str, _alarm: Alarm) -> Result<()> {
        panic!("no simulated run disarms an alarm")
    }
}
