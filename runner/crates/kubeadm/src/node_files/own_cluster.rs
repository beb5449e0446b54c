//! Reads from kubeadm's files to which cluster this node belongs.

use std::path::Path;

use runner_core::message::Message;
use runner_core::{Failure, message, runner};
use runner_kubernetes::ClusterInfo;
use runner_supply::Digest;
use x509_parser::parse_x509_certificate;

/// A message blames the first file that differs, so the file that people copy comes last.
const KUBECONFIGS: [&str; 5] =
    ["kubelet.conf", "bootstrap-kubelet.conf", "controller-manager.conf", "scheduler.conf", "admin.conf"];

/// The cluster on which all of the node's files agree.
#[derive(Default)]
pub struct OwnCluster {
    /// The `HOST:PORT` of each kubeconfig.
    pub endpoints: Vec<String>,
    /// The CAs that every file has, in DER. A file has several while the CA is rotated.
    pub cas: Vec<Vec<u8>>,
    /// The files that were read, for messages.
    files: Vec<String>,
}

impl OwnCluster {
    /// Returns `None` if the node has neither a kubeconfig nor a member's CA.
    pub fn read(folder: &Path, has_member: bool) -> Result<Option<Self>, Failure> {
        let mut own = Self::default();
        // The kubelet creates an empty file where a pod mounts a missing kubeconfig.
        let has_content = |path: &Path| path.metadata().is_ok_and(|file| file.len() > 0);
        for path in KUBECONFIGS.iter().map(|name| folder.join(name)).filter(|path| has_content(path)) {
            let info = ClusterInfo::read(&path).map_err(|reason| refuse(&format!("{}: {reason}", path.display())))?;
            own.endpoints.push(info.endpoint);
            own.add_file(&path, info.cas)?;
        }

        let needs_ca = has_member && folder.join("pki/etcd/ca.crt").exists();
        if own.files.is_empty() && !needs_ca {
            return Ok(None);
        }
        let path = folder.join("pki/ca.crt");
        if needs_ca || path.exists() {
            let cas = runner_tls::pem::certificates(&path).map_err(|error| refuse(&error.to_string()))?;
            own.add_file(&path, cas.iter().map(|ca| ca.to_vec()).collect())?;
        }
        Ok(Some(own))
    }

    fn add_file(&mut self, path: &Path, mut cas: Vec<Vec<u8>>) -> Result<(), Failure> {
        let file = path.display().to_string();
        if cas.is_empty() {
            return Err(refuse(&format!("{file} has no CA")));
        }
        cas.retain(|ca| self.files.is_empty() || self.has_ca(&hash_ca(ca)));
        if cas.is_empty() {
            return Err(refuse(&format!("{file} has another CA than {}", self.files.join(", "))));
        }
        self.cas = cas;
        self.files.push(file);
        Ok(())
    }

    pub fn has_ca(&self, hash: &str) -> bool {
        self.cas.iter().any(|ca| hash_ca(ca).eq_ignore_ascii_case(hash))
    }
}

/// Returns the hash as kubeadm's join line has it. A broken certificate gets a hash too, so that its file does not count as one without a CA.
pub fn hash_ca(der: &[u8]) -> String {
    Digest::of(parse_x509_certificate(der).map_or(der, |(_, ca)| ca.tbs_certificate.subject_pki.raw)).to_string()
}

fn refuse(reason: &str) -> Failure {
    Failure::bad_input(format!("cannot tell to which cluster this node belongs: {reason}"))
        .hint("nothing was changed; put this node's own file back, and repeat the command")
        .hint("admin.conf and pki/ca.crt may be copied from the cluster that this node was set up for, but from no other")
        .hint(advise_new_start())
}

pub fn advise_new_start() -> Message {
    message!(
        "to start over on this node, do not delete files: run {} if the node has an etcd member, and only then `kubeadm reset`",
        runner!(Leave).mentioned()
    )
}
