//! Tests of Kubernetes' side of a join, with a stand-in API server and real etcd: runner finds etcd through its pods,
//! and shows the join as a progress entry and Events, with the least rights. Whatever happens to the API, the
//! join goes on.

use std::path::Path;
use std::process::Command;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use runner_harness::{Finished, InjectedFault, KubeApi, SOON, Spawned, Stage, Tls, eventually, newest, trust_no_ca};
use serde_json::{Value, json};
use tokio::io::{AsyncReadExt, AsyncWriteExt, copy_bidirectional};
use tokio::net::{TcpListener, TcpStream};

/// The manifest of runner's rights, which operators apply.
const RBAC: &str = include_str!("../../../../runner/manifests/rbac.yaml");

/// The user that gets these rights.
const RUNNER: &str = "system:serviceaccount:kube-system:runner";

const PROGRESS: (&str, &str, &str) = ("configmaps", "kube-system", "runner-etcd-joins");

/// An etcd cluster, and an API server with a Pod and a Node for each of its members.
struct Scene {
    stage: Stage,
    api: KubeApi,
}

impl Scene {
    async fn set(members: usize) -> Self {
        let stage = Stage::set(members, &newest(), Tls::On).await;
        let api = KubeApi::start(&stage.cluster.scratch).await;
        for (i, url) in stage.cluster.endpoints().iter().enumerate() {
            let name = format!("m{}", i + 1);
            api.put(node(&name, true));
            api.put(pod(&name, url));
        }
        Self { stage, api }
    }

    /// The command of runner for the node, without endpoints.
    fn command(&self, subcommand: &str, kubeconfig: &Path) -> Command {
        let mut command = self.stage.node.command(subcommand);
        let Self { stage: Stage { node, .. }, .. } = self;
        command.args(["--name", &node.name, "--advertise-address", "127.0.0.1", "--metrics-url", &node.metrics_url]);
        command.args(["--peer-port", &node.peer_port.to_string(), "--client-port", &node.client_port.to_string()]);
        command.arg("--data-dir").arg(&node.data_dir).arg("--etcd").arg(&node.binary.path);
        command.arg("--pki-dir").arg(&node.pki_dir).arg("--kubeconfig").arg(kubeconfig).args(["--output", "json"]);
        command.arg("--launcher=process");
        command
    }

    fn join(&self, kubeconfig: &Path) -> Spawned {
        Spawned::start(self.command("join", kubeconfig))
    }

    /// Kills a join that has added its learner and has shown itself in the API, which it does in the
    /// background.
    async fn kill_a_join(&self) {
        let mut command = self.command("join", &self.api.kubeconfig);
        command.args(["--stability", "10m"]);
        let mut run = Spawned::start(command);
        run.event("step-started", "start-member", SOON).await;
        let is_shown = || self.entry().is_some() && !self.reasons().is_empty();
        eventually("the entry and the Event", SOON, async || is_shown().then_some(()).ok_or("not yet")).await;
        run.kill();
    }

    /// Starts `runner check`, which needs no argument about a member.
    fn check(&self, whom: &str) -> Spawned {
        Spawned::start(self.check_by(whom, &self.api.kubeconfig))
    }

    /// The command `runner check` with this kubeconfig.
    fn check_by(&self, whom: &str, kubeconfig: &Path) -> Command {
        let mut check = self.stage.node.command("check");
        check.args(["--for", whom, "--output", "json"]);
        check.arg("--pki-dir").arg(self.stage.cluster.scratch.join("pki"));
        check.arg("--kubeconfig").arg(kubeconfig);
        check
    }

    /// Returns the node's entry in the progress ConfigMap, or `None` if it has none.
    fn entry(&self) -> Option<Value> {
        let map = self.api.object(PROGRESS.0, PROGRESS.1, PROGRESS.2)?;
        let text = map["data"][&self.stage.node.name].as_str()?;
        Some(serde_json::from_str(text).expect("JSON"))
    }

    /// Returns the reasons of the Events, oldest first.
    fn reasons(&self) -> Vec<String> {
        let mut events = self.api.objects("events.events.k8s.io");
        events.sort_by_key(|event| event["eventTime"].to_string());
        events.iter().map(|event| event["reason"].as_str().expect("a reason").to_owned()).collect()
    }
}

