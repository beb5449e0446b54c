//! Keeps ordinary pods off a standby's node, which holds the cluster's keys long before kubeadm marks it.

use runner_core::Failure;
use runner_core::terms::Outcome;
use runner_kubeadm::driver::register_with_taints;
use runner_kubernetes::{CONTROL_PLANE, taint_node};
use runner_policy::defaults::documents::layered;

use super::NodeJoin;
use super::inspection::name_node;
use crate::member::launcher::ChosenLauncher;
use crate::workflows::join::Prepared;

impl NodeJoin<'_> {
    /// Gives the Node the taints that kubeadm's last phases would give it.
    pub(super) async fn taint_standby(&self, prepared: &Prepared) -> Result<(), Failure> {
        let settings = layered(&self.defaults, &self.documents);
        let taints = settings.node.taints.unwrap_or_else(|| vec![format!("{CONTROL_PLANE}:NoSchedule")]);
        let kubelet_config = match &prepared.setup.launcher {
            ChosenLauncher::StaticPod(pod) => &pod.kubelet_config,
            _ => &settings.kubelet_config,
        };
        register_with_taints(kubelet_config, &taints).await.map_err(|problem| problem.into_failure(Outcome::Stuck))?;

        // A kubelet that uses another node's API server has registered the Node already.
        if !self.folder.is_kubelet_bootstrapped() {
            return Ok(());
        }
        let name = name_node(prepared);
        let Some(api) = self.join.cluster.kubernetes.api(&self.defaults)? else {
            self.host.warn(format!("not checked whether the Node {name} is tainted, because Kubernetes is not used"));
            return Ok(());
        };
        taint_node(&api, &name, &taints).await.map_err(|error| {
            Failure::new(Outcome::Stuck, format!("cannot taint the Node {name}: {error}"))
                .hint("fix that, and run the same command again")
        })
    }
}
