//! Decides what keeps the old members apart from the new cluster: the fence, and the list of those that are left behind.

use std::collections::BTreeSet;

use runner_core::cluster::history::{HistoryEntry, MemberRole};
use runner_core::cluster::{Member, MemberId, quorum};
use runner_core::diagnosis::{Fence, LeftBehind, Origin, Separation, USUAL_BUMP};

use crate::Request;
use crate::founders::derive_cluster_id;
use crate::members::merge;
use crate::node::StoredData;
use crate::situation::{Situation, Survivor};

/// Why the fence may not stop the old members.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Gap {
    /// Nothing tells the id of the cluster that the data comes from.
    UnknownId,
    /// The snapshot's members have had no peer at this node's address.
    UnknownAddress,
    /// This node's cluster is not the snapshot's, and the new cluster can keep only one id.
    TwoIds,
}

/// The earlier recoveries and changes, as far as their records can be read.
#[derive(Default)]
pub(crate) struct Past {
    /// Those in this node's data and journals.
    pub(crate) own: Vec<Origin>,
    /// Those in the snapshot.
    pub(crate) of_snapshot: Vec<Origin>,
    /// The last entry of the snapshot's history.
    pub(crate) last_entry: Option<HistoryEntry>,
}

/// Returns the separation, and what the operator must know of its fence.
pub(crate) fn plan(situation: &Situation, request: &Request, past: &Past) -> (Separation, Option<Gap>) {
    let is_copy = request.is_copy || situation.others.iter().any(|other| situation.is_working_source(other));
    let mut separation = Separation { fence: None, left_behind: list_left_behind(situation, request, past), is_copy };
    if is_copy || !request.restores_database() {
        return (separation, None);
    }

    let (own_id, source_id) = (situation.identity.map(|own| own.cluster_id), find_source_id(situation, past));
    let has_own_peers = situation.others.iter().any(|other| other.is_listed);
    // A node that was founded again with the same flags has its old ids, which is worth a try.
    let guessed_id = own_id.filter(|_| has_own_peers || count_common_members(situation) > 0);
    separation.fence = source_id.or(guessed_id).map(|cluster_id| {
        let origins = || past.own.iter().chain(&past.of_snapshot);
        let fences = || origins().filter_map(|origin| origin.separation.fence.as_ref());
        let removed = origins().flat_map(|origin| &origin.members).chain(fences().flat_map(|fence| &fence.removed));
        let term = raise_term(fences().map(|fence| fence.term), request);
        complete(Fence { cluster_id, term, removed: removed.copied().collect() }, situation, request)
    });
    let gap = match source_id {
        None => Some(Gap::UnknownId),
        Some(_) if source_id == own_id => None,
        Some(_) if has_own_peers && own_id.is_some() => Some(Gap::TwoIds),
        Some(_) => {
            (!situation.source.members.iter().any(|member| situation.is_at_this_node(member))).then_some(Gap::UnknownAddress)
        }
    };
    (separation, gap)
}

/// Whether the new data comes from the cluster to which this node's member belongs.
pub(crate) fn is_from_own_cluster(situation: &Situation, past: &Past) -> bool {
    situation.identity.is_some_and(|own| find_source_id(situation, past) == Some(own.cluster_id))
}

/// Adds the ids and the terms that this situation has seen.
pub(crate) fn complete(fence: Fence, situation: &Situation, request: &Request) -> Fence {
    let mut removed = list_own_ids(situation);
    removed.extend(fence.removed.into_iter().chain(list_ids(&situation.source)));
    // The record would make an unrelated cluster at an old address look like the old cluster.
    let is_stranger = |other: &&Survivor| {
        other.is_named_in(&request.ignored_members) && other.reported_cluster.is_some_and(|id| id != fence.cluster_id)
    };
    let related = situation.list_all().filter(|other| !is_stranger(other));
    removed.extend(related.flat_map(|it| it.reported_members.iter().copied().chain([it.member.id])));
    removed.remove(&MemberId(0));

    let told = situation.list_all().filter_map(|survivor| survivor.presence.status()).map(|status| status.raft_term);
    let term = raise_term(told.chain(situation.source.term).chain(situation.own_data.term), request).max(fence.term);
    Fence { cluster_id: fence.cluster_id, term, removed: Vec::from_iter(removed) }
}

