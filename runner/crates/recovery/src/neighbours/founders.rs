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

/// The most subsets that are tried, the smallest first. That finds three founders among 73 candidates, and five among 24.
const MAX_SUBSETS: usize = 1 << 16;

/// Whether the cluster began with this member and some other. That is unknown if the candidates lack a founder.
pub(super) fn is_cofounder(own: Identity, candidates: BTreeSet<MemberId>) -> Fact {
    let are_founders = |ids: &Vec<MemberId>| {
        let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &Vec::from_iter(ids.iter().flat_map(|id| id.0.to_be_bytes())));
        hash.as_ref().starts_with(&own.cluster_id.to_be_bytes())
    };
    let founders = candidates.into_iter().powerset().take(MAX_SUBSETS).find(are_founders);
    founders.map(|ids| ids.len() > 1 && ids.contains(&own.member_id)).into()
}
