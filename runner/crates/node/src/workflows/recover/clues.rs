//! Collects the members that this node's journals and Kubernetes know of.

use std::time::Duration;

use runner_kubernetes::KubernetesSettings;
use runner_recovery::{Clues, Recovery};
use tokio::time::timeout;

use crate::defaults::Defaults;
use crate::discovery::discovered;
use crate::member::known::KnownMember;
use crate::paths::absolute;
use crate::state::MemberState;

/// Without a quorum, an API server answers from its cache or not at all.
const KUBERNETES_TIMEOUT: Duration = Duration::from_secs(5);

pub(super) async fn collect(state: &MemberState, known: &KnownMember, defaults: &Defaults) -> Clues {
    let mut clues = Clues { remembered: known.remembered.clone(), ..Clues::default() };
    for run in state.member_runs().unwrap_or_default() {
        clues.mentioned.extend(run.state.members.into_iter().flat_map(|list| list.members));
        clues.endpoints.extend(run.state.begun.into_iter().flat_map(|(plan, _)| plan.endpoints));
    }
    clues.mentioned.extend(Recovery::list_recovered(state.folder()).pop().into_iter().flat_map(|last| last.former_members));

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
        match timeout(KUBERNETES_TIMEOUT, discovered(Some(&settings), known.is_insecure)).await {
            Ok(Ok(found)) => clues.endpoints.extend(found.endpoints),
            _ => clues
                .silent_sources
                .push("The Kubernetes API has named no members; without a quorum it rarely does.".to_owned()),
        }
    }
    clues
}
