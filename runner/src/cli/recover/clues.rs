//! Collects the members that this node's journals and Kubernetes know of.

use std::time::Duration;

use runner_recovery::{Clues, Recovery};
use tokio::time::timeout;

use super::member::KnownMember;
use crate::cli::defaults::Defaults;
use crate::cli::kubernetes_args::{KubernetesArgs, discovered};
use crate::cli::state_dir::MemberState;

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
    let kubernetes = KubernetesArgs::only(Some(defaults.kubeconfig.clone()));
    if let Ok(Some(settings)) = kubernetes.settings(defaults, "", false) {
        match timeout(KUBERNETES_TIMEOUT, discovered(Some(&settings), known.is_insecure)).await {
            Ok(Ok(found)) => clues.endpoints.extend(found.endpoints),
            _ => clues
                .silent_sources
                .push("The Kubernetes API has named no members; without a quorum it rarely does.".to_owned()),
        }
    }
    clues
}
