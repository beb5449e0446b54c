//! Removals and replacements under ordinary accidents, with real etcd.

use etcd_client::{AlarmType, DowngradeOptions};
use runner_harness::{
    ClusterOptions, EtcdBinary, Finished, Node, SOON, Spawned, Stage, Tls, at_once, etcd_versions, eventually, log_tail,
    newest, of_minor,
};

use super::printed_commands::paste;
use super::removal::names;
use super::watch::{says, stop, voters};

/// Starts a subcommand that works from any machine, with the endpoints of all first members.
pub(super) fn spawn(stage: &Stage, subcommand: &str, args: &[&str]) -> Spawned {
    let mut command = stage.node.stateless(subcommand);
    command.args(args).args(["--endpoints", &stage.cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(stage.cluster.scratch.join("pki")).env("RUNNER_STATE_DIR", &stage.node.state_dir);
    Spawned::start(command)
}

pub(super) async fn run(stage: &Stage, subcommand: &str, args: &[&str]) -> Finished {
    spawn(stage, subcommand, args).finish(SOON).await
}

pub(super) fn replace(stage: &Stage, node: &Node, args: &[&str]) -> Spawned {
    let mut command = node.joining("replace", &stage.cluster.endpoints());
    command.arg("--yes").args(args);
    Spawned::start(command)
}

#[test]
fn a_leader_hands_over_before_it_leaves() {
    at_once([(of_minor("3.4"), false), (of_minor("3.5"), true), (newest(), false)], async |(binary, is_replaced)| {
        let extra = vec!["--election-timeout=5000".to_owned()];
        let stage = Stage::with(ClusterOptions { members: 3, binary, tls: Tls::On, extra }).await;
        let leader = &stage.cluster.members[stage.cluster.leader().await];
        let change = match is_replaced {
            true => replace(&stage, &stage.node, &[&leader.name]),
            false => spawn(&stage, "remove", &[&leader.name, "--yes"]),
        };
        let said = change.finish(SOON).await.expect_code(0).stderr;
        assert!(log_tail(&leader.log, usize::MAX).contains("leadership transfer finished"), "{said}");
        assert!(said.contains(&format!("`runner leave` on the node of {}", leader.name)), "{said}");
    });
}

#[tokio::test]
async fn two_clusters_with_one_id_are_refused_by_every_command() {
    let mut stage = Stage::set(1, &newest(), Tls::On).await;
    stage.joined_with(&[]).await.expect_code(0);
    run(&stage, "remove", &["m1", "--yes"]).await.expect_code(0);
    stage.cluster.kill(0);
    std::fs::remove_dir_all(&stage.cluster.members[0].data_dir).unwrap();
    stage.cluster.restart(0).await;

    let real = format!("--endpoints={}", stage.node.client_url());
    let file = stage.cluster.scratch.join("backup.db");
    let mut refusals = vec![
        run(&stage, "snapshot", &[&real, file.to_str().unwrap()]).await,
        run(&stage, "status", &[&real, "--output=json"]).await,
        run(&stage, "plan", &[&real]).await,
        run(&stage, "promote", &[&real, "new"]).await,
        run(&stage, "remove", &[&real, "new", "--yes"]).await,
        replace(&stage, &stage.another("third"), &[&real, "new"]).finish(SOON).await,
    ];
    assert!(refusals[1].stdout.contains("split brain: there are two clusters with different data"), "{:?}", refusals[1]);
    let both = [stage.cluster.endpoints().remove(0), stage.node.client_url()];
    refusals.push(Spawned::start(stage.another("fourth").join_for_people(&both)).finish(SOON).await);
    for refused in refusals {
        assert!(refused.code() != Some(0) && refused.stderr.contains("two clusters have the id"), "{refused:?}");
    }
    says(&spawn(&stage, "watch", &[&real, "--all"]), "two clusters have the id").await;
    assert!(!file.exists());
}

/// Freezes m3 beside a standby learner, and waits until a watcher has reported it.
async fn freeze_voter(etcd: &EtcdBinary) -> Stage {
    let mut stage = Stage::set(3, etcd, Tls::On).await;
    stage.cluster.make_leader(0).await;
    stage.joined_with(&["--standby"]).await.expect_code(0);
    stage.cluster.pause(2);

    let watcher = spawn(&stage, "watch", &["--all", "--replace-lost", "10m"]);
    says(&watcher, "m3 has stopped answering, and is not replaced while something listens").await;
    stop(watcher).await;
    stage
}

/// Older patches keep their connections to a frozen peer.
#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_frozen_voter_is_reported_and_an_operator_can_replace_it() {
    let etcd = etcd_versions().into_iter().find(|etcd| etcd.minor() == "3.5").expect("Debian's etcd");
    let stage = freeze_voter(&etcd).await;
    run(&stage, "promote", &["new", "--replace", "m3", "--yes"]).await.expect_code(0);
    assert_eq!(voters(&stage.cluster).await, ["m1", "m2", "new"]);
}

/// Newer ones close them (`withTimeouts`, client/pkg/transport/timeout_dialer.go).
#[tokio::test]
async fn a_frozen_voter_without_connections_is_reported_and_an_operator_can_replace_it() {
    let stage = freeze_voter(&newest()).await;
    run(&stage, "promote", &["new", "--replace", "m3", "--yes"]).await.expect_code(0);
    assert_eq!(voters(&stage.cluster).await, ["m1", "m2", "new"]);
}

#[test]
fn under_an_alarm_a_member_is_removed_and_the_hints_lead_to_its_successor() {
    let cases = [(of_minor("3.5"), AlarmType::Corrupt), (newest(), AlarmType::Corrupt), (newest(), AlarmType::Nospace)];
    at_once(cases, async |(binary, kind)| {
        let mut stage = Stage::set(3, &binary, Tls::On).await;
        stage.cluster.make_leader(0).await;
        stage.cluster.raise_alarm(2, kind).await;
        stage.cluster.kill(2);

        let said = replace(&stage, &stage.node, &["m3"]).finish(SOON).await.expect_code(10).stderr;
        assert!(said.contains("an alarm is raised: m3 ") && said.contains("run `runner remove "), "{said}");
        run(&stage, "remove", &["m3", "--yes"]).await.expect_code(0);
        let check = Spawned::start(stage.node.join_for_people(&stage.cluster.endpoints()[..1]));
        let refused = check.finish(SOON).await.expect_code(10);
        assert!(refused.stderr.contains("that member has left"), "{}", refused.stderr);
        paste(&refused.stderr, "etcdctl alarm disarm").await.expect_code(0);
        stage.joined_with(&[]).await.expect_code(0);
    });
}

#[tokio::test]
async fn during_a_downgrade_nobody_is_replaced() {
    let mut stage = Stage::set(3, &of_minor("3.7"), Tls::On).await;
    stage.cluster.make_leader(0).await;
    let client = stage.cluster.client_of(0).await;
    eventually("the downgrade", SOON, async || {
        client.maintenance_client().downgrade(DowngradeOptions::Enable("3.6".to_owned())).await
    })
    .await;
    stage.cluster.kill(2);

    for minor in ["3.7", "3.6"] {
        let node = Node { binary: of_minor(minor), ..stage.node.clone() };
        let said = replace(&stage, &node, &["m3"]).finish(SOON).await.expect_code(10).stderr;
        assert!(said.contains("is being downgraded to 3.6") && !said.contains("version-skew"), "{said}");
    }
    assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2", "m3"]);
}

#[tokio::test]
async fn a_join_that_waits_for_a_dead_learner_lets_its_removal_pass() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let (_learner, id) = stage.cluster.add_by_hand("dead").await;
    let mut join = stage.join();
    join.event("waiting", "add-learner", SOON).await;
    run(&stage, "remove", &[&id, "--yes"]).await.expect_code(0);
    join.finish(SOON).await.expect_code(0);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_larger_limit_of_learners_has_room_for_a_replacement() {
    let extra = vec!["--max-learners=2".to_owned()];
    let mut stage = Stage::with(ClusterOptions { members: 3, binary: newest(), tls: Tls::On, extra }).await;
    let (_learner, id) = stage.cluster.add_by_hand("dead").await;
    stage.cluster.kill(2);

    let said =
        replace(&stage, &stage.node, &["m3", "--etcd-arg=--max-learners=1"]).finish(SOON).await.expect_code(10).stderr;
    assert!(said.contains(&format!("`runner remove {id}")) && !said.contains("runner promote"), "{said}");
    replace(&stage, &stage.node, &["m3"]).finish(SOON).await.expect_code(0);
    assert_eq!(voters(&stage.cluster).await, ["m1", "m2", "new"]);
}
