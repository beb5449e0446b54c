//! Replaces a working node. Whatever the new node lacks, the cluster keeps a working API.

use runner_core::code::Code;
use runner_harness::{ControlPlane, Finished, Parts, RealNode, SOON, eventually};
use serde_json::Value;

use crate::guide::{find_join_arguments, type_commands};
use crate::{NEWEST, begun};

const PAUSE: &str = "--pause-before-removal";
pub(crate) const FURTHER_MANIFEST: &str = "/etc/kubernetes/manifests/kube-vip.yaml";
const KEY_FILE: &str = "/etc/kubernetes/encryption/config.yaml";
const ENCRYPTION: &str = "apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\n\
    resources: [{resources: [secrets], providers: [{aescbc: {keys: [{name: k, secret: c2VjcmV0IGlzIHNlY3VyZQ==}]}}]}]\n";
const ENCRYPTING_API_SERVER: &str = "kind: ClusterConfiguration\napiServer:\n  \
    extraArgs: [{name: encryption-provider-config, value: /etc/kubernetes/encryption/config.yaml}]\n  \
    extraVolumes: [{name: encryption, hostPath: /etc/kubernetes/encryption, mountPath: /etc/kubernetes/encryption}]\n";

/// Lets n2 replace n1.
async fn replace(plane: &ControlPlane, more: &[&str]) -> Finished {
    plane.write_join_config(1);
    plane.nodes[1].runner(&[&["kubeadm-join", "--config=/etc/join.yaml", "--replace=n1", "--yes"], more].concat()).await
}

/// Asserts that the cluster's endpoint takes a write from this node.
async fn assert_api_works(node: &RealNode) {
    let write = async || {
        let written = node.run("kubectl", &["annotate", "--overwrite", "namespace/default", "test=written"]).await;
        if written.status.success() { Ok(()) } else { Err(written.stderr) }
    };
    eventually("a write", SOON, write).await;
}

async fn wait_until_ready(node: &RealNode, object: &str) {
    let wait = async || {
        let waited = node.run("kubectl", &["wait", "--namespace=kube-system", "--for=condition=Ready", object]).await;
        if waited.status.success() { Ok(()) } else { Err(waited.stderr) }
    };
    eventually(object, SOON, wait).await;
}

async fn begin_with_encryption(has_cni: bool) -> ControlPlane {
    let plane = ControlPlane::of(&Parts::of(NEWEST), 2);
    plane.nodes[0].write(KEY_FILE, ENCRYPTION);
    give_cni_if(has_cni, &plane, &[0, 1]);
    plane.init_with(&plane.init_config().replace("kind: ClusterConfiguration\n", ENCRYPTING_API_SERVER)).await;
    plane
}

fn give_cni_if(has_cni: bool, plane: &ControlPlane, numbers: &[usize]) {
    if has_cni {
        numbers.iter().for_each(|number| plane.give_cni(*number));
    }
}

/// The endpoint leads only to the old node, so the operator moves it during a pause.
async fn replace_the_only_node(has_cni: bool) {
    let plane = begin_with_encryption(has_cni).await;
    let (old, new) = (&plane.nodes[0], &plane.nodes[1]);
    replace(&plane, &[]).await.expect_refusal(Code::ApiEndpointWouldStop);
    for flags in [&["--prepare-only"], &[PAUSE]] {
        assert!(replace(&plane, flags).await.expect_refusal(Code::ApiServerFileMissing).stderr.contains(KEY_FILE));
    }
    plane.assert_voters(&[0]).await;
    assert!(new.processes("kubelet").is_empty());

    new.write(KEY_FILE, ENCRYPTION);
    for _ in 0..2 {
        let paused = replace(&plane, &[PAUSE]).await.expect_code(0);
        assert!(!paused.stderr.contains("[flags-") && !paused.stderr.contains("[static-pod-missing]"));
        plane.assert_voters(&[0, 1]).await;
    }
    assert!(
        new.runner(&["status", "--check", "--output=json"]).await.expect_code(4).stdout.contains("replacement-unfinished")
    );
    replace(&plane, &[]).await.expect_refusal(Code::ApiEndpointWouldStop);
    old.runner(&["leave", "--yes"]).await.expect_refusal(Code::ApiEndpointWouldStop);
    new.runner(&["remove", "n1", "--yes"]).await.expect_refusal(Code::ApiEndpointWouldStop);
    new.runner(&["remove", "n1", "--dry-run", "--ignore-api-endpoint"]).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;

    plane.route_endpoint(1);
    for _ in 0..2 {
        replace(&plane, &[]).await.expect_code(0);
        plane.assert_voters(&[1]).await;
    }
    assert_api_works(new).await;
}

/// The file exists, so only the API server itself shows that it cannot be used.
async fn replace_with_a_crashing_api_server(has_cni: bool) {
    let plane = begin_with_encryption(has_cni).await;
    let (old, new) = (&plane.nodes[0], &plane.nodes[1]);
    new.write(KEY_FILE, &ENCRYPTION.replace("EncryptionConfiguration", "Misspelt"));

    let failed = replace(&plane, &["--ignore-api-endpoint", "--node-timeout=30s"]).await.expect_code(16);
    assert!(failed.stderr.contains("Misspelt") && failed.suggests("rollback"), "{}", failed.stderr);
    new.runner(&["resume"]).await.expect_code(16);
    // New certificates for another address would cut the voter off.
    new.write("/etc/other.yaml", &new.read("/etc/join.yaml").replace(&new.address().to_string(), "10.77.0.200"));
    let moved = new.runner(&["kubeadm-join", "--config=/etc/other.yaml", "--replace=n1", "--yes"]).await.expect_code(2);
    assert!(moved.suggests("rollback") && !moved.stderr.contains("server.crt"), "{}", moved.stderr);
    plane.assert_voters(&[0, 1]).await;
    assert_api_works(old).await;

    new.runner(&["rollback"]).await.expect_code(0);
    plane.assert_voters(&[0]).await;
    plane.reset(1).await;
    assert_api_works(old).await;
}

