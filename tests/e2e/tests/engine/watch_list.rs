//! Tests of one `runner watch` for several real clusters, each with its own CA.

use std::process::Command;

use runner_harness::{Node, RealCluster, SOON, Scratch, Spawned, Tls, eventually, free_port, http_get, newest};
use serde_json::{Value, json};

use super::watch::{says, stop, voters, votes};

fn entry(name: &str, cluster: &RealCluster) -> Value {
    json!({ "name": name, "endpoints": cluster.endpoints(), "pkiDir": cluster.scratch.join("pki") })
}

fn watch(scratch: &Scratch, clusters: &[Value]) -> Command {
    let list = json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "ClusterList", "clusters": clusters });
    let list = scratch.write("list.yaml", list.to_string());
    let mut command = Node::plan(scratch, "watcher", &newest(), Tls::On).command("watch");
    command.args(["--all", "--output", "json", "--clusters"]).arg(list);
    command
}

fn policy(scratch: &Scratch, name: &str, spec: &Value) -> Value {
    let policy =
        json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": name }, "spec": spec });
    scratch.write(name, policy.to_string());
    name.into()
}

/// A hundred clusters hang, one has no certificates, and one is in a long promotion. If the watcher waited for each that
/// hangs, the last cluster would have its first turn after minutes.
#[tokio::test]
async fn no_cluster_holds_up_another() {
    let (scratch, etcd) = (Scratch::new(), newest());
    let (slow, quick) = tokio::join!(RealCluster::start(1, &etcd, Tls::On), RealCluster::start(1, &etcd, Tls::On));
    let hanging: Vec<_> = (0..100).map(|_| std::net::TcpListener::bind("127.0.0.1:0").expect("a port")).collect();
    let mut clusters = Vec::new();
    for (number, listener) in hanging.iter().enumerate() {
        clusters.push(entry(&format!("hangs-{number}"), &slow));
        clusters[number]["endpoints"] = json!([listener.local_addr().expect("it has one")]);
    }
    clusters[0]["pkiDir"] = "nowhere".into();
    clusters.extend([entry("slow", &slow), entry("quick", &quick)]);
    clusters[100]["policy"] = policy(&scratch, "slow.yaml", &json!({ "gate": { "stability": "5m" } }));
    clusters[101]["policy"] = policy(&scratch, "quick.yaml", &json!({ "backup": { "folder": scratch.path() } }));
    let (mut command, probes) = (watch(&scratch, &clusters), format!("127.0.0.1:{}", free_port()));
    command.args(["--health-address", &probes]);
    let mut watcher = Spawned::start(command);

    let (mut waits, _) = slow.add_by_hand("waits").await;
    waits.start();
    assert_eq!(watcher.event("step-finished", "lock", SOON).await["cluster"], "slow");
    let (mut learner, _) = quick.add_by_hand("by-hand").await;
    learner.start();
    votes(&quick, "by-hand").await;
    assert!(scratch.join("quick").read_dir().expect("it has a folder for backups").next().is_some());

    says(&watcher, "[hangs-0] error: ").await;
    says(&watcher, "[hangs-99] cannot read the cluster").await;
    for (path, status) in [("/livez", 200), ("/readyz", 200), ("/readyz/slow", 200), ("/readyz/hangs-1", 503)] {
        let answers = async || match http_get(&probes, path).await {
            Ok((is, _)) if is == status => Ok(()),
            other => Err(format!("{other:?}")),
        };
        eventually(path, SOON, answers).await;
    }
    stop(watcher).await;
    assert_eq!(voters(&slow).await, ["m1"]);
}

#[tokio::test]
async fn a_list_that_could_mix_up_clusters_is_refused() {
    let scratch = Scratch::new();
    let at = |name: &str, url: &str| json!({ "name": name, "endpoints": [url], "pkiDir": name });
    let refused = async |command: Command, text: &str| {
        let ended = Spawned::start(command).finish(SOON).await.expect_code(2);
        assert!(ended.stderr.contains(text), "{}", ended.stderr);
    };
    refused(watch(&scratch, &[at("a", "a:2379"), at("b", "https://a:2379/")]), "is already an endpoint of a").await;
    refused(watch(&scratch, &[at("a", "a")]), "clusters[0].endpoints: \"https://a\" has no port").await;
    refused(watch(&scratch, &[json!({ "name": "a", "endpoints": ["a:2379"] })]), "give `pkiDir`").await;
    let mut command = watch(&scratch, &[at("a", "a:2379")]);
    command.env("ETCDCTL_USER", "root:secret");
    refused(command, "--clusters cannot be used with ETCDCTL_USER").await;
    // This machine's own Kubernetes is another cluster's.
    let mut command = watch(&scratch, &[at("a", "a:2379")]);
    command.args(["--except", "label:standby"]).env("KUBECONFIG", scratch.join("list.yaml"));
    refused(command, "the cluster a: label:standby needs the Kubernetes API").await;
}

