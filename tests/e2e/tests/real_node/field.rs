//! Joins with the configurations that well-known tools and guides give to kubeadm: see `tests/kubeadm/field`.

use std::fs;
use std::os::unix::fs::{MetadataExt as _, chown};

use runner_harness::{ControlPlane, Parts};

use crate::NEWEST;

/// Files of kubeadm's `certificatesDir` that all nodes of a control plane share.
pub(crate) const SHARED: [&str; 8] =
    ["ca.crt", "ca.key", "front-proxy-ca.crt", "front-proxy-ca.key", "sa.key", "sa.pub", "etcd/ca.crt", "etcd/ca.key"];

const AUDIT: &str = "apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]\n";

const ENCRYPTION: &str = "\
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers: [{aescbc: {keys: [{name: a, secret: MDEyMzQ1Njc4OWFiY2RlZg==}]}}, {identity: {}}]
";

/// Creates a cluster with the first configuration, and joins a node with the second. `prepare` runs between them.
async fn joined(minor: &str, init: &str, join: &str, prepare: impl Fn(&ControlPlane)) -> ControlPlane {
    let plane = ControlPlane::of(&Parts::of(minor), 2);
    for node in &plane.nodes {
        // What cis.yaml names.
        node.write("/etc/kubernetes/audit/policy.yaml", AUDIT);
        node.write("/etc/kubernetes/audit/encryption.yaml", ENCRYPTION);
    }
    plane.init_with(&plane.filled(init, 0)).await;
    prepare(&plane);
    let node = &plane.nodes[1];
    node.write("/etc/join.yaml", &plane.filled(join, 1));
    node.runner(&["kubeadm-join", "--config=/etc/join.yaml"]).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;
    plane
}

/// kind copies the certificates itself, and skips kubeadm's checks. Its v1beta3 ends with 1.36.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kinds_configuration() {
    let file = include_str!("../../../kubeadm/field/kind.yaml");
    joined("1.36", file, file, |plane| {
        for name in SHARED {
            let path = format!("/etc/kubernetes/pki/{name}");
            plane.nodes[1].write(&path, &plane.nodes[0].read(&path));
        }
    })
    .await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubesprays_configuration() {
    let (init, join) =
        (include_str!("../../../kubeadm/field/kubespray.yaml"), include_str!("../../../kubeadm/field/kubespray-join.yaml"));
    let plane = joined(NEWEST, init, join, |_| {}).await;
    let manifest = plane.nodes[1].read("/etc/kubernetes/manifests/etcd.yaml");
    assert!(manifest.contains("--election-timeout=5000") && manifest.contains("/etc/kubernetes/ssl/etcd"), "{manifest}");
}

/// The benchmark also wants etcd's data to belong to a user of its own.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_configuration_after_the_cis_benchmark() {
    let file = include_str!("../../../kubeadm/field/cis.yaml");
    let data_dir = "/var/lib/etcd";
    let plane = joined(NEWEST, file, file, |plane| {
        let path = plane.nodes[1].path(data_dir);
        fs::create_dir_all(&path).expect("a folder");
        chown(&path, Some(12345), Some(12345)).expect("root may");
    })
    .await;
    let owner = fs::metadata(plane.nodes[1].path(data_dir)).expect("it is there").uid();
    assert_eq!(owner, 12345);
}
