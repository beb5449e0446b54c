//! A node that has one cluster's files, and each way to name a cluster.

use runner_core::code::Code;
use runner_harness::{MockServer, Reply};

use super::*;

const UNPINNED: &str = "--discovery-token-unsafe-skip-ca-verification";
/// Nothing listens there in the host's own network.
const CLOSED_ENDPOINT: &str = "127.0.0.1:1";

async fn prepare(scene: &Scene, discovery: &str) -> Finished {
    let mut command = scene.site.machines[scene.joiner].node.command("kubeadm-join");
    command.args(discovery.split(' ')).arg("--kubeadm").arg(scene.kubeadm.program());
    command.args(["--control-plane", "--node-name=cp-2", "--apiserver-advertise-address=10.77.0.12"]);
    command.env("SSL_CERT_FILE", scene.site.scratch.join("web/ca.crt"));
    scene.run(scene.own(command), &["--prepare-only"]).await
}

fn name_endpoint(endpoint: &str, pinned: &[&KubeApi]) -> String {
    let hashes: Vec<_> = pinned.iter().map(|api| hash_ca(api)).collect();
    let pin =
        if hashes.is_empty() { UNPINNED.into() } else { format!("--discovery-token-ca-cert-hash={}", hashes.join(",")) };
    format!("{endpoint} --token=abcdef.0123456789abcdef {pin}")
}

fn name_file(place: impl std::fmt::Display) -> String {
    format!("--discovery-file={place} --tls-bootstrap-token=abcdef.0123456789abcdef")
}

/// Returns a kubeconfig as the ConfigMap `cluster-info` has it: with an unnamed cluster, and without a context.
fn make_cluster_info(endpoint: &str, ca_of: &KubeApi) -> String {
    let kubeconfig: Value = serde_json::from_slice(&std::fs::read(&ca_of.kubeconfig).unwrap()).unwrap();
    let ca = &kubeconfig["clusters"][0]["cluster"]["certificate-authority-data"];
    format!(
        "apiVersion: v1\nclusters:\n- cluster:\n    certificate-authority-data: {ca}\n    server: https://{endpoint}\n  \
         name: \"\"\ncontexts: null\ncurrent-context: \"\"\nkind: Config\nusers: null\n"
    )
}

