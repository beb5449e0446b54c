//! Pins the words of each refusal, and tests when a snapshot may be restored. The simulation tests the other cases.

use std::time::Duration;

use runner_core::cluster::{Member, MemberId, MemberStatus};
use runner_core::diagnosis::{Origin, Position};
use runner_core::message::testing::Plain as _;

use super::*;
use crate::Snapshot;
use crate::node::StoredData;

fn make_survivor(number: u64) -> Survivor {
    let member = Member {
        id: MemberId(number),
        name: format!("m{number}"),
        peer_urls: vec![format!("http://m{number}:2380")],
        client_urls: vec![format!("http://m{number}:2379")],
        learner: false,
    };
    Survivor::make_silent(&member, true)
}

fn make_position(revision: u64) -> Position {
    Position { index: Some(revision + 10), revision: Some(revision), own_revisions: 0 }
}

fn wake(survivor: &mut Survivor, has_quorum: Fact, revision: u64) {
    let status = MemberStatus {
        cluster_id: 7,
        member_id: survivor.member.id,
        version: String::new(),
        db_size: 0,
        db_size_in_use: 0,
        leader: (has_quorum != Fact::No).then_some(MemberId(1)),
        raft_index: 0,
        raft_applied_index: 0,
        raft_term: 0,
        learner: false,
        errors: Vec::new(),
        round_trip: Duration::ZERO,
    };
    survivor.presence = if has_quorum == Fact::Yes { Presence::Serves(status) } else { Presence::Answers(status) };
    (survivor.shares_log, survivor.position) = (Fact::Yes, make_position(revision));
}

fn refuse_after(change: impl FnOnce(&mut Situation, &mut Request)) -> String {
    decide_after(change).expect("a refusal").plain()
}

/// Returns the refusal for m2, of five voters that are all silent before `change`.
fn decide_after(change: impl FnOnce(&mut Situation, &mut Request)) -> Option<Failure> {
    let own = Survivor { position: make_position(20), ..make_survivor(2) };
    let others = Vec::from([1, 3, 4, 5].map(make_survivor));
    let members = [&own].into_iter().chain(&others).map(|survivor| survivor.member.clone()).collect();
    let mut situation = Situation {
        source: StoredData { position: own.position, members, ..StoredData::default() },
        own,
        others,
        identity: None,
        own_data: StoredData::default(),
        is_copy: false,
        is_from_file: false,
        source_origins: Vec::new(),
        alarms: Vec::new(),
        is_running: false,
        own_database_hint: "HINT FOR THE OWN DATABASE".into(),
    };
    let mut request = Request::default();
    change(&mut situation, &mut request);
    let case = Case { situation: &situation, request: &request };
    case.check_is_possible().err().or_else(|| case.find_risks(true))
}

fn use_snapshot(situation: &mut Situation, request: &mut Request) {
    (situation.is_from_file, request.snapshot) = (true, Some(Snapshot::describe("/backup.db".into(), 1)));
}

/// Restores the snapshot of another cluster, whose only member is m9.
fn add_stranger(situation: &mut Situation, request: &mut Request, change: impl FnOnce(&mut Survivor)) {
    use_snapshot(situation, request);
    let mut stranger = Survivor { is_listed: false, ..make_survivor(9) };
    change(&mut stranger);
    stranger.shares_log = Fact::No;
    situation.source.members = vec![stranger.member.clone()];
    situation.others.push(stranger);
}

/// The node has lost its disk and has bootstrapped another cluster, while the snapshot's cluster works at m1.
fn bootstrap_again(situation: &mut Situation, request: &mut Request) {
    use_snapshot(situation, request);
    situation.own.member.id = MemberId(8);
    wake(&mut situation.own, Fact::Yes, 1);
    for other in &mut situation.others {
        other.is_listed = false;
    }
    let working = &mut situation.others[0];
    wake(working, Fact::Yes, 30);
    (working.shares_log, working.reported_members) = (Fact::No, Vec::from([1, 2, 3, 4, 5].map(MemberId)));
}

