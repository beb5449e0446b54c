//! Connects to etcd with a connector of our own, so that the cause of a failure is known and not guessed.

use std::fmt;
use std::io;
use std::net::IpAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures::future::BoxFuture;
use hyper_util::rt::TokioIo;
use jiff::Timestamp;
use parking_lot::Mutex;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::net::TcpStream;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{self, CertificateError};
use tonic::codegen::Service;
use tonic::codegen::http::Uri;
use tonic::transport::Endpoint;

use super::{CONNECT_TIMEOUT, proxy, silence};
use runner_core::cluster::{ClusterError, Reason, Result};
use runner_tls::{Explainer, LoadedTls, pem};

/// Each piece of a database fits into one such HTTP/2 frame. With the default of 16 KiB, sending takes etcd more
/// processor time.
const MAX_FRAME_BYTES: u32 = 64 << 10;

/// Where an endpoint is and how it is reached.
#[derive(Clone)]
pub(super) struct Target {
    host: String,
    port: u16,
    tls: Option<Tls>,
    /// Why the last established connection ended.
    fault: Arc<Mutex<Option<Fault>>>,
}

#[derive(Clone)]
struct Tls {
    connector: TlsConnector,
    name: ServerName<'static>,
    explainer: Explainer,
}

/// The reason why a connection failed or ended. It is found in the source chain of a failed call's error.
#[derive(Clone, Debug, derive_more::Display)]
#[display("{message}")]
pub(super) struct Fault {
    pub(super) reason: Reason,
    pub(super) message: String,
}

/// A connection that remembers why it ended.
pub(super) struct Stream {
    io: Io,
    target: Target,
    fresh: bool,
}

