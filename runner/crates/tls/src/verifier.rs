//! Checks the certificates of endpoints.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::client::{WebPkiServerVerifier, verify_server_name};
use tokio_rustls::rustls::crypto::{WebPkiSupportedAlgorithms, verify_tls12_signature, verify_tls13_signature};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::server::ParsedCertificate;
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, RootCertStore, SignatureScheme};
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::{TlsError, diagnosis, pem};

/// Accepts what etcd's own client accepts: a certificate that leads to one of the CAs, or one that is itself in the CA
/// file. The latter can be any server's certificate. It can also be a CA's, which rustls alone refuses: `openssl req
/// -x509` creates such certificates by default, and people give them to their servers.
#[derive(Debug)]
pub(super) struct Verifier {
    /// rustls' own check, or `None` if the file has no CA.
    by_cas: Option<Arc<WebPkiServerVerifier>>,
    trusted: Vec<CertificateDer<'static>>,
    algorithms: WebPkiSupportedAlgorithms,
    /// The CA file of an etcd's client, whose errors say why a certificate is refused.
    ca_path: Option<PathBuf>,
}

impl Verifier {
    /// A check against the certificates of a CA file. `path` is the file, for errors.
    ///
    /// # Errors
    /// If rustls cannot use a certificate.
    pub(super) fn new(trusted: Vec<CertificateDer<'static>>, path: &Path) -> Result<Self, TlsError> {
        let mut roots = RootCertStore::empty();
        for cert in &trusted {
            // rustls would believe every certificate here whatever it has signed.
            if pem::may_sign(&pem::parse(cert, path)?) {
                let bad = |e: Error| TlsError::BadCertificate { path: path.into(), reason: e.to_string() };
                roots.add(cert.clone()).map_err(bad)?;
            }
        }
        Ok(Self { ca_path: Some(path.into()), ..Self::with_roots(roots, trusted)? })
    }

    fn with_roots(roots: RootCertStore, trusted: Vec<CertificateDer<'static>>) -> Result<Self, TlsError> {
        let provider = Arc::new(crate::crypto_provider());
        let build = |roots| WebPkiServerVerifier::builder_with_provider(Arc::new(roots), Arc::clone(&provider)).build();
        let by_cas = (!roots.is_empty()).then(|| build(roots)).transpose();
        let by_cas = by_cas.map_err(|e| TlsError::Refused { reason: e.to_string() })?;
        Ok(Self { by_cas, trusted, algorithms: provider.signature_verification_algorithms, ca_path: None })
    }
}

/// Builds the check for a server other than etcd: its certificate must lead to one of the `roots`,
/// or be one of those that the user has `listed`.
///
/// # Errors
/// If rustls cannot use the roots.
pub fn build_verifier(
    roots: RootCertStore,
    listed: Vec<CertificateDer<'static>>,
) -> Result<Arc<dyn ServerCertVerifier>, TlsError> {
    Ok(Arc::new(Verifier::with_roots(roots, listed)?))
}

/// Checks everything but the signature of a certificate that is trusted by itself.
fn check_trusted(cert: &CertificateDer<'_>, name: &ServerName<'_>, now: UnixTime) -> Result<ServerCertVerified, Error> {
    let (_, parsed) = X509Certificate::from_der(cert).map_err(|_| CertificateError::BadEncoding)?;
    let now = i64::try_from(now.as_secs()).unwrap_or(i64::MAX);
    if now > parsed.validity().not_after.timestamp() {
        return Err(CertificateError::Expired.into());
    }
    if now < parsed.validity().not_before.timestamp() {
        return Err(CertificateError::NotValidYet.into());
    }
    let usage = parsed.extended_key_usage().map_err(|_| CertificateError::BadEncoding)?;
    if usage.is_some_and(|usage| !usage.value.server_auth && !usage.value.any) {
        return Err(CertificateError::InvalidPurpose.into());
    }
    verify_server_name(&ParsedCertificate::try_from(cert)?, name)?;
    Ok(ServerCertVerified::assertion())
}

impl ServerCertVerifier for Verifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        let verdict = match &self.by_cas {
            _ if self.trusted.contains(shown) => check_trusted(shown, name, now),
            Some(by_cas) => by_cas.verify_server_cert(shown, intermediates, name, ocsp, now),
            None => Err(CertificateError::UnknownIssuer.into()),
        };
        let Some(ca_path) = &self.ca_path else { return verdict };
        diagnosis::check_key(shown)?;
        let chain = [std::slice::from_ref(shown), intermediates].concat();
        verdict.map_err(|error| diagnosis::diagnose(&chain, &self.trusted, ca_path).map_or(error, Error::from))
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls12_signature(message, cert, signed, &self.algorithms)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        verify_tls13_signature(message, cert, signed, &self.algorithms)
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.algorithms.supported_schemes();
        // An etcd with a P-521 key would otherwise hang up before it shows its certificate. Go takes the first scheme that fits its
        // key, so no other etcd chooses this one.
        if self.ca_path.is_some() {
            schemes.push(SignatureScheme::ECDSA_NISTP521_SHA512);
        }
        schemes
    }
}
