//! Puts together who was in the old cluster, from what is left of it.

use runner_core::cluster::Member;
use runner_core::diagnosis::{Survey, Witness, make_entry};
use runner_core::pipeline::RunPlan;
use runner_core::ports::Identity;

/// What this node knows of its cluster, besides its member's database.
#[derive(Clone, Debug, Default)]
pub struct Clues {
    /// The ids in its journal, which outlast its data.
    pub identity: Option<Identity>,
    /// The members that its journal has seen last.
    pub remembered: Vec<Member>,
    /// The members in older journals.
    pub mentioned: Vec<Member>,
    /// Further client URLs, from journals and from Kubernetes.
    pub endpoints: Vec<String>,
}

/// Everybody who may be a member of the old cluster.
pub(crate) struct Candidates {
    /// The cluster's own list, with this node's member.
    pub(crate) listed: Vec<Member>,
    /// The further addresses. Their members may have left long ago, or belong to another cluster.
    pub(crate) unlisted: Vec<Member>,
}

impl Candidates {
    /// Begins with the members in this node's database, or else the `remembered` ones. Completes them by their own
    /// answers, or without a database by each list that has this node. All other members in the answers, and the `mentioned` ones, are unlisted.
    pub(crate) fn sort(
        own: &RunPlan,
        stored: Option<&[Member]>,
        remembered: &[Member],
        mentioned: &[Member],
        answers: &Survey,
    ) -> Self {
        let addressed: Vec<Member> = remembered.iter().filter(|member| !member.peer_urls.is_empty()).cloned().collect();
        let known = stored.unwrap_or(&addressed);
        let is_ours = |witness: &&Witness| match stored {
            // An old member still lists this node's address after a recovery here.
            Some(stored) => witness.id.is_some_and(|id| stored.iter().any(|member| member.id == id)),
            None => witness.list.using_peer_url(&own.peer_urls).is_some(),
        };
        let (ours, others): (Vec<_>, Vec<_>) = answers.witnesses.iter().partition(is_ours);
        let collect =
            |witnesses: Vec<&Witness>| witnesses.iter().flat_map(|witness| witness.list.members.clone()).collect::<Vec<_>>();
        let mut listed = merge(known, remembered, &collect(ours));
        // A member that was recovered has a new id, so only its address ties its answer to this entry.
        for member in listed.iter_mut().filter(|member| member.client_urls.is_empty()) {
            if let Some(peer) = answers.list_answering_peers().find(|peer| peer.has_peer_urls(&member.peer_urls)) {
                member.client_urls.clone_from(&peer.client_urls);
            }
        }

        // An answer comes first, because it has the client URLs that a manifest lacks.
        let own = make_entry(&own.name, &own.peer_urls, &own.client_urls);
        let mut unlisted: Vec<Member> = Vec::new();
        for member in collect(others).iter().chain(remembered).chain(mentioned) {
            let is_same = |other: &Member| match member.peer_urls.is_empty() {
                true => member.client_urls.iter().all(|url| other.client_urls.contains(url)),
                false => other.has_peer_urls(&member.peer_urls),
            };
            if !listed.iter().chain(&unlisted).chain([&own]).any(is_same) {
                unlisted.push(member.clone());
            }
        }
        Self { listed, unlisted }
    }

    pub(crate) fn list_all(&self) -> impl Iterator<Item = &Member> + Clone {
        self.listed.iter().chain(&self.unlisted)
    }
}

/// etcd 3.5 before 3.5.20 writes a member to its database only when it is added: there it stays a
/// learner without a name. Unless a running member says otherwise, such an entry counts as a voter,
/// which could be part of a second cluster.
pub(crate) fn merge(known: &[Member], remembered: &[Member], answered: &[Member]) -> Vec<Member> {
    let complete = |member: &Member| {
        let is_same = |other: &&Member| other.id == member.id;
        let answers: Vec<_> = answered.iter().filter(is_same).collect();
        let is_learner = match answers.is_empty() {
            true => member.started(),
            false => answers.iter().all(|answer| answer.learner),
        };
        let mut entries = answers.into_iter().chain([member]).chain(remembered.iter().filter(is_same));
        let published = entries.find(|entry| entry.started()).unwrap_or(member);
        Member { learner: member.learner && is_learner, peer_urls: member.peer_urls.clone(), ..published.clone() }
    };
    let mut members: Vec<Member> = known.iter().map(complete).collect();
    for other in answered {
        if !members.iter().any(|member| member.has_peer_urls(&other.peer_urls)) {
            members.push(other.clone());
        }
    }
    members
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;

    use super::*;

    fn entry(name: &str, learner: bool) -> Member {
        Member { id: MemberId(7), learner, ..make_entry(name, &["http://b:2380".to_owned()], &[]) }
    }

    #[test]
    fn a_learner_that_the_database_has_never_updated_counts_as_a_voter_unless_a_member_answers() {
        let stale = [entry("", true)];
        assert_eq!(merge(&stale, &[], &[]), [entry("", false)]);
        assert_eq!(merge(&stale, &[entry("b", true)], &[]), [entry("b", false)]);
        assert_eq!(merge(&stale, &[], &[entry("b", true)]), [entry("b", true)]);
        assert_eq!(merge(&stale, &[], &[entry("b", true), entry("b", false)]), [entry("b", false)]);
        assert_eq!(merge(&[entry("b", true)], &[], &[]), [entry("b", true)]);
    }
}
