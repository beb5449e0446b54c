//! Keeps the node whose API server is the only way into the cluster.

use std::net::IpAddr;
use std::time::Duration;

use runner_core::cluster::Member;
use runner_core::refusal::{Code, CommandError, Refusal};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::NodeJoin;
use crate::urls::host;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(5);

impl NodeJoin<'_> {
    /// Fails if the kubeconfig leads only to the API server on the node of `old`, which needs that member.
    pub(super) async fn check_endpoint_outlasts(&self, old: &Member) -> Result<(), CommandError> {
        let Some(api) = self.join.api()? else { return Ok(()) };
        let resolve = async {
            let (name, port) = api.read_server().await?;
            Some((lookup_host((name.as_str(), port)).await.ok()?.collect::<Vec<_>>(), format!("{name}:{port}")))
        };
        let label = old.label();
        let Ok(Some((addresses, endpoint))) = timeout(LOOKUP_TIMEOUT, resolve).await else {
            self.host.warn(&format!("not checked: whether the cluster's endpoint leads to another node than {label}"));
            return Ok(());
        };

        let own: Vec<IpAddr> = old.peer_urls.iter().filter_map(|url| host(url).parse().ok()).collect();
        if addresses.iter().any(|address| address.port() != self.api_port || !own.contains(&address.ip())) {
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
