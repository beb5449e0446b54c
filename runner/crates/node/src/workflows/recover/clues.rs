//! Collects the members that this node's journals and Kubernetes know of.

use std::time::Duration;

use runner_kubernetes::KubernetesSettings;
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_recovery::{Clues, Recovery};
use tokio::time::timeout;

use crate::connection::discovery::discovered;
use crate::member::NodeMember;

/// Without a quorum, an API server answers from its cache or not at all.
const KUBERNETES_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn collect(member: &NodeMember, defaults: &Defaults) -> Clues {
    let newest = member.runs.first().filter(|_| member.is_recorded()).and_then(|run| run.members.clone());
    let mut clues = Clues { identity: member.identity, remembered: newest.unwrap_or_default().members, ..Clues::default() };
    for run in member.runs.iter().cloned() {
        clues.mentioned.extend(run.members.into_iter().flat_map(|list| list.members));
        clues.endpoints.extend(run.begun.into_iter().flat_map(|begun| begun.plan.endpoints));
    }
    clues
        .mentioned
        .extend(Recovery::list_recovered(member.state.folder()).pop().into_iter().flat_map(|last| last.former_members));
    clues.mentioned.extend(member.first_members.iter().cloned());

    // Any other kubeconfig may be that of another cluster.
    if defaults.kubeconfig.is_file() {
        let settings = KubernetesSettings {
            kubeconfig: Some(absolute(defaults.kubeconfig.clone())),
            node: String::new(),
            names: defaults.kubernetes.clone(),
            mark: false,
            taints: None,
            required: false,
        };
        if let Ok(Ok(found)) = timeout(KUBERNETES_TIMEOUT, discovered(Some(&settings), member.config.trust.insecure)).await {
            clues.endpoints.extend(found.endpoints);
        }
    }
    clues
}
