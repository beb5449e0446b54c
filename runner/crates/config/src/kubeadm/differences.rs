//! Compares what two ClusterConfigurations mean for an etcd member.

use std::path::Path;

use super::ClusterDocument;

impl ClusterDocument {
    /// Returns the keys about etcd whose values differ from those of `other`, or from kubeadm's
    /// defaults if there is no other document. A key that is not set counts as its default, because
    /// kubeadm writes the defaults into the cluster's copy.
    pub fn differing_keys(&self, other: Option<&Self>) -> Vec<&'static str> {
        let pairs = comparable_values(Some(self)).into_iter().zip(comparable_values(other));
        pairs.filter(|(ours, theirs)| ours != theirs).map(|((key, _), _)| key).collect()
    }
}

fn comparable_values(document: Option<&ClusterDocument>) -> [(&'static str, String); 8] {
    let folder =
        |path: Option<&Path>, default| path.unwrap_or(Path::new(default)).components().as_path().display().to_string();
    let repository = document.and_then(|it| it.etcd_image_repository.as_deref().or(it.image_repository.as_deref()));
    let merged_urls = sorted_text(document.map(|it| it.merged_urls.as_slice()));
    let pod_envs = sorted_text(document.map(|it| it.pod_envs.as_slice()));
    [
        ("certificatesDir", folder(document.and_then(|it| it.certificates_dir.as_deref()), "/etc/kubernetes/pki")),
        ("imageRepository", repository.unwrap_or(super::IMAGE_REPOSITORY).to_owned()),
        ("etcd.local.imageTag", document.and_then(|it| it.etcd_image_tag.clone()).unwrap_or_default()),
        ("etcd.local.dataDir", folder(document.and_then(|it| it.data_dir.as_deref()), "/var/lib/etcd")),
        ("etcd.local.extraArgs", sorted_text(document.map(|it| it.extra_args.as_slice())) + &merged_urls),
        ("etcd.local.extraEnvs", sorted_text(document.map(|it| it.extra_envs.as_slice())) + &pod_envs),
        ("etcd.local.serverCertSANs", sorted_text(document.map(|it| it.server_sans.as_slice()))),
        ("etcd.local.peerCertSANs", sorted_text(document.map(|it| it.peer_sans.as_slice()))),
    ]
}

fn sorted_text<T: std::fmt::Debug>(items: Option<&[T]>) -> String {
    let mut items: Vec<String> = items.unwrap_or_default().iter().map(|item| format!("{item:?}")).collect();
    items.sort();
    items.concat()
}
