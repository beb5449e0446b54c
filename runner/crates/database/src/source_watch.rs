//! Watches a member while its database is read.
//!
//! The member cannot reuse pages that are freed meanwhile, so its database grows with every write. One that exceeds its quota
//! accepts no more writes.

use std::time::Duration;

use runner_core::Problem;
use runner_core::cluster::{BackupSource, MemberStatus};
use runner_etcd::EtcdCluster;

use super::receive::unreached;

/// How often the member is looked at.
const EVERY: Duration = Duration::from_secs(5);

/// After how many looks in a row without an answer the copy is given up. A member that no longer answers may itself be waiting
/// for the end of the copy: a defragmentation does, and blocks all writes.
const SILENCES: usize = 2;

/// Returns why the copy must end, as soon as `judge` says so of the member's status and quota, or if the member is silent. This
/// must run beside the copy: a disk that hangs ends nothing by itself.
pub(crate) async fn given_up(
    cluster: &EtcdCluster,
    source: &BackupSource,
    judge: impl Fn(MemberStatus, Option<u64>) -> Result<(), Problem>,
) -> Problem {
    let mut silent = 0;
    loop {
        tokio::time::sleep(EVERY).await;
        match cluster.status_and_quota(&source.endpoint).await {
            Ok((status, quota)) => match judge(status, quota) {
                Ok(()) => silent = 0,
                Err(error) => return error,
            },
            Err(error) if silent + 1 == SILENCES => return unreached(&error),
            Err(_) => silent += 1,
        }
    }
}
