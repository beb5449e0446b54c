//! Calls kubeadm as other tools do, through a link that leads to runner.

use runner_harness::{ControlPlane, Finished, Parts, RealNode, runner_bin};

use crate::guide::read_fenced;
use crate::{NEWEST, begun};

const LINK: &str = "/run/link/kubeadm";
const JOIN_LINE: &str = "join --config=/etc/join.yaml -v 0";
const ZONE_KEY: &str = "topology.kubernetes.io/zone";
const POLICY_FILE: &str = "/etc/runner/policy.yaml";

/// The lines of Cluster API, kubespray and kind, each with the place of its JoinConfiguration.
const JOIN_LINES: [(&str, &str); 3] = [
    ("/run/kubeadm/kubeadm-join-config.yaml", "--v 2"),
    ("/etc/kubernetes/kubeadm-controlplane.yaml", "--ignore-preflight-errors= --skip-phases="),
    ("/kind/kubeadm.conf", "--skip-phases=preflight --v=6"),
];

async fn make_link(node: &RealNode) {
    node.run("mkdir", &["-p", "/run/link"]).await.expect_code(0);
    node.run("ln", &["-s", &runner_bin().to_string_lossy(), LINK]).await.expect_code(0);
}

async fn call(node: &RealNode, line: &str) -> Finished {
    node.run("sh", &["-c", &format!("PATH=/run/link:$PATH kubeadm {line}")]).await
}

fn make_policy(allows: bool) -> String {
    format!(
        "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {{name: freeze}}\nspec:\n  plugins:\n  - source: builtin:cel-rules\n    \
         settings: {{checks: [{{expression: '{allows}', message: the cluster is frozen}}]}}\n"
    )
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_lines_of_other_tools_are_judged_by_the_nodes_policy() {
    let plane = ControlPlane::of(&Parts::of(NEWEST), 2);
    let (first, node) = (&plane.nodes[0], &plane.nodes[1]);
    make_link(first).await;
    make_link(node).await;

    for line in ["version", "no-such-command", "join --control-plane --no-such-flag"] {
        let (linked, real) = (call(first, line).await, first.kubeadm(&line.split(' ').collect::<Vec<_>>()).await);
        assert_eq!((linked.code(), linked.stdout, linked.stderr), (real.code(), real.stdout, real.stderr), "{line}");
    }
    first.write("/etc/kubeadm.yaml", &plane.init_config());
    let founded = call(first, "init --config /etc/kubeadm.yaml --upload-certs").await.expect_code(0);
    assert!(founded.stdout.contains("Your Kubernetes control-plane has initialized successfully!"));
    let token = call(first, "token create").await.expect_code(0).stdout;
    assert!(first.kubeadm(&["token", "list"]).await.stdout.contains(token.trim()) && token.trim().len() == 23, "{token}");

    plane.write_join_config(1);
    // The joining node has no policy file yet.
    first.write("/etc/freeze.yaml", &make_policy(false));
    first.runner(&["policy", "apply", "/etc/freeze.yaml", "--yes"]).await.expect_code(0);
    call(node, "join --config /etc/join.yaml").await.expect_code(11);
    plane.assert_voters(&[0]).await;
    first.runner(&["policy", "delete", "freeze", "--yes"]).await.expect_code(0);

    for (file, flags) in JOIN_LINES {
        // The folders at the top are this machine's.
        let file = file.replace("/kind", "/run/kind");
        node.write(&file, &node.read("/etc/join.yaml"));
        let line = format!("join --config {file} {flags}");

        node.write(POLICY_FILE, &make_policy(false));
        let refused = call(node, &line).await.expect_code(11);
        assert!(refused.stderr.contains("the cluster is frozen"), "{}", refused.stderr);
        plane.assert_voters(&[0]).await;

        node.write(POLICY_FILE, &make_policy(true));
        call(node, &line).await.expect_code(0);
        plane.assert_voters(&[0, 1]).await;

        call(node, "reset --force").await.expect_code(0);
        plane.assert_voters(&[0]).await;
        first.kubectl(&["delete", "node", "n2"]).await;
    }

    // A worker is kubeadm's, also if its file names the control plane elsewhere.
    node.write(POLICY_FILE, &make_policy(false));
    let config = node.read("/etc/join.yaml");
    node.write("/etc/worker.yaml", &format!("# no controlPlane\n{}", config.split("controlPlane:").next().unwrap()));
    let joined = call(node, "join --config /etc/worker.yaml").await.expect_code(0);
    assert!(joined.stdout.contains("This node has joined the cluster:") && node.has("/etc/kubernetes/kubelet.conf"));
}

/// The cluster's etcd is the first node's static pod, which its ConfigMap then calls external.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_of_a_cluster_with_external_etcd_is_kubeadms() {
    let plane = begun(NEWEST, 2).await;
    let (first, node) = (&plane.nodes[0], &plane.nodes[1]);
    let stored =
        first.kubectl(&["-n=kube-system", "get", "cm", "kubeadm-config", "-o=jsonpath={.data.ClusterConfiguration}"]).await;
    let (before, rest) = stored.split_once("etcd:\n").unwrap();
    let after: Vec<_> = rest.lines().skip_while(|line| line.starts_with(' ')).collect();
    let external =
        format!("{before}etcd: {{external: {{endpoints: ['http://{}:2379']}}}}\n{}\n", first.address(), after.join("\n"));
    let patch = serde_json::json!({ "data": { "ClusterConfiguration": external } }).to_string();
    first.kubectl(&["-n=kube-system", "patch", "cm", "kubeadm-config", "--type=merge", "-p", &patch]).await;

    make_link(node).await;
    node.write(POLICY_FILE, &make_policy(false));
    plane.write_join_config(1);
    // Its API server could not use that etcd.
    let line = "join --config /etc/join.yaml --skip-phases=kubelet-start,kubelet-wait-bootstrap,control-plane-join,wait-control-plane,\
        control-plane-prepare/download-certs,preflight";
    for name in crate::field::SHARED {
        let path = format!("/etc/kubernetes/pki/{name}");
        node.write(&path, &first.read(&path));
    }
    let joined = call(node, line).await.expect_code(0);
    assert!(joined.stdout.contains("a new control plane instance was created"), "{}", joined.stdout);
    assert!(!node.has("/var/lib/runner/n2"));
    plane.assert_voters(&[0]).await;
}

