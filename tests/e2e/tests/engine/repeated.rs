//! Commands that are run again, as by Ansible or cloud-init.

use runner_core::code::Code;
use runner_harness::{Finished, Node, SOON, Scratch, Spawned, Stage, Tls, guest, newest};
use serde_json::{Value, json};

use super::own_member::{kill_etcd, run_on};

/// Returns `changed` of the last line of stdout.
fn is_changed(run: &Finished) -> bool {
    let last: Value = serde_json::from_str(run.stdout.lines().last().expect("a result")).unwrap();
    last["changed"].as_bool().unwrap_or_else(|| panic!("{last}"))
}

/// Writes a policy with a notifier and a check that always refuses, and returns its flag.
fn write_freeze(stage: &Stage) -> String {
    let plugins = json!([
        { "source": guest("version-window"), "settings": { "minimum": "9.0.0" } },
        { "source": guest("run-summary") },
    ]);
    let policy = json!({
        "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "freeze" },
        "spec": { "plugins": plugins },
    });
    format!("--plugins={}", stage.cluster.scratch.write("freeze.yaml", policy.to_string()).display())
}

fn assert_idle(run: Finished) -> Finished {
    let run = run.expect_code(0);
    assert!(!is_changed(&run) && run.events_of("plugin-verdict").is_empty(), "{}", run.stdout);
    run
}

#[tokio::test]
async fn a_repeated_join_asks_and_tells_nobody_even_if_the_cluster_is_unwell() {
    let mut stage = Stage::set(2, &newest(), Tls::Off).await;
    let freeze = write_freeze(&stage);
    assert!(!is_changed(&stage.joined_with(&[&freeze]).await.expect_code(11)));
    assert!(is_changed(&stage.joined_with(&["--standby", "--etcd-arg=--snapshot-count=5000"]).await.expect_code(0)));
    assert_idle(stage.joined_with(&["--standby", &freeze]).await);
    // The vote is still a change.
    stage.joined_with(&[&freeze]).await.expect_code(11);
    let promoted = run_on(&stage.node, "promote", &["new"]).await.expect_code(0);
    assert!(is_changed(&promoted) && promoted.stderr.contains("only with --policy"), "{}", promoted.stderr);
    assert_idle(run_on(&stage.node, "promote", &["new", &freeze]).await);

    assert_idle(stage.joined_with(&["--etcd-arg=--snapshot-count=5000", &freeze]).await);
    stage.joined_with(&["--etcd-arg=--quota-backend-bytes=8589934592"]).await.expect_refusal(Code::FlagsNotApplied);
    let changes: Vec<_> = stage.node.records().iter().map(|record| record["changed"].clone()).collect();
    assert_eq!(changes, [false, true, false, false, false]);

    let mut replay = stage.node.stateless("plugin");
    replay.args(["replay", "new", "--output=json", "--state-dir"]).arg(&stage.node.state_dir);
    let replayed: Value = serde_json::from_str(&Spawned::start(replay).finish(SOON).await.expect_code(0).stdout).unwrap();
    assert_eq!(replayed["run"], stage.node.records()[3]["run"], "the last run that asked its plugins");

    stage.cluster.make_leader(0).await;
    stage.cluster.kill(1);
    assert_idle(stage.joined_with(&[&freeze]).await);
    stage.cluster.raise_nospace(0).await;
    assert_idle(stage.joined_with(&[&freeze]).await);
}

#[tokio::test]
async fn if_present_makes_replace_and_remove_repeatable() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let freeze = write_freeze(&stage);
    stage.cluster.make_leader(0).await;
    stage.cluster.kill(2);
    let node = Node { name: "m3".to_owned(), ..stage.node.clone() };
    let replace = async |arguments: &[&str]| {
        let mut command = node.joining("replace", &stage.cluster.endpoints());
        command.args(["--yes", "--if-present", "--output=json"]).args(arguments);
        Spawned::start(command).finish(SOON).await
    };
    replace(&["m-3"]).await.expect_code(2);
    assert!(is_changed(&replace(&["m3"]).await.expect_code(0)));
    assert_idle(replace(&["m3", &freeze]).await);

    assert!(is_changed(&run_on(&node, "remove", &["m2", "--yes", "--if-present"]).await.expect_code(0)));
    assert_idle(run_on(&node, "remove", &["m2", "--yes", "--if-present", &freeze]).await);
    assert_idle(replace(&["m2", &freeze]).await);
    replace(&["m-2"]).await.expect_code(2);
    run_on(&node, "remove", &["m2", "--yes"]).await.expect_code(2);
    let decimal = stage.cluster.client_of(0).await.status().await.unwrap().leader().to_string();
    run_on(&node, "remove", &[&decimal, "--yes", "--if-present"]).await.expect_code(2);
    for of_its_node in ["127.0.0.1", "M1", "m1.example.com"] {
        run_on(&node, "remove", &[of_its_node, "--yes", "--if-present"]).await.expect_code(2);
    }
    run_on(&node, "remove", &["", "--yes", "--if-present"]).await.expect_code(2);
    assert_eq!(stage.list().await.len(), 2);
}

#[tokio::test]
async fn init_and_start_have_changed_something_only_if_they_started_etcd() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "first", &newest(), Tls::Off);
    for expected in [true, false] {
        let mut init = node.init();
        init.arg("--output=json");
        assert_eq!(is_changed(&Spawned::start(init).finish(SOON).await.expect_code(0)), expected);
    }
    kill_etcd(&node).await;
    for expected in [true, false] {
        assert_eq!(is_changed(&run_on(&node, "start", &[]).await.expect_code(0)), expected);
    }
}

#[tokio::test]
async fn an_undo_does_not_claim_what_the_operator_must_do() {
    let stage = Stage::set(1, &newest(), Tls::Off).await;
    std::fs::create_dir_all(&stage.node.data_dir).unwrap();
    let mut join = stage.node.command("join");
    join.args(["--launcher=external", "--insecure", "--name=new", "--start-timeout=1s", "--output=json"]);
    join.args(["--peer-url", &stage.node.peer_url(), "--client-url", &stage.node.client_url()]);
    join.args(["--endpoints", &stage.cluster.endpoints()[0], "--data-dir"]).arg(&stage.node.data_dir);
    let run = Spawned::start(join).finish(SOON).await.expect_code(14);
    assert_eq!(run.events_of("undone").last().unwrap()["summary"], "you must stop the member and move its data aside");
    assert!(!is_changed(&run));
}
