//! How many losses a cluster survives.

use serde::Serialize;

use super::MemberChange;
use super::situation::{Link, Situation};
use crate::cluster::quorum;

/// How many more voters may be lost before the cluster stops, or `None` if there is no quorum. Voters that are down
/// count as lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Tolerance {
    /// Before the change.
    pub now: Option<usize>,
    /// After the change. An added member counts as promoted and running.
    pub after: Option<usize>,
    /// After the change, with the new voter down. The same as `after` if there is no new voter.
    pub newcomer_dead: Option<usize>,
}

impl Tolerance {
    /// Computes the tolerance for this change.
    pub(super) fn of(situation: &Situation, change: &MemberChange) -> Self {
        let (voters, alive) = (situation.voters().count(), situation.alive());
        let now = left(alive, voters);
        let (voters, with, without) = match change {
            MemberChange::AddLearner(_) | MemberChange::AddVoter(_) => (voters + 1, alive + 1, alive),
            MemberChange::Promote(id) => match situation.get(*id) {
                Some(peer) if peer.member.learner => (voters + 1, alive + usize::from(peer.link != Link::Down), alive),
                _ => (voters, alive, alive),
            },
            MemberChange::Remove(id) => match situation.get(*id) {
                Some(peer) if peer.member.voter() => {
                    let alive = alive - usize::from(peer.link != Link::Down);
                    (voters - 1, alive, alive)
                }
                _ => (voters, alive, alive),
            },
        };
        Self { now, after: left(with, voters), newcomer_dead: left(without, voters) }
    }

    /// Whether the cluster would stop if the new voter failed, although it has a quorum now. This is always so for a
    /// second voter: a cluster of two stops if either fails.
    pub(crate) fn hangs_on_newcomer(&self) -> bool {
        self.now.is_some() && self.newcomer_dead.is_none()
    }
}

/// Returns how many more voters may be lost if `alive` of `voters` voters are running, or `None` without a quorum.
fn left(alive: usize, voters: usize) -> Option<usize> {
    if voters == 0 { None } else { alive.checked_sub(quorum(voters)) }
}
