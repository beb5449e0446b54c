//! `status` and `start` name the true cause.

use std::fs;
use std::io::Write;

use runner_core::code::Code;
use runner_harness::{ClientFiles, SOON, Scratch, Spawned, connect, write_ca};
use serde_json::Value;

use super::{Layout, Server, start_servers, start_varied};

impl Server {
    async fn list_causes(&self) -> Vec<String> {
        let status: Value = serde_json::from_str(&self.run("status --output=json").await.stdout).unwrap();
        status["problems"].as_array().unwrap().iter().map(|cause| cause["code"].as_str().unwrap().to_owned()).collect()
    }
}

#[tokio::test]
async fn a_damaged_database_is_named_and_its_node_can_leave() {
    let scratch = Scratch::new();
    let [_first, _second, third] = start_servers(&scratch, Layout::Kubeadm, ["etcd1", "etcd2", "etcd3"]).await;
    third.stop().await;
    let database = fs::OpenOptions::new().write(true).open(third.node.data_dir.join("member/snap/db"));
    database.unwrap().write_all(&[0; 16 << 10]).unwrap();

    let causes = third.list_causes().await;
    assert!(causes.iter().any(|code| code == Code::DatabaseDamaged.name()), "{causes:?}");
    third.run("start --start-timeout=1s").await.expect_refusal(Code::DatabaseDamaged);
    third.run("leave --yes").await.expect_code(0);
}

#[tokio::test]
async fn a_certificate_without_the_members_address_is_named() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    only.stop().await;
    let (file, text) = &only.files[0];
    fs::write(file, text.replace("CLIENT_URLS=https://127.0.0.1", "CLIENT_URLS=https://127.0.0.2")).unwrap();
    only.start_unit();

    let status = only.await_status("is not valid for 127.0.0.2").await;
    assert!(!status.contains("--cacert"), "{status}");
    assert!(only.list_causes().await.contains(&"certificate-lacks-address".to_owned()));
}

#[tokio::test]
async fn the_api_servers_expired_certificate_is_an_error() {
    let scratch = Scratch::new();
    let vary = |server: &mut Server| {
        let (old, new) = (server.folder.join("tls"), server.node.pki_dir.join("etcd"));
        fs::create_dir_all(&server.node.pki_dir).unwrap();
        fs::rename(&old, &new).unwrap();
        server.replace(old.to_str().unwrap(), new.to_str().unwrap());
    };
    let [only] = start_varied(&scratch, Layout::Kubeadm, ["etcd1"], vary).await;
    fs::copy(only.node.pki_dir.join("etcd/peer.key"), only.node.pki_dir.join("apiserver-etcd-client.key")).unwrap();
    write_ca(&scratch.join("other")).expire(&only.node.pki_dir, "apiserver-etcd-client");

    assert!(only.run("status --check").await.expect_code(5).stdout.contains("apiserver-etcd-client.crt"));
}

#[tokio::test]
async fn a_pod_that_waits_for_its_kubelet_is_checked_before_its_start() {
    let scratch = Scratch::new();
    let [first, second] = start_servers(&scratch, Layout::Kubeadm, ["etcd1", "etcd2"]).await;
    let restore = first.prepare_restore().await;
    second.stop().await;
    first.run(&restore).await.expect_code(0);
    second.run("start --start-timeout=1s").await.expect_refusal(Code::RecoveredWithoutMember);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn a_pod_that_exits_at_each_start_fails_the_start() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubeadm, ["etcd1"]).await;
    let (manifest, text) = &only.files[0];
    fs::write(manifest, text.replace("--initial-cluster-state=", "--no-such-flag=")).unwrap();
    runner_harness::running::ended(&only.node.data_dir).await;
    // Only the kubelet's configuration, at its usual path, leads to the pod's logs.
    let (start, config) = (only.make_command("start --start-timeout=1m"), only.folder.join("kubelet.yaml"));
    only.kubelet.write_config(&config);
    let script = r#"mount -t tmpfs tmpfs /var/lib && install -D "$0" /var/lib/kubelet/config.yaml && exec "$@""#;
    let mut with_config = std::process::Command::new("unshare");
    with_config.args(["--map-root-user", "--mount", "sh", "-c", script]).arg(config);
    with_config.arg(start.get_program()).args(start.get_args());
    with_config.envs(start.get_envs().filter_map(|(name, value)| Some((name, value?))));
    let started = Spawned::start(with_config).finish(SOON).await;
    assert!(started.code() != Some(0) && started.stderr.contains("has stopped"), "{started:?}");
}

#[tokio::test]
async fn start_names_a_missing_login() {
    let scratch = Scratch::new();
    let [only] = start_servers(&scratch, Layout::Kubespray, ["etcd1"]).await;
    let file = |name: &str| only.folder.join("tls").join(name);
    let files = ClientFiles { ca: file("ca.crt"), cert: file("server.crt"), key: file("server.key") };
    let mut client = connect(&[only.node.client_url()], Some(&files)).await.unwrap();
    client.user_add("root", "secret", None).await.unwrap();
    client.user_grant_role("root", "root").await.unwrap();
    client.auth_enable().await.unwrap();

    let said = only.run("start").await.expect_code(0).stderr;
    assert!(said.contains("--user") && !said.contains("majority"), "{said}");
}

#[tokio::test]
async fn a_stopped_unit_with_a_wrapper_is_started_by_systemctl() {
    let scratch = Scratch::new();
    let vary = |server: &mut Server| server.replace("ExecStart=", "ExecStart=/usr/bin/nice ");
    let [only] = start_varied(&scratch, Layout::Kubespray, ["etcd1"], vary).await;
    only.stop().await;

    for line in ["status", "start", "recover --yes"] {
        let refusal = only.run(line).await;
        assert!(!refusal.status.success() && refusal.stderr.contains("`systemctl start etcd.service`"), "{refusal:?}");
    }
    only.start_unit();
    only.await_health().await;
}
