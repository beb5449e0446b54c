//! Tests that runner accepts the documents that the real kubeadm accepts.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use runner_config::kubeadm::{NodeFile, NodeKind};
use runner_harness::{Parts, Scratch};
use serde_json::{Value, json};

use crate::NEWEST;

/// Values that people write, in the right places or in wrong ones.
const VALUES: [&str; 12] = [
    "null",
    "\"\"",
    "0",
    "-1",
    "true",
    "\"5m\"",
    "\"10.0.0.1\"",
    "\"fd00::1\"",
    "\"CP-1.example.org\"",
    "[]",
    "{}",
    "\"a b\"",
];

/// How many of [`VALUES`] replace each value.
const EACH: usize = 5;

/// What runner refuses although kubeadm accepts it: a part of the message, and the reason.
const REASONS: [(&str, &str); 2] = [
    ("is not a valid name for an environment variable", "the kubelet refuses the pod that kubeadm writes from it"),
    (
        "etcd.local.extraEnvs[0]: expected a mapping, found nothing",
        "the same: kubeadm reads it as a variable without a name",
    ),
];

/// A file for a joining control-plane node with everything that kubeadm's types have.
fn everything() -> Vec<Value> {
    let api = "kubeadm.k8s.io/v1beta4";
    vec![
        json!({
            "apiVersion": api, "kind": "JoinConfiguration", "dryRun": false, "caCertPath": "/etc/kubernetes/pki/ca.crt",
            "nodeRegistration": {
                "name": "cp-2", "criSocket": "unix:///run/containerd/containerd.sock",
                "taints": [{ "key": "node-role.kubernetes.io/control-plane", "effect": "NoSchedule" }],
                "kubeletExtraArgs": [{ "name": "node-ip", "value": "10.0.0.2" }],
                "ignorePreflightErrors": ["Swap"], "imagePullPolicy": "IfNotPresent", "imagePullSerial": true,
            },
            "discovery": {
                "bootstrapToken": {
                    "token": "abcdef.0123456789abcdef", "apiServerEndpoint": "api.example.org:6443",
                    "unsafeSkipCAVerification": true,
                },
                "tlsBootstrapToken": "abcdef.0123456789abcdef",
            },
            "controlPlane": { "localAPIEndpoint": { "advertiseAddress": "10.0.0.2", "bindPort": 6443 } },
            "skipPhases": ["preflight"],
            "patches": { "directory": "/etc/kubernetes/patches" },
            "timeouts": {
                "controlPlaneComponentHealthCheck": "6m0s", "kubeletHealthCheck": "4m", "kubernetesAPICall": "90s",
                "etcdAPICall": "5m", "tlsBootstrap": "5m", "discovery": "3m", "upgradeManifests": "5m",
            },
        }),
        json!({
            "apiVersion": api, "kind": "ClusterConfiguration", "clusterName": "prod", "kubernetesVersion": "v1.37.0",
            "controlPlaneEndpoint": "api.example.org:6443", "certificatesDir": "/etc/kubernetes/pki",
            "imageRepository": "registry.example.org/k8s", "encryptionAlgorithm": "ECDSA-P256",
            "featureGates": { "RootlessControlPlane": false },
            "networking": { "serviceSubnet": "10.96.0.0/12", "podSubnet": "10.244.0.0/16", "dnsDomain": "cluster.local" },
            "apiServer": { "extraArgs": [{ "name": "v", "value": "4" }], "certSANs": ["api.example.org"] },
            "controllerManager": {}, "scheduler": {}, "dns": { "disabled": false }, "proxy": { "disabled": true },
            "etcd": { "local": {
                "imageRepository": "registry.example.org/etcd-io", "imageTag": "3.6.5-0", "dataDir": "/srv/etcd",
                "extraArgs": [{ "name": "quota-backend-bytes", "value": "8589934592" }],
                "extraEnvs": [{ "name": "GODEBUG", "value": "netdns=go" }],
                "serverCertSANs": ["etcd.example.org", "10.0.0.100"], "peerCertSANs": ["*.peers.example.org"],
            } },
        }),
    ]
}

/// Returns the JSON pointers of all values below this one.
fn pointers(value: &Value, here: &str) -> Vec<String> {
    let below: Vec<(String, &Value)> = match value {
        Value::Object(entries) => entries.iter().map(|(key, value)| (key.replace('/', "~1"), value)).collect(),
        Value::Array(items) => items.iter().enumerate().map(|(i, item)| (i.to_string(), item)).collect(),
        _ => Vec::new(),
    };
    let with_below = |(key, value): (String, &Value)| {
        let pointer = format!("{here}/{key}");
        let mut all = pointers(value, &pointer);
        all.push(pointer);
        all
    };
    below.into_iter().flat_map(with_below).collect()
}

/// Returns files that differ from the good one in one place each, with what was changed.
fn changed() -> Vec<(String, Vec<Value>)> {
    let good = everything();
    let mut all = vec![("nothing".to_owned(), good.clone())];
    for (number, document) in good.iter().enumerate() {
        for (at, pointer) in pointers(document, "").into_iter().enumerate() {
            let mut without = good.clone();
            let (parent, key) = pointer.rsplit_once('/').expect("a pointer");
            if let Some(Value::Object(entries)) = without[number].pointer_mut(parent) {
                entries.remove(key);
                all.push((format!("without {pointer}"), without));
            }
            for value in (0..EACH).map(|n| VALUES[(at + n * 5) % VALUES.len()]) {
                let mut other = good.clone();
                *other[number].pointer_mut(&pointer).expect("it is there") = serde_json::from_str(value).expect("JSON");
                all.push((format!("{pointer} = {value}"), other));
            }
        }
    }
    all
}

/// Whether the real kubeadm accepts the file.
fn kubeadm_accepts(kubeadm: &Path, file: &Path) -> bool {
    let mut command = Command::new(kubeadm);
    command.args(["config", "validate", "--config"]).arg(file).stdout(Stdio::null()).stderr(Stdio::null());
    command.status().expect("kubeadm runs").success()
}

#[test]
#[ignore = "cargo xtask node"]
fn what_kubeadm_accepts_is_accepted() {
    let kubeadm = Parts::of(NEWEST).kubernetes.join("kubeadm");
    let scratch = Scratch::new();
    let all = changed();
    let (mut accepted, mut refused) = (0, Vec::new());
    for (what, documents) in &all {
        let file = scratch.join("kubeadm.yaml");
        let text: Vec<String> = documents.iter().map(Value::to_string).collect();
        fs::write(&file, text.join("\n---\n")).expect("there is room");
        if !kubeadm_accepts(&kubeadm, &file) {
            continue;
        }
        accepted += 1;
        if let Err(diagnostic) = NodeFile::read(&file, NodeKind::Join, false) {
            let text = diagnostic.to_string();
            if !REASONS.iter().any(|(part, _)| text.contains(part)) {
                refused.push(format!("{what}: {text}"));
            }
        }
    }
    assert!(all.len() >= 500 && accepted >= 150, "{accepted} of {}", all.len());
    assert!(refused.is_empty(), "runner refuses {} of them:\n{}", refused.len(), refused.join("\n"));
}
