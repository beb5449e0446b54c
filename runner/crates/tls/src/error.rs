//! Errors about TLS files.

use runner_core::message::Message;
use runner_core::{message, runner};
use std::path::PathBuf;

use jiff::Timestamp;

/// Why TLS files cannot be used, in one sentence that names the file if one is to blame; [`hint`](Self::hint) says what
/// to do.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// There is no CA to check an `https://` endpoint with.
    #[error("no CA certificate was given to check the endpoints with")]
    NoCa,
    /// The file does not exist.
    #[error("{} does not exist", path.display())]
    Missing {
        /// The file.
        path: PathBuf,
    },
    /// The file exists, but cannot be read.
    #[error("{} cannot be read: {source}", path.display())]
    Unreadable {
        /// The file.
        path: PathBuf,
        /// Why it cannot be read.
        source: std::io::Error,
    },
    /// The file contains no PEM block of the expected kind.
    #[error("{} holds no PEM {wanted}", path.display())]
    NotPem {
        /// The file.
        path: PathBuf,
        /// The expected kind: `certificate` or `private key`.
        wanted: &'static str,
    },
    /// The key is encrypted with a password.
    #[error("{} is encrypted with a password, and etcd cannot read such a key either", path.display())]
    Encrypted {
        /// The file.
        path: PathBuf,
    },
    /// The file is in binary form (DER).
    #[error("{} is a {wanted} in binary form (DER), and etcd reads only PEM", path.display())]
    Binary {
        /// The file.
        path: PathBuf,
        /// The expected kind: `certificate` or `private key`.
        wanted: &'static str,
    },
    /// The certificate cannot be parsed or used.
    #[error("{} is not a usable certificate: {reason}", path.display())]
    BadCertificate {
        /// The file.
        path: PathBuf,
        /// Why it cannot be used.
        reason: String,
    },
    /// The key cannot be parsed or used.
    #[error("{} is not a usable private key: {reason}", path.display())]
    BadKey {
        /// The file.
        path: PathBuf,
        /// Why it cannot be used.
        reason: String,
    },
    /// An elliptic-curve key without its public part, where no certificate supplies it.
    #[error("{} is an elliptic-curve key without its public part", path.display())]
    NoPublicPart {
        /// The file.
        path: PathBuf,
    },
    /// The key belongs to another certificate.
    #[error("{} is not the key of {}", key.display(), cert.display())]
    KeyMismatch {
        /// The certificate's file.
        cert: PathBuf,
        /// The key's file.
        key: PathBuf,
    },
    /// The certificate has expired.
    #[error("{} expired at {at}", path.display())]
    Expired {
        /// The file.
        path: PathBuf,
        /// When it expired.
        at: Timestamp,
    },
    /// The certificate is not valid yet.
    #[error("{} is not valid before {at}", path.display())]
    NotYetValid {
        /// The file.
        path: PathBuf,
        /// When it becomes valid.
        at: Timestamp,
    },
    /// Only one of certificate and key was given.
    #[error("{} was given without {missing}", given.display())]
    Half {
        /// The file that was given.
        given: PathBuf,
        /// The option that is missing.
        missing: &'static str,
    },
    /// The expected server name is neither a host name nor an address.
    #[error("`{name}` is not a host name or an address")]
    BadServerName {
        /// The name.
        name: String,
    },
    /// The TLS library refuses the files for another reason.
    #[error("the TLS files cannot be used together: {reason}")]
    Refused {
        /// The library's message.
        reason: String,
    },
}

impl TlsError {
    /// Returns what to do about the error, in one sentence.
    pub fn hint(&self) -> Message {
        let quote = |path: &std::path::Path| runner_core::text::quote_for_shell(&path.to_string_lossy());
        match self {
            Self::NoPublicPart { path } => {
                return message!("`openssl ec -in {0} -out {0}.new` adds it; then use the new file", quote(path));
            }
            Self::Encrypted { path } => {
                return message!(
                    "`openssl pkey -in {0} -out {0}.new` removes the password; then use the new file",
                    quote(path)
                );
            }
            Self::Binary { path, wanted } => {
                let command = if *wanted == "certificate" { "x509" } else { "pkey" };
                return message!("`openssl {command} -inform DER -in {0} -out {0}.pem` converts it", quote(path));
            }
            Self::NoCa => {
                "pass --cacert (or ETCDCTL_CACERT), or the pki directory; on a kubeadm node, the CA certificate is \
                 /etc/kubernetes/pki/etcd/ca.crt"
            }
            Self::Missing { .. } => "check the path, or on a new node copy the CA's files from a member; kubeadm keeps etcd's files under /etc/kubernetes/pki/etcd",
            Self::Unreadable { .. } => "run as a user that may read it; keys belong to root",
            Self::NotPem { wanted: "certificate", .. } => {
                "a certificate file starts with -----BEGIN CERTIFICATE-----; are --cert and --key swapped?"
            }
            Self::NotPem { .. } => {
                "a key file starts with -----BEGIN PRIVATE KEY----- or the like; are --cert and --key swapped?"
            }
            Self::BadCertificate { .. } => "look at it with `openssl x509 -noout -text -in <file>`",
            Self::BadKey { .. } => "RSA, ECDSA (P-256, P-384) and Ed25519 keys in PKCS#1, SEC 1 or PKCS#8 are supported",
            Self::KeyMismatch { .. } => "give the certificate and the key that were made together",
            Self::Expired { .. } => return message!(
                "renew it: {} if runner issued it, `kubeadm certs renew all` if kubeadm did (neither \
                 renews a CA)",
                runner!(CertsRenew)
            ),
            Self::NotYetValid { .. } => "check this machine's clock",
            Self::Half { .. } => "give both --cert and --key",
            Self::BadServerName { .. } => "give a host name or an address that the endpoint's certificate names",
            Self::Refused { .. } => "look at the files with `openssl verify -CAfile <ca> <cert>`",
        }
        .into()
    }
}
