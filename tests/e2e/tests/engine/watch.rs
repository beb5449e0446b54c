//! Tests of `runner watch`, with real etcd.

use std::sync::Arc;
use std::time::{Duration, Instant};

use runner_core::pipeline::{Absent, observe_led};
use runner_etcd::EtcdCluster;
use runner_harness::{Node, RealCluster, SOON, Spawned, Stage, Tls, eventually, newest};
use rustix::process::Signal;

/// Starts the watcher on a node that has the cluster's CA.
fn watch(node: &Node, cluster: &RealCluster, args: &[&str]) -> Spawned {
    let mut command = node.command("watch");
    command.args(args).args(["--output", "json", "--endpoints", &cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(cluster.scratch.join("pki"));
    Spawned::start(command)
}

pub(super) async fn says(watcher: &Spawned, text: &str) {
    eventually(text, SOON, async || Some(()).filter(|()| watcher.stderr().contains(text)).ok_or(watcher.stderr())).await;
}

/// Stops the watcher as systemd does, and returns what it said.
pub(super) async fn stop(watcher: Spawned) -> String {
    watcher.signal(Signal::TERM);
    watcher.finish(SOON).await.expect_code(0).stderr
}

/// The names of the voters, by the first member.
pub(super) async fn voters(cluster: &RealCluster) -> Vec<String> {
    let list = cluster.client_of(0).await.member_list().await.expect("it answers");
    let voters = list.members().iter().filter(|member| !member.is_learner());
    let mut names: Vec<_> = voters.map(|member| member.name().to_owned()).collect();
    names.sort();
    names
}

/// Two watchers work on the same learner. One of them promotes it, and neither fails.
#[tokio::test]
async fn a_learner_gets_its_vote_by_itself() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let cluster = &stage.cluster;
    let mut watchers = Vec::new();
    for node in [&stage.node, &stage.another("second")] {
        watchers.push(watch(node, cluster, &["by-hand", "--voters", "4"]));
    }
    let (mut learner, _) = cluster.add_by_hand("by-hand").await;
    learner.start();
    eventually("it has a vote", SOON, async || {
        let voters = voters(cluster).await;
        if voters.contains(&"by-hand".to_owned()) { Ok(()) } else { Err(voters.join(", ")) }
    })
    .await;
    for watcher in watchers {
        let said = stop(watcher).await;
        assert!(said.contains("watching for by-hand") && !said.contains("again in"), "{said}");
    }
    stage.assert_no_trace();
}

/// A learner that was caught up by a snapshot refuses its own name until it has applied another entry.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_learner_gets_its_vote_even_if_nobody_writes() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let cluster = &stage.cluster;
    cluster.write_entries(5_200).await;
    let watcher = watch(&stage.node, cluster, &["--all"]);
    let (mut learner, _) = cluster.add_by_hand("by-hand").await;
    learner.start();
    eventually("it has a vote", SOON, async || {
        let voters = voters(cluster).await;
        if voters.len() == 2 { Ok(()) } else { Err(voters.join(", ")) }
    })
    .await;
    stop(watcher).await;
}

/// A standby learner takes the place of a lost voter as soon as that is removed.
#[tokio::test]
async fn a_standby_learner_replaces_a_removed_voter() {
    let mut stage = Stage::set(3, &newest(), Tls::On).await;
    let watcher = watch(&stage.another("watcher"), &stage.cluster, &["--all"]);
    stage.joined_with(&["--standby"]).await.expect_code(0);
    says(&watcher, "new: stays a learner, as the cluster has 3 voters").await;
    assert_eq!(voters(&stage.cluster).await, ["m1", "m2", "m3"]);

    stage.cluster.kill(2);
    let mut remove = stage.node.command("remove");
    remove.args(["m3", "--yes", "--endpoints", &stage.cluster.endpoints().join(",")]);
    remove.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
    Spawned::start(remove).finish(SOON).await.expect_code(0);
    eventually("it has a vote", SOON, async || {
        let voters = voters(&stage.cluster).await;
        if voters == ["m1", "m2", "new"] { Ok(()) } else { Err(voters.join(", ")) }
    })
    .await;
    stop(watcher).await;
}

