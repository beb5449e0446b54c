//! Decides, before the operator is asked, whether a chosen member may leave, and when.

use super::plan::workflow::RemovalCondition;
use super::removal::check_removal;
use super::{Replaced, observe_led};
use crate::cluster::{Cluster, Member, MemberId, MemberView, View, surely_takes_part, takes_part};
use crate::terms::Outcome;
use crate::{Failure, message, runner};

/// Plans the replacement of this member. A voter that works leaves last; any other member leaves
/// first. Changes no member and no key.
///
/// # Errors
///
/// Fails if the member cannot leave, or if this node cannot tell whether it works.
pub async fn plan_replacement(cluster: &dyn Cluster, view: &View, id: MemberId) -> Result<Replaced, Failure> {
    let mut view = view.clone();
    // In an idle cluster, a hanging disk shows only with the next entry.
    if view.get(id).is_some_and(|seen| seen.member.voter() && seen.healthy())
        && let Ok(leader) = view.membership_endpoint()
        && cluster.propose(leader).await.is_ok()
    {
        view = observe_led(cluster, &view.endpoints()).await?;
    }

    let refuse = |text: String| Failure::new(Outcome::CheckRefused, text);
    let seen = view.get(id).ok_or_else(|| refuse(format!("somebody else has removed member {id}")))?;
    if !seen.healthy() && seen.member.voter() && takes_part(cluster, &view, seen).await {
        let text = format!(
            "{} takes part in the cluster, but does not answer this node: {}",
            seen.member.label(),
            seen.describe_fault()
        );
        return Err(refuse(text)
            .hint(message!("first run {}, which also looks for a second cluster at that address", runner!(Status)))
            .hint(
                "let this node reach its client URL, and run the command again; or stop it first, if it is to leave at once",
            ));
    }
    let first = seen.member.learner || !seen.healthy();
    if first {
        check_removal(&view, id)?;
    }
    Ok(Replaced { member: seen.member.clone(), first })
}

/// Returns the condition on which an operator's choice is removed: a member that is down now stays
/// if it comes back.
pub async fn choose_removal_condition(cluster: &dyn Cluster, view: &View, chosen: &MemberView) -> RemovalCondition {
    if takes_part(cluster, view, chosen).await { RemovalCondition::Always } else { RemovalCondition::StillDown }
}

/// Checks that this member can be promoted, in the place of a voter if it `replaces` one. A voter
/// passes if it replaces nobody: there is nothing to do for it.
///
/// # Errors
///
/// Fails if it has not started, or is a voter for which another one would leave.
pub fn check_promotable(member: &Member, replaces: bool) -> Result<(), Failure> {
    let label = member.label();
    if member.voter() && replaces {
        return Err(Failure::new(Outcome::CheckRefused, format!("{label} is a voter already, and takes nobody's place")));
    }
    if member.learner && !member.started() {
        return Err(Failure::new(Outcome::CheckRefused, format!("{label} was added, but its etcd has not started")).hint(
            message!(
                "start it first; if its node joins with runner, {} on that node does both",
                runner!(Join).on_new_node()
            ),
        ));
    }
    Ok(())
}

/// Checks that `old` may leave right before `learner` gets its vote.
///
/// # Errors
///
/// Fails unless it is a voter that is down, without which the cluster works.
pub async fn check_lost_voter(
    cluster: &dyn Cluster,
    view: &View,
    old: &MemberView,
    learner: &Member,
) -> Result<(), Failure> {
    let label = old.member.label();
    if !old.member.voter() {
        return Err(Failure::bad_input(format!("--replace: {label} is a learner, and has no vote to give up")));
    }
    if surely_takes_part(cluster, view, old).await? {
        let hint = match old.healthy() {
            true => message!(
                "once all voters are healthy, promote {} without --replace, and then {}",
                learner.label(),
                runner!(Remove, old.member.id)
            ),
            false => {
                "the leader hears from it: let this machine reach its client URL; or stop it first, if it is to leave".into()
            }
        };
        return Err(Failure::new(Outcome::CheckRefused, format!("--replace: {label} is running")).hint(hint));
    }
    check_removal(view, old.member.id).map(drop)
}
