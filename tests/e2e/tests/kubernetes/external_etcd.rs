//! An etcd that runs outside of the control-plane nodes.

use runner_core::code::Code;
use runner_harness::{
    ClusterOptions, Family, Finished, KubeApi, Network, Node, RealCluster, SOON, Scratch, Spawned, Stage, Tls,
    in_a_network_of_its_own, newest,
};
use serde_json::{Value, json};

fn make_api_server(flags: &[String]) -> Value {
    let command = [&["kube-apiserver".to_owned()], flags].concat();
    json!({
        "apiVersion": "v1", "kind": "Pod",
        "metadata": { "name": "kube-apiserver", "namespace": "kube-system", "labels": { "tier": "control-plane" } },
        "spec": {
            "nodeName": "cp-1",
            "containers": [{ "name": "kube-apiserver", "command": command, "volumeMounts": [{ "name": "all", "mountPath": "/host" }] }],
            "volumes": [{ "name": "all", "hostPath": { "path": "/" } }],
        },
    })
}

async fn remove(stage: &Stage, flags: &[&str]) -> Finished {
    let mut command = stage.node.command("remove");
    command.args(["--insecure", "--endpoints", &stage.cluster.endpoints()[0], "--output=json"]).args(flags);
    Spawned::start(command).finish(SOON).await
}

#[tokio::test]
async fn the_last_member_that_an_api_server_lists_stays() {
    let stage = Stage::set(3, &newest(), Tls::Off).await;
    let api = KubeApi::start(&stage.cluster.scratch).await;
    api.put(make_api_server(&[format!("--etcd-servers={}", stage.cluster.endpoints()[1..].join(","))]));
    let kubeconfig = format!("--kubeconfig={}", api.kubeconfig.display());

    let findings = remove(&stage, &["m2", "--yes", &kubeconfig]).await.expect_code(0).events_of("finding");
    assert!(findings.iter().any(|finding| finding["code"] == "api-server-lists-member"), "{findings:?}");
    remove(&stage, &["m3", "--yes", &kubeconfig]).await.expect_refusal(Code::ApiServerWouldStop);

    assert_eq!(stage.list().await.len(), 2);
    remove(&stage, &["m3", "--dry-run", &kubeconfig, "--ignore-api-endpoint"]).await.expect_code(0);
}

#[tokio::test]
async fn a_check_that_cannot_look_keeps_only_a_working_member_of_kubernetes() {
    let mut stage = Stage::set(3, &newest(), Tls::Off).await;
    let api = KubeApi::start(&stage.cluster.scratch).await;
    let kubeconfig = format!("--kubeconfig={}", api.kubeconfig.display());
    remove(&stage, &["m3", "--dry-run"]).await.expect_code(0);
    stage.cluster.client().await.put("/registry/namespaces/default", "", None).await.unwrap();

    remove(&stage, &["m3", "--dry-run"]).await.expect_refusal(Code::ApiServersUnknown);
    remove(&stage, &["m3", "--dry-run", &kubeconfig]).await.expect_refusal(Code::ApiServersUnknown);
    api.stop().await;
    remove(&stage, &["m3", "--dry-run", &kubeconfig]).await.expect_refusal(Code::ApiServersUnknown);
    for waiver in ["--kubernetes=off", "--ignore-api-endpoint"] {
        remove(&stage, &["m3", "--dry-run", waiver]).await.expect_code(0);
    }

    stage.cluster.make_leader(0).await;
    stage.cluster.kill(2);
    runner_harness::eventually("the removal", SOON, async || {
        let removed = remove(&stage, &["m3", "--yes"]).await;
        if removed.status.success() { Ok(()) } else { Err(removed.stdout) }
    })
    .await;
}

#[tokio::test]
async fn status_finds_etcd_by_the_api_servers_flags() {
    // An API server that lists a loopback address has a stacked etcd.
    if !in_a_network_of_its_own() {
        return;
    }
    let folder = Scratch::new();
    let network = Network::enter(&folder, Family::V4);
    let options = ClusterOptions { members: 1, binary: newest(), tls: Tls::On, extra: Vec::new() };
    let cluster = RealCluster::start_at(network.address(), options).await;
    let (scratch, endpoint) = (&cluster.scratch, &cluster.endpoints()[0]);
    let node = Node::plan(scratch, "cp-1", &newest(), Tls::On);
    let pki = scratch.join("pki/etcd");
    let mut flags = vec![format!("--etcd-servers={endpoint}")];
    for (flag, file) in [("cafile", "ca.crt"), ("certfile", "healthcheck-client.crt"), ("keyfile", "healthcheck-client.key")]
    {
        flags.push(format!("--etcd-{flag}=/host{}", pki.join(file).display()));
    }
    scratch.write("cp-1/manifests/kube-apiserver.yaml", make_api_server(&flags).to_string());
    let paths =
        format!("[paths]\nkubeconfig = {:?}\npki = {:?}\n", scratch.join("cp-1/admin.conf"), scratch.join("cp-1/pki"));
    let profile = scratch.write("profile.toml", format!("apiVersion = 'runner.dev/v1alpha1'\nname = 'test'\n{paths}"));

    for flags in [&[][..], &["--endpoints", endpoint]] {
        let mut status = node.command("status");
        status.arg("--output=json").args(flags).env("RUNNER_PROFILE", &profile);
        let shown: Value = serde_json::from_str(&Spawned::start(status).finish(SOON).await.expect_code(0).stdout).unwrap();
        assert_eq!(shown["healthyVoters"], 1, "{shown:#}");
    }
}
