//! Tests of `runner join --seed always`: the database is copied first, and the cluster is changed last.

use std::process::Command;

use runner_core::pipeline::{Journal, Record};
use runner_harness::{
    ClusterOptions, EtcdBinary, Finished, Node, RealCluster, SOON, Spawned, Stage, Tls, eventually, of_minor, processes_of,
};
use rustix::process::Signal;

use crate::joins::STRAIGHT;

pub(super) async fn stage(members: usize, etcd: &EtcdBinary, tls: Tls) -> Stage {
    // kubeadm starts etcd with this flag.
    let extra = vec!["--feature-gates=InitialCorruptCheck=true".to_owned()];
    Stage::with(ClusterOptions { members, binary: etcd.clone(), tls, extra }).await
}

pub(super) fn seeded(stage: &Stage, args: &[&str]) -> Command {
    let mut command = stage.command();
    command.args(["--seed", "always"]).args(args);
    command
}

async fn joined(stage: &Stage, args: &[&str]) -> Finished {
    Spawned::start(seeded(stage, args)).finish(SOON).await
}

/// Starts a join whose copy takes some 8 s, and returns while it copies.
pub(super) async fn slow(stage: &Stage) -> Spawned {
    stage.cluster.fill(8).await;
    let mut join = Spawned::start(seeded(stage, &["--copy-rate", "1Mi"]));
    join.event("copy-progress", "", SOON).await;
    join
}

/// Asserts that the new member has the same data as every other at one revision, and the same member list, and that the
/// leader has sent it no snapshot.
pub(super) async fn same(cluster: &RealCluster, node: &Node) {
    let mut own = node.client().await;
    let revision = own.get("written-before", None).await.expect("it serves").header().expect("a header").revision();
    let hash = own.hash_kv(revision).await.expect("a hash").hash();
    for member in 0..cluster.members.len() {
        let mut theirs = cluster.client_of(member).await;
        let there = async || {
            let answer = theirs.clone().hash_kv(revision).await;
            answer.map(|answer| answer.hash()).map_err(|error| error.to_string())
        };
        assert_eq!(eventually("the revision", SOON, there).await, hash);
        assert_eq!(
            own.member_list().await.expect("a list").members(),
            theirs.member_list().await.expect("a list").members()
        );
    }
    assert_eq!(snapshots(node), 1, "the one that it began with");
}

pub(super) fn snapshots(node: &Node) -> usize {
    let files = std::fs::read_dir(node.data_dir.join("member/snap")).expect("it is there").flatten();
    files.filter(|file| file.file_name().to_string_lossy().ends_with(".snap")).count()
}

fn steps(joined: &Finished) -> Vec<String> {
    joined.events_of("step-finished").iter().map(|e| e["step"].as_str().expect("a step").to_owned()).collect()
}

/// Joins a member under writes, and asserts that it was copied from a follower if there is one, and that it continued
/// from the copy.
async fn joins(minor: &str, members: usize, tls: Tls, args: &[&str]) {
    let etcd = of_minor(minor);
    let stage = stage(members, &etcd, tls).await;
    stage.cluster.fill(4).await;
    let leader = format!("m{}", stage.cluster.leader().await + 1);
    let load = stage.cluster.load().await;
    let join = joined(&stage, args).await.expect_code(0);
    load.stop().await.expect_no_failure();
    let all = ["discover", "check", "copy", "lock", "add-learner", "start-member", "sync", "promote", "verify", "announce"];
    assert_eq!(steps(&join), all, "{}", join.stdout);
    let mut journal = stage.node.journal();
    journal.dedup();
    let mut expected = STRAIGHT.to_vec();
    expected.insert(1, "copy-intended");
    expected.insert(expected.iter().position(|record| *record == "start-intended").unwrap() + 1, "seeded");
    assert_eq!(journal, expected);
    let copied = join.events_of("copy-progress").pop().expect("it tells of the copy");
    assert_eq!(copied["bytes"], copied["bytesTotal"]);
    assert!(copied["bytes"].as_u64() > Some(4_000_000), "{copied}");
    assert_eq!(copied["from"].as_str() == Some(leader.as_str()), members == 1, "{copied}, the leader is {leader}");
    assert!(join.events_of("sync-progress").iter().all(|e| e["snapshot"] == false), "{}", join.stdout);
    assert!(!join.stdout.contains("not be compared") && !join.stdout.contains("not-compared"), "{}", join.stdout);
    // etcd's own comparison asks every voter for a hash, the leader too, so it runs only if the operator enables it.
    let log = stage.node.etcd_log();
    assert_eq!(log.contains("starting initial corruption check"), !args.is_empty(), "{log}");
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
    assert_eq!(stage.node.records()[0]["copy"]["bytes"], copied["bytes"]);
}

