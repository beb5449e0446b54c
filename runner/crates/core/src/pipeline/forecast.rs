//! Asks the oracle before every change of the membership: what etcd will answer, and which losses the cluster survives
//! after the change.

use std::time::Duration;

use super::run::Run;
use crate::clock;
use crate::cluster::oracle::{Forecast, Link, MemberChange, Situation};
use crate::cluster::{MemberId, Result as ClusterResult, View};
use crate::event::EventKind;

/// An observation older than this is repeated before a promotion, the only change that cannot be undone.
const FRESH: Duration = Duration::from_secs(2);

/// Asks the oracle about a change, and reports the forecast unless it is the same as the last one. Uses the last
/// observation, or a new one if there is none or if the member to be changed is not in it.
pub(super) async fn tell(run: &mut Run, change: &MemberChange) -> ClusterResult<Forecast> {
    let knows = |view: &View| match change {
        MemberChange::Promote(id) | MemberChange::Remove(id) => view.get(*id).is_some(),
        _ => true,
    };
    let view = match run.view.as_ref().filter(|view| knows(view)) {
        Some(view) => view.clone(),
        None => run.observe().await?,
    };
    Ok(told(run, Forecast::of(&Situation::of(&view), change)))
}

/// Asks the oracle about the promotion of this member, with an observation that is not older than [`FRESH`]. Returns
/// why the member must not be promoted now, or `None` if it may be.
///
/// What the checks refuse before the add is refused here, too, because a voter may have been lost since: the cluster
/// must keep its quorum even if the new voter fails. The only exception is a second voter, with which that is
/// impossible.
pub(super) async fn promotion(run: &mut Run, id: MemberId) -> ClusterResult<Option<String>> {
    let old = |at| Duration::try_from(clock::now().duration_since(at)).unwrap_or_default() > FRESH;
    if run.view.as_ref().is_some_and(|view| old(view.observed_at)) {
        run.view = None;
    }
    let forecast = tell(run, &MemberChange::Promote(id)).await?;
    let Some(view) = run.view.clone() else { return Ok(None) };
    let situation = Situation::of(&view);
    if !forecast.tolerance.hangs_on_newcomer() || view.voters().count() == 1 {
        return Ok(None);
    }
    // The next try needs a new observation, in which the voters that are down may be back.
    run.view = None;
    let down = situation.members.iter().filter(|m| m.member.voter() && m.link == Link::Down).map(|m| m.member.label());
    let down: Vec<_> = down.collect();
    Ok(Some(format!("the cluster would stop if the new voter failed; down: {}", down.join(", "))))
}

fn told(run: &mut Run, forecast: Forecast) -> Forecast {
    if run.reports.forecast.as_ref() != Some(&forecast) {
        run.reports.forecast = Some(forecast.clone());
        run.emit(EventKind::Forecast(forecast.clone()));
    }
    forecast
}
