//! Reads the settings that a new member takes from the voters.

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
        self.ask_voters(endpoints, async |url| self.quota(url).await).await
    }

    /// Returns the command line of each voter that tells it. Needs no quorum.
    ///
    /// A variable may enable the v2 API, so a voter that serves that API also gets its flag.
    pub async fn voter_command_lines(&self, endpoints: &[String]) -> Vec<Vec<String>> {
        let read = async |url: &str| {
            let v2_page = format!("{}/v2/members", url.trim_end_matches('/'));
            let (arguments, v2) = tokio::join!(self.read_command_line(url), metrics::read_page(&self.http, &v2_page, url));
            let mut arguments = arguments?;
            if v2.is_ok() {
                arguments.push("--enable-v2=true".to_owned());
            }
            Some(arguments)
        };
        self.ask_voters(endpoints, read).await
    }

    /// Returns the answers of the voters that answer in time.
    async fn ask_voters<T>(&self, endpoints: &[String], ask: impl AsyncFn(&str) -> Option<T>) -> Vec<T> {
        let Some((listed_by, voters)) = self.list_voters(endpoints).await else { return Vec::new() };
        // This node may reach the cluster only through a load balancer.
        let others = voters.iter().flat_map(|voter| &voter.client_urls).filter(|url| *url != listed_by);
        let mut pending = FuturesUnordered::new();
        for url in others.chain([listed_by]) {
            pending.push(ask(url));
        }

        let mut answers = Vec::new();
        loop {
            let next = match answers.is_empty() {
                true => pending.next().await,
                false => timeout(SLOW_VOTER_TIMEOUT, pending.next()).await.unwrap_or_default(),
            };
            let Some(answer) = next else { return answers };
            answers.extend(answer);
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
