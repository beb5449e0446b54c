//! Tests of joins on real nodes that are disturbed by a fault.

use std::time::Duration;

use etcd_client::MemberAddOptions;
use runner_harness::{ControlPlane, SOON, Spawned, eventually, note};
use serde_json::Value;

use crate::{NEWEST, begun};

/// Starts `runner kubeadm-join` on the second node, with its events on standard output.
fn joining(plane: &ControlPlane) -> Spawned {
    joining_with(plane, &[])
}

fn joining_with(plane: &ControlPlane, more: &[&str]) -> Spawned {
    plane.write_join_config(1);
    plane.nodes[1].start_runner(&[&["kubeadm-join", "--config=/etc/join.yaml", "--output=json"], more].concat())
}

/// A run can be killed at every step up to the end of the member's join, and the same command continues it each time.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn killed_at_every_step_and_gone_on_with() {
    let plane = begun(NEWEST, 2).await;
    for step in ["discover", "check", "lock", "add-learner", "start-member", "sync", "promote", "verify"] {
        let mut run = joining_with(&plane, &[]);
        run.event("step-started", step, SOON).await;
        let said = run.kill();
        let begun = said.events_of("run-started").pop().expect("it has begun");
        // `discover` and `check` are steps of the check that comes first, and `lock` is one of the join itself. After
        // that there is a run to resume.
        let wanted = match step {
            "discover" | "check" => "check",
            "lock" => "join",
            _ => "resume",
        };
        assert_eq!(begun["operation"], wanted, "{step}: {}", said.stdout);
    }
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// After a snapshot, etcd may leave clients without an answer for 7 s. If runner ends it, the kubelet starts it again
/// sooner, also after an earlier join that was undone. Meanwhile another node tries to join, as kubeadm does every half
/// second; etcd logs each refusal on every member, and that is not why this one has ended.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_silent_member_is_restarted() {
    let plane = begun(NEWEST, 2).await;
    let mut undone = joining_with(&plane, &["--stability=10m"]);
    undone.event("step-started", "sync", SOON).await;
    undone.kill();
    plane.nodes[1].runner(&["rollback"]).await.expect_code(0);
    // Four of six members were silent, so the chance that none of eight is silent is about 1 in 7,000.
    for _ in 0..8 {
        let mut run = joining_with(&plane, &[]);
        run.event("step-started", "start-member", SOON).await;
        let (run, ()) = tokio::join!(run.finish(SOON), other_tries_to_join(&plane));
        let run = run.expect_code(0);
        plane.assert_voters(&[0, 1]).await;
        let restart = |event: &Value| event["reason"].as_str().is_some_and(|reason| reason.contains("restarted, because"));
        if let Some(took) = run.to_the_end_of("sync", "waiting", restart) {
            note(&format!("  from the restart of a silent member to the end of sync: {:.1} s", took.as_secs_f64()));
            assert!(took < Duration::from_secs(5), "{took:?}: {}", run.stdout);
            return;
        }
        assert!(!run.stdout.contains("does not serve clients"), "silent and not restarted: {}", run.stdout);
        plane.reset(1).await;
        plane.assert_voters(&[0]).await;
    }
    panic!("no member of eight was silent: is the wait gone from etcd {}?", plane.parts.etcd);
}

/// Tries to add another learner, which etcd refuses until this one has a vote, and removes it again.
async fn other_tries_to_join(plane: &ControlPlane) {
    let mut client = plane.nodes[0].etcd().await.expect("it answers");
    let other = || Some(MemberAddOptions::new().with_is_learner());
    let added = loop {
        match client.member_add(["https://10.255.255.1:2380".to_owned()], other()).await {
            Ok(added) => break added.member().expect("the added member").id(),
            Err(_) => tokio::time::sleep(Duration::from_millis(200)).await,
        }
    };
    client.member_remove(added).await.expect("it was just added");
}

