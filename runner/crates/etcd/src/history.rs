//! Reads and writes the cluster's history.

use etcd_client::{Compare, CompareOp, DeleteOptions, GetOptions, Txn, TxnOp};
use runner_core::cluster::Result;
use runner_core::cluster::history::{ClusterHistory, HistoryWrite};

use super::{EtcdCluster, READ_TIMEOUT};

/// Leaves room for some keys that were written by hand with etcd's usual largest request.
const MAX_ANSWER_BYTES: usize = 32 << 20;

pub(super) async fn read(cluster: &EtcdCluster, endpoint: &str, limit: usize) -> Result<ClusterHistory> {
    let options = GetOptions::new().with_serializable().with_prefix().with_limit(limit as i64);
    let read = cluster.call(endpoint, READ_TIMEOUT, |client| async move {
        client.kv_client().max_decoding_message_size(MAX_ANSWER_BYTES).get(ClusterHistory::PREFIX, Some(options)).await
    });
    let answer = read.await?;
    let pairs = answer.kvs().iter().map(|pair| (pair.key(), pair.value()));
    Ok(ClusterHistory::decode(pairs, answer.header().map_or(0, |header| header.revision())))
}

pub(super) async fn write(cluster: &EtcdCluster, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>> {
    let write = make_transaction(write);
    let answer = cluster.transact(endpoint, write).await?;
    Ok(answer.succeeded().then(|| answer.header().map_or(0, |header| header.revision())))
}

pub(super) fn make_transaction(write: &HistoryWrite) -> Txn {
    Txn::new().when([make_condition(write)]).and_then(list_operations(write))
}

pub(super) fn make_condition(write: &HistoryWrite) -> Compare {
    Compare::mod_revision(ClusterHistory::PREFIX, CompareOp::Less, write.revision.saturating_add(1)).with_prefix()
}

pub(super) fn list_operations(write: &HistoryWrite) -> Vec<TxnOp> {
    let changes = write.changes.iter().map(|(key, value)| match value {
        Some(value) => TxnOp::put(&**key, &**value, None),
        None => TxnOp::delete(&**key, None),
    });
    let expire = |first: &String| TxnOp::delete(&**first, Some(DeleteOptions::new().with_range(ClusterHistory::END)));
    changes.chain(write.first_expired.iter().map(expire)).collect()
}
