//! Tells from a cluster's id which members it began with, and from its first member which id it has.
//!
//! A restore can repeat only their ids, because the id of a member that is added later depends on the time.
//! Source: `genID` and `computeMemberID` in etcd's `server/etcdserver/api/membership`.

use std::collections::BTreeSet;

use itertools::Itertools as _;
use ring::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use runner_core::cluster::{Member, MemberId};
use runner_core::diagnosis::Fact;
use runner_core::ports::Identity;

/// The most sets of members that are tried. Beside five listed members, that finds two founders among 63 removed ones.
const MAX_SETS: usize = 1 << 16;

/// etcd's default `--initial-cluster-token`, which kubeadm leaves as it is.
const DEFAULT_TOKEN: &str = "etcd-cluster";

/// Whether the cluster began with this member and some other. That is unknown if the founders are not found.
pub(crate) fn is_cofounder(own: Identity, listed: &BTreeSet<MemberId>, removed: &[MemberId]) -> Fact {
    let are_founders = |ids: &BTreeSet<&MemberId>| compute_cluster_id(ids) == own.cluster_id;
    // Each replacement and each undone join adds a removed member, so the sets with the fewest of those come first.
    let parts = removed.iter().powerset().cartesian_product(listed.iter().powerset());
    let founders = parts.map(|(gone, present)| gone.into_iter().chain(present).collect()).take(MAX_SETS).find(are_founders);
    founders.map(|ids| ids.len() > 1 && ids.contains(&own.member_id)).into()
}

/// Returns the id of a cluster that began with etcd's default token, if it still lists the members that it began with.
pub(crate) fn derive_cluster_id(listed: &[Member], removed: &[MemberId]) -> Option<u64> {
    let is_founder = |member: &&Member| {
        let urls = member.peer_urls.iter().sorted().join("");
        hash(format!("{urls}{DEFAULT_TOKEN}").as_bytes()) == member.id.0
    };
    let founders: BTreeSet<_> = listed.iter().filter(is_founder).map(|member| &member.id).collect();
    // kubeadm begins with one member. Of several, one may have been removed since.
    let are_all = founders.len() == 1 || (founders.len() > 1 && removed.is_empty());
    are_all.then(|| compute_cluster_id(&founders))
}

fn compute_cluster_id(founders: &BTreeSet<&MemberId>) -> u64 {
    hash(&Vec::from_iter(founders.iter().flat_map(|id| id.0.to_be_bytes())))
}

/// Returns the beginning of the SHA-1, as etcd makes its ids.
fn hash(bytes: &[u8]) -> u64 {
    let sum = digest(&SHA1_FOR_LEGACY_USE_ONLY, bytes);
    sum.as_ref().first_chunk().map_or(0, |first| u64::from_be_bytes(*first))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_id_is_derived_only_from_a_listed_founder() {
        let member = |id, url: &str| Member {
            id: MemberId(id),
            name: String::new(),
            peer_urls: vec![url.to_owned()],
            client_urls: Vec::new(),
            learner: false,
        };
        // The ids of an etcd that is started without flags.
        let members = [member(0x8e9e_05c5_2164_694d, "http://localhost:2380"), member(7, "http://later:2380")];
        assert_eq!(derive_cluster_id(&members, &[MemberId(8)]), Some(0xcdf8_1819_4e3a_8c32));
        assert_eq!(derive_cluster_id(&members[1..], &[members[0].id]), None);
    }
}
