//! What members know of each other beyond `etcd_network_active_peers`.
//!
//! That gauge is not enough (server/etcdserver/api/rafthttp). It stays up for a frozen process, and
//! for good if the peer was counted twice. It also rises when the *other* side connects, and falls
//! again only when the member's own attempt has timed out.

use std::net::{IpAddr, SocketAddr};

use procfs::net::{TcpNetEntry, TcpState};
use runner_core::text::get_authority;
use tokio::net::lookup_host;
use tokio::time::timeout;

use super::CONNECT_TIMEOUT;
use super::metrics::{RECEIVED_BYTES, page};
use super::samples::Samples;
use runner_core::cluster::{Member, MemberId, MemberList};

const ROUND_TRIPS: &str = "etcd_network_peer_round_trip_time_seconds_sum";

/// Whether the voter at this URL is known to have connected to the learner's peer port. The
/// learner's own machine shows that at once, and the voter's probes from 5 s after the add on.
pub(super) async fn has_dialled(http: &reqwest::Client, url: &str, voter: &Member, learner: &Member) -> bool {
    let sources = resolve(&voter.peer_urls).await;
    let targets = resolve(&learner.peer_urls).await;
    let table = read_sockets().await.unwrap_or_default();
    let is_from_voter = |remote: SocketAddr| sources.iter().any(|source| source.ip() == remote.ip());
    if select(&table, TcpState::Established).any(|(local, remote)| targets.contains(&local) && is_from_voter(remote)) {
        return true;
    }
    let Ok(page) = page(http, url).await else { return false };
    Samples::parse(&page, &[ROUND_TRIPS]).sum_for(ROUND_TRIPS, "To", learner.id).unwrap_or_default() > 0.0
}

/// Whether the learner listens on this machine, and every connection to its peer port comes from another address than the
/// voter's. A connection from an address that is no member's may be the voter's, behind an address translation.
pub(super) async fn lacks_connection_from(voter: &Member, learner: &Member, list: &MemberList) -> bool {
    let (sources, targets) = (resolve(&voter.peer_urls).await, resolve(&learner.peer_urls).await);
    let all_urls: Vec<_> = list.members.iter().flat_map(|member| member.peer_urls.clone()).collect();
    let members = resolve(&all_urls).await;
    let Some(table) = read_sockets().await else { return false };

    let is_here = |target: &SocketAddr| std::net::UdpSocket::bind((target.ip(), 0)).is_ok();
    let listeners = || select(&table, TcpState::Listen).map(|(local, _)| local);
    let listens = |target: &SocketAddr| {
        listeners().any(|local| local == *target || (local.ip().is_unspecified() && local.port() == target.port()))
    };
    let has = |addresses: &[SocketAddr], ip: IpAddr| addresses.iter().any(|address| address.ip() == ip);
    let mut incoming = select(&table, TcpState::Established).filter(|(local, _)| targets.contains(local));
    !sources.is_empty()
        && targets.iter().any(|target| is_here(target) && listens(target))
        && incoming.all(|(_, remote)| has(&members, remote.ip()) && !has(&sources, remote.ip()))
}

/// Reads the bytes that were received from this member.
pub(super) fn read_received(page: &str, from: MemberId) -> u64 {
    Samples::parse(page, &[RECEIVED_BYTES]).sum_for(RECEIVED_BYTES, "From", from).unwrap_or_default() as u64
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

/// Returns this machine's TCP sockets.
async fn read_sockets() -> Option<Vec<TcpNetEntry>> {
    // A kernel without IPv6 has no second table.
    let read = || Some([procfs::net::tcp().ok()?, procfs::net::tcp6().unwrap_or_default()].concat());
    tokio::task::spawn_blocking(read).await.ok()?
}

/// Returns the local and the remote address of each socket in this state. An IPv6 socket may carry an IPv4 connection.
fn select(table: &[TcpNetEntry], state: TcpState) -> impl Iterator<Item = (SocketAddr, SocketAddr)> {
    let unmap = |address: SocketAddr| SocketAddr::new(address.ip().to_canonical(), address.port());
    let sockets = table.iter().filter(move |socket| socket.state == state);
    sockets.map(move |socket| (unmap(socket.local_address), unmap(socket.remote_address)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_listener_and_its_connection_are_found() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let server = listener.local_addr().unwrap();
        let client = std::net::TcpStream::connect(server).unwrap();
        let _accepted = listener.accept().unwrap();

        let table = read_sockets().await.unwrap();
        assert!(select(&table, TcpState::Listen).any(|(local, _)| local == server));
        assert!(select(&table, TcpState::Established).any(|pair| pair == (server, client.local_addr().unwrap())));
    }
}
