//! The member's certificates, if they are named by their paths.

use std::path::{Path, PathBuf};

use runner_policy::paths::absolute;
use runner_tls::pki::GivenFiles;

/// The files of this node's member, in place of those in the pki directory. The fields are named as etcd's flags.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MemberFiles {
    pub trusted_ca_file: Option<PathBuf>,
    pub cert_file: Option<PathBuf>,
    pub key_file: Option<PathBuf>,
    pub peer_trusted_ca_file: Option<PathBuf>,
    pub peer_cert_file: Option<PathBuf>,
    pub peer_key_file: Option<PathBuf>,
}

impl MemberFiles {
    /// Whether any file is named.
    pub fn is_given(&self) -> bool {
        *self != Self::default()
    }

    /// Returns a profile's files, with these arguments and `--cacert` on top.
    pub fn merge(&self, mut files: GivenFiles, cacert: Option<&Path>) -> GivenFiles {
        let path = |given: &Option<PathBuf>| given.clone().map(absolute);
        files.ca = path(&self.trusted_ca_file).or(files.ca);
        files.peer_ca = path(&self.peer_trusted_ca_file).or(files.peer_ca);
        files.server = path(&self.cert_file).zip(path(&self.key_file)).or(files.server);
        files.peer = path(&self.peer_cert_file).zip(path(&self.peer_key_file)).or(files.peer);

        if files.server.is_some() {
            files.server_ca = cacert.map(|ca| absolute(ca.to_owned()));
            files.ca = files.ca.or_else(|| files.server_ca.clone());
        }
        files
    }
}
