//! Reads and writes the keys in which a cluster keeps its rules.

use etcd_client::{Compare, CompareOp, GetOptions, Txn, TxnOp};
use runner_core::cluster::Result;
use runner_core::cluster::history::HistoryWrite;
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::requirement::Requirement;

use super::{CHANGE_TIMEOUT, EtcdCluster, READ_TIMEOUT, history};

/// Leaves room for keys that were written by hand with etcd's usual largest request, so that they can be named and deleted.
const MAX_ANSWER_BYTES: usize = PolicyKeys::MAX_KEYS * (2 << 20);

/// Two plain reads: old versions of etcd refuse every transaction while the database is above its quota.
pub(super) async fn read(cluster: &EtcdCluster, endpoint: &str) -> Result<PolicyKeys> {
    let of_member = GetOptions::new().with_serializable();
    let below_prefix = of_member.clone().with_prefix().with_limit(PolicyKeys::MAX_KEYS as i64);
    let read = cluster.call(endpoint, READ_TIMEOUT, |client| async move {
        let mut keys = client.kv_client().max_decoding_message_size(MAX_ANSWER_BYTES);
        Ok([keys.get(Requirement::KEY, Some(of_member)).await?, keys.get(PolicyKeys::PREFIX, Some(below_prefix)).await?])
    });
    let mut keys = PolicyKeys::default();
    for pair in read.await?.iter().flat_map(|answer| answer.kvs()) {
        keys.values.insert(pair.key().to_vec(), pair.value().to_vec());
        keys.revisions.insert(pair.key().to_vec(), pair.mod_revision());
    }
    Ok(keys)
}

fn get_revision(keys: &PolicyKeys, key: &[u8]) -> i64 {
    keys.revisions.get(key).copied().unwrap_or_default()
}

impl EtcdCluster {
    /// Writes the keys together with their entry in the history. Returns `false` if either has changed since it was read.
    pub async fn write_policy_keys_with(
        &self,
        endpoint: &str,
        before: &PolicyKeys,
        after: &PolicyKeys,
        entry: Option<&HistoryWrite>,
    ) -> Result<bool> {
        // A key that has come since has a higher revision than all that were read.
        let next_revision = before.revisions.values().max().map_or(1, |revision| revision + 1);
        let mut conditions = vec![
            Compare::mod_revision(PolicyKeys::PREFIX, CompareOp::Less, next_revision).with_prefix(),
            Compare::mod_revision(Requirement::KEY, CompareOp::Equal, get_revision(before, Requirement::KEY.as_bytes())),
        ];
        conditions.extend(
            before.values.keys().map(|key| Compare::mod_revision(&**key, CompareOp::Equal, get_revision(before, key))),
        );
        let changes = before.list_changes(after).into_iter().map(|(key, value)| match value {
            Some(value) => TxnOp::put(key, value, None),
            None => TxnOp::delete(key, None),
        });
        conditions.extend(entry.map(history::make_condition));
        let changes = changes.chain(entry.into_iter().flat_map(history::list_operations));
        let write = Txn::new().when(conditions).and_then(changes.collect::<Vec<_>>());
        let answer = self.transact(endpoint, write);
        Ok(answer.await?.succeeded())
    }

    /// Deletes one of the keys, which etcd also allows under a NOSPACE alarm.
    pub async fn delete_policy_key(&self, endpoint: &str, key: &[u8]) -> Result<()> {
        self.call(endpoint, CHANGE_TIMEOUT, |client| async move { client.kv_client().delete(key, None).await })
            .await
            .map(drop)
    }
}
