//! Members whose certificates other tools have made and named.

use std::fs;
use std::os::unix::fs::{PermissionsExt as _, symlink};
use std::path::Path;
use std::process::Command;

use runner_harness::{
    Family, Kubelet, KubeletOptions, Network, Node, SOON, Scratch, Spawned, Systemd, Tls, at_once, in_a_network_of_its_own,
    newest, running,
};
use rustix::process::Signal;

use super::{expect, fixture};

fn flag(name: &str, path: &Path) -> String {
    format!("--{name}={}", path.display())
}

/// Returns the flags for a certificate and its key, where `prefix` is empty or `peer-`.
fn pair_flags(prefix: &str, name: &str) -> [String; 2] {
    ["cert", "key"].map(|kind| flag(&format!("{prefix}{kind}-file"), &fixture(name)))
}

fn with_files(mut command: Command, name: &str) -> Command {
    command.arg(flag("trusted-ca-file", &fixture("bundle"))).args(pair_flags("", name));
    command
}

/// Founds a cluster. Returns its endpoints, and a node that may join it.
async fn found(scratch: &Scratch) -> ([String; 1], Node) {
    let [first, second] = ["m1", "m2"].map(|name| Node::plan(scratch, name, &newest(), Tls::On));
    expect(with_files(first.init(), "rsa2048"), 0, "serves at").await;
    assert!(!first.pki_dir.exists());
    ([first.client_url()], second)
}

#[tokio::test]
async fn one_pair_serves_for_check_join_resume_start_and_replace() {
    let scratch = Scratch::new();
    let (endpoints, node) = found(&scratch).await;
    expect(with_files(node.check(&endpoints), "chain"), 0, ": no warnings").await;
    let mut joining = Spawned::start(with_files(node.join(&endpoints), "chain"));
    joining.event("step-finished", "add-learner", SOON).await;
    joining.kill();
    node.resume().finish(SOON).await.expect_code(0);

    running::end(&node.data_dir, Signal::KILL).await.unwrap();
    expect(node.command("start"), 0, "m2").await;
    assert!(!node.pki_dir.exists());

    let third = Node::plan(&scratch, "m3", &newest(), Tls::On);
    let mut replace = with_files(third.joining("replace", &endpoints), "self-signed");
    replace.args(["m2", "--yes"]);
    expect(replace, 0, "m3").await;
}

#[test]
fn units_and_pods_get_files_from_several_folders() {
    at_once(["systemd", "static-pod"], async |launcher| {
        let scratch = Scratch::new();
        let (endpoints, node) = found(&scratch).await;
        let [live, archive] = ["live", "archive"].map(|name| scratch.join(name));
        fs::create_dir(&live).unwrap();
        fs::create_dir(&archive).unwrap();
        fs::copy(fixture("ca"), archive.join("ca-1.pem")).unwrap();
        symlink("../archive/ca-1.pem", live.join("the ca.pem")).unwrap();

        let mut join = node.join_for_people(&endpoints);
        join.args(["--launcher", launcher, &flag("cacert", &live.join("the ca.pem"))]);
        join.args(pair_flags("", "server-only")).args(pair_flags("peer-", "rsa-pss"));
        if launcher == "systemd" {
            let systemd = Systemd::under(&scratch.join("systemd"));
            systemd.serve(join.arg(flag("unit-dir", &systemd.units)));
            expect(join, 0, "m2").await;
            return;
        }
        let kubelet = Kubelet::start(KubeletOptions::under(&scratch.join("m2"), "m2"));
        let config = scratch.join("kubelet.yaml");
        kubelet.write_config(&config);
        join.args([flag("kubelet-config", &config), format!("--image=etcd:{}-0", node.binary.version)]);
        expect(join, 0, "m2").await;
        let manifest = fs::read_to_string(kubelet.manifests.join("etcd.yaml")).unwrap();
        for folder in [live.as_path(), &archive, fixture("ca").parent().unwrap()] {
            assert!(manifest.contains(&format!("mountPath: {}\n", folder.display())), "{manifest}");
        }
    });
}

#[tokio::test]
async fn a_profile_names_the_files_and_each_names_only_its_own_hosts() {
    // For a name, etcd listens on every address.
    if !in_a_network_of_its_own() {
        return;
    }
    let scratch = Scratch::new();
    let _network = Network::enter(&scratch, Family::V4);
    let node = Node::plan(&scratch, "m1", &newest(), Tls::On);
    let init = |table: String| {
        let profile =
            scratch.write("profile.toml", format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"acme\"\n{table}"));
        fs::set_permissions(&profile, fs::Permissions::from_mode(0o644)).unwrap();
        let mut init = node.command("init");
        init.env("RUNNER_PROFILE", profile).args([flag("data-dir", &node.data_dir), flag("etcd", &node.binary.path)]);
        init.args([
            "--launcher=process",
            "--name",
            "m1",
            "--peer-url",
            &node.peer_url(),
            "--metrics-url",
            &node.metrics_url,
        ]);
        init.arg(format!("--client-url=https://localhost:{}", node.client_port));
        init
    };
    expect(init("[pki]\nca = \"ca.pem\"".to_owned()), 2, "`[certificates]`").await;

    let files = [
        ("trustedCaFile", "ca"),
        ("certFile", "dns-only"),
        ("keyFile", "dns-only"),
        ("peerTrustedCaFile", "bundle"),
        ("peerCertFile", "by-p384"),
        ("peerKeyFile", "by-p384"),
        ("clientCertFile", "client-only"),
        ("clientKeyFile", "client-only"),
    ];
    let lines = files.map(|(key, name)| format!("{key} = '{}'\n", fixture(name).display()));
    expect(init(format!("[certificates]\n{}", lines.concat())), 0, "serves at").await;
}

#[tokio::test]
async fn other_ways_to_give_the_files_name_the_flags() {
    let scratch = Scratch::new();
    let (endpoints, node) = found(&scratch).await;
    for (mut command, code) in [(node.check(&endpoints), 10), (node.join_for_people(&endpoints), 2), (node.init(), 2)] {
        command.args([flag("cacert", &fixture("ca")), flag("cert", &fixture("p256")), flag("key", &fixture("p256"))]);
        expect(command, code, "--trusted-ca-file, --cert-file and --key-file").await;
    }
    let mut check = node.check(&endpoints);
    check.arg(flag("etcd-arg=--cert-file", &fixture("p256")));
    expect(check, 2, "--trusted-ca-file, --cert-file and --key-file").await;
    assert!(!node.pki_dir.exists());
}

#[tokio::test]
async fn unusable_files_are_refused_before_anything_is_written() {
    let scratch = Scratch::new();
    let node = Node::plan(&scratch, "m1", &newest(), Tls::On);
    for (name, cause) in [
        ("absent", "absent.pem does not exist"),
        ("expired", "expired at"),
        ("client-only", "lacks serverAuth"),
        ("server-only", "lacks clientAuth"),
        ("dns-only", "does not name 127.0.0.1"),
        ("chain-missing", "is not signed by the CA"),
        ("by-p521", "its CA has a P-521 key"),
        ("ecdsa-sha512", "signed with ecdsa-with-SHA512"),
        ("rsa-sha1", "signed with sha1WithRSAEncryption"),
    ] {
        expect(with_files(node.init(), name), 2, cause).await;
        assert!(!node.pki_dir.exists() && !node.data_dir.exists(), "{name}");
    }

    let mut init = node.init();
    init.arg(flag("trusted-ca-file", &fixture("self-signed"))).args(pair_flags("", "self-signed"));
    expect(init, 2, "a CA file of certificates alone").await;
}
