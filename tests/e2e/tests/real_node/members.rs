//! Tests of control planes that lose a member on purpose or by accident: a node stands by, or takes another one's
//! place.

use runner_core::code::Code;
use runner_harness::{SOON, eventually};

use crate::{NEWEST, begun};

/// `runner watch` gives a standby node its vote when another node's member is removed. The same command that joined the
/// node then completes it.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_that_stands_by_takes_the_place_of_a_member_that_is_removed() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    // The tests' nodes usually have no taints.
    let standby = &plane.nodes[2];
    plane.write_join_config(2);
    let config = std::fs::read_to_string(standby.path("/etc/join.yaml")).unwrap();
    standby.write("/etc/join.yaml", &config.replace("  taints: []\n", ""));
    let run = standby.runner(&["kubeadm-join", "--config=/etc/join.yaml", "--standby"]).await.expect_code(0);
    assert!(run.stderr.contains("the node stands by"), "{}", run.stderr);
    let of = |number: usize, learner: bool| (plane.nodes[number].peer_url(), learner);
    let mut wanted = [of(0, false), of(1, false), of(2, true)];
    wanted.sort();
    assert_eq!(plane.members(0).await, wanted);
    let watch = plane.nodes[0].start_runner(&["watch", "--all", "--voters=2", "--output=json"]);
    plane.nodes[0].runner(&["remove", "n2", "--yes"]).await.expect_code(0);
    let promoted = async || match plane.members(0).await {
        members if members.iter().all(|(_, learner)| !learner) => Ok(()),
        members => Err(format!("{members:?}")),
    };
    eventually("the vote", SOON, promoted).await;
    plane.assert_voters(&[0, 2]).await;
    watch.kill();
    let registered = async || {
        let shown = plane.nodes[0].run("kubectl", &["get", "node", "n3", "--output=jsonpath={.spec.taints}"]).await;
        if shown.status.success() { Ok(shown.stdout) } else { Err(shown.stderr) }
    };
    let taints = eventually("the Node", 3 * SOON, registered).await;
    assert!(taints.contains("node-role.kubernetes.io/control-plane"), "{taints}");
    plane.runner_join(2, &[]).await;
    plane.assert_voters(&[0, 2]).await;
    let labels = plane.nodes[0].kubectl(&["get", "node", "n3", "--show-labels"]).await;
    assert!(labels.contains("node-role.kubernetes.io/control-plane"), "{labels}");
}

/// With one node of three lost, a new node takes its place, although runner is killed on the way.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_new_node_takes_the_place_of_one_that_is_lost() {
    let mut plane = begun(NEWEST, 4).await;
    plane.runner_join(1, &[]).await;
    plane.runner_join(2, &[]).await;
    plane.nodes[2].switch_off();
    let arguments = ["--replace=n3", "--yes"];
    plane.write_join_config(3);
    for step in ["replace", "add-learner"] {
        let all = [&["kubeadm-join", "--config=/etc/join.yaml", "--output=json"], arguments.as_slice()].concat();
        let mut run = plane.nodes[3].start_runner(&all);
        run.event("step-started", step, SOON).await;
        run.kill();
    }
    // What was begun goes on only as it began.
    let other = plane.nodes[3].runner(&["kubeadm-join", "--config=/etc/join.yaml", "--replace=n2", "--yes"]).await;
    assert!(other.expect_code(2).stderr.contains("replaces n3"));
    plane.runner_join(3, &arguments).await;
    plane.assert_voters(&[0, 1, 3]).await;
    // Nothing is left to replace, and nothing else changes.
    let again = plane.runner_join(3, &arguments).await;
    assert!(again.stderr.contains("is a voter already"), "{}", again.stderr);
    plane.assert_voters(&[0, 1, 3]).await;
}

