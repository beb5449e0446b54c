//! Puts together who was in the old cluster, from what is left of it.

use futures::future::join_all;
use runner_core::cluster::{Cluster, Member, MemberId};

/// Returns the members in this node's database, or else the `remembered` ones, completed by what
/// the peer ports of any of them answer.
pub(crate) async fn list_members(cluster: &dyn Cluster, stored: Option<&[Member]>, remembered: &[Member]) -> Vec<Member> {
    let known = stored.unwrap_or(remembered);
    let peer_urls = known.iter().flat_map(|member| &member.peer_urls);
    let lists = join_all(peer_urls.map(|url| cluster.peer_members(url))).await;
    let answered: Vec<Member> = lists.into_iter().flatten().flat_map(|list| list.members).collect();
    merge(known, remembered, &answered)
}

/// Returns the entry of a member whose id is not known.
pub(crate) fn make_entry(name: &str, peer_urls: &[String], client_urls: &[String]) -> Member {
    Member {
        id: MemberId(0),
        name: name.to_owned(),
        peer_urls: peer_urls.to_vec(),
        client_urls: client_urls.to_vec(),
        learner: false,
    }
}

/// etcd 3.5 before 3.5.20 writes a member to its database only when it is added: there it stays a
/// learner without a name. Unless a running member says otherwise, such an entry counts as a voter,
/// which could be part of a second cluster.
fn merge(known: &[Member], remembered: &[Member], answered: &[Member]) -> Vec<Member> {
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
