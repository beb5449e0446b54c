//! etcd's leases, which the join lock uses.

use std::time::Duration;

use runner_core::cluster::Result;

use super::{CHANGE_TIMEOUT, EtcdCluster};

/// How long one renewal may take, so that several silent endpoints do not use up the lease's time.
const RENEW_TIMEOUT: Duration = Duration::from_secs(2);

/// etcd's message for a lease that does not exist any more (api/v3rpc/rpctypes/error.go).
const LEASE_NOT_FOUND: &str = "etcdserver: requested lease not found";

pub(crate) async fn grant(cluster: &EtcdCluster, endpoint: &str, ttl: Duration) -> Result<i64> {
    let seconds = ttl.as_secs() as i64;
    let call =
        cluster.call(endpoint, CHANGE_TIMEOUT, |client| async move { client.lease_client().grant(seconds, None).await });
    Ok(call.await?.id())
}

pub(crate) async fn renew(cluster: &EtcdCluster, endpoint: &str, lease: i64) -> Result<bool> {
    let call = cluster.call(endpoint, RENEW_TIMEOUT, |client| async move {
        match client.lease_client().keep_alive(lease).await {
            Ok(_) => Ok(true),
            // etcd answers with a TTL of zero, which etcd-client turns into this error.
            Err(etcd_client::Error::LeaseKeepAliveError(_)) => Ok(false),
            Err(error) => Err(error),
        }
    });
    match call.await {
        Err(error) if error.message == LEASE_NOT_FOUND => Ok(false),
        other => other,
    }
}

pub(crate) async fn revoke(cluster: &EtcdCluster, endpoint: &str, lease: i64) -> Result<()> {
    let call = cluster.call(endpoint, CHANGE_TIMEOUT, |client| async move { client.lease_client().revoke(lease).await });
    match call.await {
        Err(error) if error.message != LEASE_NOT_FOUND => Err(error),
        _ => Ok(()),
    }
}
