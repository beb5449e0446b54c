//! Replaces the nodes with the Ansible playbook, under the guide's policy.

use std::time::Duration;

use runner_harness::{Finished, Spawned, eventually};
use rustix::process::Signal;
use serde_json::Value;

use super::ONE_HANDOVER;
use super::ansible::{self, PROGRAM};
use super::scene::Scene;
use crate::guide::read_policy;
use crate::successor::{FURTHER_MANIFEST, start_further_static_pod};

/// Ansible's exit status if a task has failed.
const FAILED: i32 = 2;
const CONFIG_FILE: &str = "/run/runner-join.json";
const NO_TICKET: &str = r#"--extra-vars={"runner_labels": {}}"#;

async fn store_policy(scene: &Scene, text: &str) {
    let node = &scene.plane.nodes[0];
    node.write("/etc/rules.yaml", text);
    node.runner(&["policy", "apply", "/etc/rules.yaml", "--yes"]).await.expect_code(0);
}

fn make_policy(settings: &str) -> String {
    format!(
        "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: late}}\n\
         spec: {{plugins: [{{source: 'builtin:cel-rules', settings: {{{settings}}}}}]}}\n"
    )
}

/// Returns each node's sshd, too. No node's default route is on the cluster's network.
async fn set_scene() -> (Scene, Vec<Spawned>) {
    let scene = Scene::set().await;
    for number in 0..scene.plane.nodes.len() {
        scene.plane.add_public_network(number).await;
    }
    store_policy(&scene, &read_policy()).await;
    let servers = ansible::set_up(&scene.plane).await;
    (scene, servers)
}

async fn assert_old_nodes_work(scene: &Scene) {
    scene.plane.assert_voters(&[0, 1, 2]).await;
    assert_eq!(*scene.balanced.borrow(), [0, 1, 2].into());
    assert_eq!(
        scene.plane.nodes[0].kubectl(&["get", "nodes", "--field-selector=spec.unschedulable=true", "-o=name"]).await,
        ""
    );
}

async fn expect_refusal(scene: &Scene, arguments: &[&str], code: &str) {
    let refused = ansible::run(scene, arguments).await.expect_code(FAILED);
    assert!(refused.stdout.contains(code));
    assert_old_nodes_work(scene).await;
    assert!(!scene.plane.nodes[3].has(CONFIG_FILE));
    assert!(!refused.stdout.contains("TASK [Drain"));
}

/// Returns the output up to the kill.
async fn kill_during_join(scene: &Scene) -> Finished {
    let new = &scene.plane.nodes[3];
    let playbook = ansible::start(scene, &["-vvv", "--diff"]);
    let has_started = async || new.processes("etcd").pop().ok_or("no etcd runs");
    ansible::balance_during(scene, eventually("the learner", Duration::from_secs(400), has_started)).await;
    // Neither process may notice the other's end, and clean up.
    playbook.signal(Signal::STOP);
    new.signal("runner", Signal::KILL);
    playbook.signal(Signal::TERM);
    playbook.signal(Signal::CONT);
    playbook.finish(Duration::from_secs(60)).await
}

