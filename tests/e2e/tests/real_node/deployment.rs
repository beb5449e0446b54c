//! Tests `runner/manifests/watch.yaml` on a real control plane.

use runner_harness::{RealNode, SOON, eventually, guest, runner_bin};

use crate::{NEWEST, begun};

const MANIFESTS: &str = include_str!("../../../../runner/manifests/watch.yaml");

/// Makes the manifest's image of a program (`$1`), its libraries and a plugin (`$2`), and imports it.
const IMAGE: &str = r#"
set -eu
mkdir -p /run/image/root && cd /run/image
strip -o root/runner "$1"
cp "$2" root/
cp --parents --dereference $(ldd "$1" | grep -o '/[^ ]*') root
tar -cf layer.tar -C root .
printf '{"os":"linux","architecture":"%s","config":{"Entrypoint":["/runner"]},"rootfs":{"type":"layers","diff_ids":["sha256:%s"]}}' \
    "$(dpkg --print-architecture)" "$(sha256sum layer.tar | cut -d' ' -f1)" >config.json
echo '[{"Config":"config.json","RepoTags":["image.invalid/runner:0.4.0"],"Layers":["layer.tar"]}]' >manifest.json
tar -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
rm -r /run/image
"#;

async fn logs(node: &RealNode, text: &str) {
    let has = async || {
        let all = ["-n", "kube-system", "logs", "--tail=-1", "-l", "app.kubernetes.io/name=runner-watch"];
        let said = node.run("kubectl", &all).await;
        said.stdout.contains(text).then_some(()).ok_or(format!("{said:?}"))
    };
    eventually(text, SOON, has).await;
}

/// Two pods become ready with the manifest's rights, and give a standby node its vote once its Node has the label.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_deployment_promotes_a_learner_by_its_label() {
    let plane = begun(NEWEST, 3).await;
    let first = &plane.nodes[0];
    plane.runner_join(1, &[]).await;
    let files = [runner_bin(), guest("steady-sync")].map(|file| file.display().to_string());
    for node in &plane.nodes[..2] {
        node.run("bash", &["-c", IMAGE, "image", &files[0], &files[1]]).await.expect_code(0);
    }
    // Without kube-proxy, nothing answers at the address of the API's Service.
    let item = "\n            -";
    let api = format!(
        "env:{item} {{name: KUBERNETES_SERVICE_HOST, value: '{}'}}{item} {{name: KUBERNETES_SERVICE_PORT, value: '6443'}}",
        first.address()
    );
    let arguments = format!("label:example.com/etcd=voter{item} --plugins=/steady-sync.wasm");
    first.write("/etc/watch.yaml", &MANIFESTS.replace("env:", &api).replace("--all", &arguments));
    first.kubectl(&["apply", "-f", "/etc/watch.yaml"]).await;
    let ready =
        first.run("kubectl", &["-n", "kube-system", "rollout", "status", "deployment/runner-watch", "--timeout=2m"]).await;
    assert!(ready.status.success(), "{}", first.kubectl(&["-n", "kube-system", "describe", "pod", "runner-watch"]).await);

    // The pod sees a renewed certificate, and never the CA's key.
    first.kubeadm(&["certs", "renew", "etcd-healthcheck-client"]).await.expect_code(0);
    let in_pod = |path: &str| std::fs::read_to_string(format!("/proc/{}/root{path}", first.processes("runner")[0])).ok();
    for file in ["/etc/kubernetes/pki/etcd/healthcheck-client.crt", "/etc/kubernetes/pki/etcd/healthcheck-client.key"] {
        assert!(in_pod(file) == Some(first.read(file)), "{file}");
    }
    assert!(in_pod("/etc/kubernetes/pki/etcd/ca.key").is_none());

    // A standby node's kubelet cannot register it: its API server waits for the vote.
    plane.runner_join(2, &["--standby"]).await;
    logs(first, "n3: left alone until Kubernetes has a Node of this name").await;
    first.write("/etc/n3.yaml", "apiVersion: v1\nkind: Node\nmetadata: {name: n3}\n");
    first.kubectl(&["create", "-f", "/etc/n3.yaml"]).await;
    logs(first, "n3: left alone, as its Node has no label").await;
    first.kubectl(&["label", "node", "n3", "example.com/etcd=voter"]).await;
    logs(first, "n3 is a voter").await;
    plane.assert_voters(&[0, 1, 2]).await;
    plane.runner_join(2, &[]).await;
}