/// If runner is killed while kubeadm works for it, kubeadm ends too or continues alone, and the same command completes
/// the join.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn killed_while_kubeadm_is_at_work() {
    let plane = begun(NEWEST, 2).await;
    let node = &plane.nodes[1];
    // The first file appears when kubeadm writes the certificates, in the middle of its first part; the second one in
    // its second part, when the kubelet has begun.
    for seen in ["/etc/kubernetes/pki/ca.crt", "/var/lib/kubelet/config.yaml"] {
        let run = joining(&plane);
        let there = async || node.has(seen).then_some(()).ok_or("not yet");
        eventually(seen, SOON, there).await;
        run.kill();
    }
    // The member has joined, and kubeadm does what is left.
    let mut run = joining(&plane);
    run.event("step-finished", "verify", SOON).await;
    let last = async || (!node.processes("kubeadm").is_empty()).then_some(()).ok_or("not yet");
    eventually("kubeadm's last part", SOON, last).await;
    run.kill();
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If the kubelet does not run, runner says so and undoes the join. The same command succeeds once the kubelet runs.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_kubelet_that_does_not_run() {
    let plane = begun(NEWEST, 2).await;
    plane.nodes[1].break_kubelet().await;
    plane.write_join_config(1);
    let ended =
        plane.nodes[1].runner(&["kubeadm-join", "--config=/etc/join.yaml", "--start-timeout=20s"]).await.expect_code(14);
    assert!(
        ended.stderr.contains("the kubelet has not started anything from /etc/kubernetes/manifests/etcd.yaml"),
        "{}",
        ended.stderr
    );
    plane.assert_voters(&[0]).await;
    plane.nodes[1].mend_kubelet();
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If the kubelet is stopped when a join is undone, runner does not wait for it to end the pod, and nothing starts the
/// pod again.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_kubelet_that_is_stopped_when_the_join_is_undone() {
    let plane = begun(NEWEST, 2).await;
    plane.write_join_config(1);
    let node = &plane.nodes[1];
    let mut run = node.start_runner(&["kubeadm-join", "--config=/etc/join.yaml", "--stability=10m", "--output=json"]);
    run.event("step-started", "sync", SOON).await;
    run.kill();
    node.break_kubelet().await;
    let began = std::time::Instant::now();
    node.runner(&["rollback"]).await.expect_code(0);
    // A kubelet that runs is given a minute.
    assert!(began.elapsed() < Duration::from_secs(45), "{:?}", began.elapsed());
    assert!(node.processes("etcd").is_empty() && !node.has("/var/lib/etcd/member"));
    plane.assert_voters(&[0]).await;
    node.mend_kubelet();
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If etcd's image is missing and cannot be pulled, runner says what to look for and undoes the join. The join succeeds
/// with the right image. The kubelet alone would never let go of the pod, because its API server waits for etcd.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_image_that_is_missing() {
    let plane = begun(NEWEST, 2).await;
    plane.write_join_config(1);
    let missing = "--image=registry.k8s.io/etcd:3.7.99-0";
    let node = &plane.nodes[1];
    let ended =
        node.runner(&["kubeadm-join", "--config=/etc/join.yaml", missing, "--start-timeout=20s", "--output=json"]).await;
    let ended = ended.expect_code(14);
    assert!(ended.stdout.contains("crictl pull registry.k8s.io/etcd:3.7.99-0"), "{}\n{}", ended.stdout, ended.stderr);
    plane.assert_voters(&[0]).await;
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}

/// If all processes of the node end in the middle of the join, as in a power cut, the same command completes the join later. After another
/// power cut, etcd comes back by itself.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_that_is_switched_off_and_on() {
    let mut plane = begun(NEWEST, 3).await;
    plane.runner_join(2, &[]).await;
    for step in ["add-learner", "sync"] {
        let mut run = joining(&plane);
        run.event("step-started", step, SOON).await;
        plane.nodes[1].switch_off();
        run.kill();
        plane.switch_on(1);
    }
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1, 2]).await;
    plane.nodes[1].switch_off();
    plane.switch_on(1);
    let back = async || plane.nodes[1].etcd().await?.get("any", None).await.map_err(anyhow::Error::from);
    eventually("etcd to come back", SOON, back).await;
    plane.assert_voters(&[0, 1, 2]).await;
}

/// kubeadm can upgrade a manifest that runner has written.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubeadm_upgrades_a_member_that_runner_has_made() {
    let plane = begun(NEWEST, 2).await;
    plane.runner_join(1, &[]).await;
    let node = &plane.nodes[1];
    // This is another tag of the same program, in place of a new patch version of etcd.
    let old = format!("registry.k8s.io/etcd:{}-0", plane.parts.etcd);
    let new = format!("registry.k8s.io/etcd:{}-1", plane.parts.etcd);
    let tag = ["--address=/run/containerd/containerd.sock", "--namespace=k8s.io", "images", "tag", &old, &new];
    node.run("ctr", &tag).await.expect_code(0);
    let config = node.kubectl(&["--namespace=kube-system", "get", "configmap", "kubeadm-config", "--output=yaml"]).await;
    node.write(
        "/etc/config-map.yaml",
        &config.replace(&format!("{}-0", plane.parts.etcd), &format!("{}-1", plane.parts.etcd)),
    );
    node.kubectl(&["apply", "--filename=/etc/config-map.yaml"]).await;
    let before = node.read("/etc/kubernetes/manifests/etcd.yaml");
    node.kubeadm(&["upgrade", "node", "--etcd-upgrade=true", "--ignore-preflight-errors=all"]).await.expect_code(0);
    let after = node.read("/etc/kubernetes/manifests/etcd.yaml");
    assert!(before.contains(&old) && after.contains(&new), "--- before\n{before}\n--- after\n{after}");
    plane.assert_voters(&[0, 1]).await;
}

/// If etcd ends as soon as it is started, runner shows its last output, as it does with the stand-in kubelet.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn an_etcd_that_ends_at_once() {
    let plane = begun(NEWEST, 2).await;
    plane.write_join_config(1);
    let node = &plane.nodes[1];
    let crashing = ["kubeadm-join", "--config=/etc/join.yaml", "--etcd-arg=--log-level=nonsense"];
    let ended = node.runner(&crashing).await.expect_code(15);
    assert!(ended.stderr.contains("unrecognized level"), "{}", ended.stderr);
    plane.assert_voters(&[0]).await;
    assert!(!node.has("/etc/kubernetes/manifests/etcd.yaml") && node.processes("etcd").is_empty());
    plane.runner_join(1, &[]).await;
    plane.assert_voters(&[0, 1]).await;
}
