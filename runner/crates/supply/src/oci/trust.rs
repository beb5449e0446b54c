//! Which certificates of registries are trusted.

use std::path::Path;

use tokio_rustls::rustls::{CertificateError, ClientConfig, Error, RootCertStore};

use crate::SupplyError;
use runner_core::Problem;

/// Trusts the system's CAs, and the CAs or self-signed certificates in `ca`.
pub(super) fn configure(ca: Option<&Path>) -> Result<ClientConfig, SupplyError> {
    let unusable = |error: &dyn std::error::Error| Problem::new(format!("TLS for the registry cannot be set up: {error}"));
    let listed = ca.map(runner_tls::pem::certificates).transpose().map_err(|e| unusable(&e))?.unwrap_or_default();
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    for certificate in &listed {
        roots.add(certificate.clone()).map_err(|e| unusable(&e))?;
    }

    let verifier = runner_tls::build_verifier(roots, listed).map_err(|e| unusable(&e))?;
    Ok(runner_tls::start_client_config().dangerous().with_custom_certificate_verifier(verifier).with_no_client_auth())
}

/// Explains the errors for an untrusted certificate, for which rustls has only a type's name.
pub(super) fn explain(error: &(dyn std::error::Error + 'static)) -> Option<&'static str> {
    if let Some(wrapper) = error.downcast_ref::<std::io::Error>() {
        return explain(wrapper.get_ref()?);
    }
    match error.downcast_ref::<Error>()? {
        Error::InvalidCertificate(CertificateError::UnknownIssuer | CertificateError::BadSignature) => {
            Some("its certificate is not trusted: no known CA signed it")
        }
        Error::InvalidCertificate(CertificateError::Other(other)) if other.to_string().contains("CaUsedAsEndEntity") => {
            Some("its certificate is not trusted: it is a CA's own, so --registry-ca must hold this very certificate")
        }
        _ => None,
    }
}
