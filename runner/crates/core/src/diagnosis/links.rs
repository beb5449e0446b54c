//! Finds the voters that have no connection to each other, and what that costs in fault tolerance.
//!
//! A missing link between two followers shows no symptom until the leader is lost.

use std::time::Duration;

use futures::future::join_all;
use tokio::time::sleep;

use super::{Cause, Fact, list_names};
use crate::cluster::oracle::{Forecast, Link, MemberChange, Situation};
use crate::cluster::{Cluster, Member, MemberId, MemberView, View, quorum};
use crate::code::Code;
use crate::terms::Severity;

/// How long a member that has just started may take to connect.
const CONFIRMATION_DELAY: Duration = Duration::from_secs(1);

/// Trying every set of losses takes too long above this many voters. etcd advises at most seven.
const MAX_VOTERS: usize = 16;

/// What the healthy members say of their connections.
#[derive(Clone, Debug, Default)]
pub struct Links {
    /// Each voter with a member that it counts as not connected.
    missing: Vec<(Member, Member)>,
    /// The pairs among those that may be unable to form a quorum together.
    broken: Vec<(MemberId, MemberId)>,
    /// The voters that do not tell.
    untold: Vec<Member>,
}

impl Links {
    /// Asks each healthy voter about each other healthy member.
    pub async fn observe(cluster: &dyn Cluster, view: &View) -> Self {
        let healthy = || view.members.iter().filter(|seen| seen.healthy());
        let pairs =
            healthy().filter(|seen| seen.member.voter()).flat_map(|voter| healthy().map(move |other| (voter, other)));
        let pairs: Vec<_> = pairs.filter(|(voter, other)| voter.member.id != other.member.id).collect();
        let answers = join_all(pairs.iter().map(|(voter, other)| is_connected(cluster, voter, other))).await;

        let mut links = Self::default();
        for ((voter, other), answer) in pairs.into_iter().zip(answers) {
            let (voter, other) = (&voter.member, &other.member);
            if answer == Fact::Unknown && !links.untold.contains(voter) {
                links.untold.push(voter.clone());
            }
            if answer != Fact::No {
                continue;
            }
            links.missing.push((voter.clone(), other.clone()));
            // The gauge changes only on events. A healthy follower has just shown that its link to the leader works.
            if other.voter() && ![Some(voter.id), Some(other.id)].contains(&view.leader) {
                links.broken.push((voter.id, other.id));
            }
        }
        links
    }

    /// Returns how many of the `alive` voters may be lost in the worst case, or `None` if they cannot elect a leader.
    pub(crate) fn count_tolerance(&self, alive: &[MemberId], voters: usize) -> Option<usize> {
        if self.broken.is_empty() || alive.len() > MAX_VOTERS {
            return alive.len().checked_sub(quorum(voters));
        }
        let is_linked =
            |one: MemberId, other: MemberId| !self.broken.contains(&(one, other)) && !self.broken.contains(&(other, one));
        let can_elect = |lost: &u32| {
            let left: Vec<_> =
                alive.iter().enumerate().filter(|(place, _)| lost >> place & 1 == 0).map(|(_, id)| *id).collect();
            left.iter().any(|leader| left.iter().filter(|other| is_linked(*leader, **other)).count() >= quorum(voters))
        };
        let fewest_fatal = (0..1 << alive.len()).filter(|lost| !can_elect(lost)).map(u32::count_ones).min()?;
        (fewest_fatal as usize).checked_sub(1)
    }