/// `--all` does not beat what a cluster's own policy says, and its kubeconfig runs no program beside all clusters' keys.
#[tokio::test]
async fn a_cluster_has_its_own_rules_and_runs_no_program() {
    let scratch = Scratch::new();
    let exec = json!({ "apiVersion": "client.authentication.k8s.io/v1", "command": "touch", "args": [scratch.join("ran")] });
    refuse_user(&scratch, json!({ "exec": exec }), "it runs a program for its credentials").await;
    assert!(!scratch.join("ran").exists());
}

#[tokio::test]
async fn a_clusters_kubeconfig_names_no_token_file() {
    let scratch = Scratch::new();
    refuse_user(&scratch, json!({ "tokenFile": scratch.write("private", "of-another-cluster") }), "`tokenFile`").await;
}

async fn refuse_user(scratch: &Scratch, user: serde_json::Value, reason: &str) {
    let cluster = RealCluster::start(1, &newest(), Tls::On).await;
    let kubeconfig = json!({
        "apiVersion": "v1", "kind": "Config", "current-context": "c", "users": [{ "name": "u", "user": user }],
        "contexts": [{ "name": "c", "context": { "cluster": "c", "user": "u" } }],
        "clusters": [{ "name": "c", "cluster": { "server": "http://127.0.0.1:1" } }],
    });
    scratch.write("kubeconfig", kubeconfig.to_string());
    let mut own = entry("own", &cluster);
    let rules = json!({ "watch": { "members": ["label:voter"], "except": ["hold"], "voters": 5 } });
    (own["kubeconfig"], own["policy"]) = ("kubeconfig".into(), policy(scratch, "own.yaml", &rules));
    let mut command = watch(scratch, &[own]);
    command.arg("--voters=3");
    let watcher = Spawned::start(command);
    says(&watcher, "[own] watching for label:voter except hold, until there are 5 voters").await;
    says(&watcher, "[own] the exception hold is no member's name or id yet").await;
    let (mut learner, _) = cluster.add_by_hand("by-hand").await;
    learner.start();
    says(&watcher, reason).await;
    stop(watcher).await;
    assert_eq!(voters(&cluster).await, ["m1"]);
}

#[tokio::test]
async fn a_required_policy_is_asked_for_in_the_list() {
    let (scratch, cluster) = (Scratch::new(), RealCluster::start(1, &newest(), Tls::On).await);
    policy(&scratch, "required.yaml", &json!({}));
    let mut require = Node::plan(&scratch, "operator", &newest(), Tls::Off).stateless("policy");
    require.arg("require").arg(scratch.join("required.yaml")).args(["--endpoints", &cluster.endpoints().join(",")]);
    require.arg("--pki-dir").arg(cluster.scratch.join("pki"));
    Spawned::start(require).finish(SOON).await.expect_code(0);

    let watcher = Spawned::start(watch(&scratch, &[entry("own", &cluster)]));
    says(&watcher, "this cluster's `policy`").await;
    stop(watcher).await;
}

#[tokio::test]
async fn status_shows_the_worst_cluster_first_and_exits_by_it() {
    let (scratch, etcd) = (Scratch::new(), newest());
    let (well, mut hurt) = tokio::join!(RealCluster::start(1, &etcd, Tls::On), RealCluster::start(3, &etcd, Tls::On));
    hurt.make_leader(0).await;
    hurt.kill(2);
    let without_keys = json!({ "name": "c", "endpoints": [format!("127.0.0.1:{}", free_port())], "pkiDir": "nowhere" });
    let entries = [entry("a", &well), entry("b", &hurt), without_keys];
    let run = async |count: usize, flags: &[&str]| {
        let list = json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "ClusterList", "clusters": entries[..count] });
        let mut command = Node::plan(&scratch, "reader", &etcd, Tls::On).command("status");
        command.args(flags).arg("--clusters").arg(scratch.write("list.yaml", list.to_string()));
        Spawned::start(command).finish(SOON).await
    };

    run(1, &["--check"]).await.expect_code(0);
    run(2, &["--check"]).await.expect_code(4);
    let table = run(2, &[]).await.expect_code(0).stdout;
    assert_eq!(String::from_iter(table.lines().skip(1).map(|line| &line[..1])), "ba", "{table}");
    let all: Value = serde_json::from_str(&run(3, &["--check", "--output=json"]).await.expect_code(13).stdout).unwrap();
    let lines = all["clusters"].as_array().unwrap().iter().map(|it| json!([it["name"], it["state"], it["healthyVoters"]]));
    assert_eq!(Value::from_iter(lines), json!([["c", "unknown", null], ["b", "warning", 2], ["a", "ok", 1]]));
    assert_eq!(all["clusters"][1]["causes"][0]["code"], "member-down");

    hurt.kill(1);
    run(2, &["--check"]).await.expect_code(5);
}
