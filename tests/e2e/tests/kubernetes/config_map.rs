//! Tests of the settings that a member gets from kubeadm's ConfigMap.

use std::path::PathBuf;

use runner_harness::{Finished, InjectedFault, KubeApi, SOON, Spawned, Stage, Tls, newest, processes_of};
use serde_json::json;

const CONFIG_MAP_PATH: &str = "/api/v1/namespaces/kube-system/configmaps/kubeadm-config";
const CLUSTER_HEAD: &str = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\n";
const JOIN_DOCUMENT: &str = "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\ncontrolPlane: {}\n";

/// A cluster whose ConfigMap sets the data directory and an argument.
struct Scene {
    stage: Stage,
    api: KubeApi,
    document: String,
    profile: PathBuf,
}

impl Scene {
    async fn start() -> Self {
        let stage = Stage::set(1, &newest(), Tls::On).await;
        let scratch = &stage.cluster.scratch;
        let api = KubeApi::start(scratch).await;
        let local = json!({ "dataDir": stage.node.data_dir, "extraArgs": [{ "name": "snapshot-count", "value": "4321" }] });
        let document = format!("{CLUSTER_HEAD}etcd: {{local: {local}}}\n");
        api.put(json!({
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": { "name": "kubeadm-config", "namespace": "kube-system" },
            "data": { "ClusterConfiguration": format!("{document}certificatesDir: /etc/kubernetes/pki\n") },
        }));
        api.put(super::side::node("m1", true));
        api.put(super::side::pod("m1", &stage.cluster.endpoints()[0]));
        // A join that misses the ConfigMap must not write to this machine's /var/lib/etcd.
        let profile = scratch.write(
            "profile.toml",
            format!(
                "apiVersion = 'runner.dev/v1alpha1'\nname = 'test'\n[paths]\ndata = {:?}\n",
                scratch.join("default-data")
            ),
        );
        Self { stage, api, document, profile }
    }

    async fn run(&self, subcommand: &str, config: Option<&str>, args: &[&str]) -> Finished {
        let node = &self.stage.node;
        let mut command = node.command(subcommand);
        command.arg("--launcher=process");
        command.args(["--name", &node.name, "--advertise-address=127.0.0.1", "--metrics-url", &node.metrics_url]);
        command.args(["--peer-url", &node.peer_url(), "--client-url", &node.client_url()]).args(args);
        command.arg("--etcd").arg(&node.binary.path).arg("--pki-dir").arg(&node.pki_dir);
        command.arg("--profile").arg(&self.profile).env("KUBECONFIG", &self.api.kubeconfig);
        if let Some(text) = config {
            command.arg("--config").arg(self.stage.cluster.scratch.write("kubeadm.yaml", text));
        }
        Spawned::start(command).finish(SOON).await
    }

    fn endpoints_flag(&self) -> String {
        format!("--endpoints={}", self.stage.cluster.endpoints()[0])
    }

    fn assert_has_settings(&self) {
        let arguments = processes_of(&self.stage.node.data_dir).concat();
        assert!(arguments.contains("--snapshot-count=4321"), "{arguments:?}");
    }
}

#[tokio::test]
async fn the_config_map_wins_and_a_file_that_differs_is_reported() {
    let scene = Scene::start().await;
    let same = scene.run("check", Some(&scene.document), &[]).await.expect_code(0);
    assert!(!same.stderr.contains("differs"), "{}", same.stderr);

    let joined = scene.run("join", Some(CLUSTER_HEAD), &[&scene.endpoints_flag()]).await.expect_code(0);
    scene.assert_has_settings();
    assert!(joined.stderr.contains("differs in etcd.local.dataDir, etcd.local.extraArgs"), "{}", joined.stderr);
}

#[tokio::test]
async fn a_discovered_cluster_gives_its_settings_without_a_file() {
    let scene = Scene::start().await;
    scene.run("join", None, &[]).await.expect_code(0);
    scene.assert_has_settings();
}

#[tokio::test]
async fn a_busy_api_is_asked_again() {
    let scene = Scene::start().await;
    scene.api.inject_for("GET", CONFIG_MAP_PATH, InjectedFault::Status(429, String::new()), Some(1));
    scene.run("join", Some(JOIN_DOCUMENT), &[]).await.expect_code(0);
    scene.assert_has_settings();
}

#[tokio::test]
async fn an_unreadable_config_map_stops_the_join_before_any_change() {
    let scene = Scene::start().await;
    for (status, config) in [(503, Some(JOIN_DOCUMENT)), (403, Some(CLUSTER_HEAD)), (403, None)] {
        scene.api.inject(CONFIG_MAP_PATH, InjectedFault::Status(status, String::new()));
        let refused = scene.run("join", config, &[]).await.expect_code(13);
        assert!(refused.stderr.contains("--kubernetes off"), "{}", refused.stderr);
        scene.stage.assert_baseline().await;
        assert!(!scene.stage.node.pki_dir.join("etcd/peer.crt").exists());
    }
    scene.run("join", Some(&scene.document), &["--kubernetes=off", &scene.endpoints_flag()]).await.expect_code(0);
    scene.assert_has_settings();
}

#[tokio::test]
async fn settings_that_are_not_applied_are_named() {
    let scene = Scene::start().await;
    let patched = format!("{JOIN_DOCUMENT}patches: {{directory: /patches}}\n");
    for (config, flag, named) in [
        (None, scene.endpoints_flag().as_str(), "etcd.local.extraArgs"),
        (None, "--launcher=external", "--snapshot-count=4321"),
        (Some(patched.as_str()), "--launcher=process", "the patches in /patches"),
    ] {
        let files = scene.stage.cluster.client_files().expect("TLS");
        let cert = format!("--cert={}", files.cert.display());
        let key = format!("--key={}", files.key.display());
        let stderr = scene.run("check", config, &[flag, &cert, &key]).await.stderr;
        assert!(stderr.contains(named) && stderr.contains("[kubeadm-setting-ignored]"), "{flag}: {stderr}");
    }
}
