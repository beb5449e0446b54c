//! Tells how two clusters are related. [`decide`](super::decide) says what follows for each command.
//!
//! What was read can prove a relation. Only a part that was read whole can rule one out.

use std::collections::BTreeSet;

use super::{Origin, OriginsError, RecoveryClient};
use crate::cluster::{Member, MemberId, MemberList, quorum};

/// What is known about a cluster, from its answers, a member's data or a snapshot. A part that was not read is `None`.
#[derive(Clone, Debug, Default)]
pub struct Lineage {
    /// The cluster's id. A snapshot does not have it.
    pub id: Option<u64>,
    /// Its members.
    pub members: Option<Vec<Member>>,
    /// The members that it has removed. Only a database tells them.
    pub removed: Option<Vec<MemberId>>,
    /// The records of the recoveries that its data has come through, the oldest first.
    pub origins: Option<Vec<Origin>>,
    /// Why the cluster has not told those records.
    pub error: Option<OriginsError>,
    /// Those of the recoveries that this node has made, the oldest first. The cluster may lack their records.
    pub journaled: Vec<Origin>,
    /// The member whose answer or data this is.
    pub member: Option<MemberId>,
    /// The members that a restore by hand on this node has left behind. Such a restore leaves no record.
    pub left_behind: Vec<Member>,
    /// The voters that do not follow the cluster, if it works.
    pub missing: Vec<MemberId>,
}

