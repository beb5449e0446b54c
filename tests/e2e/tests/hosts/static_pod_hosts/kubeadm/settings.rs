//! Settings of recent kubeadm versions, in the cluster's ConfigMap.

use super::*;

fn put_configuration(site: &Site, version: &str, keys: &str) {
    site.api.put(json!({
        "apiVersion": "v1", "kind": "ConfigMap",
        "metadata": { "name": "kubeadm-config", "namespace": "kube-system" },
        "data": { "ClusterConfiguration": format!("apiVersion: kubeadm.k8s.io/{version}\nkind: ClusterConfiguration\n{keys}\n") },
    }));
}

#[tokio::test]
async fn merged_arguments_and_field_references_reach_the_manifest() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(Family::V4, &newest()).await;
    let number = site.machine();
    let keys = "
etcd:
  local:
    extraArgs:
    - {name: snapshot-count, value: '2', mergeMethod: prepend}
    - {name: listen-metrics-urls, value: ',http://127.0.0.2:2382', mergeMethod: append}
    - {name: listen-client-urls, value: ',https://127.0.0.2:2379', mergeMethod: append}
    extraEnvs:
    - {name: NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
    - {name: CORES, valueFrom: {resourceFieldRef: {resource: limits.cpu, divisor: 1}}}";
    put_configuration(&site, "v1", keys);
    // The usual command has --metrics-url, which would override the document.
    let machine = &site.machines[number];
    let mut join = machine.node.command("join");
    join.args(["--name=cp-2", "--advertise-address=10.77.0.12", "--kubeconfig"]).arg(&site.kubeconfig);
    join.arg("--data-dir").arg(&machine.node.data_dir).arg("--pki-dir").arg(&machine.node.pki_dir);
    done(machine.launching(join)).await.expect_code(0);

    let manifest = machine.manifest();
    for text in [
        "--snapshot-count=210000\n",
        "--listen-metrics-urls=http://127.0.0.1:2381,http://127.0.0.2:2382\n",
        "--listen-client-urls=https://127.0.0.1:2379,https://10.77.0.12:2379,https://127.0.0.2:2379\n",
        "fieldPath: spec.nodeName",
        "resource: limits.cpu",
    ] {
        assert!(manifest.contains(text), "{text}: {manifest}");
    }
}

#[tokio::test]
async fn settings_that_are_not_followed_are_reported() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(Family::V4, &newest()).await;
    let number = site.machine();
    let machine = &site.machines[number];
    let mut missing = Vec::new();
    for (keys, warning) in [
        ("featureGates: {RootlessControlPlane: true}", "this node's etcd runs as root"),
        ("encryptionAlgorithm: RSA-4096", "do not follow encryptionAlgorithm RSA-4096"),
        ("encryptionAlgorithm: ML-DSA-65", "neither create ML-DSA-65 certificates nor connect"),
        ("certificateValidityPeriod: 720h", "do not follow certificateValidityPeriod"),
        ("etcd: {local: {extraEnvs: [{name: A, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}]}}", "the variable A"),
    ] {
        put_configuration(&site, "v1beta4", keys);
        let ended = done(machine.host.command(machine.node.check(&[]).arg("--kubeconfig").arg(&site.kubeconfig))).await;
        if !ended.status.success() || !ended.stderr.contains(warning) {
            missing.push((warning, ended.stderr));
        }
    }
    assert!(missing.is_empty(), "{missing:#?}");
}

#[tokio::test]
async fn the_etcd_images_of_recent_kubeadm_versions_are_accepted_with_notes() {
    if !in_a_network_of_its_own() {
        return;
    }
    let mut site = Site::start(Family::V4, &newest()).await;
    let number = site.machine();
    for (tag, flag, code, text) in [
        ("3.7.0-0", "max-snapshots=5", 0, "upgrade to 3.7.5 or later"),
        ("3.8.0-0", "new-in-this-version=1", 0, "etcd 3.8.0 is not tested"),
        ("3.8.0-0", "feature-gates=New=true", 0, "etcd 3.8.0 is not tested"),
        ("3.8.0-0", "max-snapshots=5", 10, "etcd 3.8 has no flag --max-snapshots"),
    ] {
        site.machines[number].image = format!("etcd:{tag}");
        let machine = &site.machines[number];
        let mut check = machine.node.check(&[site.machines[0].node.client_url()]);
        check.arg(format!("--etcd-arg=--{flag}"));
        assert_says(&done(machine.launching(check)).await.expect_code(code), text);
    }
}
