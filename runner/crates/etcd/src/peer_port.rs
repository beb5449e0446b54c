//! Connects to a member's peer port as the new member will: from this node, with its certificate.
//!
//! A member compares the addresses in a peer's certificate with the one that the peer connects from (`checkCertSAN`,
//! client/pkg/transport/listener_tls.go). On a node with several addresses, the routes choose that one: neither the
//! certificate nor the URL that the new member advertises shows which it is.

use std::net::IpAddr;
use std::path::PathBuf;
use std::sync::Arc;

use http::header::{DATE, HOST};
use http::{Request, Response};
use http_body_util::Empty;
use hyper::body::{Bytes, Incoming};
use hyper::client::conn::http1;
use jiff::Timestamp;
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use super::connect::{Fault, Target};
use super::{READ_TIMEOUT, peers};
use runner_core::cluster::{ClusterError, Reason, Result};
use runner_tls::{ClientTls, LoadedTls, TlsError, pki};

/// What the new member shows at other members' peer ports.
pub(super) struct Newcomer {
    tls: Option<LoadedTls>,
    /// Its certificate, if there is one already.
    cert: Option<PathBuf>,
}

impl Newcomer {
    /// Reads the new member's files, or only its CA if it has no certificate yet.
    pub(super) fn new(files: Option<ClientTls>) -> std::result::Result<Self, TlsError> {
        let Some(mut files) = files else { return Ok(Self { tls: None, cert: None }) };
        if files.cert.as_ref().is_some_and(|cert| !cert.exists()) {
            (files.cert, files.key) = (None, None);
        }
        let loaded = files.load()?;
        let config = Arc::new(peers::without_alpn(&loaded));
        Ok(Self { tls: Some(LoadedTls { config, ..loaded }), cert: files.cert })
    }

    /// Asks the peer port for its version, which every member answers without its cluster. Returns the date of the
    /// answer.
    pub(super) async fn connect(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        let target = Target::parse(peer_url, self.tls.as_ref())?;
        let failed = |fault: Fault| ClusterError::new(fault.reason, fault.message, peer_url);
        let stream = match target.clone().connect().await {
            Err(fault) if fault.reason == Reason::Tls && self.lacks_certificate() => return Ok(None),
            connected => connected.map_err(failed)?,
        };
        let source = stream.inner().source();
        let answer = async {
            let (mut sender, connection) = http1::handshake(stream).await?;
            let _driver = AbortOnDropHandle::new(tokio::spawn(connection));
            let request = Request::get("/version").header(HOST, target.authority());
            sender.send_request(request.body(Empty::<Bytes>::new()).expect("a valid request")).await
        };
        match timeout(READ_TIMEOUT, answer).await {
            Ok(Ok(answer)) => Ok(date(&answer)),
            Ok(Err(_)) if self.lacks_certificate() => Ok(None),
            Ok(Err(_)) => Err(target.find_fault().map_or_else(|| self.closed(source, peer_url), failed)),
            Err(_) => Err(ClusterError::new(Reason::DeadlineExceeded, "the peer port does not answer", peer_url)),
        }
    }

    /// Whether the members will certainly refuse the connection, because there is no certificate to show yet.
    fn lacks_certificate(&self) -> bool {
        self.tls.is_some() && self.cert.is_none()
    }

    /// Explains why a member has closed the connection without a word.
    fn closed(&self, source: Option<IpAddr>, peer_url: &str) -> ClusterError {
        let unnamed =
            self.cert.as_ref().zip(source).filter(|(cert, ip)| pki::names_host(cert, &ip.to_string()) == Some(false));
        match unnamed {
            Some((cert, ip)) => {
                let text = format!("it refuses connections from {ip}, because {} does not name it", cert.display());
                ClusterError::new(Reason::PermissionDenied, text, peer_url)
            }
            None => ClusterError::new(
                Reason::ConnectionLost,
                "the peer port closed the connection; its member's log says why",
                peer_url,
            ),
        }
    }
}

fn date(answer: &Response<Incoming>) -> Option<Timestamp> {
    let text = answer.headers().get(DATE)?.to_str().ok()?;
    Some(jiff::fmt::rfc2822::parse(text).ok()?.timestamp())
}
