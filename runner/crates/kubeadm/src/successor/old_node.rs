//! The node that a new node is compared with.

use runner_core::cluster::Member;
use runner_kubernetes::static_pods::{ETCD, StaticPod};
use runner_kubernetes::{Api, ApiError, explain_unready_node};

/// A control-plane node, as the Kubernetes API shows it.
pub struct OldNode {
    pub name: String,
    pub is_ready: bool,
    pub pods: Vec<StaticPod>,
}

impl OldNode {
    /// Reads the node of this member, or without a member any control-plane node other than `own`.
    /// Returns `None` if there is no such Node.
    pub async fn read(api: &Api, member: Option<&Member>, own: &str) -> Result<Option<Self>, ApiError> {
        let control_plane = StaticPod::list_control_plane(api).await?;
        let name = match (member, control_plane.iter().find(|pod| pod.name == ETCD && pod.node != own)) {
            (Some(member), _) => find_node_name(&control_plane, member),
            (None, Some(pod)) => pod.node.clone(),
            (None, None) => return Ok(None),
        };
        let is_ready = match explain_unready_node(api, &name).await {
            Ok(reason) => reason.is_none(),
            Err(ApiError::NotFound { .. }) => return Ok(None),
            Err(error) => return Err(error),
        };
        Ok(Some(Self { pods: StaticPod::list_on_node(api, &name).await?, name, is_ready }))
    }

    pub(super) fn find_pod(&self, name: &str) -> Option<&StaticPod> {
        self.pods.iter().find(|pod| pod.name == name)
    }
}

/// Returns the node whose etcd pod has the member's client URL. Without such a pod, kubeadm's rule holds: the names are the same.
pub(super) fn find_node_name(pods: &[StaticPod], member: &Member) -> String {
    let is_members = |pod: &&StaticPod| pod.client_urls.iter().any(|url| member.client_urls.contains(url));
    pods.iter().find(is_members).map_or(&member.name, |pod| &pod.node).clone()
}
