//! Decides when the member that a new one replaces is to leave.

use super::{Failure, Replaced, observe_led, removable, takes_part};
use crate::cluster::{Cluster, MemberId, View};
use crate::terms::Outcome;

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
        return Err(refuse(text).hint(
            "let this node reach its client URL, and run the command again; or stop it first, if it is to leave at once",
        ));
    }
    let first = seen.member.learner || !seen.healthy();
    if first {
        removable(&view, id)?;
    }
    Ok(Replaced { member: seen.member.clone(), first })
}
