//! Errors about a `pki` folder.

use std::path::PathBuf;

use runner_core::message;
use runner_core::message::Message;

use crate::TlsError;

/// Why a `pki` folder cannot be used, in one sentence; [`hint`](Self::hint) says what to do.
#[derive(Debug, thiserror::Error)]
pub enum PkiError {
    /// One file cannot be used.
    #[error(transparent)]
    File(#[from] TlsError),
    /// A file cannot be written, or was created by another process in the meantime.
    #[error("{} cannot be written: {source}", path.display())]
    Write {
        /// The file.
        path: PathBuf,
        /// Why it cannot be written.
        source: std::io::Error,
    },
    /// Certificates are missing and there is no CA key to make them with.
    #[error("these files are missing, and runner cannot create them without the CA's certificate and key: {}", list(files))]
    FilesNeeded {
        /// The missing files.
        files: Vec<PathBuf>,
        /// The certificates and keys of all CAs, with which runner could create the rest.
        authorities: Vec<PathBuf>,
    },
    /// A certificate's key is missing.
    #[error("the key {} of the certificate {} is missing", key.display(), cert.display())]
    KeyMissing {
        /// The certificate.
        cert: PathBuf,
        /// The path where its key belongs.
        key: PathBuf,
    },
    /// A certificate was not signed by the CA.
    #[error("{} is not signed by the CA in {}", cert.display(), ca.display())]
    ForeignCertificate {
        /// The certificate.
        cert: PathBuf,
        /// The CA.
        ca: PathBuf,
    },
    /// A server or peer certificate does not name all addresses and host names of the node.
    #[error("{} does not name {}; it names {}", cert.display(), missing.join(", "), named.join(", "))]
    NotNamed {
        /// The certificate.
        cert: PathBuf,
        /// The names that it lacks.
        missing: Vec<String>,
        /// The names that it has.
        named: Vec<String>,
    },
    /// The file of the CA contains a certificate that is not a CA's.
    #[error("{} is not a CA certificate", path.display())]
    NotACa {
        /// The file.
        path: PathBuf,
    },
    /// A certificate cannot contain this name.
    #[error("a certificate cannot name `{name}`: {reason}")]
    BadName {
        /// The name.
        name: String,
        /// Why it cannot.
        reason: String,
    },
    /// Other members would refuse what this CA signs.
    #[error("{} cannot sign a certificate for `{common_name}` that others accept: {reason}", ca.display())]
    Refused {
        /// The CA's certificate.
        ca: PathBuf,
        /// The common name of the certificate that was not created.
        common_name: String,
        /// Why others would refuse it.
        reason: String,
    },
    /// A certificate or a key could not be created.
    #[error("the certificate for `{common_name}` could not be made: {reason}")]
    Make {
        /// The certificate's common name, or the path of the key.
        common_name: String,
        /// Why it could not be created.
        reason: String,
    },
}

impl PkiError {
    /// Returns what to do about the error, in one sentence.
    pub fn hint(&self) -> Message {
        match self {
            Self::File(error) => error.hint(),
            Self::Write { .. } => "give a directory that this user may write to".into(),
            Self::FilesNeeded { authorities, .. } => message!(
                "provide these files, or copy {} from another control-plane node: runner then creates the rest",
                list(authorities)
            ),
            Self::KeyMissing { cert, .. } => {
                message!(
                    "restore the key or, if the CA's key is on this node and runner starts the member, move {} away to get a new pair",
                    cert.display()
                )
            }
            Self::ForeignCertificate { .. } => {
                "use a certificate signed by this cluster's CA or, if the CA's key is on this node and runner starts the member, move the certificate \
                 (not the CA) away: runner then creates a new one"
                    .into()
            }
            Self::NotNamed { cert, .. } => message!(
                "give an address that the certificate names or, if the CA's key is on this node and runner starts the member, move {} away: runner \
                 then creates a new certificate",
                cert.display()
            ),
            Self::NotACa { .. } => "give the certificate of the CA itself, not one that it has signed".into(),
            Self::Refused { .. } => {
                "let whoever runs this CA issue the node's certificates: runner uses those that exist".into()
            }
            Self::BadName { .. } => "use ASCII host names".into(),
            Self::Make { .. } => "RSA, ECDSA (P-256, P-384) and Ed25519 CAs are supported".into(),
        }
    }
}

fn list(files: &[PathBuf]) -> String {
    files.iter().map(|f| f.display().to_string()).collect::<Vec<_>>().join(", ")
}
