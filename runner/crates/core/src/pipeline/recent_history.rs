//! Reads the cluster's history for a run's plugins, and finds out when their answers are stale.
//!
//! The run writes its entry only if the history is still the one that it has read. So a quiet run needs one read.

use std::time::Duration;

use tokio::time::{Instant, timeout};

use super::history;
use super::run::Run;
use super::run::state::Due;
use crate::Failure;
use crate::cluster::history::{ClusterHistory, Members, RecentHistory, Scope, first_seen};
use crate::cluster::{MemberId, MemberList, Result, View};
use crate::policy::call_facts::HISTORY_TIMEOUT;
use crate::policy::change::Occasion;

/// How often the history is read during a wait for an approval, and after a failure.
const READ_INTERVAL: Duration = Duration::from_secs(5);

/// Reads the history if it may have changed. Returns whether the plugins have seen another one.
pub(super) async fn refresh(run: &mut Run, view: &View) -> Result<bool, Failure> {
    let voters: Vec<MemberId> = view.voters().map(|voter| voter.member.id).collect();
    if !is_due(run, view, &voters) {
        return Ok(false);
    }
    let read = match run.history.failure.clone() {
        Some(why) => Err(format!("cannot be written, so it may lack a run beside this one: {why}")),
        None => match run.unless_interrupted(timeout(HISTORY_TIMEOUT, Box::pin(read(run, view)))).await? {
            Ok(read) => read.map_err(|error| format!("cannot be read: {error}")),
            Err(_) => Err("cannot be read: etcd has not answered in time".to_owned()),
        },
    };
    let (stored, shown) = match read {
        Ok((stored, shown)) => (Some(stored), shown),
        Err(why) => (None, Err(format!("the cluster's history {why}"))),
    };

    let has_changed = run.facts.history.as_ref().is_some_and(|before| before.as_ref().ok() != shown.as_ref().ok());
    (run.history.read, run.facts.history, run.history.shown_with) = (stored, Some(shown), Some((voters, Instant::now())));
    if has_changed {
        run.checks.answered_at = None;
    }
    Ok(has_changed)
}

fn is_due(run: &Run, view: &View, voters: &[MemberId]) -> bool {
    let is_polled = run.checks.due == Due::Checks || matches!(run.facts.history, Some(Err(_)));
    let is_old = |(seen, at): &(Vec<MemberId>, Instant)| {
        (seen != voters && run.is_judged(view)) || (is_polled && at.elapsed() >= READ_INTERVAL)
    };
    !run.checks.is_redundant
        && (run.policy().asks_any(&run.change()) || run.policy().notifies_on(Occasion::Start))
        && run.history.shown_with.as_ref().is_none_or(is_old)
}

/// Returns the history as etcd has it, and as the plugins see it.
async fn read(run: &Run, view: &View) -> Result<(ClusterHistory, RecentHistory)> {
    let (cluster, endpoint) = (&*run.services.cluster, view.membership_endpoint()?);
    let mut stored = cluster.read_history(endpoint, ClusterHistory::MAX_KEYS).await?;
    let notice = |list: &MemberList| {
        let mut noticed = stored.clone();
        noticed.date_open_entry(&Members::of(&list.members));
        noticed.notice_except(&history::list_requests(run), list, Scope::Voters, None);
        noticed
    };
    if notice(&view.list()) == stored {
        let shown = stored.select_recent(&view.list(), &run.plan.run);
        return Ok((stored, shown));
    }

    // The view is older than the history, so only a new list proves a difference.
    let list = cluster.member_list(endpoint).await?;
    let mut noticed = notice(&list);
    if let Some(file) = &run.services.first_seen_file {
        first_seen::apply_note(file, &stored, &mut noticed, &list, run.checks.is_dry_run);
    }
    let shown = noticed.select_recent(&list, &run.plan.run);
    // Written although the run may be refused. Otherwise another tool's change would look new at every try, for ever.
    if let Some(write) = stored.plan_write(&noticed).filter(|_| !run.checks.is_dry_run)
        && let Ok(Some(revision)) = cluster.write_history(endpoint, &write).await
    {
        noticed.revision = revision;
        stored = noticed;
    }
    Ok((stored, shown))
}
