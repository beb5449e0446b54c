//! As much of HTTP/1.1 as an API server needs: requests with a body, and their answers.

use std::io;

use tokio::io::{AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio_rustls::server::TlsStream;

pub(super) use crate::request::{Request, decoded};

/// A connection to a client.
pub(super) type Wire = BufReader<TlsStream<TcpStream>>;

/// Sends a whole answer.
pub(super) async fn respond(wire: &mut Wire, code: u16, body: &str) -> io::Result<()> {
    wire.write_all(&whole(code, body)).await?;
    wire.flush().await
}

/// Asks the client to come back after some seconds.
pub(super) async fn respond_busy(wire: &mut Wire, seconds: u32) -> io::Result<()> {
    wire.write_all(format!("HTTP/1.1 429 x\r\nRetry-After: {seconds}\r\nContent-Length: 0\r\n\r\n").as_bytes()).await?;
    wire.flush().await
}

/// Sends the first half of an answer.
pub(super) async fn respond_half(wire: &mut Wire, code: u16, body: &str) -> io::Result<()> {
    let bytes = whole(code, body);
    wire.write_all(&bytes[..bytes.len() - body.len().div_ceil(2)]).await?;
    wire.flush().await
}

fn whole(code: u16, body: &str) -> Vec<u8> {
    let kind = if body.starts_with(['{', '[']) { "application/json" } else { "text/plain" };
    let head = format!("HTTP/1.1 {code} x\r\nContent-Type: {kind}\r\nContent-Length: {}\r\n\r\n", body.len());
    [head.as_bytes(), body.as_bytes()].concat()
}
