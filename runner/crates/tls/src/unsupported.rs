//! Names the keys and signatures that ring, the cryptography library, cannot check. It reports
//! several of them as bad signatures, which would send the operator looking for another CA.

use tokio_rustls::rustls::pki_types::CertificateDer;
use x509_parser::objects::{oid_registry, oid2sn};
use x509_parser::oid_registry::{
    OID_EC_P256, OID_NIST_EC_P384, OID_NIST_EC_P521, OID_PKCS1_RSASSAPSS, OID_PKCS1_SHA256WITHRSA, OID_PKCS1_SHA384WITHRSA,
    OID_PKCS1_SHA512WITHRSA, OID_SIG_ECDSA_WITH_SHA256, OID_SIG_ECDSA_WITH_SHA384, OID_SIG_ED25519, Oid,
};
use x509_parser::prelude::{FromDer as _, X509Certificate};
use x509_parser::public_key::PublicKey;

const SIGNATURES: [Oid<'static>; 7] = [
    OID_PKCS1_SHA256WITHRSA,
    OID_PKCS1_SHA384WITHRSA,
    OID_PKCS1_SHA512WITHRSA,
    OID_PKCS1_RSASSAPSS,
    OID_SIG_ECDSA_WITH_SHA256,
    OID_SIG_ECDSA_WITH_SHA384,
    OID_SIG_ED25519,
];

/// The keys that work in every role.
const USABLE_KEYS: &str = "RSA of 2048 to 4096 bits, P-256, P-384 or Ed25519";

/// Says what is wrong with the certificate's own key, as a clause about "it".
pub(crate) fn find_in_key(cert: &CertificateDer<'_>) -> Option<String> {
    let key = describe_key(&X509Certificate::from_der(cert).ok()?.1)?;
    Some(format!("it has {key}, which runner does not support; reissue it with {USABLE_KEYS}"))
}

/// Says which signature between the chain's first certificate and the CAs cannot be checked, as a
/// clause about "it". Issuers are found by name alone, so this only explains a refusal.
pub(crate) fn find_in_signatures(chain: &[CertificateDer<'_>], cas: &[CertificateDer<'_>]) -> Option<String> {
    let cas = parse_all(cas);
    let chain = parse_all(chain);
    let mut cert = chain.first()?;
    for depth in 0..chain.len() {
        if cas.contains(cert) {
            break;
        }
        let issuer = cas.iter().chain(&chain).find(|other| other.subject().as_raw() == cert.issuer().as_raw())?;
        if let Some(key) = describe_key(issuer) {
            return Some(format!("its CA has {key}, which runner does not support; use a CA with {USABLE_KEYS}"));
        }
        let algorithm = &cert.signature_algorithm.algorithm;
        if !SIGNATURES.contains(algorithm) {
            let subject = if depth == 0 { "it" } else { "its intermediate CA" };
            let algorithm = look_up_name(algorithm);
            return Some(format!(
                "{subject} is signed with {algorithm}, which runner does not support; reissue it with SHA-256 or SHA-384"
            ));
        }
        cert = issuer;
    }
    None
}

/// Returns the size of the certificate's key, or `None` if that is no RSA key.
pub(crate) fn count_rsa_bits(cert: &X509Certificate<'_>) -> Option<usize> {
    let PublicKey::RSA(key) = cert.public_key().parsed().ok()? else { return None };
    let start = key.modulus.iter().position(|byte| *byte != 0)?;
    Some((key.modulus.len() - start) * 8 - key.modulus[start].leading_zeros() as usize)
}

fn parse_all<'a>(certs: &'a [CertificateDer<'_>]) -> Vec<X509Certificate<'a>> {
    certs.iter().filter_map(|cert| Some(X509Certificate::from_der(cert).ok()?.1)).collect()
}

/// Describes a key whose signatures cannot be checked. Returns `None` for any other.
fn describe_key(cert: &X509Certificate<'_>) -> Option<String> {
    if let Some(bits) = count_rsa_bits(cert) {
        // ring rounds up to whole bytes.
        return (!(2048..=8192).contains(&bits.next_multiple_of(8))).then(|| format!("an RSA key of {bits} bits"));
    }
    let algorithm = &cert.public_key().algorithm;
    let curve = algorithm.parameters.as_ref().and_then(|parameters| parameters.as_oid().ok());
    let kind = curve.as_ref().unwrap_or(&algorithm.algorithm);
    if *kind == OID_NIST_EC_P521 {
        return Some("a P-521 key".to_owned());
    }
    let is_supported = [OID_EC_P256, OID_NIST_EC_P384, OID_SIG_ED25519].contains(kind);
    (!is_supported).then(|| format!("a key of the type {}", look_up_name(kind)))
}

fn look_up_name(oid: &Oid<'_>) -> String {
    oid2sn(oid, oid_registry()).map_or_else(|_| oid.to_id_string(), str::to_owned)
}
