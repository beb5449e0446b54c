//! Tells from a cluster's id which members it began with.
//!
//! A restore can repeat only their ids, because the id of a member that is added later depends on the time.
//! Source: `genID` and `computeMemberID` in etcd's `server/etcdserver/api/membership`.

use std::collections::BTreeSet;

use itertools::Itertools as _;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use runner_core::cluster::MemberId;
use runner_core::diagnosis::Fact;
use runner_core::pipeline::Identity;

/// The most sets of members that are tried. Beside five listed members, that finds two founders among 63 removed ones.
const MAX_SETS: usize = 1 << 16;

/// Whether the cluster began with this member and some other. That is unknown if the founders are not found.
pub(super) fn is_cofounder(own: Identity, listed: &BTreeSet<MemberId>, removed: &[MemberId]) -> Fact {
    let are_founders = |ids: &BTreeSet<&MemberId>| {
        let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &Vec::from_iter(ids.iter().flat_map(|id| id.0.to_be_bytes())));
        hash.as_ref().starts_with(&own.cluster_id.to_be_bytes())
    };
    // Each replacement and each undone join adds a removed member, so the sets with the fewest of those come first.
    let parts = removed.iter().powerset().cartesian_product(listed.iter().powerset());
    let founders = parts.map(|(gone, present)| gone.into_iter().chain(present).collect()).take(MAX_SETS).find(are_founders);
    founders.map(|ids| ids.len() > 1 && ids.contains(&own.member_id)).into()
}
