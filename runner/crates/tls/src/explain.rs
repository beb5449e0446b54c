//! Explains failed handshakes in plain words.

use std::io;
use std::path::{Path, PathBuf};

use jiff::Timestamp;
use tokio_rustls::rustls::pki_types::CertificateDer;
use tokio_rustls::rustls::{AlertDescription, CertificateError, Error, InvalidMessage};
use x509_parser::oid_registry::OID_PKCS1_SHA1WITHRSA;
use x509_parser::prelude::{FromDer as _, X509Certificate};

use crate::diagnosis::Diagnosis;
use crate::{pem, unsupported};

/// The alert `handshake_failure` does not say what the two sides could not agree on.
const NO_AGREEMENT: &str = "has no cipher suite or key type in common with runner, which needs TLS 1.3 or ECDHE with \
                            AES-GCM or ChaCha20, and no P-521 key; see etcd's --cipher-suites and its log";

/// Turns rustls' errors into one sentence each, naming the files that were used.
#[derive(Clone, Debug)]
pub struct Explainer {
    ca: PathBuf,
    client: Option<PathBuf>,
    client_signed_by_ca: bool,
    /// Why etcd refuses the client's certificate, whichever CA it trusts.
    client_flaw: Option<&'static str>,
}

impl Explainer {
    /// An explainer for connections with this CA file and no client certificate.
    pub fn new(ca: &Path) -> Self {
        Self { ca: ca.into(), client: None, client_signed_by_ca: false, client_flaw: None }
    }

    /// Adds a client certificate. `signed_by_ca`: whether the CA signed it.
    pub(crate) fn with_client_certificate(self, cert: &Path, signed_by_ca: bool) -> Self {
        Self { client: Some(cert.into()), client_signed_by_ca: signed_by_ca, ..self }
    }

