//! The members in an entry of the history, and how two such lists differ.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use crate::cluster::{Member, MemberId};
use crate::terms::words;

words! {
    /// What a member is to its cluster.
    pub enum MemberRole {
        /// It has a vote.
        Voter = "voter",
        /// It has no vote.
        Learner = "learner",
        /// It is not in the member list.
        Absent = "absent",
    }
}

/// A member in an entry.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ListedMember {
    /// Its id.
    pub id: MemberId,
    /// Its name, which is empty before its first start.
    pub name: String,
    /// Where the other members reach it.
    pub peer_urls: Vec<String>,
    /// Its role.
    pub role: MemberRole,
}

/// A role that a run has asked etcd for, or is about to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct MemberRequest {
    /// The member.
    pub id: MemberId,
    /// The role that the member is to have.
    pub role: MemberRole,
}

/// The members of a cluster at one time.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Members(pub Vec<ListedMember>);

impl From<ListedMember> for Member {
    fn from(ListedMember { id, name, peer_urls, role }: ListedMember) -> Self {
        Self { id, name, peer_urls, client_urls: Vec::new(), learner: role == MemberRole::Learner }
    }
}

impl Members {
    /// Takes these members of etcd's list.
    pub fn of<'a>(members: impl IntoIterator<Item = &'a Member>) -> Self {
        let describe = |member: &Member| {
            let role = if member.learner { MemberRole::Learner } else { MemberRole::Voter };
            ListedMember { id: member.id, name: member.name.clone(), peer_urls: member.peer_urls.clone(), role }
        };
        let mut members = Vec::from_iter(members.into_iter().map(describe));
        members.sort_by_key(|member| member.id);
        Self(members)
    }

    /// Returns the role of the member with this id.
    pub fn get_role(&self, id: MemberId) -> MemberRole {
        self.find(id).map_or(MemberRole::Absent, |member| member.role)
    }

    /// Lists the members that have another role in `later`, each with that role.
    pub fn list_changes(&self, later: &Self) -> Vec<MemberRequest> {
        self.list_roles_in(later).filter(|change| change.role != self.get_role(change.id)).collect()
    }

    /// Returns these members with only some of the changes that lead to `later`.
    pub(super) fn advance(&self, later: &Self, is_taken: impl Fn(&MemberRequest) -> bool) -> Self {
        let choose = |change: MemberRequest| {
            let list = if change.role == self.get_role(change.id) || is_taken(&change) { later } else { self };
            list.find(change.id).cloned()
        };
        Self(self.list_roles_in(later).filter_map(choose).collect())
    }

    /// Says what has become of each member that has another role in `later`.
    pub(super) fn describe_changes(&self, later: &Self) -> Vec<String> {
        let mut changes = self.list_changes(later);
        changes.sort_by_key(|change| change.role != MemberRole::Absent);
        let describe = |MemberRequest { id, role }| {
            let member = later.find(id).or(self.find(id)).filter(|member| !member.name.is_empty());
            let name = member.map_or_else(|| id.to_string(), |member| member.name.clone());
            match (self.get_role(id), role) {
                (_, MemberRole::Absent) => format!("removed {name}"),
                (_, MemberRole::Learner) => format!("added the learner {name}"),
                (MemberRole::Learner, MemberRole::Voter) => format!("promoted {name}"),
                (_, MemberRole::Voter) => format!("added the voter {name}"),
            }
        };
        changes.into_iter().map(describe).collect()
    }

    fn find(&self, id: MemberId) -> Option<&ListedMember> {
        self.0.iter().find(|member| member.id == id)
    }

    /// Lists the members of both lists, each with its role in `later`.
    fn list_roles_in(&self, later: &Self) -> impl Iterator<Item = MemberRequest> {
        let ids: BTreeSet<_> = self.0.iter().chain(&later.0).map(|member| member.id).collect();
        ids.into_iter().map(|id| MemberRequest { id, role: later.get_role(id) })
    }
}
