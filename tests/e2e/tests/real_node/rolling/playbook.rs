//! Replaces the nodes with the Ansible playbook, under the guide's policy.

use std::time::Duration;

use runner_harness::{Finished, eventually};
use rustix::process::Signal;
use serde_json::Value;

use super::ONE_HANDOVER;
use super::ansible::{self, PROGRAM};
use super::scene::Scene;
use crate::guide::read_policy;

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

async fn set_scene() -> Scene {
    let scene = Scene::set().await;
    store_policy(&scene, &read_policy()).await;
    ansible::write_files(&scene.plane).await;
    scene
}

async fn assert_old_nodes_work(scene: &Scene) {
    scene.plane.assert_voters(&[0, 1, 2]).await;
    assert_eq!(*scene.balanced.borrow(), [0, 1, 2].into());
    assert_eq!(
        scene.plane.nodes[0].kubectl(&["get", "nodes", "--field-selector=spec.unschedulable=true", "-o=name"]).await,
        ""
    );
}

/// Returns whether the old node was drained before the refusal.
async fn expect_refusal(scene: &Scene, arguments: &[&str], code: &str) -> bool {
    let refused = ansible::run(scene, arguments).await.expect_code(FAILED);
    assert!(refused.stdout.contains(code));
    assert_old_nodes_work(scene).await;
    assert!(!scene.plane.nodes[3].has(CONFIG_FILE));
    refused.stdout.contains("TASK [Drain")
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
    let scene = set_scene().await;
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
    let scene = set_scene().await;
    let (old, new) = (&scene.plane.nodes[0], &scene.plane.nodes[3]);
    assert!(!expect_refusal(&scene, &[NO_TICKET], "no-ticket").await);
    assert!(!expect_refusal(&scene, &["--check", NO_TICKET], "no-ticket").await);
    assert!(!expect_refusal(&scene, &[r#"--extra-vars={"runner_labels": {"ticket": null}}"#], "has no value").await);
    let plan = ansible::run(&scene, &["--check"]).await.expect_code(0).stdout;
    assert_eq!((plan.matches(": to do").count(), plan.matches("accepted: ").count()), (3, 1));
    assert!(!new.has("/etc/kubernetes/pki/ca.key") && !scene.plane.nodes[4].has(PROGRAM));

    // Only the successor knows its own policy, and a promotion rule needs a learner that runs.
    new.write("/etc/runner/policy.yaml", &make_policy("checks: [{expression: 'false', code: not-here}]"));
    assert!(!expect_refusal(&scene, &[], "not-here").await);
    std::fs::remove_file(new.path("/etc/runner/policy.yaml")).unwrap();
    store_policy(&scene, &make_policy("promotion: [{expression: 'false', message: no-vote, reject: true}]")).await;
    assert!(expect_refusal(&scene, &[], "no-vote").await);

    store_policy(&scene, &make_policy("promotion: [{expression: 'false', message: not-yet}]")).await;
    let killed = kill_during_join(&scene).await;
    assert!(scene.plane.members(0).await.contains(&(new.peer_url(), true)));
    let config: Value = serde_json::from_str(&new.read(CONFIG_FILE)).unwrap();
    let token = config["discovery"]["bootstrapToken"]["token"].as_str().unwrap();
    for secret in [token, config["controlPlane"]["certificateKey"].as_str().unwrap()] {
        assert!(killed.stdout.contains("TASK [Drain") && !killed.stdout.contains(secret) && !killed.stderr.contains(secret));
    }

    // On the next day, the token that the kubelet has got is no longer valid.
    old.kubeadm(&["token", "delete", token]).await.expect_code(0);
    old.runner(&["policy", "delete", "late", "--yes"]).await.expect_code(0);
    ansible::run(&scene, &[]).await.expect_code(0);

    // The first machine is gone.
    scene.plane.scratch().write("ansible/ssh-n1", "#!/bin/sh\nexit 255\n");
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
