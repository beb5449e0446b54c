//! The raw metrics page of a member, and other pages without TLS.

use anyhow::{Context as _, Result, ensure};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

/// Fetches the page behind a `--metrics-url` without TLS, in Prometheus' text format.
///
/// # Errors
/// If nothing listens there, or the answer is not a page.
pub async fn metrics(url: &str) -> Result<String> {
    let (status, page) = http_get(url.strip_prefix("http://").context("a URL without TLS")?, "/metrics").await?;
    ensure!(status == 200, "{url} answers with status {status}");
    Ok(page)
}

/// Fetches a page from `host:port` without TLS. Returns its status and its text.
///
/// # Errors
/// If nothing listens there, or the answer is not HTTP.
pub async fn http_get(address: &str, path: &str) -> Result<(u16, String)> {
    let mut connection = TcpStream::connect(address).await?;
    // With HTTP/1.0 the answer comes in one piece and ends with the connection.
    connection.write_all(format!("GET {path} HTTP/1.0\r\nHost: {address}\r\n\r\n").as_bytes()).await?;
    let mut answer = String::new();
    connection.read_to_string(&mut answer).await?;
    let (head, page) = answer.split_once("\r\n\r\n").context("no HTTP")?;
    Ok((head.split(' ').nth(1).context("no status")?.parse()?, page.to_owned()))
}
