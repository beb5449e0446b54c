//! The names of runner's own objects in Kubernetes.

use serde::{Deserialize, Serialize};

/// The namespace where kubeadm keeps etcd's pods and its configuration. kubeadm fixes it.
pub const KUBE_SYSTEM: &str = "kube-system";

/// The label of control-plane nodes (kubeadm's constants.LabelNodeRoleControlPlane).
pub const CONTROL_PLANE: &str = "node-role.kubernetes.io/control-plane";

/// The name that runner's Events give as their author.
pub const CONTROLLER: &str = "runner.dev/runner";

/// The names of runner's objects in Kubernetes. A distribution may use others.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub struct Names {
    /// The namespace of the progress ConfigMap.
    pub namespace: String,
    /// The ConfigMap that shows how far joins are.
    pub progress: String,
}

impl Default for Names {
    fn default() -> Self {
        Self { namespace: KUBE_SYSTEM.to_owned(), progress: "runner-etcd-joins".to_owned() }
    }
}
