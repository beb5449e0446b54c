//! Keeps the member whose API server is the only way into the cluster.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use runner_core::cluster::Member;
use runner_core::pipeline::{Finding, Severity};
use runner_core::refusal::Code;
use runner_kubernetes::static_pods::{API_SERVER, StaticPod};
use runner_kubernetes::{Api, ApiError, read_control_plane_endpoint};
use serde::{Deserialize, Serialize};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::old_node::find_node_name;
use super::own_node::read_api_port;
use crate::urls::host;

/// How long the check may delay a removal. The API server is often away while etcd is unwell.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// The check of kubeadm's `controlPlaneEndpoint` before a working member leaves.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EndpointCheck {
    /// `None` stands for the kubeconfig that the environment names.
    pub kubeconfig: Option<PathBuf>,
}

impl EndpointCheck {
    /// Returns an error if the endpoint leads only to an API server that has no other etcd than this member.
    pub(super) async fn run(&self, leaving: &Member) -> Option<Finding> {
        let label = leaving.label();
        let api = Api::new(self.kubeconfig.clone());
        let answer = timeout(CHECK_TIMEOUT, find_lost_endpoint(&api, leaving)).await;
        let (severity, code, message, remedy) = match answer.unwrap_or_else(|_| Err("there is no answer in time".to_owned())) {
            Ok(endpoint) => (
                Severity::Error,
                Code::ApiEndpointWouldStop.name(),
                format!("the cluster's endpoint {} leads only to {label}, whose API server stops when its member leaves", endpoint?),
                Some(
                    "point the endpoint to a load balancer or to a node that stays; `kubeadm-join --replace` waits for that with \
                     --pause-before-removal; if other machines resolve the endpoint differently, pass --ignore-api-endpoint"
                        .to_owned(),
                ),
            ),
            Err(reason) => (
                Severity::Warning,
                "not-checked",
                format!("not checked: whether the cluster's endpoint leads to another node than {label}: {reason}"),
                None,
            ),
        };
        Some(Finding { remedy, ..Finding::new(severity, code, message) })
    }
}

/// Returns the endpoint if it stops working without this member, or why that is not known.
async fn find_lost_endpoint(api: &Api, leaving: &Member) -> Result<Option<String>, String> {
    let (name, port) = match read_control_plane_endpoint(api).await {
        Ok(endpoint) => endpoint,
        // kubeadm has not made this cluster.
        Err(ApiError::NotFound { .. }) => return Ok(None),
        Err(error) => return Err(error.to_string()),
    };
    let pods = StaticPod::list_control_plane(api).await.map_err(|error| error.to_string())?;
    let hosts = list_stopping_hosts(&pods, leaving, port);
    if hosts.is_empty() {
        return Ok(None);
    }

    let mut stopping = Vec::new();
    for host in &hosts {
        stopping.extend(resolve(host).await?);
    }
    let leads_only_there = resolve(&name).await?.iter().all(|address| stopping.contains(address));
    Ok(leads_only_there.then(|| format!("{name}:{port}")))
}

/// Lists the hosts at which an API server on this port has no other etcd than this member.
fn list_stopping_hosts(pods: &[StaticPod], leaving: &Member, port: u16) -> Vec<String> {
    let members_node = find_node_name(pods, leaving);
    let mut hosts = Vec::new();
    for server in pods.iter().filter(|pod| pod.name == API_SERVER && read_api_port(pod) == port) {
        let is_beside_member = server.node == members_node;
        let is_members_url = |url: &str| {
            let is_loopback =
                host(url) == "localhost" || host(url).parse().is_ok_and(|address: IpAddr| address.is_loopback());
            (is_loopback && is_beside_member) || leaving.client_urls.iter().any(|own| own == url)
        };
        if !server.flags.get("etcd-servers").is_some_and(|urls| urls.split(',').all(is_members_url)) {
            continue;
        }
        hosts.extend(server.flags.get("advertise-address").cloned());
        hosts.extend(server.host_ip.clone());
        if is_beside_member {
            hosts.extend(leaving.peer_urls.iter().map(|url| host(url).to_owned()));
        }
    }
    hosts
}

async fn resolve(host: &str) -> Result<Vec<IpAddr>, String> {
    let addresses = lookup_host((host, 0)).await.map_err(|error| format!("cannot resolve {host}: {error}"))?;
    Ok(addresses.map(|address| address.ip()).collect())
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;

    use super::*;

    #[test]
    fn only_an_api_server_without_another_etcd_stops() {
        let urls = |port| vec![format!("https://10.0.0.1:{port}")];
        let member = Member {
            id: MemberId(1),
            name: "cp-1".to_owned(),
            peer_urls: urls(2380),
            client_urls: urls(2379),
            learner: false,
        };
        for (node, servers, port, stops) in [
            ("cp-1", "https://127.0.0.1:2379", 6443, true),
            ("cp-1", "https://127.0.0.1:2379", 8443, false),
            ("cp-1", "https://127.0.0.1:2379,https://10.0.0.2:2379", 6443, false),
            ("cp-2", "https://127.0.0.1:2379", 6443, false),
            ("cp-2", "https://10.0.0.1:2379", 6443, true),
        ] {
            let mut server = StaticPod::default();
            (server.name, server.node) = (API_SERVER.to_owned(), node.to_owned());
            server.host_ip = Some("192.0.2.1".to_owned());
            server.flags.insert("etcd-servers".to_owned(), servers.to_owned());
            assert_eq!(!list_stopping_hosts(&[server], &member, port).is_empty(), stops, "{node} {servers} {port}");
        }
    }
}
