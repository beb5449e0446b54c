//! Finds out whether a port serves the certificate that is in a file, or one from a given CA.

use std::io;
use std::net::{TcpStream, ToSocketAddrs as _};
use std::sync::Arc;
use std::time::Duration;

use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName};
use tokio_rustls::rustls::{CertificateError, ClientConfig, ClientConnection, Error, RootCertStore};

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
    is_accepted(files.load().map_err(io::Error::other)?.config, url.trim_start_matches("https://").trim_end_matches('/'))
}

/// Whether the certificate at `HOST:PORT` is from one of these CAs, which are in DER. Makes only a handshake. Blocks.
///
/// # Errors
/// Fails if no certificate was seen, or if the certificate has another fault.
pub fn is_server_of_ca(cas: Vec<Vec<u8>>, address: &str) -> io::Result<bool> {
    let mut roots = RootCertStore::empty();
    for ca in cas {
        roots.add(CertificateDer::from(ca)).map_err(io::Error::other)?;
    }
    is_accepted(Arc::new(crate::start_client_config().with_root_certificates(roots).with_no_client_auth()), address)
}

fn is_accepted(config: Arc<ClientConfig>, address: &str) -> io::Result<bool> {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host).trim_matches(['[', ']']);
    let name = ServerName::try_from(host.to_owned()).map_err(io::Error::other)?;
    let mut connection = ClientConnection::new(config, name).map_err(io::Error::other)?;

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
            CertificateError::UnknownIssuer
                | CertificateError::BadSignature
                | CertificateError::UnsupportedSignatureAlgorithmForPublicKeyContext { .. }
                | CertificateError::Other(_)
        ))
    )
}
