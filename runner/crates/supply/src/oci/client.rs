//! Requests to one repository of one registry: TLS, credentials, redirects, time limits.

use std::path::PathBuf;
use std::time::Duration;

use bytes::Bytes;
use http::header::{ACCEPT, AUTHORIZATION, CONTENT_TYPE, LOCATION, WWW_AUTHENTICATE};
use http::{HeaderValue, Method, StatusCode};
use reqwest::{Client, Response, Url, redirect};
use serde::Deserialize;

use super::auth::{self, Challenge, Credentials, is_loopback};
use super::transfer::{self, place, unreachable};
use super::{retry, trust};
use crate::SupplyError;
use crate::reference::Reference;

/// How long connecting to a registry may take.
const CONNECT: Duration = Duration::from_secs(10);

/// How long a registry may be silent.
const SILENCE: Duration = Duration::from_secs(30);

/// The time that a request may take in all: this, and the time for its bytes at the slowest acceptable rate, 100 KiB/s.
const BASE: Duration = Duration::from_secs(60);
const SLOWEST: u64 = 100 << 10;

/// How many redirects are followed. A blob may be kept elsewhere, and that place may redirect again; more of them are a
/// loop.
const REDIRECTS: usize = 5;

/// The largest answer of a token service, in bytes.
const MAX_TOKEN: u64 = 256 << 10;

/// How registries are reached.
#[derive(Clone, Debug, Default)]
pub struct Access {
    /// A PEM file with certificates that are trusted in addition to the system's.
    pub ca: Option<PathBuf>,
    /// Whether to do without TLS. Credentials are then sent only to loopback.
    pub plain_http: bool,
}

/// A repository, and the authorization that its registry asked for.
pub(super) struct Registry {
    http: Client,
    host: String,
    repository: String,
    base: Url,
    /// `pull` or `pull,push`.
    scope: &'static str,
    authorization: Option<HeaderValue>,
}

/// A request to the registry.
#[derive(Clone, Debug)]
pub(super) struct Ask {
    pub(super) method: Method,
    pub(super) url: Url,
    pub(super) accept: Option<&'static str>,
    pub(super) content_type: Option<&'static str>,
    pub(super) body: Bytes,
    /// The expected size of the answer in bytes, which gives the request more time.
    pub(super) expected: u64,
}

impl Ask {
    pub(super) fn new(method: Method, url: Url) -> Self {
        Self { method, url, accept: None, content_type: None, body: Bytes::new(), expected: 0 }
    }
}

impl Registry {
    /// Prepares requests to the reference's repository. Does not connect yet.
    pub(super) fn open(reference: &Reference, access: &Access, scope: &'static str) -> Result<Self, SupplyError> {
        let scheme = if access.plain_http { "http" } else { "https" };
        // Docker Hub answers at another address than its references name.
        let host = if reference.host == "docker.io" { "registry-1.docker.io" } else { &reference.host };
        let bad = |_| SupplyError::BadSource { text: reference.to_string(), why: "its host is not valid" };
        let base = Url::parse(&format!("{scheme}://{host}/v2/{}/", reference.repository)).map_err(bad)?;
        Ok(Self {
            http: client(access, &reference.host)?,
            host: reference.host.clone(),
            repository: reference.repository.clone(),
            base,
            scope,
            authorization: None,
        })
    }

    /// The URL of something in the repository, for example `manifests/1.0`.
    pub(super) fn url(&self, path: &str) -> Result<Url, SupplyError> {
        self.base.join(path).map_err(|_| self.protocol_error("cannot be asked: the URL for this request is not valid"))
    }

    /// The URL to which the registry sends an upload with runner's credentials. Fails if it is not on the registry
    /// itself.
    pub(super) fn own_url(&self, answer: &Response) -> Result<Url, SupplyError> {
        let location = answer.headers().get(LOCATION).and_then(|value| value.to_str().ok());
        let location = location.and_then(|text| answer.url().join(text).ok());
        let location = location.ok_or_else(|| self.protocol_error("does not say where to upload"))?;
        if location.origin() != self.base.origin() {
            return Err(self.protocol_error("directs the upload to another host"));
        }
        Ok(location)
    }

