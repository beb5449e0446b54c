//! Tests of `runner remove`, with real etcd.

use std::process::Command;

use runner_core::code::Code;
use runner_harness::{Node, RealCluster, SOON, Spawned, Stage, Tls, guest, minors_of_tier, newest};

fn remove(node: &Node, cluster: &RealCluster, member: &str, yes: bool) -> Command {
    let mut command = node.command("remove");
    command.arg(member).args(["--endpoints", &cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(cluster.scratch.join("pki"));
    command.args(yes.then_some("--yes"));
    command
}

/// The names of the members, by a member that is asked alone.
pub(super) async fn names(cluster: &RealCluster, asked: usize) -> Vec<String> {
    let list = cluster.client_of(asked).await.member_list().await.expect("it answers");
    let mut names: Vec<_> = list.members().iter().map(|member| member.name().to_owned()).collect();
    names.sort();
    names
}

/// A voter whose machine is lost is replaced: removed first, and then the new node joins.
#[tokio::test]
async fn a_lost_voter_is_replaced() {
    for binary in minors_of_tier() {
        let mut stage = Stage::set(3, &binary, Tls::On).await;
        stage.cluster.members[2].kill();
        let unasked = Spawned::start(remove(&stage.node, &stage.cluster, "m3", false)).finish(SOON).await.expect_code(2);
        assert!(unasked.stderr.contains("there is no terminal to ask on"), "{}", unasked.stderr);
        assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2", "m3"]);

        // One of the two that are left must stay: the cluster would stop.
        let refused = Spawned::start(remove(&stage.node, &stage.cluster, "m2", true))
            .finish(SOON)
            .await
            .expect_refusal(Code::RemovalRefusedByEtcd);
        assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2", "m3"], "{}", refused.stderr);

        Spawned::start(remove(&stage.node, &stage.cluster, "m3", true)).finish(SOON).await.expect_code(0);
        assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2"]);
        Spawned::start(stage.node.join(&stage.cluster.endpoints())).finish(SOON).await.expect_code(0);
        assert_eq!(names(&stage.cluster, 0).await, ["m1", "m2", "new"]);
    }
}

#[tokio::test]
async fn a_dumb_terminal_is_asked_and_only_a_yes_removes_the_member() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let command = remove(&stage.node, &stage.cluster, "m3", false);
    let words = [command.get_program()].into_iter().chain(command.get_args());
    let line = words.map(|word| format!("'{}'", word.display())).collect::<Vec<_>>().join(" ");
    for (answer, code, members) in [("", 2, 3), ("n", 2, 3), ("y", 0, 2)] {
        let mut terminal = Command::new("/bin/sh");
        terminal.args(["-c", r#"echo "$0" | script --quiet --return --command "$1" /dev/null"#, answer, &line]);
        terminal.env_clear().env("TERM", "dumb").envs(command.get_envs().filter_map(|(name, value)| Some((name, value?))));
        let asked = Spawned::start(terminal).finish(SOON).await.expect_code(code);
        assert!(asked.stdout.contains("[y/N]"), "{}", asked.stdout);
        assert_eq!(names(&stage.cluster, 0).await.len(), members);
    }
}

/// Any member may be the one that is removed: the leader, and the only one whose endpoint was given.
#[tokio::test]
async fn the_leader_is_removed_through_its_own_endpoint() {
    let stage = Stage::set(3, &newest(), Tls::On).await;
    let mut client = stage.cluster.client_of(0).await;
    let leader = client.status().await.expect("it answers").leader();
    let list = client.member_list().await.expect("it answers");
    let leader = list.members().iter().find(|member| member.id() == leader).expect("it is a member");
    let other = usize::from(leader.name() == "m1");
    let mut command = stage.node.command("remove");
    command.args([&format!("{:x}", leader.id()), "--yes", "--endpoints", &leader.client_urls()[0]]);
    command.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
    Spawned::start(command).finish(SOON).await.expect_code(0);
    assert!(!names(&stage.cluster, other).await.contains(&leader.name().to_owned()));
    assert!(!remaining_lock(&stage.cluster, other).await, "the lock is left");
}

async fn remaining_lock(cluster: &RealCluster, asked: usize) -> bool {
    runner_harness::count_leftover_keys(cluster.client_of(asked).await).await > 0
}

/// The policy's backup comes first, and its notifiers are told. Its health checks are about joins, and are not asked.
#[tokio::test]
async fn a_removal_is_a_run_with_a_backup_notifiers_and_a_record() {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    let (file, folder) = (stage.cluster.scratch.join("policy.yaml"), stage.cluster.scratch.join("disk/backups"));
    let policy = serde_json::json!({
        "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "members" },
        "spec": {
            "backup": { "folder": folder },
            "plugins": [{ "source": guest("run-summary") }, { "source": guest("version-window") }],
        },
    });
    std::fs::write(&file, policy.to_string()).expect("there is room");
    let removed = async || {
        let mut command = remove(&stage.node, &stage.cluster, &id, true);
        command.args(["--output", "json", "--plugins"]).arg(&file);
        Spawned::start(command).finish(SOON).await
    };
    assert!(removed().await.expect_refusal(Code::BackupFailed).stdout.contains("create the directory above"));
    assert_eq!(names(&stage.cluster, 0).await.len(), 2);

    std::fs::create_dir(stage.cluster.scratch.join("disk")).expect("there is room");
    let ended = removed().await.expect_code(0);
    assert_eq!(names(&stage.cluster, 0).await, ["m1"]);
    let all = |kind, field: &str| ended.events_of(kind).iter().map(|event| event[field].clone()).collect::<Vec<_>>();
    assert_eq!(all("step-finished", "step"), ["discover", "check", "backup", "remove", "announce"]);
    assert_eq!(all("plugin-verdict", "plugin"), ["run-summary"]);
    assert!(ended.stdout.contains(": removed in "), "{}", ended.stdout);
    assert!(folder.read_dir().expect("it was made").next().is_some());
    let record = format!("promotions/run-{}.json", all("run-started", "run")[0].as_str().expect("an id"));
    assert!(stage.node.state_dir.join(record).exists());
}

/// A removal may be urgent, and neither the record nor a plugin has a say in it.
#[tokio::test]
async fn a_broken_plugin_and_a_broken_state_folder_stop_no_removal() {
    let mut stage = Stage::set(1, &newest(), Tls::On).await;
    let (_learner, id) = stage.cluster.add_by_hand("by-hand").await;
    let broken = stage.cluster.scratch.join("broken.wasm");
    std::fs::write(&broken, "no component").expect("there is room");
    stage.node.state_dir = broken.join("state");
    let mut command = remove(&stage.node, &stage.cluster, &id, true);
    command.arg("--plugins").arg(broken);
    let said = Spawned::start(command).finish(SOON).await.expect_code(0).stderr;
    assert!(said.contains("[plugins-unusable]") && said.contains("record could not be written"), "{said}");
    assert_eq!(names(&stage.cluster, 0).await, ["m1"]);
}
