//! Reads the members' `--quota-backend-bytes`.

use std::time::Duration;

use futures::stream::{FuturesUnordered, StreamExt as _};
use tokio::time::timeout;

use super::{EtcdCluster, READ_TIMEOUT, member, metrics};
use runner_core::cluster::Member;

/// How long to wait for a further voter once one has answered. One of them may be down.
const SLOW_VOTER_TIMEOUT: Duration = Duration::from_secs(1);

impl EtcdCluster {
    /// Returns the member's quota in bytes, which is negative if it has none, as in etcd's flag.
    /// Returns `None` if the member does not answer or does not report it.
    pub async fn quota(&self, endpoint: &str) -> Option<i64> {
        let status = self.call(endpoint, READ_TIMEOUT, |client| async move { client.maintenance_client().status().await });
        match status.await.ok()?.db_size_quota() {
            // The status has this field only since etcd 3.6.
            0 => metrics::quota(&self.http, endpoint).await,
            bytes => Some(bytes),
        }
    }

    /// Returns the [`quota`](Self::quota) of each voter that reports one. Needs no quorum.
    pub async fn voter_quotas(&self, endpoints: &[String]) -> Vec<i64> {
        let Some((listed_by, voters)) = self.list_voters(endpoints).await else { return Vec::new() };
        // This node may reach the cluster only through a load balancer.
        let others = voters.iter().flat_map(|voter| &voter.client_urls).filter(|url| *url != listed_by);
        let mut pending: FuturesUnordered<_> = others.chain([listed_by]).map(|url| self.quota(url)).collect();

        let mut quotas = Vec::new();
        loop {
            let answer = match quotas.is_empty() {
                true => pending.next().await,
                false => timeout(SLOW_VOTER_TIMEOUT, pending.next()).await.unwrap_or_default(),
            };
            let Some(quota) = answer else { return quotas };
            quotas.extend(quota);
        }
    }

    /// Returns the first endpoint that lists the members, which no learner does, and the voters.
    async fn list_voters<'a>(&self, endpoints: &'a [String]) -> Option<(&'a String, Vec<Member>)> {
        let mut pending = FuturesUnordered::new();
        for endpoint in endpoints {
            let list =
                self.call(endpoint, READ_TIMEOUT, |client| async move { client.cluster_client().member_list().await });
            pending.push(async move { (endpoint, list.await) });
        }
        while let Some((endpoint, answer)) = pending.next().await {
            if let Ok(list) = answer {
                return Some((endpoint, list.members().iter().map(member).filter(Member::voter).collect()));
            }
        }
        None
    }
}
