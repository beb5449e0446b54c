//! Judges the start of m0, which has served beside m1 and m2, by what those two list.

use std::time::Duration;

use runner_core::cluster::{MemberId, MemberStatus};
use runner_core::message::testing::Plain as _;
use runner_core::ports::Identity;

use super::*;
use crate::simulation::{make_member, make_plan};

/// The id of a cluster that began with all three.
const CLUSTER_ID: u64 = 0x70b9_aefc_37c0_0c85;

/// One letter stands for each member: it has `p`ublished, has only a `n`ame, or has neither (`-`).
fn make_members(letters: &str) -> Vec<Member> {
    Vec::from_iter(letters.chars().enumerate().map(|(host, letter)| {
        let mut member = make_member(host, host as u64 + 1, false);
        member.client_urls.retain(|_| letter == 'p');
        member.name.retain(|_| letter != '-');
        member
    }))
}

fn answer_as_peer(host: u64, letters: &str) -> Witness {
    let list = MemberList { cluster_id: CLUSTER_ID, members: make_members(letters) };
    Witness { url: format!("http://m{host}:2380"), id: Some(MemberId(host + 1)), status: None, list, has_quorum: false }
}

fn answer_with_quorum(host: u64, letters: &str) -> Witness {
    let status = MemberStatus {
        cluster_id: CLUSTER_ID,
        member_id: MemberId(host + 1),
        version: String::new(),
        db_size: 0,
        db_size_in_use: 0,
        leader: Some(MemberId(2)),
        raft_index: 0,
        raft_applied_index: 0,
        raft_term: 2,
        learner: false,
        errors: Vec::new(),
        round_trip: Duration::ZERO,
    };
    Witness { url: format!("http://m{host}:2379"), status: Some(status), has_quorum: true, ..answer_as_peer(host, letters) }
}

fn judge(witnesses: &[Witness], ignored: &[String]) -> Result<Option<String>, Failure> {
    judge_after_removals(Vec::new(), witnesses, ignored)
}

fn judge_after_removals(
    removed: Vec<MemberId>,
    witnesses: &[Witness],
    ignored: &[String],
) -> Result<Option<String>, Failure> {
    let (plan, identity) = (&make_plan(0, 1), Identity { cluster_id: witnesses[0].list.cluster_id, member_id: MemberId(1) });
    let members = make_members("p--");
    StoredMember { removed, ..StoredMember::new(identity, plan, members) }.judge_answers(witnesses, ignored)
}

#[test]
fn a_restore_is_refused_at_each_of_its_stages() {
    let stages = [
        vec![answer_as_peer(1, "nnn")],
        vec![answer_as_peer(1, "---")],
        vec![answer_as_peer(1, "np")],
        vec![answer_as_peer(1, "nnn"), answer_as_peer(2, "ppp")],
        vec![answer_as_peer(1, "npn"), answer_with_quorum(1, "npn"), answer_with_quorum(2, "npp")],
        vec![answer_as_peer(1, "npp-"), answer_with_quorum(1, "npp-")],
        vec![answer_as_peer(2, "ppp"), answer_with_quorum(2, "ppp"), answer_with_quorum(1, "npp")],
    ];
    for (stage, witnesses) in stages.iter().enumerate() {
        assert_eq!(judge(witnesses, &[]).map_err(|refusal| refusal.code()), Err(Some(Code::OtherClusterRuns)), "{stage}");
    }
}

#[test]
fn a_quorum_overrules_a_member_that_is_behind() {
    assert_eq!(judge(&[answer_as_peer(1, "nnn"), answer_with_quorum(2, "pnp")], &[]).unwrap(), None);
}

#[test]
fn no_restore_repeats_the_ids_of_a_cluster_that_has_grown() {
    for (founders, cluster_id) in [("m0", 0xcb47_3678_976f_425d), ("m1 and m2", 0x397d_5ed9_a0d9_41a4)] {
        let mut witness = answer_as_peer(1, "npp");
        witness.list.cluster_id = cluster_id;
        assert_eq!(judge(&[witness], &[]).unwrap(), None, "{founders}");
    }
}

#[test]
fn a_second_node_that_was_left_out_does_not_lift_the_refusal() {
    let witnesses = [answer_as_peer(4, "ppppp"), answer_with_quorum(1, "npppn")];
    assert_eq!(judge(&witnesses, &[]).unwrap_err().code(), Some(Code::OtherClusterRuns));
}

#[test]
fn the_founders_are_found_after_many_removals() {
    let cases = [
        ("1 to 5", 0x6c8c_c26a_9108_f543),
        ("1 to 4, and 69", 0xd3bd_6e8f_e51e_70b8),
        ("1, 68 and 69", 0xe584_99a5_ba6a_963e),
    ];
    for (founders, cluster_id) in cases {
        let mut witness = answer_with_quorum(1, "npppp");
        witness.list.cluster_id = cluster_id;
        let judged = judge_after_removals((10..70).map(MemberId).collect(), &[witness], &[]);
        assert_eq!(judged.map_err(|refusal| refusal.code()), Err(Some(Code::OtherClusterRuns)), "{founders}");
    }
}

#[test]
fn unknown_founders_leave_a_warning() {
    for (letters, warns) in [("npp", true), ("ppp", false)] {
        let mut witness = answer_with_quorum(1, letters);
        witness.list.cluster_id = 7;
        assert_eq!(judge(&[witness], &[]).unwrap().is_some(), warns, "{letters}");
    }
}

#[test]
fn a_member_is_ignored_by_the_name_in_its_answer() {
    let witnesses = [answer_as_peer(1, "npp"), answer_with_quorum(1, "npp"), answer_with_quorum(2, "npp")];
    let names = ["m1", "m2"].map(str::to_owned);
    assert_eq!(judge(&witnesses, &names[..1]).unwrap_err().code(), Some(Code::OtherClusterRuns));
    assert_eq!(judge(&witnesses, &names).unwrap(), None);
}

#[test]
fn the_words_are_pinned() {
    let refusals = [answer_with_quorum(1, "npp"), answer_as_peer(1, "nnn")].map(|it| judge(&[it], &[]).unwrap_err().plain());
    insta::assert_snapshot!(refusals.join("\n\n"), @r"
    m0 was not started: m1 does not know that this member has run, so it may have been restored with the same ids [other-cluster-runs]
    hint: find out whether m1 was restored since this member last served; if so, first move this node's data aside, because a boot would start it; that data may have writes that the restore lacks
    hint: if m1 was restored since then, but this node's data counts, stop etcd on all restored nodes, and move their data aside; then put this node's data back, and follow `runner status`
    hint: if m1 was restored since then, and its data counts, run `runner remove 1` on its node; then run `runner leave --endpoints=http://m1:2379` here, and add this node again
    hint: an upgrade from an early etcd 3.5 can look like a restore; only if no node was restored since this member last served, run `runner start --ignore-member NAME`, where NAME is m1

    m0 was not started: m1 does not know that this member has run, so it may have been restored with the same ids [other-cluster-runs]
    hint: find out whether m1 was restored since this member last served; if so, first move this node's data aside, because a boot would start it; that data may have writes that the restore lacks
    hint: if m1 was restored since then, but this node's data counts, stop etcd on all restored nodes, and move their data aside; then put this node's data back, and follow `runner status`
    hint: if m1 was restored since then, and its data counts, start the other restored members, and follow `runner status` on its node
    hint: an upgrade from an early etcd 3.5 can look like a restore; only if no node was restored since this member last served, run `runner start --ignore-member NAME`, where NAME is m1
    ");
}
