//! Tests of `runner watch` with Kubernetes: real etcd, and a stand-in API server that grants what the DaemonSet has.

use runner_harness::{InjectedFault, KubeApi, RealMember, SOON, Spawned, Stage, Tls, newest};
use serde_json::{Value, json};

use super::watch::{says, stop, voters, votes};

const MANIFESTS: &str = include_str!("../../../../runner/manifests/watch.yaml");
const USER: &str = "system:serviceaccount:kube-system:runner-watch";

/// A cluster of one voter, and an API server that knows its pod.
async fn set() -> (Stage, KubeApi) {
    let stage = Stage::set(1, &newest(), Tls::On).await;
    let api = KubeApi::start(&stage.cluster.scratch).await;
    api.rbac(MANIFESTS);
    api.put(json!({
        "apiVersion": "v1", "kind": "Pod", "spec": { "nodeName": "m1" },
        "metadata": {
            "name": "etcd-m1", "namespace": "kube-system", "labels": { "component": "etcd", "tier": "control-plane" },
            "annotations": { runner_kubernetes::ADVERTISE_CLIENT_URLS: stage.cluster.endpoints()[0] },
        },
    }));
    (stage, api)
}

fn watch(stage: &Stage, api: &KubeApi, args: &[&str]) -> Spawned {
    let mut command = stage.node.command("watch");
    command.args(args).args(["--output", "json", "--pki-dir"]).arg(stage.cluster.scratch.join("pki"));
    command.arg("--kubeconfig").arg(api.user(USER));
    Spawned::start(command)
}

async fn learner(stage: &Stage) -> RealMember {
    let (mut learner, _) = stage.cluster.add_by_hand("by-hand").await;
    learner.start();
    learner
}

fn node(labels: &Value, annotations: &Value) -> Value {
    json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": "by-hand", "labels": labels, "annotations": annotations } })
}

#[tokio::test]
async fn a_learner_gets_its_vote_when_its_node_says_so() {
    let (stage, api) = set().await;
    let watcher = watch(&stage, &api, &["label:etcd=voter", "--except", "annotation:hold"]);
    let _learner = learner(&stage).await;
    says(&watcher, "by-hand: left alone until Kubernetes has a Node of this name").await;
    api.put(node(&json!({ "etcd": "other" }), &json!({})));
    says(&watcher, "its Node has no label or annotation that is watched for").await;
    api.put(node(&json!({ "etcd": "voter" }), &json!({ "hold": "a new disk" })));
    says(&watcher, "left alone, as its Node has annotation:hold").await;
    api.inject("/api/v1/nodes", InjectedFault::Hang);
    says(&watcher, "left alone until its Node can be read").await;
    assert!(watcher.events().is_empty(), "no promotion has begun");
    api.put(node(&json!({ "etcd": "voter" }), &json!({})));
    api.behave();
    votes(&stage.cluster, "by-hand").await;
    stop(watcher).await;
}

#[tokio::test]
async fn a_label_ends_a_promotion_that_is_under_way() {
    let (stage, api) = set().await;
    api.put(node(&json!({}), &json!({})));
    let mut watcher = watch(&stage, &api, &["--all", "--except", "label:standby", "--stability", "1m"]);
    let _learner = learner(&stage).await;
    watcher.event("step-finished", "lock", SOON).await;
    api.put(node(&json!({ "standby": "" }), &json!({})));
    let ended = watcher.event("run-finished", "", SOON).await;
    assert!(ended["outcome"] == "interrupted" && !ended.to_string().contains("runner promote"), "{ended}");
    says(&watcher, "interrupting the promotion: by-hand is left alone, as its Node has label:standby").await;
    says(&watcher, "by-hand: left alone, as its Node has label:standby").await;
    assert_eq!(voters(&stage.cluster).await, ["m1"]);
    stop(watcher).await;
}

/// The API server is away when the watcher starts, and again from the moment at which it has found etcd.
#[tokio::test]
async fn the_api_server_is_needed_only_to_find_etcd() {
    let (stage, api) = set().await;
    api.stop().await;
    let watcher = watch(&stage, &api, &["--all"]);
    says(&watcher, "etcd cannot be found through Kubernetes").await;
    api.come_back().await;
    says(&watcher, "watching for every learner").await;
    api.stop().await;
    let _learner = learner(&stage).await;
    votes(&stage.cluster, "by-hand").await;
    stop(watcher).await;
}

#[tokio::test]
async fn a_renewed_kubeconfig_is_read() {
    let (stage, api) = set().await;
    api.put(node(&json!({ "voter": "" }), &json!({})));
    let (kubeconfig, mut command) = (api.strangers_kubeconfig(), stage.node.command("watch"));
    command.args(["label:voter", "--endpoints", &stage.cluster.endpoints()[0], "--kubeconfig"]).arg(&kubeconfig);
    command.arg("--pki-dir").arg(stage.cluster.scratch.join("pki"));
    let (watcher, _learner) = (Spawned::start(command), learner(&stage).await);
    says(&watcher, "denies runner access").await;
    std::fs::rename(api.user(USER), kubeconfig).expect("it is the test's");
    votes(&stage.cluster, "by-hand").await;
    stop(watcher).await;
}