/// The way back from a recovery asks for a bump above that cluster's term, too.
fn raise_term(seen: impl Iterator<Item = u64>, request: &Request) -> u64 {
    seen.max().unwrap_or_default().saturating_add(request.get_bump().max(USUAL_BUMP))
}

fn list_ids(data: &StoredData) -> impl Iterator<Item = MemberId> {
    data.members.iter().map(|member| member.id).chain(data.removed.iter().copied())
}

/// Returns the ids that this node's cluster has or had.
fn list_own_ids(situation: &Situation) -> BTreeSet<MemberId> {
    let listed = situation.list_all().filter(|survivor| survivor.is_listed).map(|survivor| survivor.member.id);
    list_ids(&situation.own_data).chain(listed).chain(situation.identity.map(|own| own.member_id)).collect()
}

fn count_common_members(situation: &Situation) -> usize {
    let own = list_own_ids(situation);
    situation.source.members.iter().filter(|member| own.contains(&member.id)).count()
}

/// Returns the id of the cluster that the new data comes from. etcd does not write it into a snapshot.
fn find_source_id(situation: &Situation, past: &Past) -> Option<u64> {
    let (source, own_id) = (&situation.source, situation.identity.map(|own| own.cluster_id));
    if !situation.is_from_file {
        return own_id;
    }
    let lists_source = |other: &&Survivor| source.members.iter().any(|member| other.reported_members.contains(&member.id));
    let answered = situation.others.iter().filter(lists_source).find_map(|other| other.reported_cluster);
    // Any later restore without a fence has changed the id, and has forgotten the removed members.
    let mut fences = past.of_snapshot.iter().filter_map(|origin| origin.separation.fence.as_ref());
    let recorded = fences.next_back().filter(|fence| fence.removed.iter().all(|id| source.removed.contains(id)));
    // A cluster that was founded again can have its founder's member id, and yet another cluster id.
    let is_own = count_common_members(situation) >= source.members.len().clamp(1, 2);
    // The new cluster can keep only one id, and this node's own peers are the first to come back.
    let has_own_peers = situation.others.iter().any(|other| other.is_listed);
    let inferred = infer_id(source, past).filter(|id| !has_own_peers || Some(*id) == own_id);
    source.cluster_id.or(answered).or(recorded.map(|fence| fence.cluster_id)).or(inferred).or(own_id.filter(|_| is_own))
}

/// Returns the cluster's id according to the snapshot's history, or else according to its first member.
fn infer_id(snapshot: &StoredData, past: &Past) -> Option<u64> {
    // A restore by hand keeps the history, but gives the cluster and its members new ids.
    let is_current = |entry: &&HistoryEntry| {
        let members = entry.members_after.as_ref().unwrap_or(&entry.members_before);
        list_ids(snapshot).any(|id| members.get_role(id) != MemberRole::Absent)
    };
    let recorded = past.last_entry.iter().find(is_current).and_then(|entry| u64::from_str_radix(&entry.cluster, 16).ok());
    recorded.or_else(|| derive_cluster_id(&snapshot.members, &snapshot.removed))
}

/// Returns the members whose nodes may have old data, without those that a record in the new data lists already.
fn list_left_behind(situation: &Situation, request: &Request, past: &Past) -> Option<LeftBehind> {
    let earlier = past.own.iter().filter_map(|origin| origin.separation.left_behind.as_ref()).flat_map(|left| &left.members);
    let was_removed = |id: MemberId| {
        situation.source.removed.contains(&id)
            || (situation.own_data.removed.contains(&id) && earlier.clone().all(|member| member.id != id))
    };
    let may_have_data = |other: &&Survivor| match other.is_listed {
        true => true,
        false if other.is_named_in(&request.ignored_members) => false,
        false => other.is_alive() || (situation.is_from_file && !was_removed(other.member.id)),
    };
    let members: Vec<_> = situation.list_left_behind().filter(may_have_data).map(|other| other.member.clone()).collect();

    let count_voters = |members: &mut dyn Iterator<Item = &Member>| members.filter(|member| member.voter()).count();
    let listed = count_voters(&mut situation.list_all().filter(|it| it.is_listed).map(|it| &it.member));
    let voters = match situation.is_from_file {
        true if listed > 1 => count_voters(&mut merge(&situation.source.members, &[], &[]).iter()).min(listed),
        true => count_voters(&mut merge(&situation.source.members, &[], &[]).iter()),
        false => listed,
    };
    (!members.is_empty()).then(|| LeftBehind { members, quorum: quorum(voters) })
}
