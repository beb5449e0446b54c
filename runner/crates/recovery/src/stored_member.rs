//! This node's member as the checks before a start or a leave see it.

use runner_core::cluster::{Member, MemberId};
use runner_core::diagnosis::{Holdings, Lineage, make_entry};
use runner_core::pipeline::RunPlan;
use runner_core::ports::Identity;

use crate::Recovery;

/// What was read from a member's data and its journals. The checks read no file themselves, so a simulation can run them.
pub struct StoredMember<'a> {
    /// Its ids.
    pub identity: Identity,
    /// Its name and URLs, and the endpoints that it was set up with.
    pub plan: &'a RunPlan,
    /// The members of its cluster.
    pub members: Vec<Member>,
    /// The members that its cluster has removed.
    pub removed: Vec<MemberId>,
    /// The recoveries on this node that have led to its ids.
    pub recoveries: Vec<Recovery>,
    /// The members that a restore by hand has left behind. Such a restore is none of the recoveries.
    pub left_behind: Vec<Member>,
    /// Its whole data, unless that is lost. A start does not read it, because that would take seconds.
    pub holdings: Option<Holdings>,
}

impl<'a> StoredMember<'a> {
    /// Describes a member of which nothing else is known.
    pub fn new(identity: Identity, plan: &'a RunPlan, members: Vec<Member>) -> Self {
        Self {
            identity,
            plan,
            members,
            removed: Vec::new(),
            recoveries: Vec::new(),
            left_behind: Vec::new(),
            holdings: None,
        }
    }

    pub(crate) fn describe(&self) -> Lineage {
        let Identity { cluster_id, member_id } = self.identity;
        // The stored members may lack this node's.
        let own = Member { id: member_id, ..make_entry(&self.plan.name, &self.plan.peer_urls, &self.plan.client_urls) };
        let mut lineage = self.holdings.as_ref().map(|holdings| holdings.lineage.clone()).unwrap_or_default();
        lineage.journaled.extend(self.recoveries.iter().map(Recovery::describe_origin));
        Lineage {
            id: Some(cluster_id),
            member: Some(member_id),
            members: Some([&self.members[..], &[own]].concat()),
            left_behind: self.left_behind.clone(),
            ..lineage
        }
    }
}