    /// Notes what etcd will object to in the client's certificate, which is the chain's first.
    pub(crate) fn with_flaws_of(mut self, chain: &[CertificateDer<'_>], cas: &[CertificateDer<'_>]) -> Self {
        let has_sha1 = |cert: &CertificateDer<'_>| {
            X509Certificate::from_der(cert)
                .is_ok_and(|(_, cert)| cert.signature_algorithm.algorithm == OID_PKCS1_SHA1WITHRSA)
        };
        if unsupported::find_in_signatures(chain, cas).is_some() {
            // A signature that cannot be checked here is no reason to doubt the CA.
            self.client_signed_by_ca = true;
            self.client_flaw = chain.iter().any(has_sha1).then_some("it is signed with SHA-1; reissue it with SHA-256");
        }
        if !pem::is_for_clients(&chain[0]) {
            self.client_flaw = Some("its extended key usage lacks clientAuth; use one that has it");
        }
        self
    }

    /// Explains the rustls error within an I/O error. Returns `None` if there is none.
    pub fn explain_io(&self, error: &io::Error) -> Option<String> {
        error.get_ref().and_then(|inner| inner.downcast_ref::<Error>()).map(|e| self.explain(e))
    }

    /// Explains the error in one sentence, without a full stop.
    pub fn explain(&self, error: &Error) -> String {
        match error {
            Error::InvalidCertificate(problem) => self.explain_certificate(problem),
            Error::AlertReceived(alert) => self.explain_alert(*alert),
            Error::InvalidMessage(InvalidMessage::InvalidContentType) => {
                "the endpoint does not speak TLS; is it http:// rather than https://?".to_owned()
            }
            Error::NoApplicationProtocol => {
                "the endpoint speaks TLS but not HTTP/2: it is not an etcd client port".to_owned()
            }
            other => format!("the TLS handshake failed: {other}"),
        }
    }

    /// Explains what is wrong with the endpoint's certificate.
    fn explain_certificate(&self, problem: &CertificateError) -> String {
        use CertificateError::*;
        match problem {
            // A CA of the same name with another key gives a bad signature: all of kubeadm's etcd CAs are called
            // `etcd-ca`.
            UnknownIssuer | BadSignature => {
                format!("the endpoint's certificate is not signed by the CA in {}", self.ca.display())
            }
            NotValidForNameContext { expected, presented } => {
                let names: Vec<_> = presented.iter().map(|name| plain(name)).collect();
                let names = if names.is_empty() { "no host at all in a subjectAltName, and a common name does not count".to_owned() } else { names.join(", ") };
                format!("the endpoint's certificate is not valid for {}: it names {names}", expected.to_str())
            }
            NotValidForName => "the endpoint's certificate names other hosts".to_owned(),
            ExpiredContext { not_after, .. } => format!("the endpoint's certificate expired at {}", at(not_after.as_secs())),
            Expired => "the endpoint's certificate has expired".to_owned(),
            NotValidYetContext { not_before, .. } => format!(
                "the endpoint's certificate is not valid before {}; is this machine's clock right?",
                at(not_before.as_secs())
            ),
            NotValidYet => "the endpoint's certificate is not valid yet; is this machine's clock right?".to_owned(),
            Revoked => "the endpoint's certificate was revoked".to_owned(),
            InvalidPurpose | InvalidPurposeContext { .. } => {
                "the endpoint's certificate is not meant for servers (extended key usage): it must list serverAuth itself".to_owned()
            }
            UnsupportedSignatureAlgorithmContext { .. }
            | UnsupportedSignatureAlgorithmForPublicKeyContext { .. } => {
                "runner does not support how the endpoint's certificate was signed; it supports RSA, Ed25519, and ECDSA with P-256 or P-384 \
                 and SHA-256 or SHA-384"
                    .to_owned()
            }
            Other(other) if other.0.is::<Diagnosis>() => other.to_string(),
            Other(other) => format!("the endpoint's certificate cannot be used: {other}"),
            other => format!("the endpoint's certificate cannot be used: {other}"),
        }
    }

    /// Explains why the endpoint refused the handshake, which is mostly about our certificate.
    fn explain_alert(&self, alert: AlertDescription) -> String {
        use AlertDescription::*;
        if alert == InternalError {
            return "the endpoint failed in the TLS handshake, as etcd does if it cannot load its own certificate or key; \
                    see its log"
                .to_owned();
        }
        let Some(client) = &self.client else {
            return match alert {
                HandshakeFailure => {
                    format!("the endpoint requires a client certificate, and none was given; or it {NO_AGREEMENT}")
                }
                CertificateRequired | BadCertificate => {
                    "the endpoint requires a client certificate, and none was given".to_owned()
                }
                other => format!("the endpoint refused the TLS handshake: {other:?}"),
            };
        };
        let client = client.display();
        if let (Some(flaw), UnknownCA | BadCertificate) = (self.client_flaw, alert) {
            return format!("the endpoint refused our client certificate {client}: {flaw}");
        }
        let doubt = if self.client_signed_by_ca {
            String::new()
        } else {
            format!(" (the CA in {} did not sign it)", self.ca.display())
        };
        match alert {
            HandshakeFailure => format!("the endpoint {NO_AGREEMENT}"),
            CertificateExpired => format!("the endpoint says that our client certificate {client} has expired"),
            UnknownCA => {
                format!("the endpoint does not trust the CA that signed our client certificate {client}{doubt}")
            }
            CertificateRequired
            | BadCertificate
            | CertificateUnknown
            | UnsupportedCertificate
            | CertificateRevoked
            | AccessDenied
            | DecryptError => {
                format!("the endpoint refused our client certificate {client}{doubt}")
            }
            other => format!("the endpoint refused the TLS handshake: {other:?}"),
        }
    }
}

/// Removes the wrapping from a name as webpki prints it: `IpAddress(127.0.0.1)`, `DnsName("localhost")`.
fn plain(name: &str) -> &str {
    let inner = name.split_once('(').and_then(|(_, rest)| rest.strip_suffix(')')).unwrap_or(name);
    inner.trim_matches('"')
}

fn at(seconds: u64) -> Timestamp {
    i64::try_from(seconds).ok().and_then(|s| Timestamp::from_second(s).ok()).unwrap_or(Timestamp::MAX)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_lose_their_wrapping() {
        assert_eq!(plain("DnsName(\"localhost\")"), "localhost");
        assert_eq!(plain("IpAddress(127.0.0.1)"), "127.0.0.1");
        assert_eq!(plain("localhost"), "localhost");
    }

    #[test]
    fn the_sentence_names_the_file_that_matters() {
        let none = Explainer::new(Path::new("/pki/ca.crt"));
        let wrong_ca = Error::InvalidCertificate(CertificateError::UnknownIssuer);
        assert_eq!(none.explain(&wrong_ca), "the endpoint's certificate is not signed by the CA in /pki/ca.crt");
        let required = Error::AlertReceived(AlertDescription::CertificateRequired);
        assert_eq!(none.explain(&required), "the endpoint requires a client certificate, and none was given");

        let foreign = none.with_client_certificate(Path::new("/pki/me.crt"), false);
        let refused = Error::AlertReceived(AlertDescription::UnknownCA);
        assert_eq!(
            foreign.explain(&refused),
            "the endpoint does not trust the CA that signed our client certificate /pki/me.crt (the CA in /pki/ca.crt did not \
             sign it)"
        );
    }
}
