//! Applies kubeadm's documents to the defaults.

use runner_config::kubeadm::{Documents, IMAGE_REPOSITORY, San};

use super::Defaults;
use crate::paths::absolute;

/// Applies the documents to the defaults.
pub fn layered(defaults: &Defaults, documents: &Documents) -> Defaults {
    let mut all = defaults.clone();
    let mut health = None;
    if let Some(node) = &documents.node {
        all.node.name = node.name.clone().or(all.node.name);
        all.node.advertise_address = node.advertise_address.or(all.node.advertise_address);
        all.node.patches = node.patches.clone().map(absolute);
        all.node.taints = node.taints.clone();
        health = node.control_plane_health;
        // kubeadm limits two calls by it: adding the member and promoting it.
        if let Some(call) = node.etcd_api_call {
            (all.timeouts.add, all.timeouts.promote) = (call, call);
        }
    }
    if let Some(cluster) = &documents.cluster {
        all.pki_dir = cluster.certificates_dir.clone().unwrap_or(all.pki_dir);
        all.data_dir = cluster.data_dir.clone().unwrap_or(all.data_dir);
        let of_document: Vec<_> = cluster.extra_args.iter().map(|(name, value)| format!("--{name}={value}")).collect();
        all.node.etcd_args = [all.node.args_besides(&of_document), of_document].concat();
        all.node.etcd_env = cluster.extra_envs.iter().cloned().collect();
        all.node.merged_urls = cluster.merged_urls.clone();
        all.node.pod_env = cluster.pod_envs.clone();
        all.node.certificates = cluster.certificates.clone();
        all.node.server_sans = cluster.server_sans.iter().map(san).collect();
        all.node.peer_sans = cluster.peer_sans.iter().map(san).collect();
        // Without a tag, kubeadm chooses the version, and only kubeadm knows which.
        let tagged = cluster.etcd_image_tag.is_some();
        all.node.image = cluster.etcd_image((IMAGE_REPOSITORY, "")).filter(|_| tagged).or(all.node.image);
        health = health.or(cluster.control_plane_health);
    }
    all.node.startup_timeout = health.or(all.node.startup_timeout);
    all
}

fn san(san: &San) -> String {
    match san {
        San::Ip(ip) => ip.to_string(),
        San::Dns(name) => name.clone(),
    }
}
