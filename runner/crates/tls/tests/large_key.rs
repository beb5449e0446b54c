//! A server's RSA key of 8192 bits is accepted. The signature is a recorded one: rustls cannot sign
//! with such a key, and a busy etcd takes longer for it than its own limit for a handshake.

use std::fs;
use std::path::{Path, PathBuf};

use runner_tls::{build_verifier, pem};
use tokio_rustls::rustls::internal::msgs::codec::Codec as _;
use tokio_rustls::rustls::pki_types::{ServerName, UnixTime};
use tokio_rustls::rustls::{DigitallySignedStruct, RootCertStore, SignatureScheme};

fn find_fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../../../tests/e2e/certificates").join(name)
}

/// Reads the signature from the form that it has in a handshake, because rustls offers no constructor.
fn read_signature() -> DigitallySignedStruct {
    let signature = fs::read(find_fixture("rsa8192.signature")).unwrap();
    let scheme = u16::from(SignatureScheme::RSA_PSS_SHA256).to_be_bytes();
    let length = u16::try_from(signature.len()).unwrap().to_be_bytes();
    DigitallySignedStruct::read_bytes(&[&scheme[..], &length, &signature].concat()).unwrap()
}

#[test]
fn a_server_with_an_rsa_key_of_8192_bits_is_verified() {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(pem::certificates(&find_fixture("ca.pem")).unwrap());
    let verifier = build_verifier(roots, Vec::new()).unwrap();
    let server = &pem::certificates(&find_fixture("rsa8192.pem")).unwrap()[0];
    let name = ServerName::try_from("localhost").unwrap();
    let signature = read_signature();

    verifier.verify_server_cert(server, &[], &name, &[], UnixTime::now()).unwrap();
    verifier.verify_tls12_signature(b"handshake", server, &signature).unwrap();
    verifier.verify_tls13_signature(b"handshake", server, &signature).unwrap();
    assert!(verifier.verify_tls13_signature(b"another handshake", server, &signature).is_err());
}