pub(super) fn node(name: &str, ready: bool) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Node",
        "metadata": { "name": name, "labels": { "node-role.kubernetes.io/control-plane": "" } },
        "status": { "conditions": [{ "type": "Ready", "status": if ready { "True" } else { "False" } }] },
    })
}

pub(super) fn pod(node: &str, url: &str) -> Value {
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": {
            "name": format!("etcd-{node}"), "namespace": "kube-system",
            "labels": { "component": "etcd", "tier": "control-plane" },
            "annotations": { "kubeadm.kubernetes.io/etcd.advertise-client-urls": url },
        },
        "spec": { "nodeName": node, "containers": [{ "name": "etcd", "image": "registry.k8s.io/etcd:3.6.6-0" }] },
    })
}

/// Returns the codes of the warnings and errors that were reported.
fn codes(ended: &Finished) -> Vec<String> {
    let events = ended.stdout.lines().map(|line| serde_json::from_str::<Value>(line).expect("JSON"));
    let found = events.filter(|e| e["kind"] == "finding" && e["severity"] != "info");
    found.map(|e| e["code"].as_str().unwrap_or_default().to_owned()).collect()
}

#[tokio::test]
async fn the_summary_of_the_checks_counts_a_warning_from_before_them() {
    let scene = Scene::set(2).await;
    let mut command = scene.command("join", &scene.api.kubeconfig);
    command.env("ETCD_ELECTION_TIMEOUT", "5000");
    let ended = Spawned::start(command).finish(SOON).await.expect_code(0);

    let early = ended.stderr.lines().filter(|line| line.starts_with("warning:")).count();
    let in_run = codes(&ended);
    assert!(in_run.iter().any(|code| code == "etcd-variable-ignored"), "{ended:#?}");
    let step = ended.events_of("step-finished").into_iter().find(|step| step["step"] == "check").unwrap();
    assert!(step["summary"].as_str().unwrap().starts_with(&format!("{} warning", early + in_run.len())), "{ended:#?}");
}

#[tokio::test]
async fn a_join_with_the_least_rights_finds_etcd_and_is_seen() {
    let scene = Scene::set(3).await;
    scene.api.rbac(RBAC);
    let ended = scene.join(&scene.api.user(RUNNER)).finish(SOON).await.expect_code(0);
    scene.stage.assert_joined().await;
    assert_eq!(codes(&ended), Vec::<String>::new(), "{}", ended.stdout);
    assert_eq!(scene.entry(), None, "nothing is left to do, so nothing is left");
    assert_eq!(scene.reasons(), ["EtcdJoinStarted", "EtcdMemberPromoted", "EtcdJoined"]);
    let calls = scene.api.calls();
    let wrote = |method: &str, part: &str| calls.iter().any(|c| c.method == method && c.target.contains(part));
    assert!(wrote("POST", "/configmaps") && wrote("PATCH", "/configmaps/runner-etcd-joins"), "{calls:?}");
}

/// Starts a proxy that knows the method CONNECT. Returns its URL, and the targets that it was asked for.
async fn proxy() -> (String, Arc<Mutex<Vec<String>>>) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("its address"));
    let asked = Arc::<Mutex<Vec<String>>>::default();
    let targets = Arc::clone(&asked);
    tokio::spawn(async move {
        while let Ok((mut client, _)) = listener.accept().await {
            let targets = Arc::clone(&targets);
            tokio::spawn(async move {
                let mut request = Vec::new();
                while !request.ends_with(b"\r\n\r\n") {
                    request.push(client.read_u8().await?);
                }
                let request = String::from_utf8_lossy(&request).into_owned();
                let target = request.split(' ').nth(1).unwrap_or_default();
                targets.lock().expect("no panic").push(target.to_owned());
                let mut server = TcpStream::connect(target).await?;
                client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").await?;
                copy_bidirectional(&mut client, &mut server).await
            });
        }
    });
    (url, asked)
}

