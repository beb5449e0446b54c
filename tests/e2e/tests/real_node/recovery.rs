//! A control plane that loses two of its three nodes for good.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::Write;

use etcd_client::GetOptions;
use runner_core::code::Code;
use runner_harness::{ControlPlane, Finished, Load, Parts, RealNode, SOON, eventually, find_etcdutl, newest, runner_bin};
use rustix::process::Signal;

use crate::guide::{find_join_arguments, read_fenced, type_commands};
use crate::{NEWEST, begun};

const MANIFEST: &str = "/etc/kubernetes/manifests/etcd.yaml";
const SNAPSHOT: &str = "/var/lib/snapshot.db";

/// Returns the printed command that begins with `start`.
fn find_printed<'a>(run: &'a Finished, start: &str) -> &'a str {
    run.stderr.split('`').find(|text| text.starts_with(start)).unwrap_or_else(|| panic!("no `{start}` in {}", run.stderr))
}

/// Pastes a line into a shell, again while it fails: the API server is starting.
async fn paste(node: &RealNode, line: &str) -> String {
    let script = format!("export KUBECONFIG=/etc/kubernetes/admin.conf; {line}");
    eventually(line, SOON, async || {
        let run = node.run("sh", &["-c", &script]).await;
        if run.status.success() { Ok(run.stdout) } else { Err(run.stderr) }
    })
    .await
}

/// Returns the keys of the test's writer and Kubernetes' secrets and roles, which nothing deletes. Needs no quorum.
async fn read_keys(node: &RealNode) -> BTreeSet<Vec<u8>> {
    let mut keys = BTreeSet::new();
    for prefix in ["load/", "/registry/clusterroles/", "/registry/configmaps/"] {
        let options = GetOptions::new().with_prefix().with_keys_only().with_serializable();
        let answer = node.etcd().await.unwrap().get(prefix, Some(options)).await.unwrap();
        keys.extend(answer.kvs().iter().map(|pair| pair.key().to_vec()));
    }
    keys
}

