//! Fails and kills `leave` of another tool's member at each of its calls on the node.

use runner_harness::{NodeFault, Scratch, running_on, strike, try_each_call_with};

use super::{Layout, start_servers};

async fn leave_with_fault(layout: Layout, fault: NodeFault, number: usize) -> bool {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, layout, ["etcd1", "etcd2"]).await;
    let struck = strike(second.make_command("leave --yes"), fault, number).await;
    if struck.call.is_none() {
        return false;
    }
    assert!(second.node.data_dir.join("member").exists(), "neither data nor a seal: {struck:#?}");
    first.run("snapshot --require-quorum saved.db").await.expect_code(0);
    if struck.code != Some(0) {
        let again = second.run("leave --yes").await;
        assert_eq!(again.code(), Some(0), "{struck:#?}\n{}", again.stderr);
    }

    // The history names the member in its removal, and nothing else may.
    let status = first.run("status").await.expect_code(0).stdout;
    let is_removal = |line: &str| line.starts_with("last change: ") && line.contains("removed etcd2");
    assert!(status.lines().filter(|line| line.contains("etcd2")).all(is_removal), "{struck:#?}\n{status}");
    assert!(second.systemd.enabled().is_empty() && !second.kubelet.manifests.join("etcd.yaml").exists(), "{struck:#?}");
    assert!(second.is_sealed() && running_on(&second.node.data_dir).is_empty());
    assert!(crate::installed::has_archive(&second.node.data_dir), "{struck:#?}");
    second.run("start").await.expect_code(2);
    true
}

fn try_leaving(layout: Layout, fault: NodeFault) {
    try_each_call_with(&[fault], async |fault, number| leave_with_fault(layout, fault, number).await);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn another_tools_unit_leaves_whichever_call_fails() {
    try_leaving(Layout::Kubespray, NodeFault::Fail);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn another_tools_unit_leaves_wherever_runner_is_killed() {
    try_leaving(Layout::Kubespray, NodeFault::Kill);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn another_tools_pod_leaves_whichever_call_fails() {
    try_leaving(Layout::Kubeadm, NodeFault::Fail);
}

#[test]
#[ignore = "cargo xtask test --full"]
fn another_tools_pod_leaves_wherever_runner_is_killed() {
    try_leaving(Layout::Kubeadm, NodeFault::Kill);
}