    /// Returns the forecast for a change, with the fault tolerance that the links leave.
    pub fn forecast(&self, situation: &Situation, change: &MemberChange) -> Forecast {
        let mut forecast = Forecast::of(situation, change);
        if self.broken.is_empty() {
            return forecast;
        }
        let count = |situation: &Situation| {
            let voters = || situation.members.iter().filter(|peer| peer.member.voter());
            let alive: Vec<_> = voters().filter(|peer| peer.link != Link::Down).map(|peer| peer.member.id).collect();
            self.count_tolerance(&alive, voters().count())
        };
        // An added member counts as promoted.
        let as_voter = match change {
            MemberChange::AddLearner(urls) => MemberChange::AddVoter(urls.clone()),
            other => other.clone(),
        };
        let after = situation.clone().after(&as_voter);
        let was_voter = |id: &MemberId| situation.get(*id).is_some_and(|peer| peer.member.voter());
        let newcomers: Vec<_> = after.members.iter().map(|peer| peer.member.id).filter(|id| !was_voter(id)).collect();
        let tolerance = &mut forecast.tolerance;
        tolerance.now = tolerance.now.min(count(situation));
        tolerance.after = tolerance.after.min(count(&after));
        tolerance.newcomer_dead = tolerance.newcomer_dead.min(count(&after.without(&newcomers)));

        let missing = self.missing.iter().filter(|(voter, other)| self.broken.contains(&(voter.id, other.id)));
        forecast
            .why
            .extend(missing.map(|(voter, other)| format!("; {} has no connection to {}", voter.label(), other.label())));
        forecast
    }

    pub(super) fn list_causes(&self, view: &View) -> Vec<Cause> {
        let mut causes = Vec::new();
        for (voter, other) in &self.missing {
            let is_mutual = self.missing.contains(&(other.clone(), voter.clone()));
            let (name, other_name) = (voter.label(), other.label());
            let message = match is_mutual {
                true if voter.id > other.id => continue,
                true => format!("{name} and {other_name} have no connection to each other"),
                false => format!("{name} counts its connection to {other_name} as down, although both work"),
            };
            let cause = Cause::new(Severity::Warning, Code::LinkMissing, message)
                .about(other.id)
                .then("let each reach the other's peer URL; etcd's log on their nodes says why they do not")
                .then(format!("if they do, etcd has missed that the connection is back: restart the etcd of {other_name}, while the others have a quorum"));
            causes.push(cause);
        }
        if !self.untold.is_empty() && view.healthy_voters() > 2 {
            let message = format!(
                "the links between the voters were not checked, so the fault tolerance may be lower: {} serves no metrics at its client \
                 URL, as with --listen-client-http-urls",
                list_names(&self.untold)
            );
            causes.push(Cause::new(Severity::Info, Code::LinksNotChecked, message));
        }
        causes
    }
}

async fn is_connected(cluster: &dyn Cluster, voter: &MemberView, other: &MemberView) -> Fact {
    let ask = || cluster.connected(voter.endpoint.as_deref().unwrap_or_default(), other.member.id);
    let mut answer = ask().await;
    if matches!(answer, Ok(Some(false) | None)) {
        sleep(CONFIRMATION_DELAY).await;
        answer = ask().await;
    }
    // etcd has no gauge for a member to which it has never been connected. Nor has that member, behind a load balancer.
    let is_own_url = voter
        .endpoint
        .as_ref()
        .is_some_and(|url| voter.member.client_urls.contains(url) && !other.member.client_urls.contains(url));
    answer.ok().and_then(|connected| connected.or(is_own_url.then_some(false))).into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_tolerance_is_that_of_the_worst_losses() {
        for (voters, alive, broken, expected) in [
            (3, 3, &[][..], Some(1)),
            (3, 3, &[(2, 3)], Some(0)),
            (3, 2, &[(1, 2)], None),
            (5, 5, &[(2, 3)], Some(2)),
            (5, 5, &[(2, 3), (2, 4)], Some(1)),
            (5, 5, &[(2, 3), (4, 5)], Some(2)),
        ] {
            let links = Links {
                broken: broken.iter().map(|&(one, other)| (MemberId(one), MemberId(other))).collect(),
                ..Links::default()
            };
            let alive: Vec<_> = (1..=alive).map(MemberId).collect();
            assert_eq!(links.count_tolerance(&alive, voters), expected, "{voters} voters without {broken:?}");
        }
    }
}
