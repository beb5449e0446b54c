//! Tests of joins on real nodes to which the operator has copied certificates.

use runner_core::code::Code;
use runner_harness::ControlPlane;

use crate::{NEWEST, begun};

const JOIN: [&str; 2] = ["kubeadm-join", "--config=/etc/join.yaml"];

/// Copies the files that kubeadm's manual lists for a distribution by hand.
async fn copy_shared_files(plane: &ControlPlane, number: usize) {
    plane.nodes[number].run("mkdir", &["-p", "/etc/kubernetes/pki/etcd"]).await.expect_code(0);
    for file in
        ["ca.crt", "ca.key", "sa.key", "sa.pub", "front-proxy-ca.crt", "front-proxy-ca.key", "etcd/ca.crt", "etcd/ca.key"]
    {
        let path = format!("/etc/kubernetes/pki/{file}");
        plane.nodes[number].write(&path, &plane.nodes[0].read(&path));
    }
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_with_an_external_cas_files_joins_after_its_preparation() {
    let plane = begun(NEWEST, 2).await;
    let (first, node) = (&plane.nodes[0], &plane.nodes[1]);
    copy_shared_files(&plane, 1).await;
    let own_config = plane.init_config().replace(&first.address().to_string(), &node.address().to_string());
    node.write("/etc/kubeadm.yaml", &own_config.replace("name: n1", "name: n2"));
    for phase in ["certs", "kubeconfig"] {
        node.kubeadm(&["init", "phase", phase, "all", "--config=/etc/kubeadm.yaml"]).await.expect_code(0);
    }
    node.run("rm", &["/etc/kubernetes/pki/ca.key"]).await.expect_code(0);

    let flags = [
        "--ignore-preflight-errors=FileAvailable--etc-kubernetes-kubelet.conf",
        "--skip-phases=control-plane-prepare/download-certs",
    ];
    plane.runner_join(1, &[&flags[..], &["--prepare-only"]].concat()).await;
    plane.runner_join(1, &flags).await;
    plane.assert_voters(&[0, 1]).await;
    assert!(!node.has("/etc/kubernetes/pki/ca.key"));
}

/// Returns three voters, of which runner has joined the last.
async fn start_three_voters() -> ControlPlane {
    let plane = begun(NEWEST, 3).await;
    plane.kubeadm_join(1).await;
    plane.runner_join(2, &[]).await;
    plane
}

/// Empties kubeadm's folder on the last node, and does what runner prints. Returns whether etcd had to be ended by hand.
async fn lose_folder_and_repair(plane: &ControlPlane) -> bool {
    let node = &plane.nodes[2];
    node.run("sh", &["-c", "rm -r /etc/kubernetes/*"]).await.expect_code(0);
    node.runner(&JOIN).await.expect_refusal(Code::SharedCertificatesMissing);
    copy_shared_files(plane, 2).await;
    let mut repeated = node.runner(&JOIN).await;
    // A kubelet that has not reached its API server yet keeps the old pod.
    let kill = repeated.stderr.split('`').find(|quoted| quoted.starts_with("kill ")).map(str::to_owned);
    if let Some(line) = &kill {
        node.run("sh", &["-c", line]).await.expect_code(0);
        repeated = node.runner(&JOIN).await;
        // The kubelet first tries to create etcd's mirror pod, through an API server that has no etcd. Those requests
        // time out after about a minute, and a join waits for its voter no longer than that.
        if repeated.stderr.contains("verify: failed") {
            repeated.expect_code(16);
            repeated = node.runner(&JOIN).await;
        }
    }
    repeated.expect_code(0);
    assert!(node.has("/etc/kubernetes/manifests/etcd.yaml"));
    plane.assert_voters(&[0, 1, 2]).await;
    kill.is_some()
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_voter_without_kubeadms_folder_is_repaired_as_the_refusal_says() {
    lose_folder_and_repair(&start_three_voters().await).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_voter_whose_pod_outlives_kubeadms_folder_is_repaired_as_the_hints_say() {
    let plane = start_three_voters().await;
    plane.nodes[2].run("systemctl", &["stop", "kubelet"]).await.expect_code(0);
    assert!(lose_folder_and_repair(&plane).await, "the old pod has ended by itself");
}
