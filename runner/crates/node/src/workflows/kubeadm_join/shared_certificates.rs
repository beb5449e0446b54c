//! Keeps kubeadm from changing the CAs of a node that has an etcd member.
//!
//! kubeadm's download overwrites the CAs, and without the download kubeadm creates the missing ones.

use std::path::Path;

use runner_core::pipeline::{Failure, Outcome};
use runner_core::runner;
use runner_launch::kubeadm::DO_NOT_RESET;

pub(super) const DOWNLOAD_PHASE: &str = "control-plane-prepare/download-certs";

/// What all control-plane nodes have in common. The CAs' keys may be kept elsewhere.
const FILES: [&str; 4] = ["pki/ca.crt", "pki/front-proxy-ca.crt", "pki/sa.key", "pki/etcd/ca.crt"];

/// Fails unless kubeadm can prepare the node without the download.
pub(super) fn check_complete(folder: &Path) -> Result<(), Failure> {
    let missing: Vec<_> = FILES.into_iter().filter(|file| !folder.join(file).exists()).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let text =
        format!("this node has an etcd member's manifest or data, but {} lacks {}", folder.display(), missing.join(", "));
    Err(Failure::new(Outcome::CheckRefused, text)
        .hint("nothing was changed; to keep the member, put the missing files and their keys back from the member's own cluster")
        .hint(format!(
            "to give the member up, run {} on another node of that cluster; then reset this node, and move any remaining etcd data away",
            runner!("remove NAME")
        ))
        .hint(DO_NOT_RESET))
}
