//! Decides whether Kubernetes' API servers can do without a member. Nothing here asks anybody.

use std::net::IpAddr;

use runner_core::Finding;
use runner_core::code::Code;

const LIST_REMEDY: &str = "put the members that stay into --etcd-servers of each API server, and into etcd.external.endpoints \
    in the ConfigMap kubeadm-config";

const ENDPOINT_REMEDY: &str = "point the endpoint to a load balancer or to a node that stays; `kubeadm-join --replace` waits for that \
    with --pause-before-removal; if other machines resolve the endpoint differently, pass --ignore-api-endpoint";

/// An API server, and where the URLs in its `--etcd-servers` lead.
pub(super) struct ApiServer {
    pub(super) node: String,
    /// Whether the leaving member runs on the same node, so that both are retired together.
    pub(super) is_beside_member: bool,
    pub(super) uses_leaving: bool,
    /// Whether it lists a voter that stays and is healthy.
    pub(super) has_other_member: bool,
    /// Its addresses, if it listens at the port of the cluster's endpoint.
    pub(super) endpoint_addresses: Vec<IpAddr>,
}

/// kubeadm's `controlPlaneEndpoint`.
pub(super) struct Endpoint {
    pub(super) name: String,
    pub(super) addresses: Vec<IpAddr>,
}

/// Returns what speaks against the departure of the member `leaving`. `adds_api_server` says whether its successor brings one.
pub(super) fn judge(
    servers: &[ApiServer],
    endpoint: Option<&Endpoint>,
    leaving: &str,
    adds_api_server: bool,
) -> Vec<Finding> {
    let name_elsewhere = |has_other_member: bool| {
        let users = servers.iter().filter(|server| server.uses_leaving && !server.is_beside_member);
        let selected = users.filter(|server| server.has_other_member == has_other_member);
        selected.map(|server| server.node.as_str()).collect::<Vec<_>>().join(", ")
    };
    let (stopping, continuing) = (name_elsewhere(false), name_elsewhere(true));

    let mut findings = Vec::new();
    if !stopping.is_empty() {
        let message = format!("the API server on {stopping} lists no other working member than {leaving}, and would stop");
        let remedy = format!("{LIST_REMEDY}; to let it stop, pass --ignore-api-endpoint");
        findings.push(Finding::error(Code::ApiServerWouldStop, message).with_remedy(remedy));
    } else if let Some(message) = explain_lost_endpoint(servers, endpoint, leaving, adds_api_server) {
        findings.push(Finding::error(Code::ApiEndpointWouldStop, message).with_remedy(ENDPOINT_REMEDY));
    }
    if !continuing.is_empty() {
        let message = format!("the API server on {continuing} lists {leaving}, and will have one member fewer");
        findings.push(Finding::warning(Code::ApiServerListsMember, message).with_remedy(LIST_REMEDY));
    }
    findings
}

fn explain_lost_endpoint(
    servers: &[ApiServer],
    endpoint: Option<&Endpoint>,
    leaving: &str,
    adds_api_server: bool,
) -> Option<String> {
    let without_member: Vec<_> = servers.iter().filter(|server| !server.has_other_member).collect();
    let stopping: Vec<_> = without_member.iter().filter(|server| server.uses_leaving).collect();
    if stopping.is_empty() {
        return None;
    }
    if let Some(Endpoint { name, addresses }) = endpoint {
        let leads_to = |server: &ApiServer, address| server.endpoint_addresses.contains(address);
        let works_now = addresses.iter().any(|address| stopping.iter().any(|server| leads_to(server, address)));
        let stops = addresses.iter().all(|address| without_member.iter().any(|server| leads_to(server, address)));
        if works_now && stops {
            return Some(format!(
                "the cluster's endpoint {name} leads only to {leaving}, whose API server stops when its member leaves"
            ));
        }
    }
    let is_last = without_member.len() == servers.len() && !adds_api_server;
    is_last.then(|| format!("{leaving} has the cluster's last working API server, which stops when its member leaves"))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Reads a server as letters: `b` is beside the member, `l` uses the leaving member, and `o` has another member.
    fn make_server((number, traits): (u8, &&str)) -> ApiServer {
        ApiServer {
            node: format!("cp-{number}"),
            is_beside_member: traits.contains('b'),
            uses_leaving: traits.contains('l'),
            has_other_member: traits.contains('o'),
            endpoint_addresses: vec![[10, 0, 0, number].into()],
        }
    }

    #[test]
    fn no_api_server_elsewhere_and_no_endpoint_loses_its_last_member() {
        const BALANCER: u8 = 100;
        for (servers, endpoint, adds_api_server, expected) in [
            (&["bl", "o"][..], &[BALANCER][..], false, ""),
            (&["bl", "o"], &[1], false, Code::ApiEndpointWouldStop.name()),
            (&["bl", "o"], &[1], true, Code::ApiEndpointWouldStop.name()),
            (&["bl", "o"], &[1, 2], false, ""),
            (&["bl", "", "o"], &[1, 2], false, Code::ApiEndpointWouldStop.name()),
            (&["bl", "", "o"], &[2], false, ""),
            (&["bl", ""], &[BALANCER], false, Code::ApiEndpointWouldStop.name()),
            (&["bl"], &[BALANCER], true, ""),
            (&["l", "o"], &[BALANCER], false, Code::ApiServerWouldStop.name()),
            (&["blo", "lo"], &[1], false, Code::ApiServerListsMember.name()),
            (&["o"], &[1], false, ""),
        ] {
            let listed: Vec<_> = (1..).zip(servers).map(make_server).collect();
            let addresses = endpoint.iter().map(|number| [10, 0, 0, *number].into()).collect();
            let findings = judge(&listed, Some(&Endpoint { name: "api".to_owned(), addresses }), "m1", adds_api_server);
            let codes: String = findings.into_iter().map(|finding| finding.code.name()).collect();
            assert_eq!(codes, expected, "{servers:?} {endpoint:?}");
        }
    }
}