#[test]
fn a_snapshot_is_compared_by_revision_and_only_with_its_own_clusters_data() {
    // A restore gives the member another id, and begins its log again.
    let restored = Member { id: MemberId(8), ..make_survivor(2).member };
    let stranger = make_survivor(9).member;
    // The node's own data is at entry 30 and revision 20.
    for (name, member, index, revision, expected) in [
        ("newer, with a shorter log", &restored, 5, 25, None),
        ("older, with a longer log", &restored, 90, 10, Some(Code::NewerDataElsewhere)),
        ("of another cluster, with a higher revision", &stranger, 60, 50, Some(Code::NewerDataElsewhere)),
    ] {
        let refusal = decide_after(|situation, request| {
            use_snapshot(situation, request);
            situation.source.members = vec![member.clone()];
            situation.source.position = Position { index: Some(index), ..make_position(revision) };
        });
        assert_eq!(refusal.map(|refusal| refusal.code()), expected.map(Some), "{name}");
    }
}

#[test]
fn no_flag_restores_beside_the_snapshots_own_members_after_the_node_has_bootstrapped_again() {
    for (ignores_newer, ignores_member, is_copy) in [(false, false, false), (true, true, false), (true, false, true)] {
        let refusal = decide_after(|situation, request| {
            bootstrap_again(situation, request);
            (request.ignores_newer, request.is_copy, situation.is_copy) = (ignores_newer, is_copy, is_copy);
            if ignores_member {
                request.ignored_members.push("m1".to_owned());
            }
        });
        let flags = format!("{ignores_newer} {ignores_member} {is_copy}");
        let refusal = refusal.expect(&flags);
        assert_eq!(refusal.code(), Some(Code::ClusterHasQuorum), "{flags}");
        // No flag may change the hints, which a snapshot below pins.
        assert_eq!(refusal.plain(), refuse_after(bootstrap_again), "{flags}");
    }
}

