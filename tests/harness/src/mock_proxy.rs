//! An HTTP proxy on loopback that knows `CONNECT`, and leads every tunnel to one port of this machine.

use std::io;
use std::net::Ipv4Addr;
use std::sync::{Arc, Mutex};

use tokio::io::{AsyncWriteExt as _, BufReader, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};
use tokio::task::JoinSet;

use crate::Request;

/// A proxy on 127.0.0.1 that runs until it is dropped.
pub struct MockProxy {
    /// Its port.
    pub port: u16,
    targets: Arc<Mutex<Vec<String>>>,
    _server: JoinSet<()>,
}

impl MockProxy {
    /// Starts a proxy whose tunnels end at this port of 127.0.0.1, whatever the client asks for.
    pub async fn start(destination: u16) -> Self {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.expect("a port on loopback");
        let port = listener.local_addr().expect("it is bound").port();
        let targets = Arc::default();

        let shared = Arc::clone(&targets);
        let mut server = JoinSet::new();
        server.spawn(async move {
            let mut tunnels = JoinSet::new();
            while let Ok((client, _)) = listener.accept().await {
                tunnels.spawn(tunnel(client, destination, Arc::clone(&shared)));
            }
        });
        Self { port, targets, _server: server }
    }

    /// What clients have asked for so far, as `host:port`.
    pub fn targets(&self) -> Vec<String> {
        self.targets.lock().expect("no holder panics").clone()
    }
}

async fn tunnel(client: TcpStream, destination: u16, targets: Arc<Mutex<Vec<String>>>) -> io::Result<()> {
    let mut client = BufReader::new(client);
    let Some(request) = Request::read(&mut client).await?.filter(|request| request.method == "CONNECT") else {
        return client.write_all(b"HTTP/1.1 405 x\r\nContent-Length: 0\r\n\r\n").await;
    };
    targets.lock().expect("no holder panics").push(request.target);

    let mut server = TcpStream::connect((Ipv4Addr::LOCALHOST, destination)).await?;
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
    copy_bidirectional(&mut client, &mut server).await.map(drop)
}