/// Waits until this member has a vote.
pub(super) async fn votes(cluster: &RealCluster, name: &str) {
    let has = async || match voters(cluster).await {
        voters if voters.iter().any(|voter| voter == name) => Ok(()),
        voters => Err(voters.join(", ")),
    };
    eventually("it has a vote", SOON, has).await;
}

/// The first watcher holds the join lock when it is killed. The second one promotes the learner as soon as the lock has expired.
#[tokio::test]
async fn another_watcher_takes_over_from_one_that_was_killed() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let cluster = &stage.cluster;
    let mut first = watch(&stage.node, cluster, &["--all", "--voters", "4", "--stability", "1m"]);
    let (mut learner, _) = cluster.add_by_hand("by-hand").await;
    learner.start();
    first.event("step-finished", "lock", SOON).await;
    let second = watch(&stage.another("second"), cluster, &["--all", "--voters", "4"]);
    first.kill();
    votes(cluster, "by-hand").await;
    stop(second).await;
}

/// A watcher's machine is paused while it promotes a learner. Another one promotes that learner, and one more stands by. Then
/// the first watcher goes on, and knows where it is.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_watcher_that_was_paused_harms_nobody() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let cluster = &stage.cluster;
    let mut first = watch(&stage.another("first"), cluster, &["--all", "--voters", "4", "--stability", "3s"]);
    let (mut learner, _) = cluster.add_by_hand("by-hand").await;
    learner.start();
    first.event("step-finished", "lock", SOON).await;
    first.signal(Signal::STOP);
    let second = watch(&stage.another("second"), cluster, &["--all", "--voters", "4"]);
    votes(cluster, "by-hand").await;
    stage.joined_with(&["--standby"]).await.expect_code(0);
    says(&second, "new: stays a learner, as the cluster has 4 voters").await;
    first.signal(Signal::CONT);
    first.event("run-finished", "", SOON).await;
    says(&first, "new: stays a learner, as the cluster has 4 voters").await;
    for watcher in [first, second] {
        stop(watcher).await;
    }
    assert_eq!(voters(cluster).await, ["by-hand", "m1", "m2", "m3"]);
}

/// The leader dies while a learner's promotion is under way. The learner gets its vote once four voters can lose one.
#[tokio::test]
async fn a_learner_gets_its_vote_although_the_leader_dies() {
    let mut stage = Stage::set(3, &newest(), Tls::On).await;
    let mut watcher = watch(&stage.node, &stage.cluster, &["--all", "--voters", "4", "--stability", "6s"]);
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    watcher.event("step-finished", "lock", SOON).await;
    let leader = stage.cluster.leader().await;
    stage.cluster.kill(leader);
    let why = "the cluster would stop if the new voter failed";
    watcher.event_that(why, SOON, |event| event["reason"].to_string().contains(why)).await;
    stage.cluster.restart(leader).await;
    votes(&stage.cluster, "by-hand").await;
    stop(watcher).await;
}

