//! Joins by the line that the real `kubeadm init` prints.

use std::fs;

use runner_harness::{ControlPlane, Finished, Parts, RealNode, runner_bin};

use crate::NEWEST;

/// Returns the line for control-plane nodes, with its backslashes and line breaks.
fn find_join_line(init: &Finished) -> String {
    let mut paragraphs = init.stdout.split("\n\n").map(str::trim);
    let line = paragraphs.find(|text| text.starts_with("kubeadm join") && text.contains("--control-plane"));
    line.unwrap_or_else(|| panic!("{}", init.stdout)).to_owned()
}

/// Pastes the line into a shell, and asserts that its secrets are in no output and in no file.
async fn paste(node: &RealNode, line: &str, more: &str) -> Finished {
    let changed = line.replace("kubeadm join", &format!("'{}' kubeadm-join", runner_bin().display()));
    let script = format!("RUNNER_LOG=trace {changed} {} {more}", ControlPlane::preflight_flag());
    let ended = node.run("sh", &["-c", &script]).await;
    for flag in ["--token", "--certificate-key"] {
        let secret = line.split_whitespace().skip_while(|word| *word != flag).nth(1).expect(flag);
        assert!(!ended.stdout.contains(secret) && !ended.stderr.contains(secret), "{flag} is printed");
        let found = node.run("grep", &["-rlsF", secret, "/etc/kubernetes", "/var/lib/runner", "/var/log"]).await;
        assert_eq!(found.stdout, "", "{flag} is stored");
    }
    ended
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_line_of_kubeadm_init_joins_a_node() {
    let plane = ControlPlane::of(&Parts::of(NEWEST), 2);
    let variables = "local: {extraEnvs: [{name: POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}, \
        {name: GOMAXPROCS, valueFrom: {resourceFieldRef: {resource: limits.cpu}}}, {name: COPY, value: $(POD)}], ";
    let line = find_join_line(&plane.init_with(&plane.init_config().replace("local: {", variables)).await);
    plane.add_default_route(1).await;
    let node = &plane.nodes[1];

    let joined = paste(node, &line, "").await.expect_code(0);
    assert!(joined.stderr.contains(&format!("using {}, by the default route", node.address())));
    plane.assert_voters(&[0, 1]).await;
    let marked = node.kubectl(&["get", "nodes", "-l", "node-role.kubernetes.io/control-plane", "-o", "name"]).await;
    assert_eq!(marked, "node/n1\nnode/n2\n");
    // kubeadm bootstraps the kubelet with admin.conf once that exists; nothing of it may remain.
    let kubelet = node.kubectl(&["--kubeconfig=/etc/kubernetes/kubelet.conf", "auth", "whoami"]).await;
    assert!(kubelet.contains("system:node:n2"), "{kubelet}");
    assert!(!node.has("/etc/kubernetes/bootstrap-kubelet.conf"));
    let environment = fs::read_to_string(format!("/proc/{}/environ", node.processes("etcd")[0])).expect("etcd runs");
    assert!(environment.contains("COPY=etcd-n2\0") && environment.contains("GOMAXPROCS="), "{environment}");

    paste(node, &line, "").await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;
}

/// The real kubeadm answers runner's questions, but calls itself 1.99.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_later_kubeadm_joins_with_further_flags_after_standing_by() {
    let plane = ControlPlane::of(&Parts::of(NEWEST), 2);
    let line = find_join_line(&plane.init().await);
    let node = &plane.nodes[1];
    let version = r#"{"clientVersion": {"gitVersion": "v1.99.0"}}"#;
    node.write("/opt/later", &format!("#!/bin/sh\n[ $1 = version ] || exec kubeadm \"$@\"\necho '{version}'\n"));
    node.run("chmod", &["755", "/opt/later"]).await.expect_code(0);
    node.write("/opt/patches/etcd.yaml", "metadata: {labels: {patched: by-flag}}");
    let more = format!(
        "--kubeadm /opt/later --apiserver-advertise-address {} --apiserver-bind-port 7443 --node-name Second \
         --patches /opt/patches --cri-socket unix:///run/containerd/containerd.sock --v=9",
        node.address()
    );

    let standing = paste(node, &line, &format!("{more} --standby")).await.expect_code(0);
    assert!(standing.stderr.contains("kubeadm v1.99.0 is not tested"));
    paste(node, &line, &more).await.expect_code(0);

    plane.assert_voters(&[0, 1]).await;
    node.kubectl(&["get", "node", "second"]).await;
    let manifest = node.read("/etc/kubernetes/manifests/etcd.yaml");
    assert!(manifest.contains("--name=second") && manifest.contains("patched: by-flag"), "{manifest}");
    assert!(node.read("/etc/kubernetes/manifests/kube-apiserver.yaml").contains("--secure-port=7443"));
}
