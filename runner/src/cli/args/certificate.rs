//! Arguments that name the member's certificates by their paths, as etcd's own flags do.

use std::path::PathBuf;

use runner_node::request::member_files::MemberFiles;

/// The files of this node's member, in place of those in the pki folder.
#[derive(Clone, Debug, Default, clap::Args)]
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
    pub(crate) fn to_request(&self) -> MemberFiles {
        MemberFiles {
            trusted_ca_file: self.trusted_ca_file.clone(),
            cert_file: self.cert_file.clone(),
            key_file: self.key_file.clone(),
            peer_trusted_ca_file: self.peer_trusted_ca_file.clone(),
            peer_cert_file: self.peer_cert_file.clone(),
            peer_key_file: self.peer_key_file.clone(),
        }
    }
}
