//! Connects to HTTP servers: resolves the name, checks every address, and connects to exactly an address that was
//! checked. So a name whose addresses change in between (DNS rebinding) gains nothing. A proxy chooses the
//! address itself: see [`Connector::connect_through`].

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

use super::proxy::Route;
use super::trust::Trust;
use runner_config::capabilities::HostError;
use runner_config::grants::HttpGrant;
use runner_config::grants::http::{origin, permit_address};

/// The time limit for resolving a name, and for TCP and TLS with each address. Linux repeats a lost SYN after 1, 2 and
/// 4 s; the limit leaves time for two repetitions.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(4);

/// The time limit for resolving a name that a proxy resolves anyway. A node without outside DNS may get no answer at all,
/// and then spends this on every request.
const OPTIONAL_LOOKUP_TIMEOUT: Duration = Duration::from_secs(1);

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
        let unavailable = |why: String| HostError::new("unavailable", why);
        let addresses = self.resolve(url, CONNECT_TIMEOUT).await.map_err(unavailable)?;
        permit_addresses(url, grants, &addresses)?;
        let tcp =
            dial(url, addresses).await.map_err(|why| unavailable(format!("cannot connect to {}: {why}", origin(url))))?;
        match url.scheme() {
            "http" => Ok(Box::new(tcp)),
            _ => self.secure(url, grants, Box::new(tcp)).await,
        }
    }

    /// Connects to the URL's host through a proxy; for `http://`, to the proxy itself. The proxy resolves the name, so
    /// the addresses that this node finds are only checked.
    pub(super) async fn connect_through(
        &self,
        route: &Route<'_>,
        url: &Url,
        grants: &[&HttpGrant],
    ) -> Result<Box<dyn Stream>, HostError> {
        let is_plain = url.scheme() == "http";
        match self.resolve(url, if is_plain { CONNECT_TIMEOUT } else { OPTIONAL_LOOKUP_TIMEOUT }).await {
            Ok(addresses) => permit_addresses(url, grants, &addresses)?,
            Err(why) if is_plain => {
                let text = format!("{why}; through a proxy, only https:// reaches a name that this node cannot check");
                return Err(HostError::new("unavailable", text));
            }
            // Wherever the proxy connects to, only a server with a certificate for the granted name gets the request.
            Err(_) => {}
        }

        // The operator has named the proxy, and no plugin can choose another, so it may have any address.
        let proxy = route.proxy;
        let unavailable = |why: String| HostError::new("unavailable", format!("cannot connect to the proxy {proxy}: {why}"));
        let addresses = self.resolve(proxy.url(), CONNECT_TIMEOUT).await.map_err(unavailable)?;
        let tcp = dial(proxy.url(), addresses).await.map_err(unavailable)?;
        if is_plain {
            return Ok(Box::new(tcp));
        }
        let tunnel = timeout(CONNECT_TIMEOUT, route.open_tunnel(tcp, url)).await.map_err(|_| {
            let text =
                format!("the proxy {proxy} opened no tunnel to {}: {}", origin(url), describe_silence(CONNECT_TIMEOUT));
            HostError::new("unavailable", text)
        })??;
        self.secure(url, grants, tunnel).await
    }

    /// Returns the addresses of the URL's host, at least one, or says why it has none.
    async fn resolve(&self, url: &Url, limit: Duration) -> Result<Vec<IpAddr>, String> {
        let host = match url.host() {
            Some(Host::Domain(name)) => name,
            Some(Host::Ipv4(address)) => return Ok(vec![address.into()]),
            Some(Host::Ipv6(address)) => return Ok(vec![address.into()]),
            None => return Err("the URL has no host".to_owned()),
        };
        let why = match timeout(limit, self.resolver.resolve(host)).await {
            Ok(Ok(found)) if !found.is_empty() => return Ok(found),
            Ok(Ok(_)) => "it has no address".to_owned(),
            Ok(Err(error)) => plain(&error),
            Err(_) => describe_silence(limit),
        };
        Err(format!("the name {host} cannot be resolved: {why}"))
    }

    async fn secure(&self, url: &Url, grants: &[&HttpGrant], tcp: Box<dyn Stream>) -> Result<Box<dyn Stream>, HostError> {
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
            Err(_) => Err(failed(describe_silence(CONNECT_TIMEOUT))),
        }
    }
}

/// Refuses all addresses of a host if one is not permitted, because an attacker may have added any of them.
fn permit_addresses(url: &Url, grants: &[&HttpGrant], addresses: &[IpAddr]) -> Result<(), HostError> {
    addresses.iter().try_for_each(|address| permit_address(grants, url.domain(), *address))
}

/// Connects to the URL's port at the first of these addresses that answers, or says why the last one did not.
async fn dial(url: &Url, addresses: Vec<IpAddr>) -> Result<TcpStream, String> {
    let port = url.port_or_known_default().unwrap_or(443);
    let mut last = "it has no address".to_owned();
    for address in addresses.into_iter().take(TRIED) {
        match timeout(CONNECT_TIMEOUT, TcpStream::connect(SocketAddr::new(address, port))).await {
            Ok(Ok(tcp)) => {
                // A whole request is written at once. Without this option, its end would wait for an acknowledgement.
                let _ = tcp.set_nodelay(true);
                return Ok(tcp);
            }
            Ok(Err(error)) => last = plain(&error),
            Err(_) => last = describe_silence(CONNECT_TIMEOUT),
        }
    }
    Err(last)
}

fn describe_silence(limit: Duration) -> String {
    format!("no answer within {}", humantime::format_duration(limit))
}

/// Returns the system's message without Rust's ` (os error 111)`.
fn plain(error: &io::Error) -> String {
    let text = error.to_string();
    match text.split_once(" (os error ") {
        Some((words, _)) => words.to_lowercase(),
        None => text,
    }
}
