//! The certificates and the user with which runner itself connects.

use std::path::PathBuf;

use runner_core::Failure;
use runner_launch::MEMBER_FILES_HINT;
use runner_tls::pki::PkiError;
use runner_tls::{ClientTls, TlsError};
use serde::{Deserialize, Serialize};

use super::client::{Client, ClientSettings, Login};
use crate::connection::etcd_user::User;
use crate::host::Host;

/// How the name of a folder begins whose certificates last only as long as the command.
pub const TEMPORARY_FOLDER_PREFIX: &str = "runner-temporary-certificates-";

/// The paths of runner's own certificates, as the journal keeps them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct Trust {
    /// Whether clients use plain HTTP.
    pub insecure: bool,
    pub ca: Option<PathBuf>,
    pub cert: Option<PathBuf>,
    pub key: Option<PathBuf>,
    /// etcd's user, if it asks for one.
    #[serde(default)]
    pub user: Option<User>,
}

/// Returns the connection that the command line asks for, with a stored one for what it does not say.
pub type Connection<'a> = &'a dyn Fn(Option<&Trust>) -> Trust;

impl Trust {
    /// Creates a client of the cluster. Does not connect yet.
    pub fn connect(&self, host: &dyn Host) -> Result<Client, Failure> {
        host.get_backend().create_client(ClientSettings::new(self, Login::Required))
    }

    /// Does the same, but without etcd's user if there is no password.
    pub fn connect_if_known(&self, host: &dyn Host) -> Result<Client, Failure> {
        host.get_backend().create_client(ClientSettings::new(self, Login::Optional))
    }

    /// Returns the files that are set.
    pub fn files(&self) -> impl Iterator<Item = &PathBuf> {
        [&self.ca, &self.cert, &self.key].into_iter().flatten()
    }

    /// Returns the first file that no longer exists, or `None` if all exist.
    pub fn lost(&self) -> Option<PathBuf> {
        self.files().find(|path| matches!(path.try_exists(), Ok(false))).cloned()
    }

    /// Returns the TLS files, or `None` without TLS.
    pub fn tls(&self) -> Option<ClientTls> {
        (!self.insecure).then(|| ClientTls {
            ca: self.ca.clone(),
            cert: self.cert.clone(),
            key: self.key.clone(),
            server_name: None,
        })
    }
}

pub fn tls_failure(error: &TlsError) -> Failure {
    let failure = Failure::bad_input(error.to_string()).hint(error.hint());
    match error {
        TlsError::Missing { path } => {
            let failure = failure.hint(
                "pass --pki-dir, or --cacert, --cert and --key; --insecure is only for a cluster without TLS and protects nothing",
            );
            match path.ends_with("ca.crt") {
                true => {
                    failure.hint("runner trusts the system's CAs only if --cacert names their bundle, in /etc/ssl/certs")
                }
                false => failure,
            }
        }
        _ => failure,
    }
}

pub(crate) fn pki_failure(error: &PkiError) -> Failure {
    let failure = Failure::bad_input(error.to_string()).hint(error.hint());
    match error {
        PkiError::FilesNeeded { .. } | PkiError::File(TlsError::Missing { .. }) => failure.hint(MEMBER_FILES_HINT),
        _ => failure,
    }
}