    /// Sends a request, with credentials if the registry asks for them, and follows the redirects of a download. `what`
    /// is for messages. Returns a successful answer, or `None` for status 404.
    pub(super) async fn send(&mut self, ask: &Ask, what: &str) -> Result<Option<Response>, SupplyError> {
        let mut answer = self.send_once(ask, true).await?;
        if answer.status() == StatusCode::UNAUTHORIZED && self.authorization.is_none() {
            self.authorization = Some(self.authorize(&answer, what).await?);
            answer = self.send_once(ask, true).await?;
        }
        if matches!(ask.method, Method::GET | Method::HEAD) {
            answer = self.follow(ask, answer).await?;
        }
        match answer.status() {
            status if status.is_success() => Ok(Some(answer)),
            StatusCode::NOT_FOUND => Ok(None),
            StatusCode::UNAUTHORIZED | StatusCode::FORBIDDEN => {
                let why = "docker's configuration has no credentials that give access to it";
                Err(self.denied(what, why))
            }
            status => {
                let text = transfer::read_error(answer).await;
                Err(self.protocol_error(&format!("answers {status} for {what}: {text}")))
            }
        }
    }

    /// The error for an answer that makes no sense.
    pub(super) fn protocol_error(&self, reason: &str) -> SupplyError {
        SupplyError::Registry { host: self.host.clone(), reason: reason.to_owned() }
    }

    async fn send_once(&self, ask: &Ask, with_credentials: bool) -> Result<Response, SupplyError> {
        let bytes = ask.expected.max(ask.body.len() as u64);
        let limit = BASE + Duration::from_secs(bytes / SLOWEST);
        let mut request = self.http.request(ask.method.clone(), ask.url.clone()).timeout(limit);
        if let Some(accept) = ask.accept {
            request = request.header(ACCEPT, accept);
        }
        if let Some(kind) = ask.content_type {
            request = request.header(CONTENT_TYPE, kind);
        }
        if let Some(authorization) = self.authorization.as_ref().filter(|_| with_credentials) {
            request = request.header(AUTHORIZATION, authorization.clone());
        }
        if !matches!(ask.method, Method::GET | Method::HEAD) {
            request = request.body(ask.body.clone());
        }
        retry::send(request, &place(&ask.url)).await
    }

    /// Follows redirects. Credentials go only to the registry itself, and a connection with TLS is never followed by
    /// one without.
    async fn follow(&self, ask: &Ask, mut answer: Response) -> Result<Response, SupplyError> {
        let mut ask = ask.clone();
        for _ in 0..REDIRECTS {
            if !answer.status().is_redirection() {
                return Ok(answer);
            }
            let location = answer.headers().get(LOCATION).and_then(|value| value.to_str().ok());
            let next = location.and_then(|text| answer.url().join(text).ok());
            let next = next.ok_or_else(|| self.protocol_error("redirects without a valid location"))?;
            if next.scheme() != "https" && (next.scheme() != "http" || self.base.scheme() != "http") {
                return Err(self.protocol_error("redirects to a URL without TLS"));
            }
            let ours = next.origin() == self.base.origin();
            ask.url = next;
            answer = self.send_once(&ask, ours).await?;
        }
        Err(self.protocol_error("redirects too many times"))
    }

