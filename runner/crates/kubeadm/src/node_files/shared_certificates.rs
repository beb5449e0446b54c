//! Keeps kubeadm from changing the CAs of a node that has an etcd member.
//!
//! kubeadm's download overwrites the CAs, and without the download kubeadm creates the missing ones.

use std::path::Path;

use runner_core::code::Code;
use runner_core::{Failure, message, runner};

use crate::driver::DO_NOT_RESET;

pub const DOWNLOAD_PHASE: &str = "control-plane-prepare/download-certs";

/// What all control-plane nodes have in common. The CAs' keys may be kept elsewhere.
const FILES: [&str; 5] = ["pki/ca.crt", "pki/front-proxy-ca.crt", "pki/sa.key", "pki/sa.pub", "pki/etcd/ca.crt"];

/// Fails unless kubeadm can prepare the node without the download.
pub fn check_complete(folder: &Path) -> Result<(), Failure> {
    let signing_key = (!folder.join("admin.conf").exists()).then_some("pki/ca.key");
    let missing: Vec<_> = FILES.into_iter().chain(signing_key).filter(|file| !folder.join(file).exists()).collect();
    if missing.is_empty() {
        return Ok(());
    }
    let text =
        format!("this node has an etcd member's manifest or data, but {} lacks {}", folder.display(), missing.join(", "));
    Err(Failure::refusal(Code::SharedCertificatesMissing, text)
        .hint("nothing was changed; to keep the member, put the missing files and their keys back from the member's own cluster")
        .hint("then repeat the command, and do not reboot this node before the command has succeeded")
        .hint("if the command then says that this member fails in the TLS handshake, restart etcd: move its manifest away and back")
        .hint(message!(
            "to give the member up, run {} on another node of that cluster; only after that has succeeded, \
             reset this node and move any remaining etcd data away",
            runner!(Remove, "MEMBER").elsewhere()
        ))
        .hint(DO_NOT_RESET))
}
