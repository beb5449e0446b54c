//! A standby's node after its promotion.

use jiff::Timestamp;
use runner_harness::in_a_network_of_its_own;
use serde_json::json;

use super::replacement::make_mirror;
use super::{Scene, done};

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
