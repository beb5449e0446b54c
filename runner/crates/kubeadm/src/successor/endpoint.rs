//! Keeps a member that an API server or the cluster's endpoint needs.

use std::net::IpAddr;
use std::path::PathBuf;
use std::time::Duration;

use futures::future::{join_all, try_join_all};
use runner_core::Finding;
use runner_core::cluster::{Cluster as _, Member, MemberId, View};
use runner_core::code::Code;
use runner_core::url::{host, is_loopback};
use runner_etcd::EtcdCluster;
use runner_kubernetes::static_pods::{API_SERVER, StaticPod};
use runner_kubernetes::{Api, ApiError, KubernetesSettings, read_control_plane_endpoint};
use serde::{Deserialize, Serialize};
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::api_servers::{ApiServer, Endpoint, judge};
use super::old_node::find_node_name;
use super::own_node::read_api_port;

/// How long the check may delay a removal. The API server is often away while etcd is unwell.
const CHECK_TIMEOUT: Duration = Duration::from_secs(5);

/// How long a URL that no member advertises may take to answer. A former member's machine may be off.
const URL_TIMEOUT: Duration = Duration::from_secs(2);

/// The API server's default `--etcd-prefix`.
const KUBERNETES_PREFIX: &str = "/registry/";

/// The check of the API servers and of kubeadm's `controlPlaneEndpoint` before a working member leaves.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct EndpointCheck {
    /// `None` stands for the kubeconfig that the environment names.
    kubeconfig: Option<PathBuf>,
    /// Whether the node has no kubeconfig at all.
    #[serde(default)]
    lacks_kubeconfig: bool,
    /// Whether the member's successor brings an API server.
    #[serde(default)]
    pub adds_api_server: bool,
}

/// The cluster from which a member is to leave.
#[derive(Clone, Copy)]
struct Departure<'a> {
    cluster: &'a EtcdCluster,
    view: &'a View,
    leaving: &'a Member,
}

impl EndpointCheck {
    pub fn new(settings: Option<&KubernetesSettings>) -> Self {
        let kubeconfig = settings.and_then(|settings| settings.kubeconfig.clone());
        Self { kubeconfig, lacks_kubeconfig: settings.is_none(), adds_api_server: false }
    }

    /// Returns an error if Kubernetes cannot do without this member, or may not.
    pub(super) async fn run(&self, cluster: &EtcdCluster, view: &View, leaving: &Member) -> Vec<Finding> {
        let departure = Departure { cluster, view, leaving };
        let reason = match timeout(CHECK_TIMEOUT, self.examine(departure)).await {
            Ok(Ok(findings)) => return findings,
            Ok(Err(reason)) => reason,
            Err(_) => "the Kubernetes API does not answer in time".to_owned(),
        };
        if let Ok(endpoint) = view.membership_endpoint()
            && cluster.has_keys(endpoint, KUBERNETES_PREFIX).await == Ok(false)
        {
            return Vec::new();
        }
        let message = format!("cannot tell whether a Kubernetes API server needs {}: {reason}", leaving.label());
        let remedy = "pass a --kubeconfig that works; or, if every API server lists a member that stays in --etcd-servers, \
                      pass --ignore-api-endpoint or --kubernetes off";
        vec![Finding::error(Code::ApiServersUnknown, message).with_remedy(remedy)]
    }

    /// Returns the findings, or why they are not known.
    async fn examine(&self, departure: Departure<'_>) -> Result<Vec<Finding>, String> {
        if self.lacks_kubeconfig {
            return Err("this node has no kubeconfig".to_owned());
        }
        let api = Api::new(self.kubeconfig.clone());
        let pods = StaticPod::list_control_plane(&api).await.map_err(|error| error.to_string())?;
        let named = match read_control_plane_endpoint(&api).await {
            Ok(endpoint) => Some(endpoint),
            // kubeadm has not made this cluster.
            Err(ApiError::NotFound { .. }) => None,
            Err(error) => return Err(error.to_string()),
        };
        let port = named.as_ref().map(|(_, port)| *port);
        let described = pods.iter().filter(|pod| pod.name == API_SERVER).map(|pod| departure.describe(pod, &pods, port));
        let servers = try_join_all(described).await?;
        if servers.iter().all(|server| !server.uses_leaving && !server.has_other_member) {
            return Err("Kubernetes has no API server's pod that uses this etcd".to_owned());
        }

        let mut endpoint = None;
        if let Some((name, port)) = named
            && servers.iter().any(|server| server.uses_leaving && !server.has_other_member)
        {
            endpoint = Some(Endpoint { addresses: resolve(&name).await?, name: format!("{name}:{port}") });
        }
        Ok(judge(&servers, endpoint.as_ref(), &departure.leaving.label(), self.adds_api_server))
    }
}

impl Departure<'_> {
    /// `port` is that of the cluster's endpoint.
    async fn describe(self, server: &StaticPod, pods: &[StaticPod], port: Option<u16>) -> Result<ApiServer, String> {
        let mut hosts: Vec<&str> = server.flags.get("advertise-address").iter().map(|it| it.as_str()).collect();
        hosts.extend(server.host_ip.as_deref());
        let is_beside = |member: &&Member| {
            find_node_name(pods, member) == server.node || member.peer_urls.iter().any(|url| hosts.contains(&host(url)))
        };
        let local = self.view.members.iter().map(|seen| &seen.member).find(is_beside);

        let urls = server.flags.get("etcd-servers").into_iter().flat_map(|urls| urls.split(','));
        let listed: Vec<MemberId> = join_all(urls.map(|url| self.follow(url, local))).await.into_iter().flatten().collect();
        let stays = |id: &MemberId| {
            *id != self.leaving.id && self.view.get(*id).is_some_and(|seen| seen.member.voter() && seen.healthy())
        };

        let mut endpoint_addresses = Vec::new();
        if Some(read_api_port(server)) == port {
            for name in hosts.iter().copied().chain(local.iter().flat_map(|it| &it.peer_urls).map(|url| host(url))) {
                endpoint_addresses.extend(resolve(name).await?);
            }
        }
        Ok(ApiServer {
            node: server.node.clone(),
            is_beside_member: local.is_some_and(|member| member.id == self.leaving.id),
            uses_leaving: listed.contains(&self.leaving.id),
            has_other_member: listed.iter().any(stays),
            endpoint_addresses,
        })
    }

    /// Returns the member to which this URL leads from the node of the member `local`.
    async fn follow(self, url: &str, local: Option<&Member>) -> Option<MemberId> {
        let url = url.trim_end_matches('/');
        if let Some(seen) = self.view.members.iter().find(|seen| seen.member.client_urls.iter().any(|own| own == url)) {
            return Some(seen.member.id);
        }
        if is_loopback(url) {
            return local.map(|member| member.id);
        }
        // It may be another name of a member, a load balancer, or the address of a member that has left.
        let status = timeout(URL_TIMEOUT, self.cluster.status(url)).await.ok()?.ok()?;
        (status.cluster_id == self.view.cluster_id).then_some(status.member_id)
    }
}

async fn resolve(host: &str) -> Result<Vec<IpAddr>, String> {
    let addresses = lookup_host((host, 0)).await.map_err(|error| format!("cannot resolve {host}: {error}"))?;
    Ok(addresses.map(|address| address.ip()).collect())
}