#[tokio::test]
async fn one_voter_of_3_6() {
    // The operator can enable etcd's own comparison as well.
    joins("3.6", 1, Tls::Off, &["--etcd-arg=--feature-gates=InitialCorruptCheck=true"]).await;
}

#[tokio::test]
async fn three_voters_of_3_6_over_tls() {
    joins("3.6", 3, Tls::On, &[]).await;
}

#[tokio::test]
async fn one_voter_of_3_7_over_tls() {
    joins("3.7", 1, Tls::On, &[]).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn three_voters_of_3_7() {
    joins("3.7", 3, Tls::Off, &[]).await;
}

/// `--seed always` is refused for a version that is not proved to begin with a copy, and nothing is changed.
#[tokio::test]
async fn a_version_that_is_not_proved_is_refused() {
    let stage = Stage::set(1, &of_minor("3.5"), Tls::Off).await;
    let refused = stage.joined_with(&["--seed", "always"]).await.expect_code(10);
    assert!(refused.stdout.contains("is not supported with a copy"), "{}", refused.stdout);
    assert!(refused.stdout.contains("--seed never"), "{}", refused.stdout);
    stage.assert_baseline().await;
}

#[tokio::test]
async fn ctrl_c_ends_a_copy_at_once_and_nothing_is_left() {
    let stage = stage(1, &of_minor("3.6"), Tls::On).await;
    // At this rate the copy takes over four minutes, twice as long as the test waits.
    stage.cluster.fill(16).await;
    let mut join = Spawned::start(seeded(&stage, &["--copy-rate", "64Ki"]));
    join.event("copy-progress", "", SOON).await;
    join.signal(Signal::INT);
    let ended = join.finish(SOON).await.expect_code(130);
    assert!(ended.stdout.contains("the copy is removed"), "{}", ended.stdout);
    assert!(ended.stdout.contains("interrupted; nothing was changed"), "{}", ended.stdout);
    stage.assert_baseline().await;
    // A data directory that existed before is kept, and is empty again.
    std::fs::create_dir(&stage.node.data_dir).expect("it can be made");
    let mut join = Spawned::start(seeded(&stage, &["--copy-rate", "1Mi"]));
    join.event("copy-progress", "", SOON).await;
    join.signal(Signal::INT);
    join.finish(SOON).await.expect_code(130);
    assert_eq!(stage.node.data_dir.read_dir().expect("it is there").count(), 0);
    // The node can still join.
    joined(&stage, &[]).await.expect_code(0);
    stage.assert_joined().await;
}

#[tokio::test]
async fn a_runner_that_was_killed_in_its_copy_can_go_on_or_back() {
    let stage = stage(1, &of_minor("3.7"), Tls::Off).await;
    let join = slow(&stage).await;
    join.kill();
    assert!(stage.node.data_dir.join("member.copy/snap/db").exists());
    stage.node.rollback().finish(SOON).await.expect_code(0);
    stage.assert_baseline().await;

    let mut join = Spawned::start(seeded(&stage, &["--copy-rate", "2Mi"]));
    join.event("copy-progress", "", SOON).await;
    join.kill();
    let resumed = stage.node.resume().finish(SOON).await.expect_code(0);
    assert!(steps(&resumed).contains(&"copy".to_owned()), "it copies anew: {}", resumed.stderr);
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
}

/// A copy that a killed runner has left is not used if the member was already added, because nothing shows that the
/// copy was made before that.
#[tokio::test]
async fn a_runner_that_was_killed_after_the_add_goes_on_without_its_copy() {
    let stage = stage(1, &of_minor("3.6"), Tls::Off).await;
    let mut join = Spawned::start(seeded(&stage, &[]));
    join.event("step-finished", "add-learner", SOON).await;
    join.kill();
    // The kill takes a moment, in which the runner may have started the member.
    let unused = stage.node.data_dir.join("member.copy").exists();
    let resumed = stage.node.resume().finish(SOON).await.expect_code(0);
    assert_eq!(resumed.stdout.contains("\"copy-unused\""), unused, "{}", resumed.stdout);
    assert!(!steps(&resumed).contains(&"copy".to_owned()), "{}", resumed.stderr);
    assert!(!stage.node.data_dir.join("member.copy").exists());
    stage.assert_joined().await;
}

/// A run can be resumed if it was killed after it had noted the intent to promote, but before the promotion. It no
/// longer knows whether the member has moved on from its copy and has the same data as the others.
#[tokio::test]
async fn a_runner_that_was_killed_before_the_promotion_goes_on() {
    let stage = stage(1, &of_minor("3.6"), Tls::On).await;
    let mut join = Spawned::start(seeded(&stage, &["--stability", "3s"]));
    join.event("step-finished", "start-member", SOON).await;
    join.kill();
    let mut journal = Journal::open(&stage.node.state_dir.join(&stage.node.name).join("journal")).expect("nobody has it");
    journal.write(Record::PromoteIntended).expect("there is room");
    drop(journal);
    stage.node.resume().finish(SOON).await.expect_code(0);
    stage.assert_joined().await;
    same(&stage.cluster, &stage.node).await;
}

/// A join that is interrupted after its member has begun with a copy is undone completely.
#[tokio::test]
async fn a_seeded_learner_is_undone_without_a_trace() {
    let stage = stage(1, &of_minor("3.7"), Tls::Off).await;
    let mut join = Spawned::start(seeded(&stage, &["--stability", "1m"]));
    join.event("step-finished", "start-member", SOON).await;
    assert!(!processes_of(&stage.node.data_dir).is_empty());
    assert_eq!(snapshots(&stage.node), 1, "it began with its copy");
    join.signal(Signal::INT);
    join.finish(SOON).await.expect_code(130);
    stage.assert_baseline().await;
}

/// Removes a member while the new one is being copied. The log that follows the copy contains the removal, just as it
/// contains the addition of the new member.
async fn members_change(minor: &str) {
    let stage = stage(3, &of_minor(minor), Tls::Off).await;
    let mut join = slow(&stage).await;
    let first = join.event("copy-progress", "", SOON).await;
    let leader = stage.cluster.leader().await;
    // This member is neither the leader nor the source of the copy.
    let other = (0..3).find(|n| *n != leader && first["from"] != format!("m{}", n + 1)).expect("of three");
    let mut client = stage.cluster.client_of(leader).await;
    let gone = client.member_list().await.expect("a list");
    let gone = gone.members().iter().find(|m| m.name() == format!("m{}", other + 1)).expect("it is there").id();
    // etcd removes no member until its voters have been connected for 5 s; the copy takes longer.
    let removed = async || client.clone().member_remove(gone).await.map(drop).map_err(|error| error.to_string());
    eventually("a removal", SOON, removed).await;
    assert!(stage.node.data_dir.join("member.copy").exists(), "it still copies");
    let ended = join.finish(SOON).await.expect_code(0);
    assert!(!ended.stdout.contains("copying again"), "{}", ended.stdout);
    let list = client.member_list().await.expect("a list");
    assert_eq!(list.members().len(), 3);
    assert!(list.members().iter().all(|m| !m.is_learner() && m.id() != gone));
    let own = stage.node.client().await.member_list().await.expect("its own list");
    assert_eq!(own.members(), list.members());
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn members_that_change_after_a_copy_of_3_6() {
    members_change("3.6").await;
}

#[tokio::test]
async fn members_that_change_after_a_copy_of_3_7() {
    members_change("3.7").await;
}

/// Closing a run removes its copy, even if the node belongs to another member by then, because the copy contains every
/// secret of the cluster.
#[tokio::test]
async fn whoever_closes_a_run_removes_its_copy() {
    let stage = stage(1, &of_minor("3.7"), Tls::Off).await;
    let copy = stage.node.data_dir.join("member.copy");
    // First the run is abandoned.
    slow(&stage).await.kill();
    assert!(copy.exists());
    let mut abandon = stage.node.command("rollback");
    abandon.arg("--abandon");
    let closed = Spawned::start(abandon).finish(SOON).await.expect_code(0);
    assert!(closed.stderr.contains("removed the copy of the database that the run had made"), "{closed:?}");
    assert!(closed.stderr.contains("is closed; nothing else was changed"), "{closed:?}");
    assert!(!copy.exists());
    // Then a run is overtaken: its member is removed, and another one has the node's peer URL.
    for tried in 0.. {
        let mut join = Spawned::start(seeded(&stage, &["--stability", "1m"]));
        join.event("step-finished", "add-learner", SOON).await;
        join.kill();
        if copy.exists() {
            break;
        }
        // The kill took a moment, in which the copy became the member's data.
        assert!(tried < 10, "it was always too late");
        stage.node.rollback().finish(SOON).await.expect_code(0);
    }
    let mut client = stage.cluster.client().await;
    let list = client.member_list().await.expect("a list");
    let learner = list.members().iter().find(|m| m.is_learner()).expect("it was added").id();
    client.member_remove(learner).await.expect("it goes");
    let peer_url = stage.node.peer_url();
    let again = async || {
        let learner = etcd_client::MemberAddOptions::new().with_is_learner();
        client.clone().member_add([peer_url.clone()], Some(learner)).await.map(drop).map_err(|error| error.to_string())
    };
    eventually("another with its URL", SOON, again).await;
    let ended = stage.node.rollback().finish(SOON).await.expect_code(17);
    assert!(!copy.exists(), "{}", ended.stdout);
}