/// Whoever sets `HTTPS_PROXY` on a node means the internet, and not the node's own API server. A kubeconfig's `proxy-url`
/// is followed.
#[tokio::test]
async fn a_proxy_is_asked_where_the_kubeconfig_names_it() {
    let scene = Scene::set(1).await;
    let (url, asked) = proxy().await;
    let check = async |kubeconfig: &Path, environment: &str| {
        let mut command = scene.check_by("worker", kubeconfig);
        command.env("HTTPS_PROXY", environment).env_remove("NO_PROXY").env_remove("no_proxy");
        let ended = Spawned::start(command).finish(SOON).await.expect_code(0);
        assert_eq!(codes(&ended), Vec::<String>::new(), "{}", ended.stdout);
    };
    check(&scene.api.kubeconfig, &url).await;
    assert_eq!(*asked.lock().expect("no panic"), Vec::<String>::new());

    let mut config: Value = serde_json::from_slice(&std::fs::read(&scene.api.kubeconfig).unwrap()).unwrap();
    config["clusters"][0]["cluster"]["proxy-url"] = url.into();
    let file = scene.stage.cluster.scratch.write("by-proxy", config.to_string());
    check(&file, "http://127.0.0.1:1").await;
    let server = scene.api.url.trim_start_matches("https://").to_owned();
    let asked = asked.lock().expect("no panic");
    assert!(!asked.is_empty() && asked.iter().all(|target| *target == server), "{asked:?}");
}

/// A kubeconfig that skips the verification works without a CA, even on a system that trusts none.
#[tokio::test]
async fn a_kubeconfig_that_verifies_nobody_needs_no_ca() {
    let scene = Scene::set(1).await;
    let mut config: Value = serde_json::from_slice(&std::fs::read(&scene.api.kubeconfig).unwrap()).unwrap();
    config["clusters"][0]["cluster"] = json!({ "server": scene.api.url, "insecure-skip-tls-verify": true });
    let file = scene.stage.cluster.scratch.write("verifies-nobody", config.to_string());
    let mut join = scene.command("join", &file);
    trust_no_ca(&mut join);
    let ended = Spawned::start(join).finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), Vec::<String>::new(), "{}", ended.stdout);
}

#[tokio::test]
async fn without_any_right_the_join_goes_on_with_etcd_alone() {
    let scene = Scene::set(1).await;
    let mut command = scene.command("join", &scene.api.user("nobody"));
    command.args(["--endpoints", &scene.stage.cluster.endpoints().join(",")]);
    let ended = Spawned::start(command).finish(SOON).await.expect_code(0);
    scene.stage.assert_joined().await;
    let codes = codes(&ended);
    assert!(!codes.is_empty() && codes.iter().all(|code| code == "kubernetes-denied"), "{codes:?}");
    assert!(ended.stdout.contains("cannot list resource"), "the API's own words: {}", ended.stdout);
}

#[tokio::test]
async fn etcd_is_not_found_without_pods_and_the_hint_says_what_helps() {
    let scene = Scene::set(1).await;
    scene.api.take("pods", "kube-system", "etcd-m1");
    let ended = scene.join(&scene.api.kubeconfig).finish(SOON).await.expect_code(13);
    assert!(
        ended.stderr.contains("Kubernetes knows no etcd pod") && ended.stderr.contains("pass --endpoints"),
        "{}",
        ended.stderr
    );
    scene.stage.assert_baseline().await;
}

/// A node that is not Ready causes a warning only, as long as its etcd answers: then just its kubelet has a problem.
#[tokio::test]
async fn a_node_that_is_not_ready_refuses_no_join_while_its_voter_answers() {
    let scene = Scene::set(3).await;
    scene.api.put(node("m2", false));
    let ended = scene.check("worker").finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), ["node-not-ready"]);
    let ended = scene.join(&scene.api.kubeconfig).finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), ["node-not-ready"]);
    scene.stage.assert_joined().await;
}

#[tokio::test]
async fn a_node_that_is_not_ready_and_whose_voter_is_silent_refuses_and_nothing_is_left() {
    let mut scene = Scene::set(3).await;
    scene.api.put(node("m2", false));
    scene.stage.cluster.stop(1).await;
    let ended = scene.join(&scene.api.kubeconfig).finish(SOON).await.expect_code(10);
    assert!(codes(&ended).iter().any(|code| code == "node-not-ready"), "{}", ended.stdout);
    scene.stage.assert_baseline().await;
    assert_eq!(scene.entry(), None);
    assert_eq!(scene.reasons(), ["EtcdJoinStarted", "EtcdJoinRefused"]);
    // The check for a worker finds the same, without any argument about a member.
    let ended = scene.check("worker").finish(SOON).await.expect_code(10);
    assert!(codes(&ended).iter().any(|code| code == "node-not-ready"), "{}", ended.stdout);
}