fn edit_join_config(plane: &ControlPlane, number: usize, from: &str, to: &str) {
    plane.write_join_config(number);
    let node = &plane.nodes[number];
    let config = node.read("/etc/join.yaml");
    assert!(config.contains(from), "{config}");
    node.write("/etc/join.yaml", &config.replace(from, to));
}

/// Sealos copies admin.conf to a new node. A join that was cut off leaves a manifest.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_preflight_runs_whatever_files_the_node_has() {
    let plane = begun(NEWEST, 2).await;
    let (first, node) = (&plane.nodes[0], &plane.nodes[1]);
    make_link(node).await;
    edit_join_config(&plane, 1, "containerd.sock", "no-runtime.sock");
    for file in ["/etc/kubernetes/admin.conf", "/etc/kubernetes/manifests/kube-apiserver.yaml"] {
        node.write(file, &first.read(file));
        let refused = call(node, JOIN_LINE).await.expect_code(10);
        assert!(refused.stderr.contains("no-runtime.sock") && !node.has("/etc/kubernetes/pki/ca.key"), "{}", refused.stderr);
    }

    plane.write_join_config(1);
    call(node, JOIN_LINE).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_document_and_a_patch_that_kubeadm_accepts_are_followed() {
    let plane = begun(NEWEST, 3).await;
    let node = &plane.nodes[2];
    let flag = format!("--listen-metrics-urls=http://{}:2381", node.address());
    node.write(
        "/etc/patches/etcd+json.yaml",
        &format!("[{{op: add, path: /spec/containers/0/command/-, value: '{flag}'}}]"),
    );

    let mut joins = Vec::new();
    for (number, text) in [(1, "discovery: {timeout: 5m, "), (2, "patches: {directory: /etc/patches}\ndiscovery: {")] {
        make_link(&plane.nodes[number]).await;
        edit_join_config(&plane, number, "discovery: {", text);
        joins.push(call(&plane.nodes[number], JOIN_LINE).await);
    }
    assert_eq!(joins.iter().map(Finished::code).collect::<Vec<_>>(), [Some(0); 2], "{joins:#?}");
    plane.assert_voters(&[0, 1, 2]).await;
    std::net::TcpStream::connect((node.address(), 2381)).expect("etcd serves its metrics at the node's address");
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_with_one_clusters_files_refuses_another_clusters_line() {
    let plane = begun(NEWEST, 3).await;
    let (first, node, other) = (&plane.nodes[0], &plane.nodes[1], &plane.nodes[2]);
    let (config, address) = (plane.init_config(), other.address().to_string());
    let endpoint = config.lines().find_map(|line| line.strip_prefix("controlPlaneEndpoint: ")).unwrap();
    let point_to_other =
        |text: String| text.replace(&first.address().to_string(), &address).replace(endpoint, &format!("{address}:6443"));
    other.write("/etc/kubeadm.yaml", &point_to_other(plane.init_config()).replace("name: n1", "name: n3"));
    other.kubeadm(&["init", "--config=/etc/kubeadm.yaml", "--upload-certs"]).await.expect_code(0);
    let printed = other.kubeadm(&["token", "create", "--print-join-command"]).await.expect_code(0).stdout;
    let line = format!(
        "{} --control-plane --certificate-key={} --apiserver-advertise-address={} {}",
        printed.trim().trim_start_matches("kubeadm "),
        plane.filled("@KEY@", 1),
        node.address(),
        ControlPlane::preflight_flag()
    );

    make_link(node).await;
    let hash = printed.split_whitespace().last().unwrap();
    let unpinned = line.replace(&format!("ca-cert-hash {hash}"), "unsafe-skip-ca-verification");
    let read_info = ["-n=kube-public", "get", "cm", "cluster-info", "-o=jsonpath={.data.kubeconfig}"];
    node.write("/etc/cluster-info", &other.kubectl(&read_info).await);
    let by_file = line
        .replace(&format!("{address}:6443 --token"), "--tls-bootstrap-token")
        .replace(&format!("token-ca-cert-hash {hash}"), "file /etc/cluster-info");
    for purpose in ["--prepare-only", "--standby"] {
        plane.runner_join(1, &[purpose]).await;
        node.write("/etc/other.yaml", &point_to_other(node.read("/etc/join.yaml")));
        let before = (plane.members(0).await, node.read("/etc/kubernetes/pki/ca.key"));
        for line in [&line, &unpinned, &by_file, "join --config=/etc/other.yaml"] {
            call(node, line).await.expect_code(2);
        }
        assert_eq!((plane.members(0).await, node.read("/etc/kubernetes/pki/ca.key")), before);
    }

    // Neither missing kubeconfigs nor the other cluster's admin.conf let kubeadm replace the member's CA.
    let ca = node.read("/etc/kubernetes/pki/etcd/ca.crt");
    node.run("sh", &["-c", "mkdir /run/kept && mv /etc/kubernetes/*.conf /run/kept"]).await.expect_code(0);
    call(node, &line).await.expect_code(2);
    node.write("/etc/kubernetes/admin.conf", &other.read("/etc/kubernetes/admin.conf"));
    call(node, &line).await.expect_code(2);
    assert_eq!(node.read("/etc/kubernetes/pki/etcd/ca.crt"), ca);

    // The other cluster's ca.crt gets past the comparison, and so does a node without certificates.
    node.run("sh", &["-c", "cd /etc/kubernetes && rm admin.conf && cp -a pki /run/pki"]).await.expect_code(0);
    node.write("/etc/kubernetes/pki/ca.crt", &other.read("/etc/kubernetes/pki/ca.crt"));
    call(node, &line).await.expect_code(16);
    let compare = "cd /etc/kubernetes && cp /run/pki/ca.crt pki && diff -rq /run/pki pki && mv pki kept-pki";
    node.run("sh", &["-c", compare]).await.expect_code(0);
    call(node, &line).await.expect_code(10);
    assert!(!node.has("/etc/kubernetes/pki/ca.crt"));
    node.run("mv", &["-T", "/etc/kubernetes/kept-pki", "/etc/kubernetes/pki"]).await.expect_code(0);
    node.run("sh", &["-c", "mv /run/kept/* /etc/kubernetes"]).await.expect_code(0);

    node.runner(&["leave", "--yes"]).await.expect_code(0);
    call(node, "reset --force").await.expect_code(0);
    for line in [&line, &line, &unpinned, &by_file] {
        call(node, line).await.expect_code(0);
    }
    plane.assert_voters(&[0]).await;
    assert_eq!(plane.members(2).await.len(), 2);
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_corrected_document_is_followed_after_the_uploaded_certificates_have_expired() {
    let plane = begun(NEWEST, 2).await;
    let node = &plane.nodes[1];
    make_link(node).await;
    plane.runner_join(1, &["--prepare-only"]).await;
    plane.nodes[0].kubectl(&["-n=kube-system", "delete", "secret", "kubeadm-certs"]).await;

    node.write("/etc/patches/kube-apiserver.yaml", "metadata: {annotations: {state: corrected}}");
    edit_join_config(&plane, 1, "discovery: {", "patches: {directory: /etc/patches}\ndiscovery: {");
    call(node, JOIN_LINE).await.expect_code(0);
    plane.assert_voters(&[0, 1]).await;
    assert!(node.read("/etc/kubernetes/manifests/kube-apiserver.yaml").contains("corrected"));
}

/// Cluster API adds a machine before it removes one.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_zone_rule_lets_a_rollout_with_a_fourth_machine_pass() {
    let plane = begun(NEWEST, 4).await;
    let first = &plane.nodes[0];
    first.kubectl(&["label", "node", "n1", &format!("{ZONE_KEY}=a")]).await;
    let zones = read_fenced("cookbook.md", "Voters in different zones", "yaml").remove(0);
    for policy in [zones, make_policy(true).replace("'true'", "'has(change.labels.ticket)'")] {
        first.write("/etc/rules.yaml", &policy);
        first.runner(&["policy", "apply", "/etc/rules.yaml", "--yes"]).await.expect_code(0);
    }
    for node in &plane.nodes {
        make_link(node).await;
    }

    for (number, zone, labels, code) in [
        (1, "b", "", 11),
        (1, "a", "ticket=1", 11),
        (1, "b", "ticket=1", 0),
        (2, "c", "ticket=1", 0),
        (3, "a", "ticket=1", 0),
    ] {
        let arguments = format!("kubeletExtraArgs: [{{name: node-labels, value: '{ZONE_KEY}={zone}'}}]");
        edit_join_config(&plane, number, "taints: []", &arguments);
        let line = format!("RUNNER_LABELS={labels} {LINK} {JOIN_LINE}");
        plane.nodes[number].run("sh", &["-c", &line]).await.expect_code(code);
    }
    plane.assert_voters(&[0, 1, 2, 3]).await;
}