#[tokio::test]
async fn a_changed_command_runs_only_if_it_is_known_to_name_the_nodes_cluster() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let (scratch, address) = (&scene.site.scratch, scene.site.network.address());
    let (own, other) = (&*scene.site.api, &KubeApi::start_at(scratch, address).await);
    let (here, there) = (get_endpoint(own), get_endpoint(other));
    let write = |name: &str, text: String| name_file(scratch.write(name, text).display());
    let web = MockServer::start_at(&scratch.join("web"), address, Reply::new(200, make_cluster_info(here, own))).await;
    web.reply_once(Reply::new(200, make_cluster_info(there, other)));
    let url = name_file(format!("https://{address}:{}/cluster-info", web.port));
    prepare(&scene, &name_endpoint(here, &[own])).await.expect_code(0);

    let mut wrong = Vec::new();
    for (discovery, code) in [
        (name_endpoint(there, &[other]), 2),
        (name_endpoint(there, &[]), 2),
        (name_endpoint(there, &[own]), 2),
        (name_endpoint(there, &[own, other]), 2),
        (name_endpoint(here, &[other]), 2),
        (name_file(other.kubeconfig.display()), 2),
        (write("other", make_cluster_info(there, other)), 2),
        (write("rebuilt", make_cluster_info(here, other)), 2),
        (write("edited", make_cluster_info(there, own)), 2),
        (write("empty", String::new()), 2),
        (url.clone(), 2),
        (name_endpoint(CLOSED_ENDPOINT, &[]), 13),
        (name_endpoint(CLOSED_ENDPOINT, &[own]), 13),
        (name_file(format!("https://{CLOSED_ENDPOINT}/")), 13),
        (name_endpoint(here, &[]), 0),
        (name_endpoint(here, &[other, own]), 0),
        (name_file(own.kubeconfig.display()), 0),
        (write("own", make_cluster_info(here, own)), 0),
        (url, 0),
    ] {
        let before = scene.kubeadm.ran();
        let ended = prepare(&scene, &discovery).await;
        if ended.code() != Some(code) || (scene.kubeadm.ran() != before) != (code == 0) {
            wrong.push((discovery, ended.code(), ended.stderr.lines().next().map(str::to_owned)));
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");

    // New content under the same name is a changed command.
    prepare(&scene, &write("own", make_cluster_info(here, own))).await.expect_code(0);
    prepare(&scene, &write("own", make_cluster_info(CLOSED_ENDPOINT, own))).await.expect_code(13);
}

/// kubeadm would download the other cluster's CAs over the member's.
#[tokio::test]
async fn a_deleted_or_copied_file_does_not_hide_the_nodes_cluster() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let (own, other) = (&*scene.site.api, &KubeApi::start_at(&scene.site.scratch, scene.site.network.address()).await);
    // Exit status 10 then shows that runner has called kubeadm.
    scene.kubeadm.let_fail("preflight");
    let member = "touch manifests/etcd.yaml pki/etcd/ca.crt pki/front-proxy-ca.crt pki/sa.key pki/sa.pub pki/ca.key";

    let mut wrong = Vec::new();
    for (files, expected) in [
        ("cp $OWN/ca.crt pki".to_owned(), [10, 10]),
        ("cp $OWN/kubeconfig scheduler.conf".to_owned(), [10, 2]),
        ("cp $OWN/kubeconfig admin.conf; touch bootstrap-kubelet.conf".to_owned(), [10, 2]),
        ("cp $OWN/kubeconfig kubelet.conf".to_owned(), [10, 2]),
        ("cp $OWN/kubeconfig bootstrap-kubelet.conf".to_owned(), [10, 2]),
        ("cp $OWN/kubeconfig scheduler.conf; cp $OTHER/kubeconfig admin.conf".to_owned(), [2, 2]),
        ("cp $OWN/ca.crt pki; cp $OTHER/kubeconfig admin.conf".to_owned(), [2, 2]),
        ("cat $OTHER/ca.crt $OWN/ca.crt >pki/ca.crt; cp $OWN/kubeconfig admin.conf".to_owned(), [10, 2]),
        (format!("{member}; cp $OWN/ca.crt pki"), [10, 2]),
        (format!("{member}; cp $OTHER/kubeconfig admin.conf"), [2, 2]),
        (member.to_owned(), [2, 2]),
    ] {
        let mut shell = Command::new("sh");
        shell.env("OWN", own.kubeconfig.parent().unwrap()).env("OTHER", other.kubeconfig.parent().unwrap());
        let script = format!("cd /etc/kubernetes; rm -rf *.conf pki manifests/*; mkdir -p pki/etcd manifests; {files}");
        scene.run(shell, &["-ec", &script]).await.expect_code(0);
        for (api, code) in [own, other].into_iter().zip(expected) {
            let ended = prepare(&scene, &name_endpoint(get_endpoint(api), &[api])).await;
            if ended.code() != Some(code) {
                wrong.push(format!("{files}: {:?}, not {code}: {:?}", ended.code(), ended.stderr.lines().last()));
            }
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[tokio::test]
async fn kubeadm_neither_downloads_nor_creates_a_ca_beside_a_member() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let (ca, data) = (scene.site.api.kubeconfig.with_file_name("ca.crt"), &scene.site.machines[scene.joiner].node.data_dir);
    scene.kubeadm.let_fail("preflight");

    for member in ["touch manifests/etcd.yaml", "mkdir -p $DATA/member"] {
        for deleted in ["pki", "pki/etcd", "pki/front-proxy-ca.crt", "pki/sa.key", "pki/sa.pub", "pki/ca.key", ""] {
            let mut shell = Command::new("sh");
            shell.env("CA", &ca).env("DATA", data);
            let script = format!(
                "cd /etc/kubernetes; rm -rf manifests; mkdir -p pki/etcd manifests; {member}; cp $CA pki; \
                 touch pki/etcd/ca.crt pki/front-proxy-ca.crt pki/sa.key pki/sa.pub pki/ca.key; rm -rf {deleted}"
            );
            scene.run(shell, &["-ec", &script]).await.expect_code(0);

            let before = scene.kubeadm.calls().len();
            let ended = scene.run(scene.command(), &[]).await.expect_code(10);
            if !deleted.is_empty() {
                ended.expect_refusal(Code::SharedCertificatesMissing);
            }
            let mut parts = scene.kubeadm.calls().split_off(before);
            parts.retain(|call| call.contains(&*scene.config.to_string_lossy()));
            assert_eq!(parts.is_empty(), !deleted.is_empty(), "{script}: {parts:?}");
            assert!(parts.iter().all(|call| call.contains("control-plane-prepare/download-certs")), "{parts:?}");
        }
    }
}

/// The node's kubelet may still have another cluster's certificate.
#[tokio::test]
async fn leftovers_of_an_unknown_cluster_are_not_excused() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    scene.run(scene.command(), &["--prepare-only"]).await.expect_code(0);
    scene.run(Command::new("rm"), &["/etc/kubernetes/admin.conf"]).await.expect_code(0);
    scene.run(scene.command(), &["--prepare-only"]).await.expect_code(10);
    assert_eq!(scene.kubeadm.ran()[2..], ["preflight"]);
}

/// The two clusters share their CAs, so no file tells them apart.
#[tokio::test]
async fn an_unfinished_join_goes_on_only_in_the_etcd_that_the_command_leads_to() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut scene = Scene::set(37).await;
    let (second, other) = (scene.site.machine(), scene.site.machine());
    let name_etcd = |number: usize| format!("--endpoints={}", scene.site.machines[number].node.client_url());
    done(scene.site.join(second)).await.expect_code(0);

    // The kubelet stays down, so the learner cannot start.
    let mut killed = scene.start();
    killed.event("step-started", "start-member", SOON).await;
    killed.kill();
    let founder = &scene.site.machines[other];
    done(founder.launching(founder.node.init())).await.expect_code(0);

    let start = |number| {
        let mut command = scene.command();
        command.arg(name_etcd(number));
        Spawned::start(scene.site.machines[scene.joiner].host.command(&command))
    };
    let before = (scene.site.list().await, scene.kubeadm.ran());
    scene.end(start(other)).await.expect_code(16);
    assert_eq!((scene.site.list().await, scene.kubeadm.ran()), before);

    scene.end(start(second)).await.expect_code(0);
    scene.assert_joined().await;
}

#[tokio::test]
async fn the_same_command_goes_on_with_a_warning_if_its_endpoint_is_down() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let discovery = name_endpoint(CLOSED_ENDPOINT, &[]);
    // The stand-in does not ask the endpoint.
    prepare(&scene, &discovery).await.expect_code(0);
    assert_says(&prepare(&scene, &discovery).await.expect_code(0), "not checked: whether this node's admin.conf");
}