enum Io {
    Plain(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl Target {
    /// Reads an endpoint: `https://host:port`, `http://host:port` or `host:port`; the port defaults to etcd's 2379.
    pub(super) fn parse(endpoint: &str, tls: Option<&LoadedTls>) -> Result<Self> {
        let bad = |why: &str| ClusterError::new(Reason::Other, format!("`{endpoint}` is not an endpoint: {why}"), endpoint);
        let full = match endpoint.contains("://") {
            true => endpoint.to_owned(),
            false => format!("{}://{endpoint}", if tls.is_some() { "https" } else { "http" }),
        };
        let uri: Uri = full.parse().map_err(|e| bad(&format!("{e}")))?;
        let host = uri.host().ok_or_else(|| bad("it has no host"))?.trim_matches(['[', ']']).to_owned();
        let port = uri.port_u16().unwrap_or(2379);
        let tls = match uri.scheme_str() {
            Some("http") => None,
            Some("https") => {
                let tls = tls.ok_or_else(|| {
                    ClusterError::new(Reason::Tls, "no CA certificate was given to verify an https:// endpoint", endpoint)
                })?;
                let name = match &tls.server_name {
                    Some(name) => name.clone(),
                    None => ServerName::try_from(host.clone())
                        .map_err(|_| bad("its host is neither a name nor an IP address"))?,
                };
                let connector = TlsConnector::from(tls.config.clone());
                Some(Tls { connector, name, explainer: tls.explainer.clone() })
            }
            _ => return Err(bad("only http:// and https:// are supported")),
        };
        Ok(Self { host, port, tls, fault: Arc::default() })
    }

    /// Returns when the other side's own certificate expires, also if it has expired.
    pub(super) async fn read_certificate_end(&self) -> Option<Timestamp> {
        let tls = self.tls.as_ref()?;
        let handshake = async {
            let tcp = silence::connect(&self.authority()).await?;
            tls.connector.connect(tls.name.clone(), tcp).await
        };
        let second = match timeout(CONNECT_TIMEOUT, handshake).await.ok()? {
            Ok(stream) => {
                let certificate = stream.get_ref().1.peer_certificates()?.first()?;
                pem::parse(certificate, Path::new(&self.host)).ok()?.validity().not_after.timestamp()
            }
            Err(error) => match error.get_ref()?.downcast_ref()? {
                rustls::Error::InvalidCertificate(CertificateError::ExpiredContext { not_after, .. }) => {
                    i64::try_from(not_after.as_secs()).ok()?
                }
                _ => return None,
            },
        };
        Timestamp::from_second(second).ok()
    }

    /// Returns the host and the port, as a URL has them.
    pub(super) fn authority(&self) -> String {
        let host = if self.host.contains(':') { format!("[{}]", self.host) } else { self.host.clone() };
        format!("{host}:{}", self.port)
    }

    /// A channel that connects when it is first used.
    pub(super) fn channel(&self, endpoint: &str) -> Result<tonic::transport::Channel> {
        let authority = self.authority();
        // tonic wants `http` here because TLS is done in our connector; the origin carries what the server gets to see.
        let bad = |e: &dyn fmt::Display| ClusterError::new(Reason::Other, format!("not an endpoint: {e}"), endpoint);
        let uri: Uri = format!("http://{authority}").parse().map_err(|e| bad(&e))?;
        let scheme = if self.tls.is_some() { "https" } else { "http" };
        let origin: Uri = format!("{scheme}://{authority}").parse().map_err(|e| bad(&e))?;
        Ok(Endpoint::from(uri).origin(origin).max_frame_size(MAX_FRAME_BYTES).connect_with_connector_lazy(self.clone()))
    }

    /// Returns the reason why the last connection ended, if it is known. It stays, because several calls may share the
    /// connection; a call that fails for it drops the whole target.
    pub(super) fn find_fault(&self) -> Option<Fault> {
        self.fault.lock().clone()
    }

    fn set_fault(&self, fault: Fault) {
        *self.fault.lock() = Some(fault);
    }

    /// Connects now.
    pub(super) async fn connect(self) -> std::result::Result<TokioIo<Stream>, Fault> {
        // In TLS 1.3 a client learns only after the handshake that its certificate was refused. tonic would connect again and
        // again; so the refusal of the last connection ends the attempt.
        if let Some(fault) = self.find_fault() {
            return Err(fault);
        }
        let unreachable = |message: String| Fault {
            reason: Reason::Unreachable,
            message: message + proxy::explain_unused(&self.host, &self.authority()),
        };
        let late =
            || unreachable(format!("cannot connect: no answer within {}", humantime::format_duration(CONNECT_TIMEOUT)));
        let attempt = async {
            let tcp = silence::connect(&self.authority()).await.map_err(|e| match e.kind() {
                io::ErrorKind::TimedOut => late(),
                _ => unreachable(format!("cannot connect: {}", plain(&e))),
            })?;
            // The messages are small, and the caller waits for each of them.
            tcp.set_nodelay(true).map_err(|e| unreachable(format!("cannot connect: {}", plain(&e))))?;
            match &self.tls {
                None => Ok(Io::Plain(tcp)),
                Some(tls) => match tls.connector.connect(tls.name.clone(), tcp).await {
                    Ok(stream) => Ok(Io::Tls(Box::new(stream))),
                    Err(error) => Err(match tls.explainer.explain_io(&error) {
                        Some(message) => Fault { reason: Reason::Tls, message },
                        None => unreachable(format!("the connection broke during the TLS handshake: {}", plain(&error))),
                    }),
                },
            }
        };
        let io = timeout(CONNECT_TIMEOUT, attempt).await.map_err(|_| late())??;
        Ok(TokioIo::new(Stream { io, target: self, fresh: true }))
    }
}

impl Service<Uri> for Target {
    type Response = TokioIo<Stream>;
    type Error = Fault;
    type Future = BoxFuture<'static, std::result::Result<Self::Response, Fault>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<std::result::Result<(), Fault>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, _: Uri) -> Self::Future {
        Box::pin(self.clone().connect())
    }
}

impl Stream {
    /// Returns this machine's address on the connection.
    pub(super) fn source(&self) -> Option<IpAddr> {
        let tcp = match &self.io {
            Io::Plain(tcp) => tcp,
            Io::Tls(stream) => stream.get_ref().0,
        };
        tcp.local_addr().ok().map(|address| address.ip())
    }