/// A node whose member runs leaves only after its successor has a vote.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_new_node_takes_the_place_of_one_that_runs() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    // The cluster's endpoint leads only to the first node.
    plane.write_join_config(2);
    plane.nodes[2]
        .runner(&["kubeadm-join", "--config=/etc/join.yaml", "--replace=n1", "--yes"])
        .await
        .expect_refusal(Code::ApiEndpointWouldStop);
    plane.nodes[1].runner(&["leave", "--after-removal", "--yes"]).await.expect_refusal(Code::StillAMember);
    plane.assert_voters(&[0, 1]).await;

    let run = plane.runner_join(2, &["--replace=n2", "--yes", "--output=json"]).await;
    let steps = run.events_of("step-started");
    let at = |name: &str| steps.iter().rposition(|event| event["step"] == name).expect(name);
    assert!(at("verify") < at("replace"), "{steps:?}");
    plane.assert_voters(&[0, 2]).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_continued_replacement_keeps_the_node_behind_the_endpoint() {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    plane.write_join_config(2);
    let new = &plane.nodes[2];
    let line = ["kubeadm-join", "--config=/etc/join.yaml", "--replace=n2", "--yes", "--output=json"];
    let mut run = new.start_runner(&line);
    run.event("step-finished", "add-learner", SOON).await;
    run.kill();
    // The playbook shows the lines that have these words.
    let prepared = new.runner(&[line.as_slice(), &["--prepare-only"]].concat()).await.expect_code(0);
    assert!(prepared.stderr.contains("not checked:"));

    plane.route_endpoint(1);
    new.runner(&line).await.expect_refusal(Code::ApiEndpointWouldStop);
    assert!(plane.members(0).await.contains(&(plane.nodes[1].peer_url(), false)));

    plane.route_endpoint(0);
    new.runner(&line).await.expect_code(0);
    plane.assert_voters(&[0, 2]).await;
}

/// runner has set up neither node.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubeadms_own_member_leaves() {
    let plane = begun(NEWEST, 2).await;
    plane.kubeadm_join(1).await;
    let node = &plane.nodes[1];
    assert!(node.runner(&["start"]).await.expect_code(0).stderr.contains("n2 is already running"));

    let left = node.runner(&["leave", "--yes"]).await.expect_code(0);
    assert!(left.stderr.contains("moved its manifest to /var/lib/runner/n2/"), "{}", left.stderr);
    plane.assert_voters(&[0]).await;
    assert!(node.processes("etcd").is_empty() && !node.has("/var/lib/etcd/member"));
    assert!(node.runner(&["leave", "--yes"]).await.expect_code(0).stderr.contains("has already left"));
}

/// The first node's manifest lists only itself, so its copy would found a cluster on the emptied directory.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_copy_of_the_first_nodes_manifest_founds_no_cluster() {
    const COPY: &str = "/etc/kubernetes/manifests/etcd.yaml.bak";
    // The kubelet restarts etcd when the copy comes or goes. With three voters, the quorum does not wait for that.
    let mut plane = begun(NEWEST, 3).await;
    plane.kubeadm_join(1).await;
    plane.kubeadm_join(2).await;
    let node = &plane.nodes[0];
    let manifest = node.read("/etc/kubernetes/manifests/etcd.yaml");
    node.write(COPY, &manifest);
    assert!(node.runner(&["status"]).await.stdout.contains(COPY));
    node.runner(&["leave", "--yes"]).await.expect_refusal(Code::OldStarterRemains);
    assert_eq!(plane.members(1).await, [0, 1, 2].map(|number| (plane.nodes[number].peer_url(), false)));
    assert!(node.path("/var/lib/etcd/member").is_dir() && node.read("/etc/kubernetes/manifests/etcd.yaml") == manifest);

    std::fs::remove_file(node.path(COPY)).unwrap();
    let has_left = async || match node.runner(&["leave", "--yes"]).await {
        left if left.code() == Some(0) => Ok(()),
        refused => Err(refused.stderr),
    };
    eventually("the member to leave", SOON, has_left).await;
    plane.assert_voters(&[1, 2]).await;
    assert!(node.path("/var/lib/etcd/member").is_file());

    // Before it starts a static pod, a running kubelet waits for the node's API server, which hangs without its etcd.
    node.write(COPY, &manifest);
    plane.nodes[0].switch_off();
    plane.switch_on(0);
    let node = &plane.nodes[0];
    let has_exited =
        async || Some(node.read_etcd_logs()).filter(|logs| logs.contains("not a directory")).ok_or("no such line");
    eventually("the copy's etcd to exit on the seal", SOON, has_exited).await;
    assert!(node.path("/var/lib/etcd/member").is_file());
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn kubeadm_join_lifts_a_seal() {
    let plane = begun(NEWEST, 2).await;
    plane.nodes[1].write("/var/lib/etcd/member", "This file is runner's seal, version 1.\n");
    assert!(plane.runner_join(1, &[]).await.stderr.contains("DirAvailable"));
    plane.assert_voters(&[0, 1]).await;
}
