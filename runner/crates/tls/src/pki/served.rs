//! Finds out whether a port serves the certificate that is in a file, or one from the CA in a file.

use std::io;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::path::Path;
use std::time::Duration;

use tokio_rustls::rustls::pki_types::ServerName;
use tokio_rustls::rustls::{CertificateError, ClientConnection, Error};

use super::renew::NodeCertificate;
use crate::ClientTls;

/// How long connecting, and each read and write, may take.
const IO_TIMEOUT: Duration = Duration::from_secs(5);

/// Whether the `https` URL serves this very certificate. Makes only a handshake, which needs no quorum. Blocks.
///
/// # Errors
/// Fails if no certificate was seen, for example because nothing listens.
pub(super) fn is_served_at(certificate: &NodeCertificate, url: &str) -> io::Result<bool> {
    // With the certificate in the place of the CA, the handshake accepts no other.
    let path = Some(certificate.path.clone());
    let files = ClientTls { ca: path.clone(), cert: path, key: Some(certificate.key.clone()), server_name: None };
    is_accepted(&files, url.trim_start_matches("https://").trim_end_matches('/'))
}

/// Whether the certificate at `HOST:PORT` is from one of the CAs in this file. Makes only a handshake. Blocks.
///
/// # Errors
/// Fails if no certificate was seen, or if the certificate has another fault.
pub fn is_server_of_ca(ca: &Path, address: &str) -> io::Result<bool> {
    is_accepted(&ClientTls { ca: Some(ca.to_owned()), cert: None, key: None, server_name: None }, address)
}

fn is_accepted(files: &ClientTls, address: &str) -> io::Result<bool> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let mut connection =
        ClientConnection::new(files.load().map_err(io::Error::other)?.config, name).map_err(io::Error::other)?;

    let mut stream = connect(address)?;
    stream.set_read_timeout(Some(IO_TIMEOUT))?;
    stream.set_write_timeout(Some(IO_TIMEOUT))?;
    match connection.complete_io(&mut stream) {
        Ok(_) if !connection.is_handshaking() => Ok(true),
        Err(error) if is_other_certificate(&error) => Ok(false),
        Err(error) if error.kind() != io::ErrorKind::WouldBlock => Err(error),
        _ => Err(io::Error::new(io::ErrorKind::TimedOut, "the handshake timed out")),
    }
}

fn connect(address: &str) -> io::Result<TcpStream> {
    let mut failure = io::Error::other("the host has no address");
    for address in address.to_socket_addrs()? {
        match TcpStream::connect_timeout(&address, IO_TIMEOUT) {
            Ok(stream) => return Ok(stream),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

fn is_other_certificate(error: &io::Error) -> bool {
    let cause = error.get_ref().and_then(|inner| inner.downcast_ref::<Error>());
    matches!(
        cause,
        Some(Error::InvalidCertificate(
            CertificateError::UnknownIssuer | CertificateError::BadSignature | CertificateError::Other(_)
        ))
    )
}
