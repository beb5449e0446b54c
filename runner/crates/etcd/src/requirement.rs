//! Reads and writes the key that says which policy a cluster requires.

use etcd_client::{Compare, CompareOp, GetOptions, Txn, TxnOp};
use runner_core::cluster::{ClusterError, Reason, Result};
use runner_core::requirement::Requirement;
use runner_core::runner;

use super::{CHANGE_TIMEOUT, EtcdCluster, READ_TIMEOUT};

impl EtcdCluster {
    /// Returns the requirement as this member has it, and the revision of its last change. Needs no quorum.
    #[doc(hidden)]
    pub async fn read_versioned_requirement(&self, endpoint: &str) -> Result<Option<(Requirement, i64)>> {
        let options = Some(GetOptions::new().with_serializable());
        let read = self
            .call(endpoint, READ_TIMEOUT, |client| async move { client.kv_client().get(Requirement::KEY, options).await });
        let answer = read.await?;
        let Some(pair) = answer.kvs().first() else { return Ok(None) };
        let requirement = serde_json::from_slice(pair.value()).map_err(|_| {
            let text =
                format!("the key {} is damaged; {} replaces or lifts it", Requirement::KEY, runner!("policy require"));
            ClusterError::new(Reason::Other, text, endpoint)
        })?;
        Ok(Some((requirement, pair.mod_revision())))
    }

    /// Stores the requirement. With a `revision` it does so only if that is still the key's, and returns whether it is.
    #[doc(hidden)]
    pub async fn write_requirement(&self, endpoint: &str, requirement: &Requirement, revision: Option<i64>) -> Result<bool> {
        let is_unchanged = revision.map(|revision| Compare::mod_revision(Requirement::KEY, CompareOp::Equal, revision));
        let put = TxnOp::put(Requirement::KEY, serde_json::json!(requirement).to_string(), None);
        let write = Txn::new().when(Vec::from_iter(is_unchanged)).and_then([put]);
        let answer = self.call(endpoint, CHANGE_TIMEOUT, |client| async move { client.kv_client().txn(write).await });
        Ok(answer.await?.succeeded())
    }

    /// Deletes the requirement, which etcd also allows under a NOSPACE alarm. Returns whether there was one.
    #[doc(hidden)]
    pub async fn delete_requirement(&self, endpoint: &str) -> Result<bool> {
        let answer = self
            .call(endpoint, CHANGE_TIMEOUT, |client| async move { client.kv_client().delete(Requirement::KEY, None).await });
        Ok(answer.await?.deleted() > 0)
    }
}
