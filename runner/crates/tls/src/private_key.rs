//! Private keys in forms that ring, the cryptography library, does not read.

use std::path::Path;
use std::sync::Arc;

use tokio_rustls::rustls::crypto::ring::sign::any_supported_type;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};
use tokio_rustls::rustls::sign::SigningKey;
use x509_parser::prelude::X509Certificate;
use yasna::{ASN1Result, Tag, parse_der};

use crate::{TlsError, pem, unsupported};

/// An elliptic-curve key: `ECPrivateKey` (RFC 5915).
struct EcKey {
    private: Vec<u8>,
    has_public: bool,
}

impl EcKey {
    /// Returns `None` for keys of other types.
    fn of(key: &PrivateKeyDer<'_>) -> Option<Self> {
        match key {
            PrivateKeyDer::Sec1(key) => Self::parse(key.secret_sec1_der()),
            PrivateKeyDer::Pkcs8(key) => Self::parse(&within_pkcs8(key.secret_pkcs8_der()).ok()?),
            _ => return None,
        }
        .ok()
    }

    fn parse(der: &[u8]) -> ASN1Result<Self> {
        parse_der(der, |reader| {
            reader.read_sequence(|parts| {
                parts.next().read_u8()?;
                let private = parts.next().read_bytes()?;
                parts.read_optional(|part| part.read_tagged(Tag::context(0), |curve| curve.read_der()))?;
                let public = parts.read_optional(|part| part.read_tagged(Tag::context(1), |point| point.read_der()))?;
                Ok(Self { private, has_public: public.is_some() })
            })
        })
    }
}

/// Whether this is an elliptic-curve key without its public part. Some programs write keys like that, ring refuses them,
/// and [`completed`] helps.
pub(crate) fn lacks_public_part(key: &PrivateKeyDer<'_>) -> bool {
    EcKey::of(key).is_some_and(|key| !key.has_public)
}

/// Adds the public part to an elliptic-curve key that lacks it. Takes it from the certificate, without checking that the
/// two belong together: ring checks that when it reads the key. Returns any other key as it is.
pub(crate) fn completed(key: PrivateKeyDer<'static>, cert: &X509Certificate<'_>) -> PrivateKeyDer<'static> {
    let Some(ec) = EcKey::of(&key).filter(|key| !key.has_public) else { return key };
    // SubjectPublicKeyInfo: the algorithm with its curve, which PKCS#8 writes the same way, and the public key.
    let algorithm = parse_der(cert.public_key().raw, |reader| {
        reader.read_sequence(|parts| {
            let algorithm = parts.next().read_der()?;
            parts.next().read_der()?;
            Ok(algorithm)
        })
    });
    let Ok(algorithm) = algorithm else { return key };
    let public = &cert.public_key().subject_public_key.data;
    let complete = yasna::construct_der(|writer| {
        writer.write_sequence(|parts| {
            parts.next().write_u8(1);
            parts.next().write_bytes(&ec.private);
            parts.next().write_tagged(Tag::context(1), |point| point.write_bitvec_bytes(public, public.len() * 8));
        });
    });
    PrivateKeyDer::Pkcs8(pkcs8(&algorithm, &complete).into())
}

/// Returns a key in PKCS#8 (`PrivateKeyInfo`, RFC 5208): version 0, the algorithm's identifier, and the key.
pub(crate) fn pkcs8(algorithm: &[u8], key: &[u8]) -> Vec<u8> {
    yasna::construct_der(|writer| {
        writer.write_sequence(|parts| {
            parts.next().write_u8(0);
            parts.next().write_der(algorithm);
            parts.next().write_bytes(key);
        });
    })
}

/// Returns the key within PKCS#8.
fn within_pkcs8(der: &[u8]) -> ASN1Result<Vec<u8>> {
    parse_der(der, |reader| {
        reader.read_sequence(|parts| {
            parts.next().read_u8()?;
            parts.next().read_der()?;
            let key = parts.next().read_bytes()?;
            // Attributes, and since RFC 5958 a public key.
            while parts.read_optional(|part| part.read_der())?.is_some() {}
            Ok(key)
        })
    })
}