    /// Checks the first byte that a plain-text endpoint sends: an HTTP/2 server starts with a SETTINGS frame, whose
    /// first byte is the high byte of a small length. A TLS server that was sent plain HTTP/2 answers with an alert
    /// (0x15) or in plain HTTP/1 (`H`), or hangs up. A hang-up alone proves nothing, because a dying server does the
    /// same.
    fn look(&mut self, first: Option<u8>) {
        if !std::mem::replace(&mut self.fresh, false) || matches!(self.io, Io::Tls(_)) {
            return;
        }
        let (reason, what) = match first {
            Some(0x15 | b'H') => (Reason::Tls, "the endpoint does not speak plain gRPC"),
            None => (Reason::ConnectionLost, "the endpoint closed the connection without an answer"),
            Some(_) => return,
        };
        self.target.set_fault(Fault { reason, message: format!("{what}; is it https:// rather than http://?") });
    }

    /// Stores a TLS error where the failed call will look for it. Ignores other errors.
    fn note(&self, error: &io::Error) {
        if let Some(tls) = &self.target.tls
            && let Some(message) = tls.explainer.explain_io(error)
        {
            self.target.set_fault(Fault { reason: Reason::Tls, message });
        }
    }

    /// Passes on the result of a write. If the write failed, first reads what the endpoint sent before it hung up: a
    /// refused client certificate shows as a broken pipe if the write is quicker than the read of the refusal.
    fn written<T>(&mut self, cx: &mut Context<'_>, result: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if !matches!(result, Poll::Ready(Err(_))) {
            return result;
        }
        // The bytes read here are dropped: nothing can be written to this connection any more.
        let mut scrap = [0; 256];
        match Pin::new(self).poll_read(cx, &mut ReadBuf::new(&mut scrap)) {
            Poll::Ready(_) => result,
            // A closed connection soon becomes readable, and the call has its deadline.
            Poll::Pending => Poll::Pending,
        }
    }
}

impl AsyncRead for Stream {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let before = buf.filled().len();
        let result = match &mut this.io {
            Io::Plain(io) => Pin::new(io).poll_read(cx, buf),
            Io::Tls(io) => Pin::new(io).poll_read(cx, buf),
        };
        match &result {
            Poll::Ready(Ok(())) if this.fresh => this.look(buf.filled().get(before).copied()),
            Poll::Ready(Err(error)) => {
                this.note(error);
                this.look(None);
            }
            _ => {}
        }
        result
    }
}

impl AsyncWrite for Stream {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let this = self.get_mut();
        let result = match &mut this.io {
            Io::Plain(io) => Pin::new(io).poll_write(cx, buf),
            Io::Tls(io) => Pin::new(io).poll_write(cx, buf),
        };
        this.written(cx, result)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let this = self.get_mut();
        let result = match &mut this.io {
            Io::Plain(io) => Pin::new(io).poll_flush(cx),
            Io::Tls(io) => Pin::new(io).poll_flush(cx),
        };
        this.written(cx, result)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.get_mut().io {
            Io::Plain(io) => Pin::new(io).poll_shutdown(cx),
            Io::Tls(io) => Pin::new(io).poll_shutdown(cx),
        }
    }
}

impl std::error::Error for Fault {}

/// Returns the system's error text without the ` (os error 111)` that Rust adds.
fn plain(error: &io::Error) -> String {
    let text = error.to_string();
    match text.split_once(" (os error ") {
        Some((words, _)) => words.to_lowercase(),
        None => text,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn endpoints_are_read_as_etcdctl_reads_them() {
        let plain = Target::parse("10.0.0.1:23790", None).unwrap();
        assert_eq!((plain.host.as_str(), plain.port, plain.tls.is_some()), ("10.0.0.1", 23790, false));
        let v6 = Target::parse("http://[::1]", None).unwrap();
        assert_eq!((v6.host.as_str(), v6.port), ("::1", 2379));
        assert!(v6.channel("http://[::1]").is_ok());
    }

    #[test]
    fn bad_endpoints_are_refused_with_a_reason() {
        for (endpoint, reason) in [
            ("ftp://host:1", Reason::Other),
            ("", Reason::Other),
            ("http://", Reason::Other),
            ("https://host:2379", Reason::Tls),
        ] {
            let error = Target::parse(endpoint, None).err().unwrap_or_else(|| panic!("`{endpoint}` was taken"));
            assert_eq!(error.reason, reason, "{endpoint}: {error}");
        }
    }
}
