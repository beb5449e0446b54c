//! Reads and writes the key that says which policy a cluster requires.

use etcd_client::{Compare, CompareOp, GetOptions, Txn, TxnOp};
use runner_core::cluster::{ClusterError, Reason, Result};
use runner_core::requirement::Requirement;
use runner_core::runner;
use runner_core::stored_key::{self, KeyError};

use super::{CHANGE_TIMEOUT, EtcdCluster, READ_TIMEOUT};

/// What the requirement's key holds.
pub struct StoredRequirement {
    /// `None` if there is no key. The error says that the value is damaged.
    pub requirement: Result<Option<Requirement>>,
    /// The revision of the key's last change, or zero if there is no key.
    pub revision: i64,
}

impl EtcdCluster {
    /// Reads the key as this member has it. Needs no quorum.
    #[doc(hidden)]
    pub async fn read_stored_requirement(&self, endpoint: &str) -> Result<StoredRequirement> {
        let options = Some(GetOptions::new().with_serializable());
        let read = self
            .call(endpoint, READ_TIMEOUT, |client| async move { client.kv_client().get(Requirement::KEY, options).await });
        let answer = read.await?;
        let Some(pair) = answer.kvs().first() else { return Ok(StoredRequirement { requirement: Ok(None), revision: 0 }) };
        let requirement = match stored_key::decode(pair.key(), pair.value()) {
            Ok(requirement) => Ok(Some(requirement)),
            Err(KeyError::Later(key)) => Ok(Some(Requirement::of_later_release(key))),
            Err(KeyError::Damaged) => {
                let (replace, lift) = (runner!("policy require FILE"), runner!("policy require --lift"));
                let text = format!("the key {} is damaged; {replace} replaces it, and {lift} lifts it", Requirement::KEY);
                Err(ClusterError::new(Reason::Other, text, endpoint))
            }
        };
        Ok(StoredRequirement { requirement, revision: pair.mod_revision() })
    }

    /// Stores the requirement if the key is still at this revision, and returns whether it was.
    #[doc(hidden)]
    pub async fn write_requirement(&self, endpoint: &str, requirement: &Requirement, revision: i64) -> Result<bool> {
        let is_unchanged = Compare::mod_revision(Requirement::KEY, CompareOp::Equal, revision);
        let put = TxnOp::put(Requirement::KEY, stored_key::encode(requirement), None);
        let write = Txn::new().when([is_unchanged]).and_then([put]);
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
