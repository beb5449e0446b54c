//! The arguments of `kubeadm join`, and their secrets.

use super::*;

const TOKEN: &str = "abcdef.s3cr3ts3cr3ts3cr";
const KEY: &str = "5ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2e75ec2";
/// What a part of either would contain.
const SECRET_PARTS: [&str; 2] = ["s3cr3t", "5ec2e75ec2e7"];

fn join_line() -> String {
    format!(
        "10.77.0.11:6443 --token {TOKEN} --discovery-token-ca-cert-hash sha256:00 --control-plane \
         --certificate-key {KEY} --node-name CP-2 --apiserver-advertise-address 10.77.0.12"
    )
}

fn start(scene: &Scene, line: &str) -> Spawned {
    let machine = &scene.site.machines[scene.joiner];
    let mut command = machine.node.command("kubeadm-join");
    command.args(line.split_whitespace()).arg("--kubeadm").arg(scene.kubeadm.program()).env("RUNNER_LOG", "trace");
    Spawned::start(machine.host.command(&scene.own(command)))
}

fn assert_no_secret(scene: &Scene, ended: &Finished) {
    for part in SECRET_PARTS {
        assert!(!ended.stdout.contains(part) && !ended.stderr.contains(part), "{ended:?}");
        // `asked` is the stand-in's own record.
        let found = Command::new("grep").args(["-rlsF", "--exclude=asked", part]).arg(scene.site.scratch.path()).output();
        assert_eq!(String::from_utf8_lossy(&found.expect("grep runs").stdout), "");
    }
}

#[tokio::test]
async fn the_line_joins_and_no_failure_shows_its_secrets() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(36).await;
    let line = format!("{} -v=5 -o json --endpoints {}", join_line(), scene.site.machines[0].node.client_url());
    let endpoint = get_endpoint(&scene.site.api);
    let line = line.replace("10.77.0.11:6443", endpoint).replace("sha256:00", &hash_ca(&scene.site.api));

    scene.kubeadm.let_fail("kubelet-start");
    let failed = start(&scene, &line).finish(SOON).await.expect_code(16);
    assert_says(&failed, &format!(" {endpoint} --token ${{KUBEADM_TOKEN:?}} "));
    assert_says(&failed, &format!("kubeadm: arguments: join {endpoint}"));
    assert_no_secret(&scene, &failed);
    scene.kubeadm.mend("kubelet-start");

    for (more, code) in [("--etcd-arg=--log-level=nonsense", 15), ("--standby", 0), ("", 0)] {
        let ended = scene.end(start(&scene, &format!("{line} {more}"))).await.expect_code(code);
        assert_no_secret(&scene, &ended);
    }
    let machine = &scene.site.machines[scene.joiner];
    assert!(scene.site.list().await.contains(&(machine.node.peer_url(), false)));
    assert!(["--name=cp-2", "--snapshot-count=5000"].iter().all(|flag| machine.manifest().contains(flag)));
    let last = scene.kubeadm.calls().pop().expect("kubeadm ran");
    assert!([TOKEN, KEY, "--control-plane ", "--node-name=cp-2"].iter().all(|word| last.contains(word)), "{last}");
}

#[tokio::test]
async fn the_printed_commands_take_the_secrets_from_variables() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(36).await;
    let line =
        format!("{} --print --skip-phases check-etcd --endpoints {}", join_line(), scene.site.machines[0].node.client_url());
    let printed = start(&scene, &line).finish(SOON).await.expect_code(0);
    assert_no_secret(&scene, &printed);

    let script = printed.stdout.replace("\nrunner ", &format!("\n'{}' ", runner_bin().display()));
    assert!(!scene.run(Command::new("sh"), &["-c", &script]).await.status.success());
    assert!(scene.kubeadm.ran().is_empty());

    let mut shell = Command::new("sh");
    shell.args(["-ec", &script]).env("KUBEADM_TOKEN", TOKEN).env("KUBEADM_CERTIFICATE_KEY", KEY);
    scene.end(Spawned::start(scene.site.machines[scene.joiner].host.command(&shell))).await.expect_code(0);
    scene.assert_joined().await;
}

#[tokio::test]
async fn a_wrong_line_is_refused_before_kubeadm_runs() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(36).await;
    for (from, to, cause) in [
        ("--control-plane", "", "this line is for a worker"),
        ("--control-plane", "--control-plane=false", "this line is for a worker"),
        ("10.77.0.11:6443", "", "HOST:PORT or --config is missing"),
        ("--token", "--tls-bootstrap-token", "--token is missing"),
        ("--discovery-token-ca-cert-hash sha256:00", "", "--discovery-token-ca-cert-hash is missing"),
        ("abcdef.", "abcde.", "--token is not a bootstrap token"),
        ("-key 5", "-key ", "is not a certificate key"),
        ("--certificate-key", "", "it may be a secret"),
        ("--token ", "--tokn=", "unexpected argument"),
        ("10.77.0.12", "eth0", "is not an IP address"),
        ("--node-name", "--config", "together with --config"),
        ("--node-name", "--rootfs", "--rootfs is not supported"),
        ("--node-name", "--patches", "cannot read the patches"),
    ] {
        let refused = start(&scene, &join_line().replace(from, to)).finish(SOON).await.expect_code(2);
        assert_says(&refused, cause);
        assert!(SECRET_PARTS.iter().all(|part| !refused.stderr.contains(part)), "{refused:?}");
    }
    assert!(scene.kubeadm.ran().is_empty());
}
