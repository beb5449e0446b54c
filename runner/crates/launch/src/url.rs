//! The addresses that a member listens on.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr, TcpListener, UdpSocket};

use super::refuse;
use runner_core::Problem;

/// A parsed listen URL.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Listen {
    /// Whether it is `https`.
    pub(super) tls: bool,
    /// The IP address and the port.
    pub(super) address: SocketAddr,
}

impl Listen {
    /// Whether a listener on this address is also reached at the other one.
    pub(super) fn includes(&self, other: &Self) -> bool {
        // Go listens on every address of both families for `0.0.0.0` as well as for `::`.
        let ours = self.address.ip();
        let reached = ours.is_unspecified() || ours == other.address.ip();
        reached && self.tls == other.tls && self.address.port() == other.address.port()
    }
}

/// Parses a listen URL such as `https://10.0.0.1:2380`. etcd listens on IP addresses, not on host names (except
/// `localhost`), and requires the port.
pub(super) fn listen(url: &str) -> Result<Listen, Problem> {
    let bad = |why: &str| refuse(format!("cannot listen on {url}: {why}"), &["use a URL like https://10.0.0.1:2380"]);
    let (scheme, rest) = url.split_once("://").ok_or_else(|| bad("it does not start with http:// or https://"))?;
    let tls = match scheme {
        "https" => true,
        "http" => false,
        _ => return Err(bad("it does not start with http:// or https://")),
    };
    let authority = rest.strip_suffix('/').unwrap_or(rest);
    if authority.contains('/') {
        return Err(bad("it has a path"));
    }
    let (host, port) = authority.rsplit_once(':').ok_or_else(|| bad("it has no port"))?;
    let port = port.parse().map_err(|_| bad("its port is not a number up to 65535"))?;
    let host = match host {
        "localhost" => "127.0.0.1",
        host => host.strip_prefix('[').and_then(|h| h.strip_suffix(']')).unwrap_or(host),
    };
    let ip: IpAddr = host.parse().map_err(|_| bad("etcd listens on an IP address, not on a host name"))?;
    Ok(Listen { tls, address: SocketAddr::new(ip, port) })
}

/// Whether the URL's address is one of this node's, whatever its port. `net.ipv4.ip_nonlocal_bind` lets a node listen on
/// addresses of others, so this looks at how the kernel would reach the address: it is its own source only if it is here.
pub fn listens_here(url: &str) -> bool {
    let Ok(Listen { address, .. }) = listen(url) else { return false };
    let ip = address.ip();
    ip.is_unspecified() || ip.is_loopback() || source_toward(ip).is_ok_and(|source| source == ip)
}

/// Returns the address that this node connects from to reach `ip`: the routes choose it. Sends nothing.
///
/// # Errors
/// Fails if there is no route.
pub fn source_toward(ip: IpAddr) -> std::io::Result<IpAddr> {
    let any: IpAddr = if ip.is_ipv6() { Ipv6Addr::UNSPECIFIED.into() } else { Ipv4Addr::UNSPECIFIED.into() };
    let socket = UdpSocket::bind((any, 0))?;
    socket.connect((ip, 9))?;
    Ok(socket.local_addr()?.ip())
}

/// Checks that this node can listen on the address, and holds the port until the result is dropped. Does not disturb other
/// programs: if the port is in use, binding it fails.
pub(super) fn free(url: &str, address: SocketAddr) -> Result<TcpListener, Problem> {
    // Go listens on IPv6, too, if it is to listen on every IPv4 address.
    let every = (address.ip() == Ipv4Addr::UNSPECIFIED).then(|| TcpListener::bind((Ipv6Addr::UNSPECIFIED, address.port())));
    let bound = match every {
        Some(Ok(listener)) => Ok(listener),
        Some(Err(error)) if error.kind() == std::io::ErrorKind::AddrInUse => Err(error),
        Some(Err(_)) | None => TcpListener::bind(address),
    };
    let error = match bound {
        Ok(listener) => return Ok(listener),
        Err(error) => error,
    };
    let hint = match error.kind() {
        std::io::ErrorKind::AddrInUse => format!("see which process uses it: ss -ltnp 'sport = :{}'", address.port()),
        std::io::ErrorKind::AddrNotAvailable => format!("{} is not an address of this node: see `ip address`", address.ip()),
        std::io::ErrorKind::PermissionDenied => "ports below 1024 need root privileges".to_owned(),
        _ => return Err(refuse(format!("cannot listen on {url}: {error}"), &[])),
    };
    Err(refuse(format!("cannot listen on {url}: {}", plain(&error)), &[&hint]))
}

fn plain(error: &std::io::Error) -> &'static str {
    match error.kind() {
        std::io::ErrorKind::AddrInUse => "the port is in use",
        std::io::ErrorKind::AddrNotAvailable => "this node has no such address",
        _ => "not allowed",
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn urls_are_read_as_etcd_reads_them() {
        let read = |url: &str| listen(url).map(|l| (l.tls, l.address.to_string())).unwrap();
        assert_eq!(read("https://10.0.0.1:2380"), (true, "10.0.0.1:2380".into()));
        assert_eq!(read("http://localhost:2379/"), (false, "127.0.0.1:2379".into()));
        assert_eq!(read("https://[fd00::1]:2380"), (true, "[fd00::1]:2380".into()));
        for (url, why) in [
            ("10.0.0.1:2380", "does not start with"),
            ("unix://x:1", "does not start with"),
            ("http://10.0.0.1", "has no port"),
            ("http://10.0.0.1:http", "not a number"),
            ("http://10.0.0.1:70000", "not a number"),
            ("http://n1.example:2380", "not on a host name"),
            ("http://10.0.0.1:1/x", "a path"),
        ] {
            assert!(listen(url).unwrap_err().message.plain().contains(why), "{url}");
        }
    }

    #[test]
    fn a_port_in_use_and_a_foreign_address_are_told_apart() {
        let taken = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = taken.local_addr().unwrap();
        let error = free("http://x", address).unwrap_err();
        assert_eq!(error.message.plain(), "cannot listen on http://x: the port is in use");
        assert!(error.hints[0].plain().contains(&address.port().to_string()));
        drop(taken);
        // A parallel test's connection may get this very port, and a child process between its fork and its exec still
        // has it open. So several ports are tried.
        let freed = (0..20).any(|_| {
            let address = TcpListener::bind("127.0.0.1:0").and_then(|listener| listener.local_addr()).unwrap();
            std::thread::sleep(std::time::Duration::from_millis(5));
            free("http://x", address).is_ok()
        });
        assert!(freed, "20 free ports, and each is said to be in use");
        let error = free("http://x", "192.0.2.1:2380".parse().unwrap()).unwrap_err();
        assert_eq!(error.message.plain(), "cannot listen on http://x: this node has no such address");
    }
}