/// Gives the figures.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_playbook_replaces_every_node() {
    let (scene, _servers) = set_scene().await;
    ansible::run(&scene, &[]).await.expect_code(0);
    assert_eq!(
        scene.plane.nodes[3].kubectl(&["get", "nodes", "--selector=generation=2", "-o=name"]).await.lines().count(),
        3
    );
    assert_eq!(scene.finish("the playbook").await, ONE_HANDOVER);
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_playbook_goes_on_after_refusals_and_a_kill() {
    let (scene, mut servers) = set_scene().await;
    let (old, new) = (&scene.plane.nodes[0], &scene.plane.nodes[3]);
    expect_refusal(&scene, &[NO_TICKET], "no-ticket").await;
    expect_refusal(&scene, &["--check", NO_TICKET], "no-ticket").await;
    expect_refusal(&scene, &[r#"--extra-vars={"runner_labels": {"ticket": null}}"#], "has no value").await;
    expect_refusal(&scene, &["--extra-vars={runner_labels: {ticket: 0012345}}"], "in quotes").await;
    expect_refusal(&scene, &["--extra-vars=runner_labels=ticket"], "must be dictionaries").await;
    expect_refusal(&scene, &["--limit=host-3"], "and not its successor").await;
    let plan = ansible::run(&scene, &["--check"]).await.expect_code(0).stdout;
    assert_eq!((plan.matches(": to do").count(), plan.matches("accepted: ").count()), (3, 1));
    assert!(!new.has("/etc/kubernetes/pki/ca.key") && !scene.plane.nodes[4].has(PROGRAM));

    // Only the successor knows its own policy, and a promotion rule needs a learner that runs.
    new.write("/etc/runner/policy.yaml", &make_policy("checks: [{expression: 'false', code: not-here}]"));
    expect_refusal(&scene, &[], "not-here").await;
    std::fs::remove_file(new.path("/etc/runner/policy.yaml")).unwrap();
    store_policy(&scene, &make_policy("promotion: [{expression: 'false', message: no-vote, reject: true}]")).await;
    expect_refusal(&scene, &[], "no-vote").await;

    store_policy(&scene, &make_policy("promotion: [{expression: 'false', message: not-yet}]")).await;
    let killed = kill_during_join(&scene).await;
    assert!(scene.plane.members(0).await.contains(&(new.peer_url(), true)));
    let config: Value = serde_json::from_str(&new.read(CONFIG_FILE)).unwrap();
    let token = config["discovery"]["bootstrapToken"]["token"].as_str().unwrap();
    for secret in [token, config["controlPlane"]["certificateKey"].as_str().unwrap()] {
        assert!(
            killed.stdout.contains("TASK [Join the") && !killed.stdout.contains(secret) && !killed.stderr.contains(secret)
        );
    }

    // On the next day, the token that the kubelet has got is no longer valid.
    old.kubeadm(&["token", "delete", token]).await.expect_code(0);
    old.runner(&["policy", "delete", "late", "--yes"]).await.expect_code(0);
    ansible::run(&scene, &[]).await.expect_code(0);

    // The first machine is gone.
    drop(servers.remove(0));
    let repeated = ansible::run(&scene, &[]).await.expect_code(0).stdout;
    assert!(repeated.contains("Replace n1 with n4"));
    assert_eq!((repeated.matches(": done").count(), repeated.matches("changed=0").count()), (3, 3));

    // Without the history, nothing says whom the first successor has replaced.
    new.write(
        PROGRAM,
        &new.read(PROGRAM).replace("exec ", "[ \"$1\" = history ] && echo '{\"entries\": []}' && exit\nexec "),
    );
    assert!(ansible::run(&scene, &[]).await.expect_code(FAILED).stdout.contains("already votes, but neither"));
    assert_eq!(scene.finish("the playbook, with refusals and a kill").await, ONE_HANDOVER);
}

/// The old nodes run a static pod such as kube-vip, and the first old machine is switched off before its reset.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_playbook_keeps_an_old_node_until_its_successor_has_its_static_pods() {
    let (scene, mut servers) = set_scene().await;
    let (old, new) = (&scene.plane.nodes[0], &scene.plane.nodes[3]);
    start_further_static_pod(&scene.plane, old).await;
    let first_pair = "--limit=host-0";

    // Only the mirror pod shows the flag, so wait until the kubelet has replaced that pod.
    let manifest = "/etc/kubernetes/manifests/kube-apiserver.yaml";
    old.write(
        manifest,
        &old.read(manifest).replace("    - kube-apiserver\n", "    - kube-apiserver\n    - --profiling=false\n"),
    );
    let has_flag = async || {
        let pod = old.run("kubectl", &["get", "--namespace=kube-system", "pod/kube-apiserver-n1", "--output=yaml"]).await;
        if pod.stdout.contains("--profiling") { Ok(()) } else { Err(pod.stderr) }
    };
    eventually("the edited manifest", Duration::from_secs(240), has_flag).await;
    expect_refusal(&scene, &[first_pair], "--ignore-missing-flags").await;
    let allow_flags = "--extra-vars=runner_allow_missing_flags=true";

    let short_wait = r#"--extra-vars={"runner_join_arguments": ["--node-timeout=30s"]}"#;
    let failed = ansible::run(&scene, &[first_pair, allow_flags, short_wait]).await.expect_code(FAILED).stdout;
    assert!(failed.contains("--ignore-static-pod kube-vip") && !failed.contains("TASK [Drain"));
    scene.plane.assert_voters(&[0, 1, 2, 3]).await;
    assert_eq!(*scene.balanced.borrow(), [0, 1, 2].into());

    // A rule that is new since the pause refuses the removal, and the old node goes back to work.
    store_policy(&scene, &make_policy("checks: [{expression: 'false', code: frozen}]")).await;
    let hook = "--extra-vars=runner_prepare_tasks=prepare.yml";
    let refused = ansible::run(&scene, &[first_pair, hook]).await.expect_code(FAILED).stdout;
    assert!(refused.contains("frozen") && refused.contains("TASK [Drain") && new.has(FURTHER_MANIFEST));
    assert_eq!(*scene.balanced.borrow(), [0, 1, 2, 3].into());
    // The old node's pod had ended before the removal was tried, and its manifest is back.
    let (before_removal, _) = refused.split_once("TASK [Remove the old member").unwrap();
    let (_, since_stop) = before_removal.split_once("TASK [Stop the old node's kube-vip").unwrap();
    assert!(since_stop.contains("changed: [host-0]") && since_stop.contains("ok: [host-0 -> host-3"), "{since_stop}");
    assert!(old.has(FURTHER_MANIFEST));
    assert_eq!(old.kubectl(&["get", "nodes", "--field-selector=spec.unschedulable=true", "-o=name"]).await, "");

    old.runner(&["policy", "delete", "late", "--yes"]).await.expect_code(0);
    drop(servers.remove(0));
    assert!(ansible::run(&scene, &[first_pair, hook]).await.expect_code(0).stdout.contains("was not reset"));
    scene.plane.assert_voters(&[1, 2, 3]).await;
}