/// Reads the key of a certificate for signing.
///
/// # Errors
/// If ring does not support the key, or if it belongs to another certificate.
pub(crate) fn signing(path: &Path, cert: &CertificateDer<'_>, cert_path: &Path) -> Result<Arc<dyn SigningKey>, TlsError> {
    let (given, cert) = (pem::key(path)?, pem::parse(cert, cert_path)?);
    let mismatch = || TlsError::KeyMismatch { cert: cert_path.into(), key: path.into() };
    let key = any_supported_type(&completed(given.clone_key(), &cert)).map_err(|_| match lacks_public_part(&given) {
        // ring has compared the key with the certificate's public part.
        true if supported(&cert) => mismatch(),
        _ => explain_refusal(&given, path, &cert),
    })?;
    match key.public_key() {
        Some(public) if public.as_ref() != cert.public_key().raw => Err(mismatch()),
        _ => Ok(key),
    }
}

/// Whether ring supports the certificate's elliptic curve: a point of P-256 or P-384 has this many bytes.
fn supported(cert: &X509Certificate<'_>) -> bool {
    matches!(cert.public_key().subject_public_key.data.len(), 65 | 97)
}

/// Says why the key of this certificate cannot be used, with its size if that is the reason.
pub(crate) fn explain_refusal(key: &PrivateKeyDer<'_>, path: &Path, cert: &X509Certificate<'_>) -> TlsError {
    match unsupported::count_rsa_bits(cert).filter(|bits| ![2048, 3072, 4096].contains(bits)) {
        Some(bits) => TlsError::BadKey {
            path: path.into(),
            reason: format!("it is an RSA key of {bits} bits, and runner needs one of 2048, 3072 or 4096"),
        },
        None => refused(key, path),
    }
}

/// Says why a key that ring refuses cannot be used.
pub(crate) fn refused(key: &PrivateKeyDer<'_>, path: &Path) -> TlsError {
    match EcKey::of(key) {
        Some(key) if !key.has_public => TlsError::NoPublicPart { path: path.into() },
        Some(_) => TlsError::BadKey { path: path.into(), reason: "its elliptic curve is not supported".to_owned() },
        None => TlsError::BadKey { path: path.into(), reason: "its type or size is not supported".to_owned() },
    }
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    use tokio_rustls::rustls::pki_types::pem::PemObject as _;
    use x509_parser::prelude::FromDer as _;

    use super::*;

    /// Reads a key and its certificate from the folder of the `pki` tests.
    fn pair(name: &str) -> (PrivateKeyDer<'static>, CertificateDer<'static>) {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("src/pki/testdata").join(name);
        let key = PrivateKeyDer::from_pem_file(path.with_extension("key")).unwrap();
        (key, CertificateDer::from_pem_file(path.with_extension("crt")).unwrap())
    }

    fn readable(key: &PrivateKeyDer<'_>) -> bool {
        any_supported_type(key).is_ok()
    }

    #[test]
    fn a_certificate_completes_its_key_and_no_other() {
        for (name, other) in [("repeated", "constrained"), ("multivalued", "repeated")] {
            let (key, cert) = pair(name);
            let complete =
                |cert: &CertificateDer<'_>| completed(key.clone_key(), &X509Certificate::from_der(cert).unwrap().1);
            assert!(!readable(&key) && lacks_public_part(&key));
            assert!(readable(&complete(&cert)), "{name}");
            assert!(!readable(&complete(&pair(other).1)), "{name} with the certificate of {other}");
        }
    }

    #[test]
    fn other_keys_stay_as_they_are() {
        for name in ["rsa-ca", "constrained", "p521"] {
            let (key, cert) = pair(name);
            assert_eq!(completed(key.clone_key(), &X509Certificate::from_der(&cert).unwrap().1), key);
        }
    }

    #[test]
    fn a_refusal_says_what_helps() {
        let said = |name: &str| {
            let error = refused(&pair(name).0, Path::new("/pki/ca.key"));
            format!("{error}: {}", error.hint().plain())
        };
        assert_eq!(
            said("repeated"),
            "/pki/ca.key is an elliptic-curve key without its public part: `openssl ec -in /pki/ca.key -out /pki/ca.key.new` adds \
             it; then use the new file"
        );
        assert_eq!(
            said("p521"),
            "/pki/ca.key is not a usable private key: its elliptic curve is not supported: RSA, ECDSA (P-256, P-384) and Ed25519 keys in \
             PKCS#1, SEC 1 or PKCS#8 are supported"
        );
    }
}
