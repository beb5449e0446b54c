//! The recipe for zones, with the Nodes of a stand-in API server.

use runner_harness::{KubeApi, Stage, Tls, newest};
use serde_json::json;

use super::commands::{expect_refusal, list_voters, run};
use super::page::write_policy;

const ZONE_KEY: &str = "topology.kubernetes.io/zone";

fn put_node(api: &KubeApi, name: &str, zone: &str) {
    api.put(json!({ "apiVersion": "v1", "kind": "Node", "metadata": { "name": name, "labels": { ZONE_KEY: zone } } }));
}

#[tokio::test]
async fn a_zone_is_free_only_for_the_successor_of_its_voter() {
    let stage = Stage::set(2, &newest(), Tls::Off).await;
    let api = KubeApi::start(&stage.cluster.scratch).await;
    let policy = write_policy(&stage.cluster.scratch, "Voters in different zones", &[]);
    let run_in_zone = async |line: &[&str], zone: Option<&str>| {
        let label = zone.map(|zone| format!("--label={ZONE_KEY}={zone}"));
        let mut line = [line, &["--kubeconfig", api.kubeconfig.to_str().unwrap()]].concat();
        line.extend(label.as_deref());
        run(&stage, &policy, &line).await
    };

    put_node(&api, "m1", "a");
    assert_eq!(expect_refusal(run_in_zone(&["check"], None).await, "zone-unknown"), "no zone is known for m2, new");

    put_node(&api, "m2", "b");
    put_node(&api, "new", "c");
    run_in_zone(&["check"], None).await.expect_code(0);

    let contradicted = run_in_zone(&["check"], Some("d")).await.expect_code(10);
    assert!(contradicted.stdout.contains("contradicts the Node new"), "{}", contradicted.stdout);

    api.stop().await;
    expect_refusal(run_in_zone(&["check"], Some("c")).await, "zone-unknown");
    api.come_back().await;

    api.take("nodes", "", "new");
    assert_eq!(expect_refusal(run_in_zone(&["check"], Some("b")).await, "zone-taken"), "another voter is in the zone b");

    let replace = ["replace", "m2", "--yes"];
    expect_refusal(run_in_zone(&replace, Some("a")).await, "zone-taken");
    stage.assert_baseline().await;

    run_in_zone(&replace, Some("b")).await.expect_code(0);
    assert_eq!(list_voters(&stage).await, ["m1", "new"]);
}

#[tokio::test]
async fn a_fourth_voter_may_share_a_zone_only_beside_three_zones() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let scratch = &stage.cluster.scratch;
    let api = KubeApi::start(scratch).await;
    let policy = write_policy(scratch, "Voters in different zones", &[]);
    let text = format!(
        "apiVersion: kubeadm.k8s.io/v1beta3\nkind: JoinConfiguration\ncontrolPlane: {{}}\n\
         nodeRegistration: {{kubeletExtraArgs: {{node-labels: {ZONE_KEY}=a}}}}\n"
    );
    let config = scratch.write("join.yaml", text);
    let files = ["--kubeconfig", api.kubeconfig.to_str().unwrap(), "--config", config.to_str().unwrap()];
    let ask = async |line: &[&str]| run(&stage, &policy, &[line, &files].concat()).await;
    for (name, zone) in [("m1", "a"), ("m2", "b"), ("m3", "b")] {
        put_node(&api, name, zone);
    }
    expect_refusal(ask(&["check"]).await, "zone-taken");
    ask(&["check", &format!("--label={ZONE_KEY}=d")]).await.expect_code(0);

    put_node(&api, "m3", "c");
    ask(&["check"]).await.expect_code(0);

    // The machine that asks for another node has its own member at these ports.
    let _taken = std::net::TcpListener::bind((stage.node.address, stage.node.peer_port)).unwrap();
    ask(&["replace", "m1", "--dry-run"]).await.expect_code(10);
    ask(&["replace", "m1", "--dry-run", "--for-other-node"]).await.expect_code(0);
    expect_refusal(ask(&["replace", "m2", "--dry-run", "--for-other-node"]).await, "zone-taken");
    assert_eq!(list_voters(&stage).await, ["m1", "m2", "m3"]);
}