/// The policy says which learners get a vote, and the command line can only name others.
#[tokio::test]
async fn the_policy_says_who_gets_a_vote() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let asked = watch(&stage.node, &stage.cluster, &[]).finish(SOON).await.expect_code(2);
    assert!(asked.stderr.contains("which learners are to be promoted?"), "{}", asked.stderr);
    let policy = stage.cluster.scratch.join("policy.yaml");
    let text = "{apiVersion: runner.dev/v1alpha1, kind: JoinPolicy, metadata: {name: members}, \
                spec: {watch: {all: true, except: [by-hand], voters: 2}}}";
    std::fs::write(&policy, text).expect("there is room");
    let policy = policy.to_str().expect("it is text");
    let watcher = watch(&stage.node, &stage.cluster, &["--plugins", policy]);
    says(&watcher, "watching for every learner except by-hand, until there are 2 voters").await;
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    let by_name = watch(&stage.another("second"), &stage.cluster, &["by-hand", "--voters", "1", "--plugins", policy]);
    says(&by_name, "by-hand: stays a learner, as the cluster has 1 voter").await;
    stop(by_name).await;
    assert_eq!(voters(&stage.cluster).await, ["m1"]);
    let by_name = watch(&stage.another("third"), &stage.cluster, &["by-hand", "--plugins", policy]);
    eventually("it has a vote", SOON, async || {
        let voters = voters(&stage.cluster).await;
        if voters == ["by-hand", "m1"] { Ok(()) } else { Err(voters.join(", ")) }
    })
    .await;
    stop(by_name).await;
    let said = stop(watcher).await;
    let lists = |line: &str| line.starts_with("watching for ") || line.starts_with("the exception by-hand is no member's");
    assert!(said.lines().all(|line| lists(line) || !line.contains("by-hand")), "{said}");
}

/// The watcher waits for a cluster that is away, also at its own start.
#[tokio::test]
async fn a_cluster_that_is_away_is_waited_for() {
    let mut stage = Stage::set(1, &newest(), Tls::On).await;
    stage.cluster.kill(0);
    let watcher = watch(&stage.node, &stage.cluster, &["--all"]);
    says(&watcher, "cannot read the cluster, trying again until it answers").await;
    stage.cluster.restart(0).await;
    says(&watcher, "the cluster answers again").await;
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    says(&watcher, "a learner that has not published its name yet").await;
    learner.start();
    eventually("it has a vote", SOON, async || {
        let voters = voters(&stage.cluster).await;
        if voters == ["by-hand", "m1"] { Ok(()) } else { Err(voters.join(", ")) }
    })
    .await;
    stop(watcher).await;
}

/// A learner that was added and never started is found, but not while something listens on its peer port: an
/// etcd that loads a large database does that, and answers nothing.
#[tokio::test]
async fn a_learner_that_nobody_starts_is_found() {
    let cluster = RealCluster::start(3, &newest(), Tls::Off).await;
    let (learner, _) = cluster.add_by_hand("by-hand").await;
    let port = learner.peer_url.rsplit(':').next().expect("a port");
    let loads = std::net::TcpListener::bind(format!("127.0.0.1:{port}")).expect("nobody has it");
    let (etcd, endpoints) = (Arc::new(EtcdCluster::new(None).expect("a client")), cluster.endpoints());
    let mut unstarted = Absent::new(Duration::from_secs(4));
    let mut look = async || {
        let view = observe_led(&*etcd, &endpoints).await.expect("it answers");
        let (list, learners): (_, Vec<_>) = (view.list(), view.list().learners().cloned().collect());
        assert_eq!(learners.len(), 1);
        unstarted.find(&*etcd, &view.endpoints(), &list, &learners).await.ok_or("not found")
    };
    let began = Instant::now();
    while began.elapsed() < Duration::from_secs(12) {
        assert_eq!(look().await, Err("not found"));
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
    drop(loads);
    let found = eventually("nobody runs it", SOON, look).await;
    assert_eq!(found.peer_urls, [learner.peer_url.as_str()]);
}

/// A node may need minutes until it can start its member. The first message shows the loop's
/// settings; that it waits so long is tested in virtual time (`watch_loop.rs` of the simulator).
#[tokio::test]
async fn nobody_is_removed_at_once() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let refused = watch(&stage.node, &stage.cluster, &["--all", "--remove-unstarted", "9m"]).finish(SOON).await;
    assert!(refused.expect_code(2).stderr.contains("at least 10m"));
    let watcher = watch(&stage.node, &stage.cluster, &["--all", "--remove-unstarted", "10m"]);
    let (_learner, _) = stage.cluster.add_by_hand("by-hand").await;
    says(&watcher, "removing learners that nobody starts for 10 m 00 s").await;
    says(&watcher, "a learner that has not published its name yet").await;
    assert!(!stop(watcher).await.contains("removed"));
}
