//! Tests of joins on real nodes that succeed, beside joins by kubeadm itself.

use runner_harness::{Finished, SOON, eventually, guest};
use rustix::process::Signal;
use serde_json::Value;

use crate::{NEWEST, begun};

const INITIAL_CHECK: &str = "starting initial corruption check";

/// Returns a run's findings about other nodes that are not Ready: the severity and the message of each.
fn not_ready(run: &Finished) -> Vec<(String, String)> {
    let found = run.events_of("finding").into_iter().filter(|event| event["code"] == "node-not-ready");
    let text = |value: &Value| value.as_str().unwrap_or_default().to_owned();
    found.map(|event| (text(&event["severity"]), text(&event["message"]))).collect()
}

/// Whether the member began with a copy of the first node's database, which the leader did not have to replace.
fn copied(run: &Finished) -> bool {
    let copy =
        |step: &Value| step["step"] == "copy" && step["summary"].as_str().is_some_and(|said| said.contains(" from n1"));
    run.events_of("step-finished").iter().any(copy) && !run.stdout.contains("copy-overtaken")
}

/// kubeadm and runner can join nodes of the same cluster: the first and the third node are kubeadm's, the second is
/// runner's. At first there is no network plugin, as is usual while a control plane is set up; then there is one. The
/// member that runner joins begins with a copy.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn runner_and_kubeadm_join_nodes_of_one_cluster() {
    let plane = begun(NEWEST, 3).await;
    let run = plane.runner_join(1, &["--output=json", "--seed=always"]).await;
    let said = not_ready(&run);
    assert!(!said.is_empty(), "{}", run.stdout);
    assert!(
        said.iter().all(|(severity, message)| severity == "info" && message.contains("its etcd voter answers")),
        "{said:?}"
    );
    assert!(copied(&run), "{}", run.stdout);
    plane.assert_voters(&[0, 1]).await;
    plane.kubeadm_join(2).await;
    plane.assert_voters(&[0, 1, 2]).await;
    (0..3).for_each(|number| plane.give_cni(number));
    for name in ["n1", "n2", "n3"] {
        plane.nodes[0].kubectl(&["wait", "--for=condition=Ready", "--timeout=60s", &format!("node/{name}")]).await;
    }
    let status = plane.nodes[1].runner(&["status"]).await.expect_code(0);
    assert!(!status.stderr.contains("unfinished"), "{}", status.stderr);
}

/// runner's lease on a file of the data directory holds up an etcd in a container, too.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_large_copy_is_not_checked_until_the_second_start() {
    let plane = begun(NEWEST, 2).await;
    let mut client = plane.nodes[0].etcd().await.unwrap();
    for number in 0..700 {
        client.put(format!("fill/{number}"), vec![b'x'; 1 << 20], None).await.unwrap();
    }

    let run = plane.runner_join(1, &["--output=json", "--seed=always"]).await;
    assert!(copied(&run), "{}", run.stdout);
    plane.assert_voters(&[0, 1]).await;
    let node = &plane.nodes[1];
    let log = node.read_etcd_logs();
    assert!(log.contains("restarting local member") && !log.contains(INITIAL_CHECK), "{log}");

    node.signal("etcd", Signal::KILL);
    let find_check =
        async || node.read_etcd_logs().contains("initial corruption checking passed").then_some(()).ok_or("not yet");
    eventually("the check at the second start", SOON, find_check).await;
    assert!(node.read_etcd_logs().contains(INITIAL_CHECK));
}

/// The same node can be joined by kubeadm and by runner, five times each, with a reset in between. With a network
/// plugin the other nodes are Ready, and runner reports nothing about them.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn five_times_by_each() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    (0..3).for_each(|number| plane.give_cni(number));
    plane.nodes[0].kubectl(&["wait", "--for=condition=Ready", "--timeout=60s", "node/n1", "node/n2"]).await;
    // kubeadm refuses a node that is still registered and Ready, so the Node is deleted, as kubeadm asks for.
    let left = async || {
        plane.reset(2).await;
        plane.nodes[0].kubectl(&["delete", "node", "n3"]).await;
        plane.assert_voters(&[0, 1]).await;
    };
    for _ in 0..5 {
        plane.kubeadm_join(2).await;
        plane.assert_voters(&[0, 1, 2]).await;
        left().await;
        let run = plane.runner_join(2, &[]).await;
        assert!(!run.stderr.contains("node-not-ready"), "{}", run.stderr);
        plane.assert_voters(&[0, 1, 2]).await;
        left().await;
    }
}

/// The commands that `--print` prints join the node if they are typed one by one.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn by_the_three_commands_that_are_printed() {
    let plane = begun(NEWEST, 2).await;
    plane.write_join_config(1);
    let node = &plane.nodes[1];
    let printed = node.runner(&["kubeadm-join", "--config=/etc/join.yaml", "--print", "--output=json"]).await.expect_code(0);
    let printed: Value = serde_json::from_str(&printed.stdout).expect("JSON");
    let commands = printed["commands"].as_array().expect("a list");
    assert_eq!(commands.len(), 3);
    for words in commands {
        let words: Vec<&str> = words.as_array().expect("words").iter().filter_map(Value::as_str).collect();
        let ended = match words[0] {
            "runner" => node.runner(&words[1..]).await,
            program => node.run(program, &words[1..]).await,
        };
        ended.expect_code(0);
    }
    plane.assert_voters(&[0, 1]).await;
}

/// A policy file can name one plugin for each question, each in another language.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn judged_by_plugins_of_three_languages() {
    let plane = begun(NEWEST, 3).await;
    let plugins = ["python-health-check-plugin", "js-caught-up", "run-summary"];
    let list: String = plugins.iter().map(|name| format!("  - source: {}\n", guest(name).display())).collect();
    let policy = format!(
        "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata:\n  name: three-languages\nspec:\n  plugins:\n{list}"
    );
    for (number, purpose) in [(1, &[][..]), (2, &["--replace=n2", "--yes"])] {
        plane.nodes[number].write("/etc/runner/policy.yaml", &policy);
        let run =
            plane.runner_join(number, &[&["--plugins=/etc/runner/policy.yaml", "--output=json"], purpose].concat()).await;
        let verdicts = run.events_of("plugin-verdict");
        for (name, verdict) in [(plugins[0], "pass"), (plugins[1], "approve"), (plugins[2], "told")] {
            let gave = |event: &Value| event["plugin"] == name && event["verdict"] == verdict;
            assert!(verdicts.iter().any(gave), "{name}: {verdicts:#?}");
        }
        plane.assert_voters(&[0, number]).await;
    }
}

/// Asserts that runner joins a node of this version, and that its member begins with a copy if this version's etcd
/// allows that.
async fn of_an_older_kubernetes(minor: &str, copies: bool) {
    let plane = begun(minor, 2).await;
    let run = plane.runner_join(1, &["--output=json", "--copy-rate=1Gi"]).await;
    let said = not_ready(&run);
    assert!(!said.is_empty() && said.iter().all(|(severity, _)| severity == "info"), "{}", run.stdout);
    assert_eq!(copied(&run), copies, "{}", run.stdout);
    plane.assert_voters(&[0, 1]).await;
    plane.reset(1).await;
    plane.assert_voters(&[0]).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn of_kubernetes_1_36() {
    of_an_older_kubernetes("1.36", true).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn of_kubernetes_1_35() {
    of_an_older_kubernetes("1.35", true).await;
}

/// This version comes with etcd 3.5.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn of_kubernetes_1_33() {
    of_an_older_kubernetes("1.33", false).await;
}