/// What the other cluster is to this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Relation<'a> {
    /// Both are states of one log: a recovery keeps one voter at most.
    Same,
    /// They have one id, and one common voter at most. Removals leave that, and so does a recovery without a record.
    SameId {
        /// Whether the other cluster is known to have no record of a further recovery.
        has_no_record: bool,
    },
    /// This recovery has made the other cluster, and has left this one behind.
    Descendant(&'a Origin),
    /// This recovery has made this cluster, and has left the other one behind.
    Ancestor(&'a Origin),
    /// Both were recovered from one cluster, the other one by this recovery.
    Sibling(&'a Origin),
    /// No record connects them, but the other cluster has only nodes whose voters this one is missing.
    Split,
    /// No record connects them, but they have had a common node, as after a restore by hand or a second bootstrap.
    SharesNode,
    /// Nothing connects them.
    Unrelated,
    /// Nothing that was read connects them, but a part was not read.
    Unknown,
}

/// Returns what `theirs` is to `ours`.
pub fn relate<'a>(ours: &'a Lineage, theirs: &'a Lineage) -> Relation<'a> {
    let has_same_id = ours.id.is_some() && ours.id == theirs.id;
    let is_our_voter = |voter: &&Member| voter.voter() && ours.list_members().any(|own| own.id == voter.id && own.voter());
    // A restore by hand can repeat the ids, so the ids do not tell.
    let has_old_node = ours.find_left_behind_in(theirs).is_some();
    if has_same_id && !has_old_node && theirs.list_members().filter(is_our_voter).count() > 1 {
        return Relation::Same;
    }
    if let Some(origin) = theirs.find_recovery_of(ours) {
        return Relation::Descendant(origin);
    }
    if let Some(origin) = ours.find_recovery_of(theirs) {
        return Relation::Ancestor(origin);
    }
    let is_in_our_past = |id: &MemberId| ours.list_origins_apart(theirs).any(|own| own.members.contains(id));
    if let Some(origin) = theirs.list_origins_apart(ours).find(|origin| origin.members.iter().any(is_in_our_past)) {
        return Relation::Sibling(origin);
    }

    if has_same_id {
        // Under one id, a record that only one side has shows a recovery, whichever members it names.
        return match (theirs.find_record_missing_in(ours), ours.find_record_missing_in(theirs)) {
            (Some(origin), None) => Relation::Descendant(origin),
            (None, Some(origin)) => Relation::Ancestor(origin),
            (Some(origin), Some(_)) => Relation::Sibling(origin),
            (None, None) if ours.is_missing_by_id(theirs) => Relation::Split,
            (None, None) if has_old_node => Relation::SharesNode,
            (None, None) => Relation::SameId {
                has_no_record: theirs.origins.is_some() && theirs.list_origins_apart(ours).next().is_none(),
            },
        };
    }
    let is_read = |side: &Lineage| side.members.is_some() && side.origins.is_some();
    if ours.is_missing_by_id(theirs) || ours.is_missing_by_address(theirs) {
        Relation::Split
    } else if has_old_node || ours.shares_address(theirs) || ours.shares_member(theirs) {
        Relation::SharesNode
    } else if is_read(ours) && is_read(theirs) {
        Relation::Unrelated
    } else {
        Relation::Unknown
    }
}

impl From<&MemberList> for Lineage {
    fn from(list: &MemberList) -> Self {
        // A learner's client port returns no members.
        let members = Some(list.members.clone()).filter(|members| !members.is_empty());
        Self { id: Some(list.cluster_id).filter(|id| *id != 0), members, ..Self::default() }
    }
}

impl Lineage {
    /// Adds the records of the cluster, which must have a quorum at this endpoint.
    pub(super) async fn with_records(self, cluster: &dyn RecoveryClient, endpoint: &str) -> Self {
        match cluster.read_origins(endpoint).await {
            Ok(origins) => Self { origins: Some(origins), ..self },
            Err(error) => Self { error: Some(error), ..self },
        }
    }

    /// Lists the members that are known.
    pub fn list_members(&self) -> impl Iterator<Item = &Member> + Clone {
        self.members.iter().flatten()
    }

    /// Lists the recoveries that the data is known to have come through.
    pub fn list_origins(&self) -> impl Iterator<Item = &Origin> {
        self.origins.iter().flatten().chain(&self.journaled)
    }

    /// Whether the data is known to have come through the recovery with this id.
    pub fn has_come_through(&self, run: &str) -> bool {
        self.list_origins().any(|origin| origin.run == run)
    }

    /// Returns the highest revision or term with which one of those recoveries has begun.
    pub fn find_highest_start(&self) -> u64 {
        let terms = self.list_origins().flat_map(|origin| &origin.separation.fence).map(|fence| fence.term);
        self.list_origins().map(|origin| origin.bumped_revision).chain(terms).max().unwrap_or_default()
    }

    /// Whether both are known to list a member at one peer URL.
    pub fn shares_address(&self, other: &Self) -> bool {
        self.list_members().any(|member| other.find_at(member).is_some())
    }

    /// Whether both are known to list one member.
    pub(super) fn shares_member(&self, other: &Self) -> bool {
        self.list_members().any(|member| member.id != MemberId(0) && other.has_member(member.id))
    }

    /// Whether this member is known to have been in the cluster's present log.
    pub(super) fn has_had(&self, id: MemberId) -> bool {
        // A fence names the members of an earlier log, and only the records tell which those are.
        let is_removed = self.origins.is_some() && self.removed.iter().flatten().any(|removed| *removed == id);
        self.has_member(id) || (is_removed && !self.list_origins().any(|origin| origin.has_fenced(id)))
    }

    pub(super) fn has_member(&self, id: MemberId) -> bool {
        self.list_members().any(|member| member.id == id)
    }

    /// Returns the member that has one of that member's peer URLs.
    pub(super) fn find_at(&self, other: &Member) -> Option<Member> {
        let list = MemberList { cluster_id: 0, members: self.list_members().cloned().collect() };
        list.using_peer_url(&other.peer_urls).cloned()
    }

    /// If several sources list a member, the first entry counts.
    pub(super) fn list_voter_ids(&self) -> BTreeSet<MemberId> {
        let is_voter = |id: &MemberId| self.list_members().find(|member| member.id == *id).is_some_and(Member::voter);
        self.list_members().map(|member| member.id).filter(is_voter).collect()
    }

    /// Returns a member that a restore by hand has left behind, and that the other cluster still has.
    fn find_left_behind_in(&self, other: &Self) -> Option<&Member> {
        // Such a cluster cannot have gained a voter while this node's member was stopped.
        let voters = self.list_voter_ids().len();
        let needs_every_voter = quorum(voters) >= voters;
        self.left_behind.iter().filter(|old| self.find_at(old).is_none()).find(|old| match other.find_at(old) {
            Some(present) if self.id == other.id => present.id == old.id || (needs_every_voter && present.voter()),
            // Nodes that were each restored by hand have only their names left.
            Some(present) => present.name == old.name,
            None => false,
        })
    }

    /// Whether the only common member is a missing voter that speaks for the other cluster, as after `--force-new-cluster`.
    fn is_missing_by_id(&self, other: &Self) -> bool {
        let common: Vec<_> = other.list_members().map(|member| member.id).filter(|id| self.has_member(*id)).collect();
        let [only] = common[..] else { return false };
        self.missing.contains(&only) && (other.member == Some(only) || other.list_members().count() == 1)
    }

    /// Whether each member of the other cluster has the address of a missing voter, as after a restore by hand.
    fn is_missing_by_address(&self, other: &Self) -> bool {
        let is_missing = |member: &Member| self.find_at(member).is_some_and(|own| self.missing.contains(&own.id));
        other.members.is_some() && other.list_members().all(is_missing)
    }

    fn list_origins_apart<'a>(&'a self, other: &Self) -> impl Iterator<Item = &'a Origin> {
        self.list_origins().filter(|origin| !other.has_come_through(&origin.run))
    }

    fn find_record_missing_in(&self, other: &Self) -> Option<&Origin> {
        other.origins.as_ref()?;
        self.origins.iter().flatten().find(|origin| !other.has_come_through(&origin.run))
    }

    /// Returns this cluster's recovery that has left a member of the other one behind.
    fn find_recovery_of(&self, other: &Self) -> Option<&Origin> {
        // A recovery without a bump keeps its member's id, which then says nothing about either side's past.
        let is_kept = |id| self.has_member(id) || other.list_origins_apart(self).any(|its| its.members.contains(&id));
        self.list_origins_apart(other).find(|origin| origin.list_old_ids().any(|id| other.has_had(id) && !is_kept(id)))
    }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use crate::diagnosis::{Fence, Separation};

    const ID: Option<u64> = Some(7);

    /// The last digit of a member's id is its node.
    pub(in crate::diagnosis) fn describe(id: Option<u64>, members: &[u64], origins: Option<&[&Origin]>) -> Lineage {
        let make_member = |id: &u64| Member {
            id: MemberId(*id),
            name: String::new(),
            peer_urls: vec![format!("http://m{}:2380", id % 10)],
            client_urls: Vec::new(),
            learner: false,
        };
        let origins = origins.map(|origins| origins.iter().copied().cloned().collect());
        Lineage { id, members: Some(members.iter().map(make_member).collect()), origins, ..Lineage::default() }
    }

    pub(in crate::diagnosis) fn record(run: &str, members: &[u64], fenced: &[u64]) -> Origin {
        let list_ids = |ids: &[u64]| ids.iter().copied().map(MemberId).collect::<Vec<_>>();
        let fence = (!fenced.is_empty()).then(|| Fence { cluster_id: 7, term: 1, removed: list_ids(fenced) });
        let separation = Separation { fence, ..Separation::default() };
        Origin { run: run.to_owned(), members: list_ids(members), separation, ..Origin::default() }
    }

    #[test]
    fn each_kind_of_recovery_is_recognised_from_both_sides() {
        let old = describe(ID, &[1, 2, 3], Some(&[]));
        let (fenced, plain, stale) =
            (record("a", &[1, 2, 3], &[1, 2, 3]), record("b", &[1, 2, 3], &[]), record("c", &[4], &[]));
        for (id, members, origin) in [
            (ID, &[13][..], &fenced),
            (ID, &[14, 15], &fenced),
            (ID, &[3], &plain),
            (Some(8), &[13], &plain),
            (Some(8), &[19], &plain),
            (ID, &[14], &stale),
        ] {
            let new = describe(id, members, Some(&[origin]));
            assert_eq!(relate(&old, &new), Relation::Descendant(origin), "{new:?}");
            assert_eq!(relate(&new, &old), Relation::Ancestor(origin), "{new:?}");
        }
    }

    #[test]
    fn two_recoveries_of_one_cluster_are_siblings_whichever_ids_they_keep() {
        let (one, other) = (record("one", &[1, 2], &[]), record("other", &[1, 2], &[]));
        for (id, ours, theirs) in [(ID, 1, 2), (ID, 11, 12), (Some(8), 11, 19)] {
            let (ours, theirs) = (describe(ID, &[ours], Some(&[&one])), describe(id, &[theirs], Some(&[&other])));
            assert_eq!(relate(&ours, &theirs), Relation::Sibling(&other));
        }
    }

    #[test]
    fn a_recovered_cluster_is_not_its_own_successor() {
        let origin = record("a", &[1, 2, 3], &[1, 2, 3]);
        let theirs = describe(ID, &[13], Some(&[&origin]));
        for (origins, has_no_record) in [(Some(&[&origin][..]), true), (None, false)] {
            let removed = Some(origin.members.clone());
            let ours = Lineage { removed, ..describe(ID, &[13, 14], origins) };
            assert_eq!(relate(&ours, &theirs), Relation::SameId { has_no_record });
        }
        assert_eq!(relate(&describe(ID, &[13, 14, 15], None), &describe(ID, &[13, 14], Some(&[&origin]))), Relation::Same);
    }

    #[test]
    fn a_part_that_was_not_read_rules_nothing_out() {
        let (ours, theirs) = (describe(ID, &[1, 2], Some(&[])), describe(Some(8), &[9], Some(&[])));
        assert_eq!(relate(&ours, &theirs), Relation::Unrelated);
        for partial in [Lineage { origins: None, ..theirs.clone() }, Lineage { members: None, ..theirs }] {
            assert_eq!([relate(&ours, &partial), relate(&partial, &ours)], [Relation::Unknown; 2]);
        }
        assert_eq!(relate(&ours, &describe(ID, &[1], None)), Relation::SameId { has_no_record: false });
        assert_eq!(relate(&ours, &describe(Some(8), &[11], None)), Relation::SharesNode);
    }
}
