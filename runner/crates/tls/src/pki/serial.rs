//! The serial numbers of runner's certificates, by which it recognises them.
//!
//! Released versions left the number to rcgen, which takes the first 20 bytes of the SHA-256 of the
//! public key. A renewal keeps the key and needs another number, so only the beginning is taken
//! from the key, and the rest is random. kubeadm, cfssl and openssl use random numbers or counters.

use rcgen::SerialNumber;
use ring::digest::{SHA256, digest};
use ring::rand::{SecureRandom as _, SystemRandom};
use x509_parser::prelude::X509Certificate;

/// The longest serial number that RFC 5280 allows, in bytes.
const LENGTH: usize = 20;
/// How many of its bytes come from the key.
const DERIVED_LENGTH: usize = 12;

/// Returns a new serial number for a certificate of this key, or `None` if the system has no randomness.
pub(super) fn generate(public_key: &[u8]) -> Option<SerialNumber> {
    let mut serial = [0; LENGTH];
    serial[..DERIVED_LENGTH].copy_from_slice(&derive(public_key));
    SystemRandom::new().fill(&mut serial[DERIVED_LENGTH..]).ok()?;
    Some(SerialNumber::from_slice(&serial))
}

/// Whether the certificate's serial number comes from its key.
pub(super) fn is_derived(cert: &X509Certificate<'_>) -> bool {
    // DER drops leading zeros.
    let Some(padding) = LENGTH.checked_sub(cert.raw_serial().len()) else { return false };
    let serial = [&[0; LENGTH][..padding], cert.raw_serial()].concat();
    serial.starts_with(&derive(&cert.public_key().subject_public_key.data))
}

fn derive(public_key: &[u8]) -> Vec<u8> {
    let mut bytes = digest(&SHA256, public_key).as_ref()[..DERIVED_LENGTH].to_vec();
    // A positive number with this bit would need one more byte.
    bytes[0] &= 0x7f;
    bytes
}
