//! One row for each kind of evidence. In `describe`, the last digit of a member's id is its node.

use super::*;
use crate::cluster::stored_key::KeyError;
use crate::cluster::{ClusterError, MemberId, MemberList, Reason, stored_key};
use crate::diagnosis::lineage::tests::{describe, record};
use crate::diagnosis::{LeftBehind, Lineage, Origin, Separation};
use ClusterRelation::{Own, Refuse, Second, Unconfirmed, Unknown, Unrelated};
use Strength::{Majority, Minority, Quorum, Stopped};

const ID: Option<u64> = Some(7);
const NEW_ID: Option<u64> = Some(8);

type Row = (&'static str, Lineage, Lineage, Strength, ClusterRelation);

fn assert_rows(command: Command, rows: impl IntoIterator<Item = Row>) {
    for (case, ours, theirs, strength, expected) in rows {
        let encounter = Encounter { ours, theirs, list: MemberList::default(), strength };
        assert_eq!(decide(command, &encounter), expected, "{command:?}: {case}");
    }
}

/// A cluster whose records were not read.
fn listing(id: Option<u64>, members: &[u64]) -> Lineage {
    describe(id, members, None)
}

/// A cluster that is known to have no record.
fn plain(id: Option<u64>, members: &[u64]) -> Lineage {
    describe(id, members, Some(&[]))
}

/// A cluster that was recovered from that of the members 1, 2 and 3.
fn recovered(id: Option<u64>, members: &[u64]) -> Lineage {
    describe(id, members, Some(&[&record("recovery", &[1, 2, 3], &[])]))
}

fn copied(members: &[u64], displaced: &[u64]) -> Lineage {
    let left_behind = listing(ID, displaced).members.map(|members| LeftBehind { members, quorum: 1 });
    let separation = Separation { is_copy: true, left_behind, fence: None };
    describe(NEW_ID, members, Some(&[&Origin { separation, ..record("copy", &[1, 2, 3], &[]) }]))
}

/// The cluster as this member knows it.
fn seen_by(member: u64, lineage: Lineage) -> Lineage {
    Lineage { member: Some(MemberId(member)), ..lineage }
}

/// The records are in this node's journals, and its database was not read.
fn journaled(lineage: Lineage) -> Lineage {
    Lineage { journaled: lineage.origins.clone().unwrap(), origins: None, ..lineage }
}

/// A restore by hand has left the members 2 and 3 behind.
fn restored(lineage: Lineage) -> Lineage {
    Lineage { left_behind: listing(ID, &[2, 3]).members.unwrap(), ..lineage }
}

fn renamed(mut lineage: Lineage) -> Lineage {
    lineage.members.iter_mut().flatten().for_each(|member| member.name = "stranger".to_owned());
    lineage
}

fn unreadable(lineage: Lineage) -> Lineage {
    Lineage { error: Some(ClusterError::new(Reason::PermissionDenied, "", "").into()), ..lineage }
}

fn of_later_release(lineage: Lineage) -> Lineage {
    let Err(KeyError::Later(key)) = stored_key::decode::<()>(b"/key", br#"{"version":2}"#) else { panic!() };
    Lineage { error: Some(OriginsError::Later(key)), ..lineage }
}

#[test]
#[rustfmt::skip]
fn status_tells_a_split_brain_from_an_outdated_list_and_from_a_stranger() {
    let old = || plain(ID, &[1, 2, 3]);
    let missing_third = || Lineage { missing: vec![MemberId(3)], ..old() };
    assert_rows(Command::Status, [
        ("an outdated list", old(), listing(ID, &[1, 2]), Minority, Own),
        ("a list that may be newer", old(), plain(ID, &[1, 2]), Quorum, Unconfirmed),
        ("a recovered cluster", old(), recovered(ID, &[13]), Quorum, Second),
        ("the old cluster", recovered(ID, &[13, 14]), old(), Quorum, Second),
        ("the old cluster without the recovered node", recovered(NEW_ID, &[13]), plain(ID, &[1, 2]), Quorum, Second),
        ("only our side has readable records", recovered(NEW_ID, &[13]), unreadable(listing(ID, &[1, 2])), Quorum, Second),
        ("no side has readable records", listing(NEW_ID, &[13]), unreadable(listing(ID, &[1, 2])), Quorum, Unknown),
        ("one old member", recovered(ID, &[13]), listing(ID, &[1, 2, 3]), Minority, Unknown),
        ("a forced member without a quorum", missing_third(), seen_by(3, listing(ID, &[3, 4])), Minority, Second),
        ("a forced member's stopped data", missing_third(), listing(ID, &[3]), Stopped, Second),
        ("stopped data that has missed replacements", missing_third(), listing(ID, &[3, 8, 9]), Stopped, Own),
        ("the stopped data of a restore by hand", missing_third(), listing(NEW_ID, &[13]), Stopped, Second),
        ("stopped data at a healthy voter's address", old(), listing(NEW_ID, &[13]), Stopped, Unknown),
        ("a recovered member's stopped data", old(), journaled(recovered(NEW_ID, &[19])), Stopped, Second),
        ("a copy's stopped data", old(), journaled(copied(&[19], &[])), Stopped, Unknown),
        ("a node that was restored alone, too", restored(plain(ID, &[11])), plain(NEW_ID, &[12]), Quorum, Second),
        ("a stranger at an old address", restored(plain(ID, &[11])), renamed(plain(NEW_ID, &[12])), Quorum, Unrelated),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_command_does_not_connect_across_a_recovery() {
    let ours = || seen_by(1, listing(ID, &[1, 2, 3]));
    assert_rows(Command::Connect, [
        ("a member that has joined since", ours(), listing(ID, &[1, 2, 4]), Quorum, Own),
        ("all members were replaced", ours(), plain(ID, &[14, 15]), Quorum, Own),
        ("a recovered cluster", ours(), recovered(ID, &[13]), Quorum, Second),
        ("unreadable records", ours(), unreadable(listing(ID, &[13])), Quorum, Unknown),
        ("unreadable records, and this member", ours(), unreadable(listing(ID, &[1, 14])), Quorum, Own),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_member_does_not_start_beside_a_cluster_that_has_gone_on_without_it() {
    let ours = || seen_by(1, listing(ID, &[1, 2, 3]));
    assert_rows(Command::Start { is_former_node: false }, [
        ("its own cluster", ours(), listing(ID, &[1, 2, 3]), Minority, Own),
        ("a list without it", ours(), listing(ID, &[2, 3]), Minority, Unconfirmed),
        ("a quorum that has removed only it", ours(), plain(ID, &[2, 3]), Quorum, Unconfirmed),
        ("a quorum without most of its voters", ours(), plain(ID, &[2]), Quorum, Refuse(Code::ClusterWithoutMember)),
        ("a recovered cluster", ours(), recovered(ID, &[12]), Quorum, Refuse(Code::RecoveredWithoutMember)),
        ("a recovered cluster without a quorum", ours(), listing(ID, &[12, 14]), Minority, Refuse(Code::OtherClusterRuns)),
        ("a recovered cluster that wants a login", ours(), unreadable(listing(ID, &[12])), Majority, Refuse(Code::OtherClusterRuns)),
        ("a record of a later release", ours(), of_later_release(listing(ID, &[12])), Quorum, Refuse(Code::UpgradeNeeded)),
        ("a copy", ours(), copied(&[12], &[]), Quorum, Refuse(Code::OtherClusterRuns)),
        ("a cluster that was bootstrapped again", ours(), plain(NEW_ID, &[12]), Quorum, Refuse(Code::OtherClusterRuns)),
    ]);
}

#[test]
#[rustfmt::skip]
fn a_recovered_member_starts_beside_an_old_minority_but_not_beside_a_majority() {
    let ours = || seen_by(11, journaled(recovered(NEW_ID, &[11])));
    let by_hand = |members| seen_by(1, restored(listing(ID, members)));
    assert_rows(Command::Start { is_former_node: true }, [
        ("one old member", ours(), listing(ID, &[1, 2, 3]), Minority, ClusterRelation::Minority),
        ("an old majority", ours(), listing(ID, &[1, 2, 3]), Majority, Refuse(Code::OldClusterRuns)),
        ("an old cluster with only new ids", ours(), plain(ID, &[14]), Quorum, Refuse(Code::OtherClusterRuns)),
        ("a restore that has repeated the ids", by_hand(&[1]), listing(ID, &[1, 2, 3]), Majority, Refuse(Code::OtherClusterRuns)),
        ("a voter that could not have joined", by_hand(&[1]), listing(ID, &[1, 12]), Majority, Refuse(Code::OtherClusterRuns)),
        ("an old node that has joined since", by_hand(&[1, 4, 5]), listing(ID, &[1, 4, 5, 12]), Majority, Own),
    ]);
}

#[test]
#[rustfmt::skip]
fn restored_data_does_not_start_beside_a_majority_of_another_cluster() {
    let ours = |members| seen_by(11, listing(NEW_ID, members));
    assert_rows(Command::StartRestored, [
        ("the other restored members", ours(&[11, 12, 13]), listing(NEW_ID, &[11, 12, 13]), Quorum, Own),
        ("one old member", ours(&[11]), listing(ID, &[1, 2, 3]), Minority, ClusterRelation::Minority),
        ("an old majority", ours(&[11]), listing(ID, &[1, 2, 3]), Majority, Refuse(Code::ClusterHasQuorum)),
        ("the first member's ids again", ours(&[11]), listing(NEW_ID, &[11, 2, 3]), Quorum, Refuse(Code::ClusterHasQuorum)),
    ]);
}

#[test]
#[rustfmt::skip]
fn leave_tells_a_removal_from_a_recovery() {
    let ours = || seen_by(1, plain(ID, &[1, 2, 3]));
    assert_rows(Command::Leave, [
        ("a removal", ours(), plain(ID, &[2, 3]), Quorum, Own),
        ("two removals, or a recovery without a record", ours(), plain(ID, &[2]), Quorum, Unconfirmed),
        ("unreadable records", ours(), unreadable(listing(ID, &[2])), Quorum, Unknown),
        ("a recovery", ours(), recovered(ID, &[2]), Quorum, Second),
    ]);
}

#[test]
#[rustfmt::skip]
fn leave_after_a_recovery_needs_a_cluster_that_has_taken_the_old_ones_place() {
    let ours = || seen_by(1, plain(ID, &[1, 2, 3]));
    let recovered_here = || seen_by(19, recovered(NEW_ID, &[19]));
    let sibling = |fenced| describe(Some(9), &[18], Some(&[&record("other", &[1, 2, 3], fenced)]));
    assert_rows(Command::LeaveAfterRecovery { has_known_endpoint: false }, [
        ("its own cluster", ours(), plain(ID, &[1, 2, 3]), Quorum, Refuse(Code::StillAMember)),
        ("a removal", ours(), plain(ID, &[2, 3]), Quorum, Own),
        ("a recovery on a new node", ours(), recovered(NEW_ID, &[19]), Quorum, Second),
        ("a restore by hand on an old node", ours(), plain(NEW_ID, &[12]), Quorum, Second),
        ("a copy", ours(), copied(&[19], &[]), Quorum, Refuse(Code::ClusterUnrelated)),
        ("a copy that has displaced this member", ours(), copied(&[19], &[1]), Quorum, Second),
        ("a stranger", ours(), plain(NEW_ID, &[19]), Quorum, Refuse(Code::ClusterUnrelated)),
        ("unreadable records", ours(), unreadable(listing(NEW_ID, &[19])), Quorum, Refuse(Code::OriginUnreadable)),
        ("a record of a later release", ours(), of_later_release(listing(NEW_ID, &[19])), Quorum, Refuse(Code::UpgradeNeeded)),
        ("the old cluster", recovered_here(), plain(ID, &[1, 2, 3]), Quorum, Refuse(Code::ClusterIsAncestor)),
        ("another recovery without a fence", recovered_here(), sibling(&[]), Quorum, Refuse(Code::ClusterIsSibling)),
        ("another recovery with a fence", recovered_here(), sibling(&[1, 2, 3]), Quorum, Second),
    ]);
    assert_rows(Command::LeaveAfterRecovery { has_known_endpoint: true }, [
        ("a restore by hand behind the old endpoint", ours(), plain(NEW_ID, &[19]), Quorum, Second),
    ]);
}
