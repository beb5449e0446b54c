//! Arguments that name the member's certificates by their paths, as etcd's own flags do.

use std::path::{Path, PathBuf};

use runner_policy::paths::absolute;
use runner_tls::pki::GivenFiles;

/// The files of this node's member, in place of those in the pki folder.
#[derive(Clone, Debug, Default, PartialEq, Eq, clap::Args)]
pub(crate) struct CertificateArgs {
    /// The CA that this node's member trusts, instead of the one in the pki directory [default: with
    /// --cert-file, --cacert]
    #[arg(long, value_name = "FILE")]
    trusted_ca_file: Option<PathBuf>,
    /// The certificate of this node's member, instead of the one in the pki directory; without --cert,
    /// runner connects with it, too
    #[arg(long, value_name = "FILE", requires = "key_file")]
    cert_file: Option<PathBuf>,
    /// The key of --cert-file
    #[arg(long, value_name = "FILE", requires = "cert_file")]
    key_file: Option<PathBuf>,
    /// The CA of the certificates that members show each other [default: --trusted-ca-file]
    #[arg(long, value_name = "FILE")]
    peer_trusted_ca_file: Option<PathBuf>,
    /// The certificate that this node's member shows to other members [default: --cert-file]
    #[arg(long, value_name = "FILE", requires = "peer_key_file")]
    peer_cert_file: Option<PathBuf>,
    /// The key of --peer-cert-file
    #[arg(long, value_name = "FILE", requires = "peer_cert_file")]
    peer_key_file: Option<PathBuf>,
}

impl CertificateArgs {
    /// Whether any file is named.
    pub(crate) fn is_given(&self) -> bool {
        *self != Self::default()
    }

    /// Returns a profile's files, with these arguments and `--cacert` on top.
    pub(crate) fn merge(&self, mut files: GivenFiles, cacert: Option<&Path>) -> GivenFiles {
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
