//! Tells a repair from a change that can wait. A fault in how a policy is written or distributed must not block a repair.
//!
//! A repair replaces or removes a voter that is down, stalled, corrupt or has different data, or grows the cluster back afterwards.

use tokio::time::timeout;

use super::run::Run;
use crate::cluster::history::ClusterHistory;
use crate::cluster::same_data::{Agreement, compare_voters};
use crate::cluster::{Member, MemberView, View};
use crate::policy::call_facts::HISTORY_TIMEOUT;
use crate::policy::change::ChangeKind;

/// Returns whether the change is a repair, only removes a learner, or is resumed. Asks the cluster once, if the plan does not tell.
pub(super) async fn is_urgent(run: &mut Run, view: &View) -> bool {
    if run.checks.is_urgent.is_none() && !is_known_urgent(run) {
        run.checks.is_urgent = Some(match run.workflow.leaving_member().filter(|member| member.voter()) {
            Some(voter) => is_unwell(run, view, voter).await,
            None => grows_back(run, view).await,
        });
    }
    is_known_urgent(run)
}

/// Does the same with what the run knows so far.
pub(super) fn is_known_urgent(run: &Run) -> bool {
    let is_urgent_by_plan = match run.workflow.leaving_member() {
        Some(member) if member.voter() => run.workflow.is_leaving_as_down(),
        Some(_) => run.workflow.change_kind() == ChangeKind::Remove,
        None => false,
    };
    run.is_resumed || is_urgent_by_plan || run.checks.is_urgent == Some(true)
}

async fn is_unwell(run: &Run, view: &View, voter: &Member) -> bool {
    if view.is_corrupt(voter.id) || view.get(voter.id).is_some_and(MemberView::is_stalled) {
        return true;
    }
    let cluster = &*run.services.cluster;
    matches!(compare_voters(cluster, view).await, Agreement::Different(_))
        && compare_voters(cluster, &run.staying(view)).await == Agreement::Same
}

/// A history that cannot be read counts as an empty one.
async fn grows_back(run: &Run, view: &View) -> bool {
    let read = async { run.services.cluster.read_history(view.membership_endpoint()?, ClusterHistory::MAX_KEYS).await };
    let history = timeout(HISTORY_TIMEOUT, read).await.ok().and_then(Result::ok);
    history.unwrap_or_default().lacks_voter(&view.list())
}
