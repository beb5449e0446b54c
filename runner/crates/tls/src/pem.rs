//! Reads PEM files, and checks certificates.

use std::io;
use std::path::Path;

use jiff::Timestamp;
use tokio_rustls::rustls::pki_types::pem::{self, PemObject};
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use x509_parser::certificate::BasicExtension;
use x509_parser::extensions::{ExtendedKeyUsage, KeyUsage};
use x509_parser::prelude::{FromDer, X509Certificate, X509Version};

use super::TlsError;
use runner_core::clock;
use runner_core::text::one_line;

/// The largest file that is read, in bytes: the bundle of all public CAs is a fifth of it.
const MAX_SIZE: u64 = 1 << 20;

/// Returns the certificates in the file, at least one. All of them can be parsed.
pub fn certificates(path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let text = read(path)?;
    let certs: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&text).collect();
    let certs = certs.map_err(|e| match no_pem(path, &text, "certificate") {
        // The headers of such a key in the same file are no base64.
        encrypted @ TlsError::Encrypted { .. } => encrypted,
        _ => TlsError::BadCertificate { path: path.into(), reason: words(&e) },
    })?;
    if certs.is_empty() {
        return Err(no_pem(path, &text, "certificate"));
    }
    for cert in &certs {
        parse(cert, path)?;
    }
    Ok(certs)
}

/// Refuses a CA file with a key or a revocation list in it: etcd takes each block for a certificate
/// (`NewCertPool`, client/pkg/tlsutil/tlsutil.go).
pub(crate) fn check_only_certificates(path: &Path) -> Result<(), TlsError> {
    let text = read(path)?;
    let text = String::from_utf8_lossy(&text);
    let mut labels = text.lines().filter_map(|line| line.trim_end().strip_prefix("-----BEGIN ")?.strip_suffix("-----"));
    let Some(label) = labels.find(|label| !label.ends_with("CERTIFICATE")) else { return Ok(()) };
    let reason = format!("it also holds a block {label:?}, and etcd starts only with a CA file of certificates alone");
    Err(TlsError::BadCertificate { path: path.into(), reason })
}

/// Returns the first private key in the file.
pub fn key(path: &Path) -> Result<PrivateKeyDer<'static>, TlsError> {
    let text = read(path)?;
    let labelled = PrivateKeyDer::from_pem_slice(&text).map_err(|_| no_pem(path, &text, "private key"))?;
    // Go finds the encoding from the content, so a wrong label goes unnoticed with etcd.
    Ok(PrivateKeyDer::try_from(labelled.secret_der().to_vec()).unwrap_or(labelled))
}

/// Parses a certificate. `path` is its file, for errors.
pub fn parse<'a>(cert: &'a CertificateDer<'_>, path: &Path) -> Result<X509Certificate<'a>, TlsError> {
    X509Certificate::from_der(cert)
        .map(|(_, parsed)| parsed)
        .map_err(|e| TlsError::BadCertificate { path: path.into(), reason: e.to_string() })
}

/// Checks that the certificate is in date.
pub fn check_validity(cert: &CertificateDer<'_>, path: &Path) -> Result<(), TlsError> {
    let parsed = parse(cert, path)?;
    let (from, until) = (parsed.validity().not_before.timestamp(), parsed.validity().not_after.timestamp());
    let now = clock::today().as_second();
    let at = |second| Timestamp::from_second(second).unwrap_or(Timestamp::MAX);
    match () {
        () if now > until => Err(TlsError::Expired { path: path.into(), at: at(until) }),
        () if now < from => Err(TlsError::NotYetValid { path: path.into(), at: at(from) }),
        () => Ok(()),
    }
}

