//! What members know of each other beyond `etcd_network_active_peers`.
//!
//! That gauge is not enough (server/etcdserver/api/rafthttp). It stays up for a frozen process, and
//! for good if the peer was counted twice. It also rises when the *other* side connects, and falls
//! again only when the member's own attempt has timed out.

use std::net::{IpAddr, SocketAddr};

use runner_core::text::get_authority;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::CONNECT_TIMEOUT;
use super::metrics::{page, sample};
use runner_core::cluster::{Member, MemberId, MemberList};

pub(super) const RECEIVED_BYTES: &str = "etcd_network_peer_received_bytes_total";
/// The state of an established connection in the kernel's tables.
const TCP_ESTABLISHED: &str = "01";
/// The state of a listening socket.
const TCP_LISTEN: &str = "0A";

/// Whether the voter at this URL is known to have connected to the learner's peer port. The
/// learner's own machine shows that at once, and the voter's probes from 5 s after the add on.
pub(super) async fn has_dialled(http: &reqwest::Client, url: &str, voter: &Member, learner: &Member) -> bool {
    let sources = resolve(&voter.peer_urls).await;
    let targets = resolve(&learner.peer_urls).await;
    for table in ["/proc/net/tcp", "/proc/net/tcp6"] {
        let table = tokio::fs::read_to_string(table).await.unwrap_or_default();
        let mut connections = table.lines().filter_map(parse_connection);
        if connections
            .any(|(local, remote)| targets.contains(&local) && sources.iter().any(|source| source.ip() == remote.ip()))
        {
            return true;
        }
    }
    let round_trips = format!("etcd_network_peer_round_trip_time_seconds_sum{{To=\"{}\"", learner.id);
    page(http, url).await.is_ok_and(|page| sum(&page, &round_trips) > 0.0)
}

/// Whether the learner listens on this machine, and every connection to its peer port comes from another address than the
/// voter's. A connection from an address that is no member's may be the voter's, behind an address translation.
pub(super) async fn lacks_connection_from(voter: &Member, learner: &Member, list: &MemberList) -> bool {
    let (sources, targets) = (resolve(&voter.peer_urls).await, resolve(&learner.peer_urls).await);
    let all_urls: Vec<_> = list.members.iter().flat_map(|member| member.peer_urls.clone()).collect();
    let members = resolve(&all_urls).await;
    let Ok(mut table) = tokio::fs::read_to_string("/proc/net/tcp").await else { return false };
    table.push_str(&tokio::fs::read_to_string("/proc/net/tcp6").await.unwrap_or_default());

    let is_here = |target: &SocketAddr| std::net::UdpSocket::bind((target.ip(), 0)).is_ok();
    let listeners = || table.lines().filter_map(|line| parse_socket(line, TCP_LISTEN)).map(|(local, _)| local);
    let listens = |target: &SocketAddr| {
        listeners().any(|local| local == *target || (local.ip().is_unspecified() && local.port() == target.port()))
    };
    let has = |addresses: &[SocketAddr], ip: IpAddr| addresses.iter().any(|address| address.ip() == ip);
    let mut incoming = table.lines().filter_map(parse_connection).filter(|(local, _)| targets.contains(local));
    !sources.is_empty()
        && targets.iter().any(|target| is_here(target) && listens(target))
        && incoming.all(|(_, remote)| has(&members, remote.ip()) && !has(&sources, remote.ip()))
}

/// Reads the bytes that were received from this member.
pub(super) fn read_received(page: &str, from: MemberId) -> u64 {
    sum(page, &format!("{RECEIVED_BYTES}{{From=\"{from}\"")) as u64
}

/// Adds up the samples whose lines begin with this text.
pub(super) fn sum(page: &str, prefix: &str) -> f64 {
    page.lines().filter(|line| line.starts_with(prefix)).filter_map(sample).map(|(_, value)| value).sum()
}

async fn resolve(urls: &[String]) -> Vec<SocketAddr> {
    let mut addresses = Vec::new();
    for url in urls {
        if let Ok(Ok(found)) = timeout(CONNECT_TIMEOUT, lookup_host(get_authority(url))).await {
            addresses.extend(found);
        }
    }
    addresses
}

/// Reads the local and the remote address of an established connection (proc_net(5)).
fn parse_connection(line: &str) -> Option<(SocketAddr, SocketAddr)> {
    parse_socket(line, TCP_ESTABLISHED)
}

fn parse_socket(line: &str, state: &str) -> Option<(SocketAddr, SocketAddr)> {
    let mut fields = line.split_whitespace().skip(1);
    let local = parse_address(fields.next()?)?;
    let remote = parse_address(fields.next()?)?;
    (fields.next()? == state).then_some((local, remote))
}

/// The kernel prints each four bytes of an address as a number in the machine's byte order.
fn parse_address(text: &str) -> Option<SocketAddr> {
    let (address, port) = text.split_once(':')?;
    let mut bytes = Vec::new();
    for start in (0..address.len()).step_by(8) {
        bytes.extend(u32::from_str_radix(address.get(start..start + 8)?, 16).ok()?.to_ne_bytes());
    }
    let v4 = <[u8; 4]>::try_from(bytes.as_slice()).map(IpAddr::from);
    let ip = v4.or_else(|_| <[u8; 16]>::try_from(bytes.as_slice()).map(IpAddr::from)).ok()?;
    Some(SocketAddr::new(ip.to_canonical(), u16::from_str_radix(port, 16).ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[cfg(target_endian = "little")]
    fn established_connections_are_read_from_both_tables() {
        let expected = Some(("10.0.0.2:2380".parse().unwrap(), "10.0.0.1:40000".parse().unwrap()));
        assert_eq!(parse_connection("  7: 0200000A:094C 0100000A:9C40 01 0"), expected);
        let mapped = "7: 0000000000000000FFFF00000200000A:094C 0000000000000000FFFF00000100000A:9C40 01 0";
        assert_eq!(parse_connection(mapped), expected);
        assert_eq!(parse_connection("  7: 0200000A:094C 0100000A:9C40 03 0"), None, "a half-open one");
        assert_eq!(parse_connection("  sl  local_address rem_address   st"), None);
    }
}
