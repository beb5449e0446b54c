//! Pins the words of each refusal.

use runner_core::cluster::stored_key::KeyError;
use runner_core::cluster::{MemberId, stored_key};
use runner_core::diagnosis::{Lineage, Origin, Strength};
use runner_core::message::testing::Plain as _;
use runner_core::ports::Identity;
use serde_json::json;

use super::*;
use crate::simulation::{encode_plan, make_member, make_plan};

const CLUSTER_ID: u64 = 7;

/// Returns the refusal of m0, a voter beside m1 and m2, after a look at the node of m1.
fn refuse_after(change: impl FnOnce(&mut StoredMember<'_>, &mut Encounter)) -> String {
    let (plan, members) = (make_plan(0, 1), Vec::from_iter((0..3).map(|host| make_member(host, host as u64 + 1, false))));
    let other = members[1].clone();
    let identity = Identity { cluster_id: CLUSTER_ID, member_id: members[0].id };
    let mut member = StoredMember::new(identity, &plan, members);
    let mut encounter = Encounter {
        ours: Lineage::default(),
        theirs: Lineage::default(),
        list: MemberList { cluster_id: 8, members: vec![Member { id: MemberId(9), ..other.clone() }] },
        strength: Strength::Quorum,
    };
    change(&mut member, &mut encounter);
    let Lineage { id, members, .. } = Lineage::from(&encounter.list);
    (encounter.ours, encounter.theirs) = (member.describe(), Lineage { id, members, ..encounter.theirs });
    member.explain(&other, &other.peer_urls[0], &encounter, &[]).unwrap_err().plain()
}

#[test]
fn the_words_are_pinned() {
    let refusals = [
        refuse_after(|_, encounter| {
            encounter.theirs.origins = Some(vec![Origin { members: vec![MemberId(1)], ..Origin::default() }])
        }),
        refuse_after(|_, encounter| encounter.list.cluster_id = CLUSTER_ID),
        refuse_after(|_, encounter| encounter.list.members[0].name = "stranger".to_owned()),
        refuse_after(|own, encounter| {
            encounter.list.members.clone_from(&own.members);
            let former_members = own.members.split_off(1);
            own.members.push(make_member(3, 4, false));
            let recovery = json!({
                "plan": encode_plan(own.plan), "setup": null, "member": own.members[0], "formerMembers": former_members,
                "request": { "ignoresNewer": false, "endpoints": [], "ignoredMembers": ["m2"] },
                "sourceIndex": 1, "wasRunning": true, "programs": { "etcd": "etcd" }, "phase": "recovered",
                "startedAt": "2026-01-01T00:00:00Z", "updatedAt": "2026-01-01T00:00:00Z", "oldData": [],
            });
            own.recoveries.push(serde_json::from_value(recovery).unwrap());
        }),
        refuse_after(|_, encounter| {
            let Err(KeyError::Later(key)) = stored_key::decode::<()>(b"/key", br#"{"version":2}"#) else { panic!() };
            encounter.theirs.error = Some(OriginsError::Later(key));
        }),
    ];
    insta::assert_snapshot!(refusals.join("\n\n"), @r"
    m0 was not started: the cluster at http://m1:2379 was recovered without this member [recovered-without-member]
    hint: if that cluster's data counts, clean this node for a new join with `runner leave --endpoints=http://m1:2379`
    hint: if this node has newer writes, `runner status` shows them, and the way back to them
    hint: only if that recovery was a mistake, and you give up its writes: run `runner leave --give-up-recovery=''` on each node of that cluster, and then `runner start --unfence` on each old node

    m0 was not started: the cluster at http://m1:2379 works without this member [cluster-without-member]
    hint: if this member was removed or replaced, clean this node with `runner leave`
    hint: if that cluster was restored by hand, clean this node for a new join with `runner leave --after-recovery --endpoints=http://m1:2379`

    m0 was not started: the node of m1 runs another cluster at http://m1:2379, so there could be two with different data [other-cluster-runs]
    hint: if that cluster's data counts, clean this node for a new join with `runner leave --after-recovery --endpoints=http://m1:2379`
    hint: only if this node's data counts more than all in that cluster: first stop etcd on that cluster's nodes permanently, and move their data aside
    hint: runner cannot rule out that both clusters come from the same data, because replaced or restored members have new ids; find out which clients use that cluster
    hint: only if that address now belongs to an unrelated cluster with other clients, run `runner start --ignore-member NAME`, where NAME is m1

    m0 was not started: this node was recovered, but the old cluster runs again at http://m1:2379 [old-cluster-runs]
    hint: start no other member of this node's cluster until you have decided: the other nodes do not check that address
    hint: if the two clusters are meant for different clients, stop neither; keep a copy in a separate network
    hint: if that cluster's data counts, run `runner status` to compare the two before you clean this node
    hint: only if this node's data counts more than all in that cluster: first stop etcd on that cluster's nodes permanently, and move their data aside

    m0 was not started: the cluster at http://m1:2379 does not list this member, and the key /key has version 2, and this runner reads only version 1: upgrade runner [upgrade-needed]
    hint: install the runner that the other nodes have; do not change or delete the key
    hint: if you cannot upgrade now, `runner explain upgrade-needed` names the overrides
    ");
}
