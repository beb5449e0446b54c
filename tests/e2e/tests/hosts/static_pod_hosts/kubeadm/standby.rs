//! A standby's node.

use jiff::Timestamp;
use runner_harness::{Spawned, in_a_network_of_its_own};
use serde_json::json;

use super::replacement::make_mirror;
use super::{KUBELET_FLAGS, Scene, done};

#[tokio::test]
async fn status_reports_a_voter_whose_node_is_not_marked() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    scene.end(scene.start()).await.expect_code(0);
    let site = &scene.site;
    site.registered(scene.joiner).await;
    site.api.put(make_mirror("kube-apiserver", "cp-2", &[], Timestamp::UNIX_EPOCH));
    let is_reported = async || {
        let first = &site.machines[0];
        let mut status = first.node.status(&[first.node.client_url()]);
        status.arg("--kubeconfig").arg(&site.kubeconfig);
        done(first.host.command(&status)).await.expect_code(0).stdout.contains("node-join-unfinished")
    };
    assert!(!is_reported().await);

    site.api.put(json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "cp-2" } }));
    assert!(is_reported().await);
}

#[tokio::test]
async fn a_standbys_node_is_tainted_whether_or_not_it_has_registered() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let (site, machine) = (&scene.site, &scene.site.machines[scene.joiner]);
    let stand_by = || Spawned::start(machine.host.command(scene.command().arg("--standby")));

    scene.end(stand_by()).await.expect_code(0);
    let flags = std::fs::read_to_string(machine.config.with_file_name(KUBELET_FLAGS)).unwrap();
    assert!(flags.contains("--register-with-taints=node-role.kubernetes.io/control-plane:NoSchedule"), "{flags}");

    // This is how a kubelet registers that uses another node's API server.
    site.api.put(json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "cp-2" } }));
    std::fs::copy(&site.api.kubeconfig, machine.kubelet.manifests.with_file_name("kubelet.conf")).unwrap();
    scene.end(stand_by()).await.expect_code(0);
    let node = site.api.object("nodes", "", "cp-2").unwrap();
    assert_eq!(node["spec"]["taints"], json!([{ "key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule" }]));
    assert_eq!(scene.kubeadm.ran().iter().filter(|step| *step == "restart kubelet").count(), 1);
}
