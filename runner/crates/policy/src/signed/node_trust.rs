//! This node's trust entries: those of its file, and those of its profile.

use std::io::ErrorKind;
use std::path::PathBuf;

use runner_config::trust::{TrustEntry, TrustFile};
use runner_core::{Failure, Problem, message};
use runner_supply::{Access, PublicKey, Reference};

use crate::defaults::Defaults;
use crate::paths::absolute;

/// The variable that names another trust file.
pub const TRUST_VARIABLE: &str = "RUNNER_TRUST";

const DEFAULT_FILE: &str = "/etc/runner/trust.toml";

/// The entries as they were read.
#[derive(Clone, Debug, PartialEq)]
pub struct NodeTrust {
    /// The node's file, whether it exists or not.
    pub(super) file: PathBuf,
    /// A file that cannot be read may have a ban, so the profile's entries do not count without that file.
    entries: Result<Vec<TrustEntry>, Problem>,
}

impl NodeTrust {
    pub(super) fn read(defaults: &Defaults) -> Self {
        let named = std::env::var_os(TRUST_VARIABLE).filter(|path| !path.is_empty());
        let file = absolute(named.map_or_else(|| PathBuf::from(DEFAULT_FILE), PathBuf::from));
        let of_file = match file.symlink_metadata() {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(Vec::new()),
            _ => {
                TrustFile::read(&file).map(|read| read.entries).map_err(|diagnostic| Failure::bad_input(diagnostic).problem)
            }
        };
        let of_profile = defaults.profile.iter().flat_map(|file| file.profile.trust.clone());
        Self { entries: of_file.map(|of_file| of_file.into_iter().chain(of_profile).collect()), file }
    }

    /// Lists the entries that have the reference's repository.
    pub(super) fn list_entries(&self, reference: &Reference) -> Result<Vec<&TrustEntry>, Problem> {
        let repository = name_repository(reference);
        let entries = self.entries.as_ref().map_err(Problem::clone)?;
        Ok(entries.iter().filter(|entry| entry.has_repository(&repository)).collect())
    }

    /// Whether any entry bans this digest.
    pub(super) fn is_banned(&self, digest: &str) -> bool {
        self.entries.iter().flatten().flat_map(|entry| &entry.banned).any(|banned| banned.0 == digest)
    }
}

/// Returns the repository as a trust entry names it.
pub(super) fn name_repository(reference: &Reference) -> String {
    format!("{}/{}", reference.host, reference.repository)
}

/// Reads the key of a trust entry.
pub fn read_key(entry: &TrustEntry) -> Result<PublicKey, Problem> {
    let key = match entry.find_key_file() {
        Some(file) => PublicKey::read(file).map_err(Problem::from),
        None => PublicKey::from_pem(&entry.key).map_err(Problem::new),
    };
    key.map_err(|problem| Problem {
        message: message!("the key of a trust entry cannot be used: {}", problem.message),
        ..problem
    })
}

pub(super) fn describe_access(entry: &TrustEntry) -> Access {
    Access { ca: entry.registry_ca.clone(), plain_http: entry.plain_http }
}
