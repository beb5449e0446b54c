//! Compares an address that runner has chosen with the route to the cluster.

use std::net::IpAddr;
use std::time::Duration;

use futures::future::join_all;
use runner_core::Failure;
use runner_core::url::host;
use runner_kubeadm::DefaultAddress;
use runner_launch::source_toward;
use tokio::net::lookup_host;
use tokio::time::timeout;

const LOOKUP_TIMEOUT: Duration = Duration::from_secs(2);

/// Returns the addresses from which this node connects to these URLs. Sends nothing to them.
pub(crate) async fn list_sources(urls: &[String]) -> Vec<IpAddr> {
    let find = async |url: &String| {
        let Ok(Ok(addresses)) = timeout(LOOKUP_TIMEOUT, lookup_host((host(url), 0))).await else { return Vec::new() };
        addresses.filter_map(|address| source_toward(address.ip()).ok()).collect()
    };
    join_all(urls.iter().map(find)).await.concat()
}

/// Fails if every route to the cluster leaves through another interface than that of the chosen address.
/// `setting` is the flag or the key with which the operator names the address.
pub async fn check_route(chosen: &DefaultAddress, urls: &[String], setting: &str) -> Result<(), Failure> {
    let mut sources = list_sources(urls).await;
    // A load balancer on this node says nothing about the network. Nor does a route of the other address family.
    sources.retain(|source| !source.is_loopback() && source.is_ipv6() == chosen.ip.is_ipv6());
    let Some(source) = sources.first() else { return Ok(()) };
    if !sources.iter().all(|source| chosen.is_on_other_interface(*source)) {
        return Ok(());
    }
    let text = format!(
        "this node reaches the cluster from {source}, but would advertise {}, the address of its default route through {}",
        chosen.ip, chosen.interface
    );
    Err(Failure::bad_input(text)
        .hint(format!("set {setting} to the address at which the other members reach this node, probably {source}")))
}
