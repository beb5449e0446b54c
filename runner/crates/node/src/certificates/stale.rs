//! Sets aside the certificates that an earlier attempt has issued for another address, so that new ones can be issued.
//!
//! Call these functions only on a node without a member. They touch no CA, and nothing that cannot be issued again.

use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use runner_core::Failure;
use runner_tls::pki::renew::list_certificates;
use runner_tls::pki::{Pki, names_host};

/// kubeadm's certificates that name the node, each with its CA's key and the further files that have the node's address.
const KUBEADM_FILES: [(&str, &str, &[&str]); 3] = [
    ("pki/apiserver.crt", "pki/ca.key", &["pki/apiserver.key", "controller-manager.conf", "scheduler.conf"]),
    ("pki/etcd/server.crt", "pki/etcd/ca.key", &["pki/etcd/server.key"]),
    ("pki/etcd/peer.crt", "pki/etcd/ca.key", &["pki/etcd/peer.key"]),
];

/// What a file's name gets at its end.
const SUFFIX: &str = ".old";

/// Sets aside kubeadm's certificates that lack one of these hosts. Returns a sentence for the operator if there were any.
pub(crate) fn set_aside_kubeadms(kubernetes: &Path, hosts: &[String]) -> Result<Option<String>, Failure> {
    let mut stale = Vec::new();
    for (certificate, ca_key, others) in KUBEADM_FILES {
        if kubernetes.join(ca_key).exists() && lacks_host(&kubernetes.join(certificate), hosts) {
            // The certificate goes last, so that a killed command finds the rest again.
            stale.extend(others.iter().chain([&certificate]).map(|file| kubernetes.join(file)));
        }
    }
    set_aside(&stale, hosts)
}

/// Does the same for the member's certificates that runner has issued. Their keys are used again.
pub(crate) fn set_aside_own(pki: &Pki, client_hosts: &[String], peer_hosts: &[String]) -> Result<Option<String>, Failure> {
    let mut stale = Vec::new();
    for certificate in list_certificates(pki) {
        let is_stale = (certificate.path == pki.server().0 && lacks_host(&certificate.path, client_hosts))
            || (certificate.path == pki.peer().0 && lacks_host(&certificate.path, peer_hosts));
        if is_stale && pki.can_issue() && certificate.inspect().is_ok_and(|inspection| inspection.is_own) {
            stale.push(certificate.path);
        }
    }
    set_aside(&stale, peer_hosts)
}

fn lacks_host(certificate: &Path, hosts: &[String]) -> bool {
    hosts.iter().any(|host| names_host(certificate, host) == Some(false))
}

fn set_aside(files: &[PathBuf], hosts: &[String]) -> Result<Option<String>, Failure> {
    for file in files {
        let mut target = file.clone().into_os_string();
        target.push(SUFFIX);
        match fs::rename(file, target) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                return Err(Failure::bad_input(format!("cannot set {} aside: {error}", file.display())));
            }
            _ => {}
        }
    }
    let hosts = hosts.join(" and ");
    let text = format!(
        "this node's certificates do not name {hosts}, so they are issued again; the earlier files now end in {SUFFIX}"
    );
    Ok((!files.is_empty()).then_some(text))
}
