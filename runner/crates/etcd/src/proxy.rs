//! Explains the proxies through which etcdctl works and runner does not. runner judges each member
//! by its own connection to it, and could not tell a proxy's faults from the member's.

use std::net::IpAddr;

use hyper_util::client::proxy::matcher::Matcher;

use runner_core::cluster::{ClusterError, MemberId, MemberList, Reason, Result};

/// Returns what to add to the message of a failed connection: nothing, unless etcdctl would have
/// used a proxy. gRPC takes `HTTPS_PROXY` even without TLS, and never for loopback.
pub(super) fn explain_unused(host: &str, authority: &str) -> &'static str {
    let read = |names: [&str; 2]| {
        names.into_iter().filter_map(|name| std::env::var(name).ok()).find(|value| !value.is_empty()).unwrap_or_default()
    };
    let matcher = Matcher::builder().https(read(["HTTPS_PROXY", "https_proxy"])).no(read(["NO_PROXY", "no_proxy"])).build();
    let is_loopback = host == "localhost" || host.parse::<IpAddr>().is_ok_and(|ip| ip.is_loopback());
    match format!("https://{authority}").parse() {
        Ok(uri) if !is_loopback && matcher.intercept(&uri).is_some() => {
            "; unlike etcdctl, runner does not use HTTPS_PROXY for etcd, and must run where it reaches the members directly"
        }
        _ => "",
    }
}

/// Refuses the list of an `etcd grpc-proxy`, which names proxies without ids in place of the
/// members (`MemberList`, server/proxy/grpcproxy/cluster.go).
pub(super) fn refuse_grpc_proxy(list: MemberList, endpoint: &str) -> Result<MemberList> {
    if list.members.iter().any(|member| member.id == MemberId(0)) {
        let text = "the endpoint is an etcd grpc-proxy, which hides the members; give a member's own client URL";
        return Err(ClusterError::new(Reason::Other, text, endpoint));
    }
    Ok(list)
}
