//! Sums up a run for its record, and for the cluster's history.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;

use super::repair;
use super::run::Run;
use crate::cluster::{Member, MemberList};
use crate::policy::summary::{Author, RunSummary};

/// How long a cluster without a quorum may delay the end of a run.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

pub(super) fn build(run: &Run, members_after: Option<MemberList>) -> RunSummary {
    let policy = run.policy();
    let mut skipped_plugins = policy.skipped_plugins.clone();
    if repair::is_known_urgent(run) {
        skipped_plugins.extend_from_slice(&policy.guarding_plugins);
    }
    for plugin in &run.reports.skipped_plugins {
        if !skipped_plugins.contains(plugin) {
            skipped_plugins.push(plugin.clone());
        }
    }
    RunSummary {
        change: run.workflow.change_kind(),
        initiator: run.workflow.initiator_kind(),
        labels: policy.input.labels.clone(),
        gate: run.plan.limits.gate,
        members_before: run.reports.members_before.clone(),
        members_after,
        leaving: run.workflow.leaving_member().map(Member::label),
        author: Author::current(),
        policies: policy.policies.clone(),
        skipped_plugins,
        standing_policy: policy.standing_policy.clone(),
        override_reason: policy.input.override_reason.clone(),
    }
}

/// Returns the first answer with its endpoint, so that a member that hangs or has left delays nothing.
pub(super) async fn read_members(run: &Run) -> Option<(String, MemberList)> {
    let (cluster, cluster_id) = (&run.services.cluster, run.cluster?);
    let ask = |endpoint: String| async move { (cluster.member_list(&endpoint).await, endpoint) };
    let mut answers: FuturesUnordered<_> = run.known().into_iter().map(ask).collect();
    let find_first = async {
        while let Some((answer, endpoint)) = answers.next().await {
            if let Some(list) = answer.ok().filter(|list| list.cluster_id == cluster_id) {
                return Some((endpoint, list));
            }
        }
        None
    };
    timeout(READ_TIMEOUT, find_first).await.ok().flatten()
}
