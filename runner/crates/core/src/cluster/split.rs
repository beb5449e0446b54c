//! Tells apart clusters that have the same id.
//!
//! etcd derives the ids from a new cluster's flags. So a first member that starts again without its
//! data founds a second cluster with the same ids, and `--force-new-cluster` keeps them, too. Nodes on
//! which one snapshot was restored with etcdutl's defaults even have the same member id.

use std::collections::BTreeSet;

use super::member::same_url;
use super::{Cluster, ClusterError, Member, MemberId, MemberList, MemberStatus, Reason};

/// A member list, and where it was read.
pub(crate) struct Reference {
    pub(crate) list: MemberList,
    pub(crate) endpoint: String,
    /// The leader that this endpoint named.
    pub(crate) leader: Option<MemberId>,
}

impl Reference {
    /// Returns an error if the member with this status belongs to another cluster that works.
    /// Sends no request if it answers at a URL that the list has for it, and follows the same leader.
    pub(crate) async fn detect_split(
        &self,
        cluster: &dyn Cluster,
        endpoint: &str,
        status: &MemberStatus,
    ) -> Option<ClusterError> {
        let listed = self.list.get(status.member_id).filter(|_| status.leader == self.leader);
        let is_at_own_url = |member: &Member| member.client_urls.iter().any(|url| same_url(url, endpoint));
        let is_known = listed.is_some_and(|member| endpoint == self.endpoint || is_at_own_url(member));
        if is_known || status.leader.is_none() || status.learner {
            return None;
        }

        // An election or a removal looks the same for a moment. But in one cluster, a linearizable
        // list cannot differ from two equal ones that were read before and after it.
        let other = cluster.member_list(endpoint).await.ok()?;
        if self.has_same_voters(&other) {
            return self.detect_twin(cluster, endpoint, status.member_id).await;
        }
        let again = cluster.member_list(&self.endpoint).await.ok()?;
        if list_voters(&again) != list_voters(&self.list) {
            return None;
        }

        let names = |list: &MemberList| list.voters().map(Member::label).collect::<Vec<_>>().join(", ");
        let text = format!(
            "two clusters have the id {:x}: the voters are {} at {}, but {} at {endpoint}; one was bootstrapped again or restored, \
             and its clients see other data",
            self.list.cluster_id,
            names(&self.list),
            self.endpoint,
            names(&other)
        );
        Some(report_split(text))
    }

    /// Whether this list has the same cluster id and the same voters' ids.
    pub(crate) fn has_same_ids(&self, list: &MemberList) -> bool {
        let list_ids = |list: &MemberList| list.voters().map(|voter| voter.id).collect::<BTreeSet<_>>();
        list.cluster_id == self.list.cluster_id && list_ids(list) == list_ids(&self.list)
    }

    /// Missing client URLs are no difference. Early versions of etcd 3.5 do not write them to the database, from which 3.6 reads.
    fn has_same_voters(&self, list: &MemberList) -> bool {
        let is_same = |ours: &Member, theirs: &Member| {
            let is_unknown = ours.client_urls.is_empty() || theirs.client_urls.is_empty();
            ours.id == theirs.id && (is_unknown || (ours.name == theirs.name && ours.client_urls == theirs.client_urls))
        };
        list.voters().count() == self.list.voters().count()
            && self.list.voters().all(|ours| list.voters().any(|theirs| is_same(ours, theirs)))
    }

    /// Tells two single voters with equal lists apart by their logs: the index of one etcd never goes back.
    async fn detect_twin(&self, cluster: &dyn Cluster, endpoint: &str, id: MemberId) -> Option<ClusterError> {
        if self.list.members.len() > 1 {
            return None;
        }
        let mut indexes = Vec::new();
        for url in [self.endpoint.as_str(), endpoint, self.endpoint.as_str()] {
            indexes.push(cluster.status(url).await.ok().filter(|status| status.member_id == id)?.raft_index);
        }
        let text = format!(
            "two clusters have the id {:x}: member {id} answers at {} and at {endpoint}, with different data",
            self.list.cluster_id, self.endpoint
        );
        (!indexes.is_sorted()).then(|| report_split(text))
    }
}

/// Returns the error about two clusters with the same id. It names no endpoint, because either cluster could be meant.
fn report_split(text: String) -> ClusterError {
    ClusterError::new(Reason::ClusterIdMismatch, text, String::new())
}

/// Whether the error is about an endpoint with another cluster's id, and not about two clusters with the same id.
pub fn is_about_other_id(error: &ClusterError) -> bool {
    error.reason == Reason::ClusterIdMismatch && !error.endpoint.is_empty()
}

fn list_voters(list: &MemberList) -> BTreeSet<(MemberId, &String, &Vec<String>)> {
    list.voters().map(|voter| (voter.id, &voter.name, &voter.client_urls)).collect()
}