#[test]
fn the_words_for_a_cluster_that_works_are_pinned() {
    let refusals = [
        refuse_after(|situation, _| wake(&mut situation.own, Fact::Yes, 20)),
        refuse_after(|situation, request| {
            use_snapshot(situation, request);
            wake(&mut situation.own, Fact::Yes, 20);
        }),
        refuse_after(|situation, request| {
            use_snapshot(situation, request);
            wake(&mut situation.others[0], Fact::Yes, 30);
        }),
        refuse_after(|situation, _| {
            wake(&mut situation.others[0], Fact::Yes, 30);
            (situation.others[0].shares_log, situation.others[0].is_listed) = (Fact::No, false);
        }),
        refuse_after(|situation, request| {
            add_stranger(situation, request, |source| {
                wake(source, Fact::Yes, 30);
                source.reported_members.push(source.member.id);
            });
        }),
        refuse_after(|situation, request| add_stranger(situation, request, |stranger| wake(stranger, Fact::Yes, 30))),
        refuse_after(|situation, request| {
            add_stranger(situation, request, |stranger| stranger.presence = Presence::Unaskable("REASON".to_owned()));
        }),
        refuse_after(|situation, _| wake(&mut situation.own, Fact::Unknown, 20)),
        refuse_after(|situation, _| situation.others[..2].iter_mut().for_each(|other| wake(other, Fact::No, 20))),
        refuse_after(|situation, _| {
            situation.is_running = true;
            situation.others[..2].iter_mut().for_each(|other| wake(other, Fact::Unknown, 20));
        }),
        refuse_after(|situation, _| situation.others[0].presence = Presence::Recovering),
        refuse_after(bootstrap_again),
    ];
    insta::assert_snapshot!(refusals.join("\n\n"), @r"
    m2 (http://m2:2379) has a quorum: a recovery would make a second cluster [cluster-has-quorum]
    hint: `runner status --endpoints http://m2:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node

    m2 (http://m2:2379) has a quorum: a recovery would make a second cluster [cluster-has-quorum]
    hint: to go back to the snapshot all the same, first stop etcd on every other node: `systemctl disable --now etcd.service`, or with kubeadm `mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/`. Leave this node as it is, and run the same command again with --ignore-newer
    hint: `runner status --endpoints http://m2:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node

    m1 (http://m1:2379) has a quorum: a recovery would make a second cluster [cluster-has-quorum]
    hint: `runner status --endpoints http://m1:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node
    hint: to go back to the snapshot all the same, first stop etcd on every other node: `systemctl disable --now etcd.service`, or with kubeadm `mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/`. Leave this node as it is, and run the same command again with --ignore-newer

    m1 (http://m1:2379) has a quorum: a recovery would make a second cluster; that cluster does not have this node's member, and its data is at revision 30 (entry 40), while this node's is at revision 20 (entry 30) [other-cluster-has-quorum]
    hint: `runner status --endpoints http://m1:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node
    hint: if this node's data is the one that counts, stop etcd permanently on the node of m1 and on the other nodes of its cluster, and move their data aside; then run the same command again
    hint: if the cluster was recovered there, run `runner leave --after-recovery --endpoints http://m1:2379`, and join again
    hint: only if that is another cluster, whose clients will never use this node: add --ignore-member m1

    m9 (http://m9:2379) has a quorum: a recovery would make a second cluster [snapshot-source-works]
    hint: `runner status --endpoints http://m9:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node
    hint: to take that cluster back to the snapshot, recover on one of its own nodes
    hint: only to make a separate copy, which that cluster's clients will never use: add --copy

    m9 (http://m9:2379) has a quorum: a recovery would make a second cluster; that cluster does not have this node's member, and its data is at revision 30 (entry 40), while this node's is at revision 20 (entry 30) [other-cluster-has-quorum]
    hint: `runner status --endpoints http://m9:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node
    hint: to make a separate copy of that cluster, stop none of its members, and restore a new snapshot of it
    hint: if this node's data is the one that counts, stop etcd permanently on the node of m9 and on the other nodes of its cluster, and move their data aside; then run the same command again
    hint: if the cluster was recovered there, run `runner leave --after-recovery --endpoints http://m9:2379`, and join again
    hint: only if that is another cluster, whose clients will never use this node: add --ignore-member m9

    m9 runs, but cannot be asked (REASON): a recovery might make a second cluster, or lose writes; also, m2 has newer data: up to revision 20 (entry 30), and the snapshot, which may be another cluster's, up to revision 20 (entry 30) [member-unaskable] [newer-data-elsewhere]
    hint: run `runner status` on the node of m9: it shows whether that member works, and how new its data is
    hint: only if it does not work, and its data may be lost: add --ignore-member m9
    hint: only to make a separate copy, which that cluster's clients will never use: add --copy
    hint: to keep those writes, run `runner recover` without --snapshot
    hint: to give them up, add --ignore-newer

    m2 names a leader, but serves no read: its cluster may have a quorum [quorum-not-ruled-out]
    hint: try again in a minute; if its etcd hangs, stop it first

    3 of 5 voters are left (m2, m1, m3), which is a quorum: the cluster can go on without a recovery, and lose nothing [majority-left]
    hint: `runner start` starts this node's member
    hint: if that member cannot start, run `runner status` on the node of a member that runs

    3 of 5 voters are left (m2, m1, m3), which is a quorum: the cluster can go on without a recovery, and lose nothing [majority-left]
    hint: `runner status` says why they have no leader; check their peer ports and certificates
    hint: m1, m3 cannot be asked; only if you have seen there that no etcd can work again: add --ignore-member m1 --ignore-member m3

    a recovery is under way on the node of m1 [recovery-under-way]
    hint: wait for it, and follow the steps that it prints

    m1 (http://m1:2379) has a quorum: a recovery would make a second cluster [cluster-has-quorum]
    hint: `runner status --endpoints http://m1:2379` shows that cluster; to give it a voter for a lost one, use `runner replace MEMBER` on a new node
    hint: to go back to the snapshot all the same, first stop etcd on every other node: `systemctl disable --now etcd.service`, or with kubeadm `mv /etc/kubernetes/manifests/etcd.yaml /etc/kubernetes/`. Leave this node as it is, and run the same command again with --ignore-newer
    ");
}

#[test]
fn the_words_for_the_wrong_survivor_are_pinned() {
    let refusals = [
        refuse_after(|_, request| request.survivor = Some("m1".to_owned())),
        refuse_after(|situation, _| situation.alarms.push(Alarm { member: MemberId(2), kind: AlarmKind::Corrupt })),
        refuse_after(|situation, _| situation.own.member.learner = true),
        refuse_after(|situation, _| {
            wake(&mut situation.own, Fact::No, 20);
            wake(&mut situation.others[0], Fact::No, 20);
        }),
        refuse_after(|situation, _| situation.others[0].presence = Presence::Waiting),
    ];
    insta::assert_snapshot!(refusals.join("\n\n"), @r"
    --survivor names m1, but this node's member is m2 [survivor-is-elsewhere]
    hint: run the same command on the node of that member, and on no other

    the data of m2 is corrupt, says an alarm [survivor-is-corrupt]
    hint: recover on another survivor, or here with `runner recover --snapshot FILE`

    m2 is a learner, which etcd cannot force into a cluster [survivor-is-learner]
    hint: recover on a voter's node, if one is left that has the same data
    hint: HINT FOR THE OWN DATABASE

    m1 has the same data as this node, and is the one to recover [survivor-has-precedence]
    hint: run `runner recover` on the node of m1 (http://m1:2379)
    hint: only if nobody recovers there: add --survivor m2

    this node has data up to revision 20 (entry 30), and m1 may have more, which cannot be read from here [data-not-comparable]
    hint: run `runner status` on the node of m1: it shows how far that node's data reaches
    hint: then recover on the node with the highest revision, and on no other: add --survivor NAME, with its member's name
    ");
}

#[test]
fn the_words_for_writes_at_risk_are_pinned() {
    let refusals = [
        refuse_after(|situation, _| wake(&mut situation.others[0], Fact::No, 30)),
        refuse_after(|situation, request| {
            use_snapshot(situation, request);
            situation.source.position = make_position(10);
            situation.others[0].presence = Presence::Unaskable("REASON".to_owned());
        }),
        refuse_after(|situation, request| {
            use_snapshot(situation, request);
            situation.source.members.retain(|member| member.id == MemberId(1));
            let members = vec![MemberId(2)];
            situation.source_origins.push(Origin {
                members,
                index: 20,
                revision: 10,
                bumped_revision: 99,
                ..Origin::default()
            });
        }),
    ];
    insta::assert_snapshot!(refusals.join("\n\n"), @r"
    m1 has newer data: up to revision 30 (entry 40), and this node up to revision 20 (entry 30) [newer-data-elsewhere]
    hint: to keep those writes, run `runner recover` on the node of m1 (http://m1:2379)
    hint: to give them up, add --ignore-newer

    m1 runs, but cannot be asked (REASON): a recovery might make a second cluster, or lose writes; also, m2 has newer data: up to revision 20 (entry 30), and the snapshot up to revision 10 (entry 20) [member-unaskable] [newer-data-elsewhere]
    hint: run `runner status` on the node of m1: it shows whether that member works, and how new its data is
    hint: only if it does not work, and its data may be lost: add --ignore-member m1
    hint: to keep those writes, run `runner recover` without --snapshot
    hint: to give them up, add --ignore-newer

    m2 has writes that the snapshot lacks: it has data up to revision 20 (entry 30), and the snapshot's cluster was recovered from revision 10 [snapshot-lacks-writes]
    hint: to give them up, and keep all that was written since that recovery, add --ignore-newer
    hint: to keep them, and give up all that was written since, run `runner recover` without --snapshot
    ");
}
