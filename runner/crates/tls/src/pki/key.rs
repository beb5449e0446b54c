//! Private keys: creates ECDSA P-256 keys, and reads all forms that kubeadm and openssl write.

use std::path::{Path, PathBuf};

use rcgen::KeyPair;
use tokio_rustls::rustls::pki_types::{CertificateDer, PrivateKeyDer};

use super::{PkiError, files};
use crate::private_key::{self, pkcs8};
use crate::{TlsError, pem};

/// AlgorithmIdentifiers (RFC 5280): rsaEncryption with NULL; ecPublicKey with prime256v1, and with secp384r1.
const RSA: &[u8] = &[0x30, 0x0d, 0x06, 0x09, 0x2a, 0x86, 0x48, 0x86, 0xf7, 0x0d, 0x01, 0x01, 0x01, 0x05, 0x00];
const P256: &[u8] = &[
    0x30, 0x13, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01,
    0x07,
];
const P384: &[u8] =
    &[0x30, 0x10, 0x06, 0x07, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x02, 0x01, 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22];

/// Writes the certificate that `issue` returns for the key beside it. If there is no key yet, a new one is written, too,
/// readable only by its owner. Writes nothing if `issue` fails.
pub(super) fn certify(
    (cert, key): &(PathBuf, PathBuf),
    issue: impl FnOnce(&KeyPair) -> Result<String, PkiError>,
) -> Result<(), PkiError> {
    // If a run died between the two files, it has left a key, which is as good as a new one.
    let there = key.exists();
    let pair = if there { load(key)? } else { generate(key)? };
    let text = issue(&pair)?;
    if !there {
        files::write(key, pair.serialize_pem().as_bytes(), files::PRIVATE)?;
    }
    files::write(cert, text.as_bytes(), files::PUBLIC)
}

fn generate(path: &Path) -> Result<KeyPair, PkiError> {
    KeyPair::generate().map_err(|e| PkiError::Make { common_name: path.display().to_string(), reason: e.to_string() })
}

/// Reads a key: PKCS#8, and also PKCS#1 (`RSA PRIVATE KEY`, kubeadm's usual form) and SEC 1 (`EC PRIVATE KEY`).
fn load(path: &Path) -> Result<KeyPair, PkiError> {
    let key = pem::key(path)?;
    parse(&key).ok_or_else(|| private_key::refused(&key, path).into())
}

/// Reads the key of one of these certificates. Also returns that certificate.
pub(super) fn load_with<'a>(
    path: &Path,
    certs: &'a [CertificateDer<'static>],
    certs_path: &Path,
) -> Result<(&'a CertificateDer<'static>, KeyPair), PkiError> {
    let key = pem::key(path)?;
    for cert in certs {
        let parsed = pem::parse(cert, certs_path)?;
        let pair = parse(&private_key::completed(key.clone_key(), &parsed));
        let public = &parsed.public_key().subject_public_key.data;
        if let Some(pair) = pair.filter(|pair| pair.public_key_raw() == public.as_ref()) {
            return Ok((cert, pair));
        }
    }
    let readable = parse(&key).is_some() || private_key::lacks_public_part(&key);
    Err(match readable {
        true => TlsError::KeyMismatch { cert: certs_path.into(), key: path.into() },
        false => private_key::explain_refusal(&key, path, &pem::parse(&certs[0], certs_path)?),
    }
    .into())
}

/// Parses a key. rcgen on ring takes only PKCS#8, so the other forms are wrapped into it first.
fn parse(key: &PrivateKeyDer<'_>) -> Option<KeyPair> {
    let wrapped = match key {
        PrivateKeyDer::Pkcs8(key) => vec![key.secret_pkcs8_der().to_vec()],
        PrivateKeyDer::Pkcs1(key) => vec![pkcs8(RSA, key.secret_pkcs1_der())],
        // The curve may be named inside the key or only outside of it, so both curves are tried.
        PrivateKeyDer::Sec1(key) => [P256, P384].map(|curve| pkcs8(curve, key.secret_sec1_der())).to_vec(),
        _ => return None,
    };
    wrapped.iter().find_map(|der| KeyPair::try_from(der.as_slice()).ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_sec1_key_is_read_as_the_same_key() {
        let pair = KeyPair::generate().unwrap();
        let der = pair.serialize_der();
        // In ring's PKCS#8 the octet string with the SEC 1 key follows the 26 bytes of header, version and algorithm.
        let at = der.windows(P256.len()).position(|w| w == P256).unwrap() + P256.len();
        assert_eq!(der[at], 0x04);
        let sec1 = &der[at + 2..at + 2 + usize::from(der[at + 1])];
        let read = parse(&PrivateKeyDer::Sec1(sec1.to_vec().into())).unwrap();
        assert_eq!(read.public_key_raw(), pair.public_key_raw());
    }
}
