//! Tells apart clusters that have the same id.
//!
//! etcd derives the ids from a new cluster's flags. So a first member that starts again without its
//! data founds a second cluster with the same ids, and `--force-new-cluster` keeps them, too.

use std::collections::BTreeSet;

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
    /// Sends no request if it is listed and follows the same leader.
    pub(crate) async fn detect_split(
        &self,
        cluster: &dyn Cluster,
        endpoint: &str,
        status: &MemberStatus,
    ) -> Option<ClusterError> {
        let agrees = status.leader == self.leader && self.list.get(status.member_id).is_some();
        if agrees || status.leader.is_none() || status.learner {
            return None;
        }

        // An election or a removal looks the same for a moment. But in one cluster, a linearizable
        // list cannot differ from two equal ones that were read before and after it.
        let other = cluster.member_list(endpoint).await.ok()?;
        if voter_ids(&other) == voter_ids(&self.list) {
            return None;
        }
        let again = cluster.member_list(&self.endpoint).await.ok()?;
        if voter_ids(&again) != voter_ids(&self.list) {
            return None;
        }

        let names = |list: &MemberList| list.voters().map(Member::label).collect::<Vec<_>>().join(", ");
        let text = format!(
            "two clusters have the id {:x}: the voters are {} at {}, but {} at {endpoint}; one was founded again or restored, \
             and its clients see other data",
            self.list.cluster_id,
            names(&self.list),
            self.endpoint,
            names(&other)
        );
        Some(ClusterError::new(Reason::ClusterIdMismatch, text, String::new()))
    }
}

fn voter_ids(list: &MemberList) -> BTreeSet<MemberId> {
    list.voters().map(|voter| voter.id).collect()
}