    /// Returns the `Authorization` header that a registry asks for when it refuses a request.
    async fn authorize(&self, refusal: &Response, what: &str) -> Result<HeaderValue, SupplyError> {
        let headers = refusal.headers().get_all(WWW_AUTHENTICATE);
        let challenge = Challenge::choose(headers.iter().filter_map(|value| value.to_str().ok()));
        let challenge =
            challenge.ok_or_else(|| self.protocol_error("asks for a kind of credentials that runner does not support"))?;
        let in_the_clear = self.base.scheme() == "http" && !self.base.host_str().is_some_and(is_loopback);
        let credentials = if in_the_clear { None } else { auth::find(&self.host, &self.repository).await? };
        match challenge {
            Challenge::Basic if in_the_clear => Err(SupplyError::CredentialsInTheClear(self.host.clone())),
            Challenge::Basic => match credentials {
                Some(credentials) => {
                    let header = credentials.basic();
                    header.ok_or_else(|| {
                        self.denied(what, "docker's configuration has a token for it, but it requires a password")
                    })
                }
                None => Err(self.denied(what, "docker's configuration has no credentials for it")),
            },
            Challenge::Bearer { realm, service } => self.token(&realm, service.as_deref(), credentials, what).await,
        }
    }

    /// Gets a token from the registry's token service.
    async fn token(
        &self,
        realm: &str,
        service: Option<&str>,
        credentials: Option<Credentials>,
        what: &str,
    ) -> Result<HeaderValue, SupplyError> {
        let mut url = Url::parse(realm).map_err(|_| self.protocol_error("names a token service whose URL is not valid"))?;
        let here = |url: &Url| url.host_str().is_some_and(is_loopback);
        // TLS is required, unless a plain registry and its service are both on this machine.
        if url.scheme() != "https"
            && !(url.scheme() == "http" && self.base.scheme() == "http" && here(&url) && here(&self.base))
        {
            return Err(self.protocol_error("names a token service without TLS"));
        }
        let known = credentials.is_some();
        let scope = format!("repository:{}:{}", self.repository, self.scope);
        let request = match credentials {
            Some(Credentials::Identity(token)) => {
                let mut form = url.clone();
                form.query_pairs_mut().clear().append_pair("grant_type", "refresh_token").append_pair("client_id", "runner");
                form.query_pairs_mut().append_pair("scope", &scope).append_pair("service", service.unwrap_or_default());
                form.query_pairs_mut().append_pair("refresh_token", &token);
                let form = form.query().unwrap_or_default().to_owned();
                self.http.post(url).header(CONTENT_TYPE, "application/x-www-form-urlencoded").body(form)
            }
            other => {
                url.query_pairs_mut().append_pair("scope", &scope);
                if let Some(service) = service {
                    url.query_pairs_mut().append_pair("service", service);
                }
                let request = self.http.get(url);
                match other.and_then(|credentials| credentials.basic()) {
                    Some(basic) => request.header(AUTHORIZATION, basic),
                    None => request,
                }
            }
        };
        let answer = retry::send(request.timeout(BASE), "token service").await?;
        if !answer.status().is_success() {
            let why = if known {
                "its token service rejects the credentials"
            } else {
                "docker's configuration has no credentials for it"
            };
            return Err(self.denied(what, why));
        }
        #[derive(Deserialize)]
        struct Answer {
            token: Option<String>,
            access_token: Option<String>,
        }
        let text = transfer::body(answer, "the token", MAX_TOKEN, None).await?;
        let answer: Option<Answer> = serde_json::from_slice(&text).ok();
        let token = answer.and_then(|a| a.token.or(a.access_token)).and_then(|t| auth::sensitive(&format!("Bearer {t}")));
        token.ok_or_else(|| self.protocol_error("has a token service that returned an invalid answer"))
    }

    fn denied(&self, what: &str, why: &str) -> SupplyError {
        SupplyError::Denied { host: self.host.clone(), what: what.to_owned(), why: why.to_owned() }
    }
}

fn client(access: &Access, host: &str) -> Result<Client, SupplyError> {
    Client::builder()
        .user_agent(concat!("runner/", env!("CARGO_PKG_VERSION")))
        .redirect(redirect::Policy::none())
        .connect_timeout(CONNECT)
        .read_timeout(SILENCE)
        .tls_backend_preconfigured(trust::configure(access.ca.as_deref())?)
        .build()
        .map_err(|e| unreachable(host, e))
}
