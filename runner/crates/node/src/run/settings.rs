//! What every kind of run needs besides its plan and its certificates.

use std::path::PathBuf;

use runner_core::Finding;
use runner_kubeadm::successor::endpoint::EndpointCheck;
use runner_kubernetes::KubernetesSettings;
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;

use crate::run::plugin_site::choose_kubeconfig;

/// The policy of a run, and what the run uses of Kubernetes.
#[derive(Clone, Debug, Default)]
pub struct RunSettings {
    /// This node's policy. The run reads the cluster's policies itself.
    pub policy: NodePolicy,
    /// The folder for compiled plugins, if any.
    pub plugin_cache: Option<PathBuf>,
    /// The kubeconfig for plugins that may read Kubernetes objects. `None` uses the one that `KUBECONFIG` names.
    pub kubeconfig: Option<PathBuf>,
    /// The prefix of the lock's keys. `None` uses the default.
    pub lock_prefix: Option<String>,
    /// Where a join checks the Nodes and reports its progress, or `None` if it does neither.
    pub kubernetes: Option<KubernetesSettings>,
    /// The check before a working member leaves, or `None` if the operator has waived the check.
    pub endpoint_check: Option<EndpointCheck>,
    /// Findings from the preparation of the run. A resumed run does not need them.
    pub notes: Vec<Finding>,
}

impl RunSettings {
    /// Creates the settings of a new run, without notes.
    pub fn new(defaults: &Defaults, mut policy: NodePolicy, kubernetes: Option<KubernetesSettings>) -> Self {
        policy.input.reads_nodes = kubernetes.is_some();
        Self {
            policy,
            plugin_cache: defaults.plugin_cache(),
            kubeconfig: choose_kubeconfig(kubernetes.as_ref(), defaults),
            lock_prefix: Some(defaults.lock_prefix.clone()),
            endpoint_check: Some(EndpointCheck::new(kubernetes.as_ref())),
            kubernetes,
            notes: Vec::new(),
        }
    }
}
