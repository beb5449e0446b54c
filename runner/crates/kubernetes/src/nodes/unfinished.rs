//! Finds voters whose nodes kubeadm has not finished, as after the promotion of a standby.

use k8s_openapi::api::core::v1::Node;
use runner_core::cluster::View;
use runner_core::code::Code;
use runner_core::{Finding, message, runner};

use super::facts::name;
use crate::static_pods::{API_SERVER, StaticPod};
use crate::{Api, ApiError, CONTROL_PLANE};

/// Warns of each voter whose Node has an API server, but lacks the label of the phase `mark-control-plane`.
///
/// # Errors
/// Fails if the pods or the Nodes cannot be read.
pub async fn find_unfinished_nodes(api: &Api, view: &View) -> Result<Vec<Finding>, ApiError> {
    let (pods, marked) = tokio::try_join!(StaticPod::list_control_plane(api), api.list::<Node>(None, CONTROL_PLANE))?;
    // Another installer may label its nodes differently.
    if marked.is_empty() {
        return Ok(Vec::new());
    }
    let mut findings = Vec::new();
    for voter in view.voters().filter(|seen| seen.healthy()).map(|seen| &seen.member) {
        let Some(etcd) = pods.iter().find(|pod| pod.client_urls.iter().any(|url| voter.client_urls.contains(url))) else {
            continue;
        };
        let has_api_server = pods.iter().any(|pod| pod.name == API_SERVER && pod.node == etcd.node);
        if has_api_server && marked.iter().all(|node| name(node) != etcd.node) {
            let message = format!(
                "{} is a voter, but kubeadm has not finished its node: the Node {} is not marked as part of the control plane",
                voter.label(),
                etcd.node
            );
            let remedy = message!(
                "unless its join is still running, repeat {} on that node, without --standby",
                runner!(KubeadmJoin).mentioned()
            );
            findings.push(Finding::warning(Code::NodeJoinUnfinished, message).with_remedy(remedy));
        }
    }
    Ok(findings)
}
