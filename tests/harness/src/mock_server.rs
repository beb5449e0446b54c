//! A web service on loopback whose answers a test chooses, and which keeps the requests.

use std::io;
use std::net::{IpAddr, Ipv4Addr};
use std::path::Path;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;
use tokio_rustls::TlsAcceptor;

use crate::tls::create_acceptor;
use crate::{Request, SOON, eventually};

/// An HTTPS server that runs until it is dropped.
pub struct MockServer {
    /// Its port.
    pub port: u16,
    state: Arc<Mutex<State>>,
    _server: JoinSet<()>,
}

/// An answer of a [`MockServer`].
#[derive(Clone, Debug)]
pub struct Reply {
    status: u16,
    headers: String,
    body: String,
}

struct State {
    next: Option<Reply>,
    usual: Reply,
    answered: Vec<(Request, u16)>,
}

impl MockServer {
    /// Starts a server on 127.0.0.1 that gives this answer. Its CA is `ca.crt` in `folder`.
    pub async fn start(folder: &Path, usual: Reply) -> Self {
        Self::start_at(folder, Ipv4Addr::LOCALHOST.into(), usual).await
    }

    /// Starts such a server at an address of the calling thread's network namespace.
    pub async fn start_at(folder: &Path, address: IpAddr, usual: Reply) -> Self {
        let acceptor = create_acceptor(folder, "mock", address);
        let listener = TcpListener::bind((address, 0)).await.expect("a port of the address");
        let port = listener.local_addr().expect("it is bound").port();
        let state = Arc::new(Mutex::new(State { next: None, usual, answered: Vec::new() }));

        let shared = Arc::clone(&state);
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut connections = JoinSet::new();
            while let Ok((connection, _)) = listener.accept().await {
                connections.spawn(answer(connection, acceptor.clone(), Arc::clone(&shared)));
            }
        });
        Self { port, state, _server: server }
    }

    /// Gives this answer from now on.
    pub fn reply(&self, reply: Reply) {
        self.state.lock().expect("no holder panics").usual = reply;
    }

    /// Gives this answer to the next request only.
    pub fn reply_once(&self, reply: Reply) {
        self.state.lock().expect("no holder panics").next = Some(reply);
    }

    /// The requests so far that got this status.
    pub fn requests(&self, status: u16) -> Vec<Request> {
        let state = self.state.lock().expect("no holder panics");
        state.answered.iter().filter(|(_, given)| *given == status).map(|(request, _)| request.clone()).collect()
    }

    /// Waits until at least `count` requests have got this status, and returns them.
    pub async fn wait_for(&self, count: usize, status: u16) -> Vec<Request> {
        eventually(&format!("{count} requests with the status {status}"), SOON, async || {
            let requests = self.requests(status);
            if requests.len() >= count { Ok(requests) } else { Err(requests.len()) }
        })
        .await
    }
}

impl Reply {
    /// Creates an answer with this status and body.
    pub fn new(status: u16, body: impl Into<String>) -> Self {
        Self { status, headers: String::new(), body: body.into() }
    }

    /// Adds a header.
    #[must_use]
    pub fn with_header(mut self, name: &str, value: &str) -> Self {
        self.headers.push_str(&format!("{name}: {value}\r\n"));
        self
    }
}

/// Answers one request, and ends the connection.
async fn answer(connection: TcpStream, acceptor: TlsAcceptor, state: Arc<Mutex<State>>) -> io::Result<()> {
    let mut wire = BufReader::new(acceptor.accept(connection).await?);
    let Some(request) = Request::read(&mut wire).await? else { return Ok(()) };
    let Reply { status, headers, body } = {
        let mut state = state.lock().expect("no holder panics");
        let reply = state.next.take().unwrap_or_else(|| state.usual.clone());
        state.answered.push((request, reply.status));
        reply
    };

    let head = format!("HTTP/1.1 {status} x\r\n{headers}Connection: close\r\nContent-Length: {}\r\n\r\n", body.len());
    wire.write_all((head + &body).as_bytes()).await?;
    wire.shutdown().await
}
