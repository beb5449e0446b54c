//! Finds out why an etcd's certificate is refused, while the certificate is still at hand.

use std::path::PathBuf;
use std::sync::Arc;

use tokio_rustls::rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use tokio_rustls::rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use tokio_rustls::rustls::{CertificateError, DigitallySignedStruct, Error, OtherError, SignatureScheme};
use x509_parser::prelude::{FromDer as _, X509Certificate, X509Version};

use crate::verifier::Verifier;
use crate::{pem, unsupported};

/// Why a certificate is refused, as a whole sentence.
#[derive(Debug, thiserror::Error)]
#[error("{0}")]
pub(crate) struct Diagnosis(String);

/// Replaces the errors of a verifier by better ones. Accepts nothing that the verifier refuses.
#[derive(Debug)]
pub(crate) struct DiagnosingVerifier {
    pub(crate) inner: Verifier,
    pub(crate) cas: Vec<CertificateDer<'static>>,
    pub(crate) ca_path: PathBuf,
}

impl Diagnosis {
    fn unusable(reason: &str) -> Self {
        Self(format!("the endpoint's certificate cannot be used: {reason}"))
    }

    fn into_error(self) -> Error {
        CertificateError::Other(OtherError(Arc::new(self))).into()
    }
}

impl DiagnosingVerifier {
    fn diagnose(&self, chain: &[CertificateDer<'_>]) -> Option<Diagnosis> {
        let shown = chain.first()?;
        let (_, cert) = X509Certificate::from_der(shown).ok()?;
        let ca = self.ca_path.display();
        if cert.version() != X509Version::V3 {
            return Some(Diagnosis::unusable(
                "it is of X.509 version 1, and so names no host; reissue it with a subjectAltName",
            ));
        }
        if self.cas.contains(shown) {
            return None;
        }
        if let Some(reason) = unsupported::find_in_signatures(chain, &self.cas) {
            return Some(Diagnosis::unusable(&reason));
        }

        if pem::trusted(chain, &self.cas) {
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
}

impl ServerCertVerifier for DiagnosingVerifier {
    fn verify_server_cert(
        &self,
        shown: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        name: &ServerName<'_>,
        ocsp: &[u8],
        now: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        if let Some(reason) = unsupported::find_in_key(shown) {
            let is_self_signed = X509Certificate::from_der(shown).is_ok_and(|(_, cert)| cert.subject() == cert.issuer());
            let origin =
                if is_self_signed { " (if it is from etcd's --auto-tls, give etcd certificates of a CA)" } else { "" };
            return Err(Diagnosis::unusable(&format!("{reason}{origin}")).into_error());
        }
        self.inner.verify_server_cert(shown, intermediates, name, ocsp, now).map_err(|error| {
            let chain = [std::slice::from_ref(shown), intermediates].concat();
            self.diagnose(&chain).map_or(error, Diagnosis::into_error)
        })
    }

    fn verify_tls12_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls12_signature(message, cert, signed)
    }

    fn verify_tls13_signature(
        &self,
        message: &[u8],
        cert: &CertificateDer<'_>,
        signed: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        self.inner.verify_tls13_signature(message, cert, signed)
    }

    /// Offers P-521, too: a server with such a key would otherwise hang up before it shows its
    /// certificate. Go takes the first scheme that fits its key, so no other server chooses it.
    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        let mut schemes = self.inner.supported_verify_schemes();
        schemes.push(SignatureScheme::ECDSA_NISTP521_SHA512);
        schemes
    }
}
