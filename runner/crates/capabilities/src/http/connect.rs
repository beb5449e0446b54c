//! Connects to HTTP servers: resolves the name, checks every address, and connects to exactly an address that was
//! checked. So a name whose addresses change in between (DNS rebinding) gains nothing.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::rustls::pki_types::ServerName;
use url::{Host, Url};

use super::trust::Trust;
use runner_config::capabilities::HostError;
use runner_config::grants::HttpGrant;
use runner_config::grants::http::{origin, permit_address};

/// The time limit for resolving a name, and for TCP and TLS with each address. Linux repeats a lost SYN after 1, 2 and
/// 4 s; the limit leaves time for two repetitions.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// How many addresses of a name are tried. All of them are checked.
const TRIED: usize = 4;

/// Resolves the names of hosts.
#[async_trait]
pub trait Resolve: Send + Sync {
    /// Returns all addresses of a host, in the order in which they should be tried.
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>>;
}

/// The system's resolver: the hosts file, DNS, and whatever else this node is configured to use.
#[derive(Clone, Copy, Debug, Default)]
pub struct SystemResolver;

#[async_trait]
impl Resolve for SystemResolver {
    async fn resolve(&self, host: &str) -> io::Result<Vec<IpAddr>> {
        Ok(tokio::net::lookup_host((host, 0)).await?.map(|address| address.ip()).collect())
    }
}

/// A connection, with or without TLS.
pub(super) trait Stream: AsyncRead + AsyncWrite + Send + Unpin {}

impl<T: AsyncRead + AsyncWrite + Send + Unpin> Stream for T {}

#[derive(Clone)]
pub(super) struct Connector {
    resolver: Arc<dyn Resolve>,
    trust: Trust,
}

impl Connector {
    pub(super) fn new(resolver: Arc<dyn Resolve>) -> Self {
        Self { resolver, trust: Trust::default() }
    }

    /// Connects to the URL's host, at an address that these grants permit.
    pub(super) async fn connect(&self, url: &Url, grants: &[&HttpGrant]) -> Result<Box<dyn Stream>, HostError> {
        let unavailable = |why: String| HostError::new("unavailable", format!("cannot connect to {}: {why}", origin(url)));
        let addresses = self.addresses(url, grants).await?;
        let port = url.port_or_known_default().unwrap_or(443);
        let mut last = "it has no address".to_owned();
        for address in addresses.into_iter().take(TRIED) {
            match timeout(CONNECT_TIMEOUT, TcpStream::connect(SocketAddr::new(address, port))).await {
                Ok(Ok(tcp)) => return self.secure(url, grants, tcp).await,
                Ok(Err(error)) => last = plain(&error),
                Err(_) => last = format!("no answer within {}", humantime::format_duration(CONNECT_TIMEOUT)),
            }
        }
        Err(unavailable(last))
    }

    /// Returns the host's addresses. Refuses all of them if one is not permitted, because an attacker may have added
    /// any of them.
    async fn addresses(&self, url: &Url, grants: &[&HttpGrant]) -> Result<Vec<IpAddr>, HostError> {
        let host = match url.host() {
            Some(Host::Domain(name)) => name,
            Some(Host::Ipv4(address)) => return permit_address(grants, None, address.into()).map(|()| vec![address.into()]),
            Some(Host::Ipv6(address)) => return permit_address(grants, None, address.into()).map(|()| vec![address.into()]),
            None => return Err(HostError::invalid("the URL has no host")),
        };
        let found = timeout(CONNECT_TIMEOUT, self.resolver.resolve(host)).await;
        let why = match found {
            Ok(Ok(found)) if !found.is_empty() => {
                found.iter().try_for_each(|address| permit_address(grants, Some(host), *address))?;
                return Ok(found);
            }
            Ok(Ok(_)) => "it has no address".to_owned(),
            Ok(Err(error)) => plain(&error),
            Err(_) => format!("no answer within {}", humantime::format_duration(CONNECT_TIMEOUT)),
        };
        Err(HostError::new("unavailable", format!("the name {host} cannot be resolved: {why}")))
    }

    async fn secure(&self, url: &Url, grants: &[&HttpGrant], tcp: TcpStream) -> Result<Box<dyn Stream>, HostError> {
        // A whole request is written at once. Without this option, its end would wait for an acknowledgement.
        let _ = tcp.set_nodelay(true);
        if url.scheme() == "http" {
            return Ok(Box::new(tcp));
        }
        let failed = |why: String| HostError::new("failed", format!("cannot establish TLS with {}: {why}", origin(url)));
        let name = match url.host() {
            Some(Host::Domain(name)) => {
                let name = name.strip_suffix('.').unwrap_or(name).to_owned();
                ServerName::try_from(name).map_err(|e| failed(e.to_string()))?
            }
            Some(Host::Ipv4(address)) => ServerName::from(IpAddr::from(address)),
            Some(Host::Ipv6(address)) => ServerName::from(IpAddr::from(address)),
            None => return Err(HostError::invalid("the URL has no host")),
        };
        let config = self.trust.config(grants).await?;
        match timeout(CONNECT_TIMEOUT, TlsConnector::from(config).connect(name, tcp)).await {
            Ok(Ok(stream)) => Ok(Box::new(stream)),
            // rustls has no variant for this error of webpki's.
            Ok(Err(error)) if error.to_string().contains("CaUsedAsEndEntity") => {
                Err(failed("its certificate is marked as a CA's, and is not itself in the grant's caFile".to_owned()))
            }
            Ok(Err(error)) => Err(failed(plain(&error))),
            Err(_) => Err(failed(format!("no answer within {}", humantime::format_duration(CONNECT_TIMEOUT)))),
        }
    }
}

/// Returns the system's message without Rust's ` (os error 111)`.
fn plain(error: &io::Error) -> String {
    let text = error.to_string();
    match text.split_once(" (os error ") {
        Some((words, _)) => words.to_lowercase(),
        None => text,
    }
}