/// Returns the certificates of a bundle that are in date. While a CA is replaced, its old certificate lies beside the
/// new one for a long time, and may expire there. That is no reason to refuse the whole bundle.
///
/// # Errors
///
/// If none is in date: why the first is not.
pub(crate) fn in_date(certs: Vec<CertificateDer<'static>>, path: &Path) -> Result<Vec<CertificateDer<'static>>, TlsError> {
    let mut first = None;
    let mut valid = Vec::new();
    for cert in certs {
        match check_validity(&cert, path) {
            Ok(()) => valid.push(cert),
            Err(error @ (TlsError::Expired { .. } | TlsError::NotYetValid { .. })) => first = first.or(Some(error)),
            Err(error) => return Err(error),
        }
    }
    match first {
        Some(error) if valid.is_empty() => Err(error),
        _ => Ok(valid),
    }
}

/// Whether others accept certificates that this one has signed (`CheckSignatureFrom`, crypto/x509/x509.go): it is a CA's
/// or older than version 3, which introduced that mark, and its key usage, if it has one, permits it.
pub(crate) fn may_sign(cert: &X509Certificate<'_>) -> bool {
    let signs = |usage: Option<BasicExtension<&KeyUsage>>| usage.is_none_or(|usage| usage.value.key_cert_sign());
    (cert.is_ca() || cert.version() != X509Version::V3) && cert.key_usage().is_ok_and(signs)
}

/// Returns when the last of these CAs expires that has issued none of the others. Each expires with its issuer at the latest.
pub(crate) fn find_end_of_cas(certs: &[X509Certificate<'_>]) -> Option<i64> {
    let cas = || certs.iter().filter(|cert| may_sign(cert));
    let is_issuer = |ca: &X509Certificate<'_>, cert: &X509Certificate<'_>| {
        cert.issuer() == ca.subject() && cert.subject() != ca.subject()
    };
    let end = |cert: &X509Certificate<'_>| cert.validity().not_after.timestamp();
    let end_with_issuer = |cert: &X509Certificate<'_>| {
        let of_issuer = cas().filter(|ca| is_issuer(ca, cert)).map(end).max();
        end(cert).min(of_issuer.unwrap_or(i64::MAX))
    };
    let lowest = cas().filter(|ca| !cas().any(|cert| is_issuer(ca, cert)));
    // CAs that have signed each other leave none.
    lowest.map(end_with_issuer).max().or_else(|| cas().map(end).max())
}

/// Whether etcd accepts the certificate's extended key usage from a client.
pub(crate) fn is_for_clients(cert: &CertificateDer<'_>) -> bool {
    has_usage(cert, |usage| usage.client_auth || usage.any)
}

/// Whether etcd accepts the certificate's extended key usage from a server.
pub(crate) fn is_for_servers(cert: &CertificateDer<'_>) -> bool {
    has_usage(cert, |usage| usage.server_auth || usage.any)
}

fn has_usage(cert: &CertificateDer<'_>, fits: impl Fn(&ExtendedKeyUsage<'_>) -> bool) -> bool {
    let Ok((_, cert)) = X509Certificate::from_der(cert) else { return false };
    cert.extended_key_usage().is_ok_and(|usage| usage.is_none_or(|usage| fits(usage.value)))
}

/// Whether someone who trusts these CAs accepts the first certificate of the chain, with the help of the others. As in
/// Go, a certificate names its issuer by the exact bytes of the issuer's subject, and one that is itself among the CAs is
/// accepted. Does not check names, dates and constraints.
pub fn trusted(chain: &[CertificateDer<'_>], cas: &[CertificateDer<'_>]) -> bool {
    // The certificates that lead away from the first one, each once.
    let mut reached: Vec<_> = chain.iter().take(1).collect();
    let mut at = 0;
    while let Some(cert) = reached.get(at).copied() {
        if cas.iter().any(|ca| ca == cert || issued(cert, ca)) {
            return true;
        }
        let next: Vec<_> = chain.iter().filter(|other| !reached.contains(other) && issued(cert, other)).collect();
        reached.extend(next);
        at += 1;
    }
    false
}

/// Whether the CA has issued the certificate.
fn issued(cert: &CertificateDer<'_>, ca: &CertificateDer<'_>) -> bool {
    let (Ok((_, cert)), Ok((_, ca))) = (X509Certificate::from_der(cert), X509Certificate::from_der(ca)) else {
        return false;
    };
    cert.issuer().as_raw() == ca.subject().as_raw() && may_sign(&ca) && cert.verify_signature(Some(ca.public_key())).is_ok()
}

/// Returns what is wrong with the text, because the crate's own messages are lists of the file's bytes.
fn words(error: &pem::Error) -> String {
    match error {
        pem::Error::MissingSectionEnd { .. } => "a PEM section has no END line".to_owned(),
        pem::Error::IllegalSectionStart { .. } => "a BEGIN line is malformed".to_owned(),
        other => one_line(&other.to_string(), 200),
    }
}

fn read(path: &Path) -> Result<Vec<u8>, TlsError> {
    let path = path.to_owned();
    runner_core::user_file::read(&path, MAX_SIZE).map_err(|source| match source.kind() {
        io::ErrorKind::FileTooLarge => TlsError::BadCertificate { path, reason: "it is larger than 1 MiB".to_owned() },
        io::ErrorKind::NotFound => TlsError::Missing { path },
        _ => TlsError::Unreadable { path, source },
    })
}

/// Explains why a file has no PEM block of this kind.
fn no_pem(path: &Path, text: &[u8], wanted: &'static str) -> TlsError {
    let path = path.to_owned();
    // In PKCS#8 and in the older form, in this order.
    let encrypted = ["BEGIN ENCRYPTED PRIVATE KEY", "Proc-Type: 4,ENCRYPTED"];
    let has = |part: &str| text.windows(part.len()).any(|window| window == part.as_bytes());
    match () {
        () if encrypted.into_iter().any(has) => TlsError::Encrypted { path },
        () if has("\u{feff}-----BEGIN") || text.starts_with(&[0xff, 0xfe]) => {
            let reason = "it has a byte order mark, which etcd cannot read either; save it as plain ASCII".to_owned();
            if wanted == "certificate" {
                TlsError::BadCertificate { path, reason }
            } else {
                TlsError::BadKey { path, reason }
            }
        }
        // The beginning of a long sequence (X.690), which certificates and most keys are.
        () if text.starts_with(&[0x30, 0x82]) => TlsError::Binary { path, wanted },
        () => TlsError::NotPem { path, wanted },
    }
}
