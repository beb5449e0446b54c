//! Talks to the proxy of a grant: its credentials, and tunnels through it.

use std::sync::Arc;

use base64::Engine as _;
use bytes::Bytes;
use http_body_util::Empty;
use hyper::StatusCode;
use hyper::client::conn::http1;
use hyper::header::{HOST, HeaderValue, PROXY_AUTHORIZATION};
use hyper_util::rt::TokioIo;
use parking_lot::Mutex;
use tokio::net::TcpStream;
use tokio_util::task::AbortOnDropHandle;
use url::Url;

use super::connect::Stream;
use super::exchange::{MAX_HEAD, chain};
use crate::secrets;
use runner_config::capabilities::HostError;
use runner_config::grants::http::Proxy;
use runner_config::grants::{HttpGrant, SecretSource};

/// The credentials that were read, by their source. Plugins cannot ask for them.
#[derive(Clone, Default)]
pub(crate) struct Logins(Arc<Mutex<Vec<(SecretSource, String)>>>);

/// The way through a proxy.
pub(super) struct Route<'a> {
    pub(super) proxy: &'a Proxy,
    /// The value of `Proxy-Authorization`.
    pub(super) authorization: Option<HeaderValue>,
}

/// Returns the text of a secret as `user:password`. No error contains anything of it.
pub(crate) fn check_login(text: Result<String, HostError>) -> Result<String, String> {
    let unusable = |why: &str| format!("proxyCredentials cannot be used: {why}");
    let text = text.and_then(secrets::whole).map_err(|refused| unusable(&refused.message))?;
    if !text.contains(':') || text.contains(char::is_control) {
        return Err(unusable("write them as user:password, on one line"));
    }
    Ok(text)
}

impl Logins {
    pub(crate) fn find(&self, source: &SecretSource) -> Option<String> {
        let known = self.0.lock();
        known.iter().find(|(known, _)| known == source).map(|(_, login)| login.clone())
    }

    pub(crate) fn add(&self, source: &SecretSource, login: &str) {
        self.0.lock().push((source.clone(), login.to_owned()));
    }

    /// Returns the way through the grant's proxy, or `None` if it has none.
    pub(super) fn find_route<'a>(&self, grant: &'a HttpGrant) -> Option<Route<'a>> {
        let proxy = grant.proxy.as_ref()?;
        let login = grant.proxy_credentials.as_ref().and_then(|source| self.find(source));
        let authorization = login.and_then(|login| {
            let encoded = base64::engine::general_purpose::STANDARD.encode(login);
            HeaderValue::try_from(format!("Basic {encoded}")).ok()
        });
        Some(Route { proxy, authorization })
    }
}

impl Route<'_> {
    /// Asks the proxy at the other end of `tcp` for a tunnel to the URL's host.
    pub(super) async fn open_tunnel(&self, tcp: TcpStream, url: &Url) -> Result<Box<dyn Stream>, HostError> {
        let target = format!("{}:{}", url.host_str().unwrap_or_default(), url.port_or_known_default().unwrap_or(443));
        let refuse = |kind: &str, why: String| {
            HostError::new(kind, format!("the proxy {} opened no tunnel to {target}: {why}", self.proxy))
        };
        let broken = |error: hyper::Error| refuse("unavailable", chain(&error));

        let mut request = hyper::Request::connect(&target).header(HOST, &target);
        if let Some(authorization) = &self.authorization {
            request = request.header(PROXY_AUTHORIZATION, authorization);
        }
        let request =
            request.body(Empty::<Bytes>::new()).map_err(|_| HostError::invalid("the host is not valid in HTTP"))?;
        let mut builder = http1::Builder::new();
        builder.max_buf_size(MAX_HEAD).title_case_headers(true);
        let (mut sender, connection) = builder.handshake(TokioIo::new(tcp)).await.map_err(broken)?;
        let _driver = AbortOnDropHandle::new(tokio::spawn(connection.with_upgrades()));
        let response = sender.send_request(request).await.map_err(broken)?;

        let status = response.status();
        self.check_admission(status.as_u16())?;
        if !status.is_success() {
            let kind = if status.is_server_error() { "unavailable" } else { "failed" };
            return Err(refuse(kind, format!("it answered {status}")));
        }
        Ok(Box::new(TokioIo::new(hyper::upgrade::on(response).await.map_err(broken)?)))
    }

    /// Fails if this status of the proxy's asks for credentials.
    pub(super) fn check_admission(&self, status: u16) -> Result<(), HostError> {
        if status != StatusCode::PROXY_AUTHENTICATION_REQUIRED.as_u16() {
            return Ok(());
        }
        let why = match self.authorization {
            Some(_) => "does not accept the grant's proxyCredentials",
            None => "wants a user and a password; give them as the grant's proxyCredentials",
        };
        Err(HostError::new("failed", format!("the proxy {} {why}", self.proxy)))
    }
}
