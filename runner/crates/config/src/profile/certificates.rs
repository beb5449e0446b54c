//! The table `[certificates]` of a profile: files under any name.

use std::path::Path;

use serde::Deserialize;

use super::values::AbsolutePath;
use crate::document::{Diagnostic, Node};

const TABLE: &str = "certificates";

/// Files that replace those of the pki folder. The keys are named after etcd's flags.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct CertificateFiles {
    /// The CA.
    pub trusted_ca_file: Option<AbsolutePath>,
    /// The member's certificate.
    pub cert_file: Option<AbsolutePath>,
    /// Its key.
    pub key_file: Option<AbsolutePath>,
    /// The CA of the certificates that members show each other, if it is another one.
    pub peer_trusted_ca_file: Option<AbsolutePath>,
    /// The member's certificate for other members, if it is another one.
    pub peer_cert_file: Option<AbsolutePath>,
    /// Its key.
    pub peer_key_file: Option<AbsolutePath>,
    /// runner's own client certificate, if it is not the member's.
    pub client_cert_file: Option<AbsolutePath>,
    /// Its key.
    pub client_key_file: Option<AbsolutePath>,
}

impl CertificateFiles {
    /// Checks that each certificate in the profile's table has its key. `path` is what messages call the file.
    pub(super) fn check(document: &Node, path: &Path) -> Result<(), Diagnostic> {
        let has = |key: &str| document.under(&[TABLE, key]).is_some();
        for (cert, key) in [("certFile", "keyFile"), ("peerCertFile", "peerKeyFile"), ("clientCertFile", "clientKeyFile")] {
            if has(cert) != has(key) {
                let (given, missing) = if has(cert) { (cert, key) } else { (key, cert) };
                let diagnostic = document.diagnostic(path, &[TABLE, given], format!("`{missing}` is missing"));
                return Err(diagnostic.hint("give a certificate and its key, even if they are in the same file"));
            }
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::profile::ProfileFile;

    #[test]
    fn mistakes_in_the_table_are_reported_at_their_line() {
        for (line, expected) in [
            ("certFile = \"/a.pem\"", "`keyFile` is missing"),
            ("peerKeyFile = \"/a.pem\"", "`peerCertFile` is missing"),
            ("trustedCaFile = \"ca.pem\"", "must be an absolute path"),
            ("certfile = \"/a.pem\"", "unknown key"),
        ] {
            let text = format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n[certificates]\n{line}\n");
            let error = ProfileFile::of_bytes(Path::new("p.toml"), text.as_bytes()).unwrap_err().to_string();
            assert!(error.starts_with("p.toml:4:") && error.contains(expected), "{error}");
        }
    }
}
