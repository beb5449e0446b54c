//! Finds out why an etcd's certificate is refused, while the certificate is still at hand.

use std::path::Path;
use std::sync::Arc;

use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::{CertificateError, Error, OtherError};
use x509_parser::prelude::{FromDer as _, X509Certificate, X509Version};

use crate::{pem, unsupported};

/// Why a certificate is refused, as a whole sentence.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Diagnosis(String);

impl Diagnosis {
    fn unusable(reason: &str) -> Self {
        Self(format!("the endpoint's certificate cannot be used: {reason}"))
    }
}

impl From<Diagnosis> for Error {
    fn from(diagnosis: Diagnosis) -> Self {
        CertificateError::Other(OtherError(Arc::new(diagnosis))).into()
    }
}

/// Fails if the certificate has a key that rustls does not support.
pub(crate) fn check_key(shown: &CertificateDer<'_>) -> Result<(), Diagnosis> {
    let Some(reason) = unsupported::find_in_key(shown) else { return Ok(()) };
    let is_self_signed = X509Certificate::from_der(shown).is_ok_and(|(_, cert)| cert.subject() == cert.issuer());
    let origin = if is_self_signed { " (if it is from etcd's --auto-tls, give etcd certificates of a CA)" } else { "" };
    Err(Diagnosis::unusable(&format!("{reason}{origin}")))
}

/// Returns a better reason for a chain that was refused, if there is one. `cas` are the certificates in `ca_path`.
pub(crate) fn diagnose(chain: &[CertificateDer<'_>], cas: &[CertificateDer<'static>], ca_path: &Path) -> Option<Diagnosis> {
    let shown = chain.first()?;
    let (_, cert) = X509Certificate::from_der(shown).ok()?;
    let ca = ca_path.display();
    if cert.version() != X509Version::V3 {
        return Some(Diagnosis::unusable(
            "it is of X.509 version 1, and so names no host; reissue it with a subjectAltName",
        ));
    }
    if cas.contains(shown) {
        return None;
    }
    if let Some(reason) = unsupported::find_in_signatures(chain, cas) {
        return Some(Diagnosis::unusable(&reason));
    }

    if pem::trusted(chain, cas) {
        let reason = format!("it is marked as a CA's; reissue it with CA:FALSE, or add it to a copy of {ca}");
        return cert.is_ca().then(|| Diagnosis::unusable(&reason));
    }
    let foreign = format!("the endpoint's certificate is not signed by the CA in {ca}");
    if cert.verify_signature(None).is_ok() && cert.subject() == cert.issuer() {
        return Some(Diagnosis(format!(
            "{foreign}: it is self-signed; give a file with the members' certificates as the CA"
        )));
    }
    // rustls looks at the mark before it looks for the issuer.
    cert.is_ca().then_some(Diagnosis(foreign))
}