#[tokio::test]
async fn an_api_that_is_away_is_said_once_and_costs_seconds() {
    let scene = Scene::set(1).await;
    scene.api.stop().await;
    let mut command = scene.command("join", &scene.api.kubeconfig);
    command.args(["--endpoints", &scene.stage.cluster.endpoints().join(",")]);
    let ended = Spawned::start(command).finish(SOON).await.expect_code(0);
    scene.stage.assert_joined().await;
    assert_eq!(codes(&ended), ["kubernetes-unreachable"], "{}", ended.stdout);
    // If only the API can tell where etcd is, or if the API is required, the join ends before anything is changed.
    let ended = scene.join(&scene.api.kubeconfig).finish(SOON).await.expect_code(13);
    assert!(ended.stderr.contains("pass --endpoints: then Kubernetes is not needed"), "{}", ended.stderr);
}

#[tokio::test]
async fn a_run_that_was_killed_is_seen_until_it_is_rolled_back_and_that_needs_no_api() {
    let scene = Scene::set(1).await;
    scene.kill_a_join().await;
    let entry = scene.entry().expect("others see that a join is under way");
    assert_eq!((entry["operation"].as_str(), entry["conditions"][0]["status"].as_str()), (Some("join"), Some("True")));
    let mut status = scene.stage.node.status(&scene.stage.cluster.endpoints());
    status.arg("--kubeconfig").arg(&scene.api.kubeconfig);
    let shown = Spawned::start(status).finish(SOON).await.expect_code(0);
    let shown: Value = serde_json::from_str(&shown.stdout).expect("JSON");
    assert_eq!(shown["joins"]["entries"][0]["node"], "new");
    // A write that was under way at the kill may have changed the phase since.
    assert_eq!(shown["joins"]["entries"][0]["phase"], scene.entry().expect("it stays")["phase"]);
    scene.api.stop().await;
    let ended = scene.stage.node.rollback().finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), ["kubernetes-unreachable"], "{}", ended.stdout);
    scene.stage.assert_baseline().await;
}

#[tokio::test]
async fn a_rollback_takes_back_what_the_killed_run_had_shown() {
    let scene = Scene::set(1).await;
    scene.kill_a_join().await;
    let ended = scene.stage.node.rollback().finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), Vec::<String>::new(), "{}", ended.stdout);
    scene.stage.assert_baseline().await;
    assert_eq!(scene.entry(), None);
    assert_eq!(scene.reasons(), ["EtcdJoinStarted", "EtcdRollbackStarted", "EtcdJoinRolledBack"]);
}

#[tokio::test]
async fn the_node_is_marked_where_that_was_asked_for() {
    let scene = Scene::set(1).await;
    scene.api.rbac(RBAC);
    scene.api.rbac(
        r#"{"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "runner-mark"},
            "roleRef": {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "runner-mark"},
            "subjects": [{"kind": "ServiceAccount", "name": "runner", "namespace": "kube-system"}]}"#,
    );
    let taint = json!({ "key": "other", "effect": "NoExecute" });
    scene.api.put(json!({
        "apiVersion": "v1", "kind": "Node", "metadata": { "name": "new", "labels": { "zone": "a" } },
        "spec": { "taints": [taint] },
    }));
    let mut command = scene.command("join", &scene.api.user(RUNNER));
    command.arg("--mark-control-plane");
    let ended = Spawned::start(command).finish(SOON).await.expect_code(0);
    assert_eq!(codes(&ended), Vec::<String>::new());
    let node = scene.api.object("nodes", "", "new").expect("it is there");
    assert_eq!(node["metadata"]["labels"]["node-role.kubernetes.io/control-plane"], "");
    assert_eq!(node["metadata"]["labels"]["zone"], "a");
    assert_eq!(node["spec"]["taints"][0], taint);
    assert_eq!(node["spec"]["taints"][1]["effect"], "NoSchedule");
}

#[tokio::test]
async fn a_slow_api_does_not_hold_up_the_end_for_long() {
    let scene = Scene::set(1).await;
    scene.api.inject("/apis/events.k8s.io/*", InjectedFault::Slow(Duration::from_secs(600)));
    let ended = scene.join(&scene.api.kubeconfig).finish(SOON).await.expect_code(0);
    scene.stage.assert_joined().await;
    assert_eq!(codes(&ended), ["kubernetes-unreachable"], "{}", ended.stdout);
}