/// As kube-vip's usual manifest, the pod needs a file that only the first node has.
pub(crate) async fn start_further_static_pod(plane: &ControlPlane, node: &RealNode) {
    let pod = format!(
        "apiVersion: v1\nkind: Pod\nmetadata: {{name: kube-vip, namespace: kube-system}}\n\
         spec: {{hostNetwork: true, containers: [{{name: vip, image: '{}', imagePullPolicy: Never}}], \
         volumes: [{{name: kubeconfig, hostPath: {{path: /etc/kubernetes/super-admin.conf, type: File}}}}]}}\n",
        plane.parts.pause
    );
    node.write(FURTHER_MANIFEST, &pod);
    wait_until_ready(node, &format!("pod/kube-vip-{}", node.name)).await;
}

async fn replace_a_node_with_a_further_static_pod(has_cni: bool) {
    let plane = begun(NEWEST, 2).await;
    let (old, new) = (&plane.nodes[0], &plane.nodes[1]);
    start_further_static_pod(&plane, old).await;
    give_cni_if(has_cni, &plane, &[0]);
    if has_cni {
        wait_until_ready(old, "node/n1").await;
    }

    let failed = replace(&plane, &[PAUSE, "--node-timeout=40s"]).await.expect_code(16).stderr;
    assert!(failed.contains("[static-pod-missing]") && failed.contains("--ignore-static-pod kube-vip"), "{failed}");
    assert_eq!(failed.contains("--ignore-node-not-ready"), has_cni, "{failed}");
    replace(&plane, &[PAUSE, "--ignore-static-pod=kube-vip", "--ignore-node-not-ready"]).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;

    plane.route_endpoint(1);
    if has_cni {
        new.write(FURTHER_MANIFEST, &old.read(FURTHER_MANIFEST).replace("super-admin.conf", "admin.conf"));
        plane.give_cni(1);
        replace(&plane, &[]).await.expect_code(0);
    } else {
        // The waiver of the second command still holds.
        new.runner(&["resume"]).await.expect_code(0);
    }
    plane.assert_voters(&[1]).await;
    assert_api_works(new).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_only_node_is_replaced() {
    replace_the_only_node(true).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_only_node_is_replaced_without_a_network_plugin() {
    replace_the_only_node(false).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_api_server_that_crashes_leaves_the_old_node_at_work() {
    replace_with_a_crashing_api_server(true).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_api_server_that_crashes_leaves_the_old_node_at_work_without_a_network_plugin() {
    replace_with_a_crashing_api_server(false).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_old_member_waits_for_a_static_pod_and_a_ready_node() {
    replace_a_node_with_a_further_static_pod(true).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_old_member_waits_for_a_static_pod_without_a_network_plugin() {
    replace_a_node_with_a_further_static_pod(false).await;
}

/// The operator follows what `status` prints for a dead voter, on a node whose default route is on another network.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_with_two_networks_replaces_a_dead_one_as_status_says() {
    let mut plane = begun(NEWEST, 4).await;
    plane.kubeadm_join(1).await;
    plane.kubeadm_join(2).await;
    plane.nodes[2].switch_off();
    let (first, new) = (&plane.nodes[0], &plane.nodes[3]);
    plane.add_public_network(0).await;
    plane.add_public_network(3).await;

    let read_steps = async || {
        let status: Value = serde_json::from_str(&first.runner(&["status", "--output=json"]).await.stdout).unwrap();
        let down = status["problems"].as_array().unwrap().iter().find(|problem| problem["code"] == "member-down");
        down.map(|problem| problem["nextSteps"].to_string()).ok_or(status.to_string())
    };
    let steps = eventually("the dead voter", SOON, read_steps).await;
    let find_command = |start: &str| steps.split('`').find(|text| text.starts_with(start)).expect(&steps);
    let arguments = find_join_arguments(&type_commands(first, find_command("kubeadm token")).await).unwrap();
    let line = find_command("runner kubeadm-join").replace("JOIN_ARGUMENTS", &arguments);
    let join =
        async |more: &str| new.runner(&Vec::from_iter(format!("{line} --yes {more}").split_whitespace().skip(1))).await;

    let refused = join("").await.expect_code(2);
    assert!(
        refused.stderr.contains(&new.address().to_string()) && !new.has("/etc/kubernetes/pki/ca.crt"),
        "{}",
        refused.stderr
    );
    join("--apiserver-advertise-address=192.0.2.4").await.expect_code(10);
    join(&format!("--apiserver-advertise-address={}", new.address())).await.expect_code(0);
    plane.assert_voters(&[0, 1, 3]).await;
    assert!(!new.read("/etc/kubernetes/scheduler.conf").contains("192.0.2.4"));
}
