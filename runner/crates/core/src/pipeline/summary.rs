//! Sums up a run for its record.

use std::time::Duration;

use futures::StreamExt as _;
use futures::stream::FuturesUnordered;
use tokio::time::timeout;

use super::run::{Interrupt, Run};
use crate::cluster::{Cluster, Member, MemberList};
use crate::summary::{Author, RunSummary};

/// How long a cluster without a quorum may delay the end of a run.
const READ_TIMEOUT: Duration = Duration::from_secs(2);

/// Gives the summary to the event sink, if that keeps it.
pub(super) async fn report(run: &mut Run, interrupt: &Interrupt) {
    if !run.services.sink.keeps_summary() {
        return;
    }
    let mut members_after = None;
    if let Some(cluster_id) = run.cluster {
        let endpoints = run.known();
        let read = timeout(READ_TIMEOUT, read_members(&*run.services.cluster, cluster_id, &endpoints));
        members_after = interrupt.leave.run_until_cancelled(read).await.and_then(Result::ok).flatten();
    }
    let policies = run.judges().flat_map(|engine| engine.summarize().policies).collect();
    run.services.sink.summarize(&RunSummary {
        change: run.workflow.change_kind(),
        initiator: run.workflow.initiator_kind(),
        labels: run.services.policy.input().labels,
        gate: run.plan.gate,
        members_before: run.reports.members_before.take(),
        members_after,
        leaving: run.workflow.leaving_member().map(Member::label),
        author: Author::current(),
        policies,
        skipped_plugins: run.services.policy.summarize().skipped_plugins,
        override_reason: run.services.policy.input().override_reason,
    });
}

/// Returns the first answer, so that a member that hangs or has left delays nothing.
async fn read_members(cluster: &dyn Cluster, cluster_id: u64, endpoints: &[String]) -> Option<MemberList> {
    let mut answers: FuturesUnordered<_> = endpoints.iter().map(|endpoint| cluster.member_list(endpoint)).collect();
    while let Some(answer) = answers.next().await {
        if let Some(list) = answer.ok().filter(|list| list.cluster_id == cluster_id) {
            return Some(list);
        }
    }
    None
}
