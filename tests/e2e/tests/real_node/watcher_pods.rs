//! Tests `runner/manifests/watch.yaml` on a real control plane.

use runner_harness::{ControlPlane, RealNode, SOON, eventually, guest, runner_bin};
use rustix::process::Signal;

use crate::guide::{read_blocks, type_commands};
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

const POLICY: &str = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: node}\nspec:\n  ";

const NO_PROMOTION: &str = "plugins: [{source: 'builtin:cel-rules', operations: [promote], settings: {checks: [{expression: 'false', code: no-vote}]}}]";

/// Waits until a watcher of this node has logged the text. Reads the files, because `kubectl logs` needs a quorum.
async fn logs(node: &RealNode, text: &str) -> String {
    let has = async || {
        let said = node.run("sh", &["-c", "cat /var/log/pods/kube-system_runner-watch-*/watch/*.log"]).await.stdout;
        if said.contains(text) { Ok(said) } else { Err(said) }
    };
    eventually(text, SOON, has).await
}

/// Imports the image on every node, applies the manifest, and waits until its pods are ready.
async fn deploy(plane: &ControlPlane, manifests: &str) {
    let first = &plane.nodes[0];
    let files = [runner_bin(), guest("steady-sync")].map(|file| file.display().to_string());
    for node in &plane.nodes {
        node.run("bash", &["-c", IMAGE, "image", &files[0], &files[1]]).await.expect_code(0);
    }
    // Without kube-proxy, nothing answers at the address of the API's Service.
    let service = first.kubectl(&["get", "service", "kubernetes", "--output=jsonpath={.spec.clusterIP}"]).await;
    let rules = format!(
        "table ip service {{ chain output {{ type nat hook output priority -100; ip daddr {service} tcp dport 443 dnat to {}:6443; }}; }}",
        first.address()
    );
    for node in &plane.nodes {
        node.run("ip", &["route", "add", &service, "via", &node.address().to_string()]).await.expect_code(0);
        node.run("nft", &[&rules]).await.expect_code(0);
    }
    first.write("/etc/watch.yaml", manifests);
    first.kubectl(&["apply", "-f", "/etc/watch.yaml"]).await;
    let ready =
        first.run("kubectl", &["-n", "kube-system", "rollout", "status", "daemonset/runner-watch", "--timeout=2m"]).await;
    assert!(ready.status.success(), "{}", first.kubectl(&["-n", "kube-system", "describe", "pod", "runner-watch"]).await);
}

/// kubeadm has made the first node, and runner has joined the second.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_unedited_manifest_obeys_the_nodes_policy_and_needs_no_api() {
    let plane = begun(NEWEST, 3).await;
    let (first, watched) = (&plane.nodes[0], &plane.nodes[..2]);
    plane.runner_join(1, &[]).await;
    plane.runner_join(2, &["--standby"]).await;
    let set_policy =
        |spec: &str| watched.iter().for_each(|it| it.write("/etc/runner/policy.yaml", &[POLICY, spec].concat()));
    set_policy("watch: {all: true, except: [n3]}");

    deploy(&plane, MANIFESTS).await;

    for node in watched {
        logs(node, "every learner except n3").await;
    }
    set_policy(NO_PROMOTION);
    for node in watched {
        logs(node, "no-vote").await;
        let has_record = async || node.run("sh", &["-c", "ls /var/lib/runner/promotions/run-*"]).await.status.success();
        eventually("the run's record on the node", SOON, async || has_record().await.then_some(()).ok_or("none")).await;
    }
    assert!(plane.members(0).await.contains(&(plane.nodes[2].peer_url(), true)));

    let block = read_blocks("Replace one node").into_iter().find(|block| block.commands.contains("kubectl drain")).unwrap();
    let drain = block.commands.lines().find(|line| line.starts_with("kubectl drain")).unwrap();
    type_commands(first, &format!("{}\n", drain.replace("cp-1", "n2"))).await;

    // The kubelets start new watchers after the quorum has gone.
    plane.nodes[1].signal("etcd", Signal::STOP);
    for node in watched {
        node.signal("runner", Signal::KILL);
    }
    for node in watched {
        let has_looked_again = async || {
            let said = node.run("sh", &["-c", "cat /var/log/pods/kube-system_runner-watch-*/watch/1.log"]).await.stdout;
            if said.contains("quorum") { Ok(said) } else { Err(said) }
        };
        let said = eventually("the lost quorum", SOON, has_looked_again).await;
        assert!(!said.contains("--state-dir") && !said.contains("--store"), "{said}");
    }
}

/// The pods give a standby node its vote once its Node has the label.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_pods_promote_a_learner_by_its_label() {
    let plane = begun(NEWEST, 3).await;
    let first = &plane.nodes[0];
    plane.runner_join(1, &[]).await;
    let arguments = "label:example.com/etcd=voter\n            - --plugins=/steady-sync.wasm";
    deploy(&plane, &MANIFESTS.replace("--all", arguments)).await;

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
    let has_vote =
        async || plane.members(0).await.iter().all(|(_, is_learner)| !is_learner).then_some(()).ok_or("a learner");
    eventually("the promotion", SOON, has_vote).await;
    plane.assert_voters(&[0, 1, 2]).await;
    plane.runner_join(2, &[]).await;
}