/// The survivor is the node of `kubeadm init`, on which runner has never run.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn two_of_three_nodes_are_lost_and_the_printed_steps_bring_back_three() {
    let mut plane = begun(NEWEST, 5).await;
    plane.runner_join(1, &[]).await;
    plane.runner_join(2, &[]).await;
    let load = Load::start_with_timeout(plane.nodes[0].etcd().await.unwrap(), Load::MAX_WRITE_TIME);
    let has_writes = async || read_keys(&plane.nodes[0]).await.contains(&b"load/20"[..]).then_some(()).ok_or("too few");
    eventually("some writes", SOON, has_writes).await;
    plane.nodes[1].switch_off();
    plane.nodes[2].switch_off();
    load.stop().await;

    let survivor = &plane.nodes[0];
    let keys = read_keys(survivor).await;
    let manifest = survivor.read(MANIFEST);
    let status = survivor.runner(&["status"]).await;
    assert!(format!("{}{}", status.stdout, status.stderr).contains("`runner recover"), "{status:?}");
    let recovered = survivor.runner(&["recover", "--yes", "--bump-revision=0"]).await.expect_code(0);
    assert_eq!(survivor.read(MANIFEST), manifest);

    // One of the three may be between two restarts.
    survivor.run("sh", &["-c", find_printed(&recovered, "pkill ")]).await;
    paste(survivor, find_printed(&recovered, "kubectl delete ")).await;
    // Without its configuration file, kubeadm takes the node's address from the default route.
    plane.add_default_route(0).await;
    let uploaded = paste(survivor, find_printed(&recovered, "kubeadm init ")).await;
    let key = uploaded.lines().last().unwrap();
    let line = paste(survivor, &find_printed(&recovered, "kubeadm token ").replace("KEY", key)).await;
    let line = line.trim().replace("kubeadm join", &format!("'{}' kubeadm-join", runner_bin().display()));
    for node in &plane.nodes[3..] {
        let script = format!("{line} {} --apiserver-advertise-address {}", ControlPlane::preflight_flag(), node.address());
        node.run("sh", &["-c", &script]).await.expect_code(0);
    }

    plane.assert_voters(&[0, 3, 4]).await;
    for number in [0, 3, 4] {
        let lost: Vec<_> = keys.difference(&read_keys(&plane.nodes[number]).await).cloned().collect();
        assert_eq!(lost, Vec::<Vec<u8>>::new());
    }
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn a_node_with_a_damaged_database_restores_no_snapshot_beside_the_others() {
    let plane = begun(NEWEST, 3).await;
    plane.kubeadm_join(1).await;
    plane.kubeadm_join(2).await;
    let damaged = &plane.nodes[2];
    damaged.runner(&["snapshot", SNAPSHOT]).await.expect_code(0);
    damaged.break_kubelet().await;
    damaged.signal("etcd", Signal::KILL);
    eventually("etcd to end", SOON, async || damaged.processes("etcd").is_empty().then_some(()).ok_or("it runs")).await;
    let database = damaged.path("/var/lib/etcd/member/snap/db");
    File::options().write(true).open(database).unwrap().write_all(&[0; 16 * 1024]).unwrap();
    damaged.mend_kubelet();
    let manifest = damaged.read(MANIFEST);

    let (etcd, etcdutl) = (newest().path.display().to_string(), find_etcdutl().display().to_string());
    let advised = damaged.runner(&["recover", "--yes"]).await.expect_refusal(Code::SurvivorDataUnusable);
    assert!(advised.stderr.contains("--snapshot FILE"), "{}", advised.stderr);
    let restore = ["recover", "--yes", "--snapshot", SNAPSHOT, "--etcd", &etcd, "--etcdutl", &etcdutl];
    let refused = damaged.runner(&restore).await.expect_refusal(Code::ClusterHasQuorum);
    assert!(refused.suggests("kubeadm-join JOIN_ARGUMENTS --replace"), "{}", refused.stderr);
    assert_eq!(damaged.read(MANIFEST), manifest);
    assert_eq!(plane.members(0).await.len(), 3);
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_only_node_goes_back_to_a_snapshot_as_runner_says() {
    let plane = begun(NEWEST, 1).await;
    let node = &plane.nodes[0];
    node.kubectl(&["create", "configmap", "kept"]).await;
    node.runner(&["snapshot", SNAPSHOT]).await.expect_code(0);
    node.kubectl(&["create", "configmap", "mistake"]).await;

    let refused = node.runner(&["recover", "--yes", "--snapshot", SNAPSHOT]).await.expect_refusal(Code::NewerDataElsewhere);
    assert!(refused.stderr.contains("--ignore-newer") && refused.stderr.contains("--etcdutl"), "{}", refused.stderr);
    // The tests' image has no etcdutl.
    let etcdutl = format!("--etcdutl={}", find_etcdutl().display());
    let recovered =
        node.runner(&["recover", "--yes", "--snapshot", SNAPSHOT, "--ignore-newer", &etcdutl]).await.expect_code(0);
    node.run("sh", &["-c", find_printed(&recovered, "pkill ")]).await;

    let listed = paste(node, "kubectl label --overwrite configmap kept seen=yes && kubectl get configmaps").await;
    assert!(listed.contains("kept") && !listed.contains("mistake"), "{listed}");
}

/// Returns the commands of a section for these nodes: the first is the guides' cp-3. `/root` is this machine's.
fn read_commands<const COUNT: usize>(plane: &ControlPlane, page: &str, heading: &str) -> [String; COUNT] {
    let address = plane.nodes[0].address().to_string();
    let adapt =
        |text: String| text.replace("10.0.0.3", &address).replace("cp-1 cp-2", "n2 n3").replace("/root/", "/var/lib/");
    Vec::from_iter(read_fenced(page, heading, "sh").into_iter().map(adapt)).try_into().unwrap()
}

/// The tests' image has no etcdutl.
async fn type_with_etcdutl(node: &RealNode, commands: &str) -> String {
    type_commands(node, &format!("PATH=$PATH:'{}'\n{commands}", find_etcdutl().parent().unwrap().display())).await
}

async fn begin_with_three() -> ControlPlane {
    let plane = begun(NEWEST, 3).await;
    plane.runner_join(1, &[]).await;
    plane.runner_join(2, &[]).await;
    plane.nodes[0].kubectl(&["create", "configmap", "kept"]).await;
    plane
}

/// Writes to both old nodes until the kubelet has started each etcd, and the fence has stopped it.
async fn assert_fenced(plane: &ControlPlane) {
    eventually("the fence to stop both old members", 3 * SOON, async || {
        for node in &plane.nodes[1..] {
            let write = async { node.etcd().await?.put("split", "x", None).await.map_err(anyhow::Error::from) };
            let answer = tokio::time::timeout(std::time::Duration::from_secs(1), write).await;
            assert!(!matches!(answer, Ok(Ok(_))), "{} has acknowledged a write", node.name);
        }
        let is_stopped = |node: &RealNode| node.read_etcd_logs().contains("permanently removed from the cluster");
        plane.nodes[1..].iter().all(is_stopped).then_some(()).ok_or("one has not been stopped")
    })
    .await;
}

async fn bring_back_three(plane: &ControlPlane, gives_up_writes: bool) {
    let [restart, leave, reset, delete, tokens, _] = read_commands(plane, "lost-quorum.md", "Bring the cluster back");
    let (survivor, old_nodes) = (&plane.nodes[0], &plane.nodes[1..]);
    // One of the three may be between two restarts.
    survivor.run("sh", &["-c", &restart]).await;
    for node in old_nodes {
        // Kubernetes writes all the time, so a power cut can leave a write in the log. The guide's table has that case.
        let insist = format!("{} --ignore-newer", leave.trim());
        let line = if gives_up_writes { insist } else { format!("{} || {{ [ $? = 10 ] && {insist}; }}", leave.trim()) };
        type_commands(node, &line).await;
    }
    paste(survivor, "kubectl get configmap kept").await;
    for node in old_nodes {
        type_commands(node, &reset).await;
    }
    paste(survivor, &delete).await;

    // Without its configuration file, kubeadm takes the node's address from the default route.
    plane.add_default_route(0).await;
    let (upload, create) = tokens.split_once('\n').unwrap();
    let uploaded = paste(survivor, upload).await;
    let line = paste(survivor, &create.replace("KEY", uploaded.lines().last().unwrap())).await;
    for node in old_nodes {
        let arguments = find_join_arguments(&line).unwrap();
        type_commands(node, &format!("runner kubeadm-join {arguments} --apiserver-advertise-address {}", node.address()))
            .await;
    }
    plane.assert_voters(&[0, 1, 2]).await;
    for node in &plane.nodes {
        let status = node.runner(&["status"]).await.expect_code(0).stdout;
        assert!(!status.contains("[old-member") && !status.contains("[second-cluster]"), "{status}");
        assert!(node.etcd().await.unwrap().get("split", None).await.unwrap().kvs().is_empty());
    }
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_guide_to_a_lost_quorum_works_although_both_old_nodes_come_back() {
    let mut plane = begin_with_three().await;
    plane.nodes[1..].iter_mut().for_each(RealNode::switch_off);
    let [status] = read_commands(&plane, "lost-quorum.md", "See what is left");
    let [recover] = read_commands(&plane, "lost-quorum.md", "Recover from one survivor");
    type_commands(&plane.nodes[0], &format!("{} || [ $? = 13 ]", status.trim())).await;
    type_with_etcdutl(&plane.nodes[0], &recover).await;

    plane.switch_on(1);
    plane.switch_on(2);
    assert_fenced(&plane).await;
    bring_back_three(&plane, false).await;
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_guide_to_a_snapshot_works_although_both_old_nodes_come_back() {
    let mut plane = begin_with_three().await;
    let [save, _] = read_commands(&plane, "back-up.md", "Save a snapshot");
    let [restore] = read_commands(&plane, "back-up.md", "Restore a snapshot");
    type_commands(&plane.nodes[0], &save).await;
    plane.nodes[0].kubectl(&["create", "configmap", "mistake"]).await;
    let away = "/etc/kubernetes/etcd.yaml";
    for node in &mut plane.nodes[1..] {
        node.run("mv", &[MANIFEST, away]).await.expect_code(0);
        eventually("etcd to end", SOON, async || node.processes("etcd").is_empty().then_some(()).ok_or("it runs")).await;
        node.switch_off();
    }
    type_with_etcdutl(&plane.nodes[0], &restore).await;

    // Somebody puts both manifests back, and then takes one away again.
    plane.switch_on(1);
    plane.switch_on(2);
    for node in &plane.nodes[1..] {
        node.run("mv", &[away, MANIFEST]).await.expect_code(0);
    }
    assert_fenced(&plane).await;
    plane.nodes[1].run("mv", &[MANIFEST, away]).await.expect_code(0);
    bring_back_three(&plane, true).await;
    assert!(!paste(&plane.nodes[2], "kubectl get configmaps").await.contains("mistake"));
}

#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_backup_guide_brings_back_a_cluster_whose_nodes_are_all_lost() {
    const ENCRYPTION_FILE: &str = "/etc/kubernetes/encryption/config.yaml";
    let mut plane = ControlPlane::of(&Parts::of(NEWEST), 3);
    let old = &plane.nodes[0];
    let provider = format!("{{aescbc: {{keys: [{{name: one, secret: '{}='}}]}}}}", "A".repeat(43));
    let encryption = format!(
        "---\n{{apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration, resources: [{{resources: [secrets], providers: [{provider}]}}]}}"
    );
    old.write(ENCRYPTION_FILE, &encryption);
    let api_server = format!(
        "apiServer: {{extraArgs: [{{name: encryption-provider-config, value: {ENCRYPTION_FILE}}}], \
         extraVolumes: [{{name: encryption, hostPath: /etc/kubernetes/encryption, mountPath: /etc/kubernetes/encryption}}]}}\ndns:"
    );
    plane.init_with(&plane.init_config().replace("dns:", &api_server)).await;
    old.kubectl(&["create", "secret", "generic", "kept", "--from-literal=password=swordfish"]).await;
    let stored = old.etcd().await.unwrap().get("/registry/secrets/default/kept", None).await.unwrap();
    assert!(stored.kvs()[0].value().starts_with(b"k8s:enc:aescbc:"));
    old.kubectl(&["create", "serviceaccount", "robot"]).await;
    let token = paste(old, "kubectl create token robot").await;

    let [save, _] = read_commands(&plane, "back-up.md", "Save a snapshot");
    let [keys, more_keys] = read_commands(&plane, "back-up.md", "Keep the cluster's keys");
    type_commands(old, &[save, keys, more_keys].concat()).await;
    for file in ["/var/lib/backup.db", "/var/lib/cluster-keys.tar"] {
        std::fs::copy(old.path(file), plane.nodes[1].path(file)).unwrap();
    }
    plane.route_endpoint(1);
    plane.nodes[0].switch_off();

    let (new, last) = (&plane.nodes[1], &plane.nodes[2]);
    plane.add_default_route(1).await;
    let [start_etcd, restore, start_rest] = read_commands(&plane, "back-up.md", "All nodes are lost");
    type_commands(new, &start_etcd).await;
    paste(new, &format!("'{}' status", runner_bin().display())).await;
    let recovered = type_with_etcdutl(new, &restore).await;
    assert!(recovered.contains(", last written "), "{recovered}");
    type_commands(new, &start_rest).await;

    assert!(paste(new, "kubectl get secret kept -o 'jsonpath={.data.password}' | base64 -d").await.contains("swordfish"));
    let review = format!("{{apiVersion: authentication.k8s.io/v1, kind: TokenReview, spec: {{token: {}}}}}", token.trim());
    new.write("/run/review.yaml", &format!("---\n{review}"));
    assert_eq!(paste(new, "kubectl create -f /run/review.yaml -o 'jsonpath={.status.authenticated}'").await, "true");

    let find = |start: &str| recovered.split('`').find(|text| text.starts_with(start)).expect(start);
    paste(new, find("kubectl delete ")).await;
    let uploaded = paste(new, find("kubeadm init ")).await;
    let line = paste(new, &find("kubeadm token ").replace("KEY", uploaded.lines().last().unwrap())).await;
    last.write(ENCRYPTION_FILE, &encryption);
    let arguments = find_join_arguments(&line).unwrap();
    type_commands(last, &format!("runner kubeadm-join {arguments} --apiserver-advertise-address {}", last.address())).await;
    plane.assert_voters(&[1, 2]).await;
}

/// The pod exits at once, so runner cannot take etcd's program from its container.
#[tokio::test]
#[ignore = "cargo xtask node"]
async fn the_damaged_only_node_is_recovered_as_runner_says() {
    let plane = begun(NEWEST, 1).await;
    let node = &plane.nodes[0];
    node.kubectl(&["create", "configmap", "kept"]).await;
    node.runner(&["snapshot", SNAPSHOT]).await.expect_code(0);
    // etcd takes a snapshot after 10,000 entries, and then refuses a database from before that snapshot.
    let client = node.etcd().await.unwrap();
    let write = async |_| {
        for _ in 0..330 {
            client.clone().put("filler", "", None).await.unwrap();
        }
    };
    futures::future::join_all((0..32).map(write)).await;
    node.break_kubelet().await;
    node.signal("etcd", Signal::KILL);
    eventually("etcd to end", SOON, async || node.processes("etcd").is_empty().then_some(()).ok_or("it runs")).await;
    let bytes = std::fs::read(node.path(SNAPSHOT)).unwrap();
    std::fs::write(node.path("/var/lib/etcd/member/snap/db"), &bytes[..bytes.len() - 32]).unwrap();
    node.mend_kubelet();

    eventually("the logged cause", 2 * SOON, async || {
        let status = node.runner(&["status"]).await;
        if status.stderr.contains("panic") && status.suggests("recover") { Ok(()) } else { Err(status.stderr) }
    })
    .await;
    let started = node.runner(&["start"]).await.expect_code(15);
    assert!(started.stderr.contains("panic"), "{}", started.stderr);
    let refused = node.runner(&["recover", "--yes"]).await.expect_code(2);
    paste(node, find_printed(&refused, "mkdir ")).await;
    paste(node, find_printed(&refused, "ctr ")).await;
    let etcd = refused.stderr.split_whitespace().find(|word| word.starts_with("--etcd=")).unwrap();
    // The tests' image has no etcdutl.
    let programs = format!("{etcd} --etcdutl={}", find_etcdutl().display());
    let failed =
        node.run("sh", &["-c", &format!("'{}' recover --yes {programs}", runner_bin().display())]).await.expect_code(15);
    type_commands(node, &format!("{} {programs}", find_printed(&failed, "runner recover"))).await;
    paste(node, "kubectl label --overwrite configmap kept seen=yes").await;
}
