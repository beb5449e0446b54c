//! `http`: sends a request. Follows redirects itself, so that each target is checked against the grants.

use std::sync::Arc;
use std::time::Duration;

use tokio::time::{sleep, timeout};
use url::Url;

use connect::Connector;
pub use connect::{Resolve, SystemResolver};
pub(super) use files::{check_public_parts, read_identity};
use proxy::Logins;
pub(super) use proxy::check_login;
use runner_config::capabilities::{Header, HostError, HostResponse, HttpRequest, HttpResponse};
use runner_config::grants::Grants;
use runner_config::grants::http::{DELAY_HEADER, allowing, origin, read_delay, read_url};

mod connect;
mod exchange;
mod files;
mod proxy;
#[cfg(test)]
mod tests;
mod trust;

/// The most redirects of one request, as the contract says.
const MAX_REDIRECTS: usize = 10;

/// The headers that are sent on to another origin: they say what is requested, not by whom. `Authorization`, `Cookie`
/// and all others are removed, because a plugin may put its secrets into them.
const TRAVELLING: [&str; 5] = ["accept", "accept-language", "content-language", "content-type", "user-agent"];

/// The headers that describe a body.
const OF_BODY: [&str; 4] = ["content-encoding", "content-language", "content-location", "content-type"];

/// Sends requests, each on a new connection to an address that was checked for it.
#[derive(Clone)]
pub(super) struct Http {
    connector: Connector,
    pub(super) logins: Logins,
}

/// One request: the plugin's own, or the one after a redirect.
struct Hop {
    method: String,
    url: Url,
    headers: Vec<Header>,
    body: Vec<u8>,
}

impl Default for Http {
    fn default() -> Self {
        Self::new(Arc::new(SystemResolver))
    }
}

impl Http {
    pub(super) fn new(resolver: Arc<dyn Resolve>) -> Self {
        Self { connector: Connector::new(resolver), logins: Logins::default() }
    }

    /// Sends a request that the grants permit, within its own time limit.
    pub(super) async fn send(
        &self,
        grants: &Grants,
        request: &HttpRequest,
        max_bytes: usize,
    ) -> Result<HostResponse, HostError> {
        let answer = self.follow(grants, request, max_bytes);
        let response = match request.timeout_ms.map(|ms| Duration::from_millis(ms.into())) {
            None => answer.await?,
            Some(limit) => timeout(limit, answer).await.map_err(|_| {
                let host = read_url(&request.url).map(|url| origin(&url)).unwrap_or_default();
                HostError::new("timeout", format!("{host} did not answer within {}", humantime::format_duration(limit)))
            })??,
        };
        Ok(HostResponse::Http(response))
    }

    async fn follow(&self, grants: &Grants, request: &HttpRequest, max_bytes: usize) -> Result<HttpResponse, HostError> {
        let HttpRequest { method, url, mut headers, body, .. } = request.clone();
        headers.retain(|header| !header.name.eq_ignore_ascii_case(DELAY_HEADER));
        let delay = read_delay(request)?;
        if !delay.is_zero() {
            sleep(delay).await;
        }

        let mut hop = Hop { method, url: read_url(&url)?, headers, body };
        for followed in 0.. {
            let response = self.exchange(grants, &hop, max_bytes).await.map_err(|refused| match followed {
                0 => refused,
                // The plugin knows the URL that it gave, but not where it was redirected to.
                _ => HostError::new(&refused.kind, format!("redirected to {}: {}", origin(&hop.url), refused.message)),
            })?;
            let Some(location) = redirect(&response) else { return Ok(response) };
            if followed == MAX_REDIRECTS {
                let text = format!("gave up after {} redirects, at {}", MAX_REDIRECTS + 1, origin(&hop.url));
                return Err(HostError::new("failed", text));
            }
            hop = hop.redirected(response.status, location)?;
        }
        Err(HostError::new("failed", "no answer"))
    }

    /// Sends one request if the grants allow it, and returns its answer.
    async fn exchange(&self, grants: &Grants, hop: &Hop, max_bytes: usize) -> Result<HttpResponse, HostError> {
        let allowing = allowing(&grants.http, &hop.method, &hop.url)?;
        let route = allowing.first().and_then(|grant| self.logins.find_route(grant));
        let stream = match &route {
            Some(route) => self.connector.connect_through(route, &hop.url, &allowing).await?,
            None => self.connector.connect(&hop.url, &allowing).await?,
        };
        // What is sent through a tunnel reaches the server, which must not see the proxy's credentials.
        let forwarder = route.as_ref().filter(|_| hop.url.scheme() == "http");
        exchange::exchange(stream, hop, forwarder, max_bytes).await
    }
}

impl Hop {
    /// Returns the request that follows a redirect, by the rules of the Fetch standard: a `POST` becomes a `GET` after
    /// 301 and 302, everything but `GET` and `HEAD` does after 303, and another origin gets no credentials.
    fn redirected(self, status: u16, location: &str) -> Result<Self, HostError> {
        let joined = self
            .url
            .join(location)
            .map_err(|e| HostError::new("failed", format!("the server redirects to an invalid URL: {e}")))?;
        let url = read_url(joined.as_str()).map_err(|refused| {
            HostError::denied(format!("{} redirects to a URL that cannot be used: {}", origin(&self.url), refused.message))
        })?;
        if self.url.scheme() == "https" && url.scheme() == "http" {
            let text = format!("{} redirects to {}, from https:// to http://", origin(&self.url), origin(&url));
            return Err(HostError::denied(text));
        }
        let Self { mut method, url: from, mut headers, mut body } = self;
        let becomes_get = match status {
            301 | 302 => method == "POST",
            303 => method != "GET" && method != "HEAD",
            _ => false,
        };
        let is_one_of = |header: &Header, names: &[&str]| names.iter().any(|name| header.name.eq_ignore_ascii_case(name));
        if becomes_get {
            method = "GET".to_owned();
            body.clear();
            headers.retain(|header| !is_one_of(header, &OF_BODY));
        }
        if from.origin() != url.origin() {
            headers.retain(|header| is_one_of(header, &TRAVELLING));
        }
        Ok(Self { method, url, headers, body })
    }
}

/// Returns where the answer redirects to, or `None` if it does not.
fn redirect(response: &HttpResponse) -> Option<&str> {
    let location = || response.headers.iter().find(|header| header.name == "location").map(|header| header.value.as_str());
    if matches!(response.status, 301 | 302 | 303 | 307 | 308) { location() } else { None }
}
