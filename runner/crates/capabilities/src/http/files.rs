//! Reads the files that an HTTP grant names. Each error begins with the grant's key.

use std::path::Path;

use tokio_rustls::rustls::RootCertStore;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::sign::CertifiedKey;

use crate::secrets;
use runner_config::grants::HttpGrant;
use runner_tls::{TlsError, pem};

/// Checks that the grant's keys fit together, and that its CAs can be used.
pub(crate) fn check_public_parts(grant: &HttpGrant) -> Result<(), String> {
    if grant.proxy_credentials.is_some() && grant.proxy.is_none() {
        return Err("proxyCredentials is given without proxy".to_owned());
    }
    find_identity_files(grant)?;
    add_authorities(&mut RootCertStore::empty(), grant).map(drop)
}

/// Adds the certificates of the grant's `caFile` to the roots, and returns them.
pub(super) fn add_authorities(roots: &mut RootCertStore, grant: &HttpGrant) -> Result<Vec<CertificateDer<'static>>, String> {
    let Some(file) = &grant.ca_file else { return Ok(Vec::new()) };
    let unusable = |why: String| format!("caFile cannot be used: {why}");
    let certificates = read_certificates(file).map_err(unusable)?;
    for certificate in &certificates {
        roots.add(certificate.clone()).map_err(|e| unusable(format!("{}: {e}", file.display())))?;
    }
    Ok(certificates)
}

/// Returns the grant's client certificate with its key, if it has one.
pub(crate) fn read_identity(grant: &HttpGrant) -> Result<Option<CertifiedKey>, String> {
    let Some((cert_file, key_file)) = find_identity_files(grant)? else { return Ok(None) };
    let bad_certificate = |why: String| format!("certFile cannot be used: {why}");
    let bad_key = |why: String| format!("keyFile cannot be used: {why}");

    let chain = read_certificates(cert_file).map_err(bad_certificate)?;
    pem::check_validity(&chain[0], cert_file).map_err(|e| bad_certificate(e.to_string()))?;
    let certificate = pem::parse(&chain[0], cert_file).map_err(|e| bad_certificate(e.to_string()))?;

    secrets::open_private(key_file).map_err(|refused| bad_key(refused.message))?;
    let key = pem::key(key_file).map_err(|e| bad_key(e.to_string()))?;
    let key = runner_tls::crypto_provider().key_provider.load_private_key(key);
    let key = key.map_err(|e| bad_key(format!("{}: {e}", key_file.display())))?;
    // rustls would compare them too, but it refuses the certificates of version 1 that `openssl x509 -req` makes.
    if key.public_key().is_some_and(|public| public.as_ref() != certificate.public_key().raw) {
        return Err(bad_key(TlsError::KeyMismatch { cert: cert_file.into(), key: key_file.into() }.to_string()));
    }
    Ok(Some(CertifiedKey::new(chain, key)))
}

fn find_identity_files(grant: &HttpGrant) -> Result<Option<(&Path, &Path)>, String> {
    match (grant.cert_file.as_deref(), grant.key_file.as_deref()) {
        (Some(_), None) => Err("certFile is given without keyFile".to_owned()),
        (None, Some(_)) => Err("keyFile is given without certFile".to_owned()),
        (cert_file, key_file) => Ok(cert_file.zip(key_file)),
    }
}

fn read_certificates(file: &Path) -> Result<Vec<CertificateDer<'static>>, String> {
    // Opening a pipe would wait for its writer.
    if file.metadata().is_ok_and(|metadata| !metadata.is_file()) {
        return Err(format!("{} is not a file", file.display()));
    }
    pem::certificates(file).map_err(|e| e.to_string())
}
