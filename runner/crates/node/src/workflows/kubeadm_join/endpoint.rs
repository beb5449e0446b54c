//! Keeps the node whose API server is the only way into the cluster.

use std::time::Duration;

use runner_core::pipeline::JoinPlan;
use runner_core::refusal::{Code, CommandError, Refusal};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::NodeJoin;
use crate::urls::host;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

impl NodeJoin<'_> {
    /// Fails if the kubeconfig leads only to the API server on the replaced node, which needs that node's member.
    pub(super) async fn check_endpoint_outlasts(&self, plan: &JoinPlan) -> Result<(), CommandError> {
        // The endpoint is moved between the preparation and the join.
        let Some(old) = plan.replaces.as_ref().filter(|old| !old.first && !self.purpose.prepares_only) else {
            return Ok(());
        };
        let Some(api) = self.join.api()? else { return Ok(()) };
        let compare = async {
            let (name, port) = api.read_server().await?;
            Some((port == self.api_port && leads_only_to(&name, &old.member.peer_urls).await?, format!("{name}:{port}")))
        };
        let label = old.member.label();
        let Ok(Some((would_stop, endpoint))) = timeout(LOOKUP_TIMEOUT, compare).await else {
            self.host.warn(&format!("not checked: whether the cluster's endpoint leads to another node than {label}"));
            return Ok(());
        };
        if !would_stop {
            return Ok(());
        }

        let text = format!(
            "the cluster's endpoint {endpoint} leads only to {label}, whose API server stops when its member leaves"
        );
        Err(Refusal::new(Code::ApiEndpointWouldStop, text)
            .hint("point the endpoint to a load balancer or to a node that stays, and run the same command again")
            .hint("if no other node stays, join without --replace, and move the endpoint before the old node leaves")
            .into())
    }
}

/// Whether every address of `name` is one of the URLs' addresses. Returns `None` if a name cannot be resolved.
async fn leads_only_to(name: &str, urls: &[String]) -> Option<bool> {
    let mut own = Vec::new();
    for url in urls {
        own.extend(lookup_host((host(url), 0)).await.ok()?);
    }
    Some(lookup_host((name, 0)).await.ok()?.all(|address| own.contains(&address)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn the_names_in_peer_urls_are_resolved() {
        let ask = async |name, url: &str| leads_only_to(name, &[url.to_owned()]).await;
        assert_eq!(ask("127.0.0.1", "https://localhost:2380").await, Some(true));
        assert_eq!(ask("127.0.0.2", "https://localhost:2380").await, Some(false));
        assert_eq!(ask("::1", "https://[::1]:2380").await, Some(true));
        assert_eq!(ask("127.0.0.1", "https://no\0name:2380").await, None);
    }
}
