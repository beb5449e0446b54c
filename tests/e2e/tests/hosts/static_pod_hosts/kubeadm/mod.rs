//! Tests of `runner kubeadm-join` on hosts. A stand-in does kubeadm's part, with the phases, names and files of the
//! real versions; runner does etcd's part, and the stand-in kubelet works as in the other tests.

use std::path::PathBuf;
use std::process::Command;

use runner_harness::{
    Family, Finished, KubeApi, Kubeadm, SOON, Spawned, eventually, in_a_network_of_its_own, newest, processes_of, runner_bin,
};
use serde_json::{Value, json};
use sha2::{Digest as _, Sha256};

use super::site::{Site, done};

mod addresses;
mod later_versions;
mod other_cluster;
mod printed_line;
mod released;
mod replacement;
mod settings;
mod standby;

/// kubeadm's phases in a whole join, in order. None of them is run twice, and none is about etcd.
const WHOLE: [&str; 6] = [
    "preflight",
    "control-plane-prepare",
    "kubelet-start",
    "kubelet-wait-bootstrap",
    "control-plane-join",
    "wait-control-plane",
];

const KUBELET_FLAGS: &str = "kubeadm-flags.env";

/// A cluster of one, and a host that kubeadm turns into a control-plane node.
struct Scene {
    site: Site,
    joiner: usize,
    kubeadm: Kubeadm,
    config: PathBuf,
    /// Whether the kubelet talks to the API server of its own node, which needs etcd: from Kubernetes 1.35 on.
    local_mode: bool,
}

impl Scene {
    async fn set(minor: u32) -> Self {
        let mut site = Site::start(Family::V4, &newest()).await;
        // The configuration has no image and no folders of a node: runner asks kubeadm for the image, and the command
        // line gives the folders.
        site.api.put(json!({
            "apiVersion": "v1", "kind": "ConfigMap",
            "metadata": { "name": "kubeadm-config", "namespace": "kube-system" },
            "data": { "ClusterConfiguration": format!(
                "apiVersion: kubeadm.k8s.io/v1beta4\nkind: ClusterConfiguration\nkubernetesVersion: v1.{minor}.0\n\
                 etcd: {{local: {{extraArgs: [{{name: snapshot-count, value: '5000'}}]}}}}\n"
            ) },
        }));
        let joiner = site.bare_machine();
        let (first, machine) = (&site.machines[0], &site.machines[joiner]);
        let kubeadm = Kubeadm::of(&machine.node, minor, &first.node.pki_dir, &site.api.kubeconfig, &machine.image);
        let text = format!(
            "apiVersion: kubeadm.k8s.io/v1beta4\nkind: JoinConfiguration\n\
             nodeRegistration: {{name: {}}}\n\
             discovery: {{bootstrapToken: {{token: abcdef.0123456789abcdef, apiServerEndpoint: '{}', \
             unsafeSkipCAVerification: true}}}}\n\
             controlPlane: {{localAPIEndpoint: {{advertiseAddress: {}}}}}\n",
            machine.host.name,
            get_endpoint(&site.api),
            machine.node.address
        );
        let config = site.scratch.write(format!("{}/join.yaml", machine.host.name), text);
        std::fs::write(machine.config.with_file_name(KUBELET_FLAGS), "KUBELET_KUBEADM_ARGS=\"\"\n").unwrap();
        Self { site, joiner, kubeadm, config, local_mode: minor >= 35 }
    }

    /// Adds the arguments about the member itself: kubeadm has these paths built in, and the hosts of a test cannot
    /// share them.
    fn own(&self, mut command: Command) -> Command {
        let machine = &self.site.machines[self.joiner];
        command.arg("--data-dir").arg(&machine.node.data_dir).arg("--pki-dir").arg(&machine.node.pki_dir);
        command.arg("--kubelet-config").arg(&machine.config);
        self.kubeadm.serve_systemctl(&mut command);
        command
    }

    fn command(&self) -> Command {
        let mut command = self.site.machines[self.joiner].node.command("kubeadm-join");
        command.arg("--config").arg(&self.config).arg("--kubeadm").arg(self.kubeadm.program());
        self.own(command)
    }

    fn start(&self) -> Spawned {
        let mut command = self.command();
        command.args(["--output", "json"]);
        Spawned::start(self.site.machines[self.joiner].host.command(&command))
    }

    /// Runs a command with further arguments on the joining host, whose kubelet stays down.
    async fn run(&self, mut command: Command, more: &[&str]) -> Finished {
        command.args(more);
        done(self.site.machines[self.joiner].host.command(&command)).await
    }

    /// Changes the joining host's network.
    async fn run_ip(&self, arguments: &str) {
        self.run(Command::new("ip"), &arguments.split(' ').collect::<Vec<_>>()).await.expect_code(0);
    }

    /// Does what the node's kubelet does: it runs once kubeadm has started it, and registers the node as soon as it
    /// can. Never returns.
    async fn live(&self) {
        let machine = &self.site.machines[self.joiner];
        let started = async || self.kubeadm.has_started_the_kubelet().then_some(()).ok_or_else(|| "not yet".to_owned());
        eventually("kubeadm to start the kubelet", SOON, started).await;
        machine.kubelet.come_back();
        if self.local_mode {
            let votes = async || {
                let voter = (machine.node.peer_url(), false);
                self.site.list().await.contains(&voter).then_some(()).ok_or_else(|| "no voter".to_owned())
            };
            eventually("etcd, which this node's API server needs", SOON, votes).await;
        }
        self.site.register(self.joiner);
        let kubelet_conf = machine.kubelet.manifests.with_file_name("kubelet.conf");
        if !kubelet_conf.exists() {
            std::fs::copy(&self.site.api.kubeconfig, kubelet_conf).expect("kubeadm has made its folder");
        }
        std::future::pending().await
    }

    /// Waits for the end of a command while the node's kubelet works.
    async fn end(&self, running: Spawned) -> Finished {
        tokio::select! {
            ended = running.finish(SOON) => ended,
            () = self.live() => unreachable!("it lives for ever"),
        }
    }

    async fn assert_joined(&self) {
        let machine = &self.site.machines[self.joiner];
        assert_eq!(self.kubeadm.ran(), WHOLE);
        assert!(self.site.list().await.contains(&(machine.node.peer_url(), false)));
        runner_harness::assert_serves(&machine.node).await;
        let mut files = machine.files();
        files.sort();
        assert_eq!(files, ["etcd.yaml", "kube-apiserver.yaml"]);
        let manifest = machine.manifest();
        assert!(manifest.contains(&machine.image), "kubeadm's choice of etcd: {manifest}");
        assert!(manifest.contains("--snapshot-count=5000"), "of the cluster's own ClusterConfiguration: {manifest}");
        self.site.assert_nobody_joins();
    }

    /// Asserts that the joiner has no member, no data, no etcd process and no manifest of etcd. kubeadm's files may
    /// remain.
    async fn assert_no_member(&self, before: &[(String, bool)]) {
        let machine = &self.site.machines[self.joiner];
        assert_eq!(self.site.list().await, before);
        assert!(!machine.node.data_dir.exists(), "the data directory is left");
        assert_eq!(processes_of(&machine.node.data_dir), Vec::<String>::new(), "etcd still runs");
        assert!(!machine.files().contains(&"etcd.yaml".to_owned()), "{:?}", machine.files());
        self.site.assert_nobody_joins();
    }
}

fn get_endpoint(api: &KubeApi) -> &str {
    api.url.trim_start_matches("https://")
}

/// Returns the CA's hash, as kubeadm's join line has it.
fn hash_ca(api: &KubeApi) -> String {
    Sha256::digest(api.read_ca_public_key()).iter().fold("sha256:".to_owned(), |text, byte| format!("{text}{byte:02x}"))
}

#[track_caller]
fn assert_says(ended: &Finished, text: &str) {
    assert!(ended.stderr.contains(text) || ended.stdout.contains(text), "no {text:?} in {ended:?}");
}

async fn a_whole_join(minor: u32) {
    let scene = Scene::set(minor).await;
    let ended = scene.end(scene.start()).await.expect_code(0);
    scene.assert_joined().await;
    assert_eq!(ended.stderr.matches("This node has joined the cluster").count(), 1, "{}", ended.stderr);
    assert!(
        ended.stderr.contains("the node has joined the control plane, and its etcd member is a voter"),
        "{}",
        ended.stderr
    );
}

#[tokio::test]
async fn kubeadm_and_runner_make_a_node_together() {
    if in_a_network_of_its_own() {
        a_whole_join(33).await;
    }
}

#[tokio::test]
async fn also_where_the_kubelet_waits_for_its_own_node_s_etcd() {
    if in_a_network_of_its_own() {
        a_whole_join(37).await;
    }
}

/// Returns the arguments after the subcommand, as they are typed in a shell.
fn arguments(scene: &Scene) -> String {
    let mut command = scene.command();
    command.args(["--output", "json"]);
    let words = command.get_args().skip(1).map(|word| word.to_string_lossy().into_owned());
    words.collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn whatever_fails_the_same_command_goes_on() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(36).await;
    let before = scene.site.list().await;
    for (phase, code, ran) in
        [("preflight", 10, vec![]), ("control-plane-prepare", 16, vec![0]), ("kubelet-start", 16, vec![0, 0, 1])]
    {
        scene.kubeadm.let_fail(phase);
        let ended = scene.start().finish(SOON).await.expect_code(code);
        let again = format!("run `runner kubeadm-join {}` to continue from here", arguments(&scene));
        assert!(ended.stderr.contains(&again), "{}", ended.stderr);
        // As long as nothing was written, the next run begins with the first phase again.
        let ran: Vec<_> = ran.into_iter().map(|i| WHOLE[i]).collect();
        assert_eq!(scene.kubeadm.ran(), ran, "{}", ended.stderr);
        scene.assert_no_member(&before).await;
        scene.kubeadm.mend(phase);
    }
    // If the member's own join fails, kubeadm's part is kept.
    let mut crashing = scene.command();
    crashing.args(["--output", "json", "--etcd-arg=--log-level=nonsense"]);
    let crashing = Spawned::start(scene.site.machines[scene.joiner].host.command(&crashing));
    let ended = scene.end(crashing).await.expect_code(15);
    assert!(ended.stderr.contains("kubeadm's part is still in place"), "{}", ended.stderr);
    scene.assert_no_member(&before).await;
    assert_eq!(scene.kubeadm.ran()[1..], WHOLE[..3]);
    // The runner is killed in the middle of the member's join. Then kubeadm's last part fails, after the promotion.
    let mut killed = scene.start();
    tokio::select! {
        _ = killed.event("step-started", "sync", SOON) => {}
        () = scene.live() => unreachable!("it lives for ever"),
    }
    killed.kill();
    scene.kubeadm.let_fail("wait-control-plane");
    let ended = scene.end(scene.start()).await.expect_code(16);
    assert!(ended.stderr.contains("is unfinished: resuming it"), "{}", ended.stderr);
    assert!(ended.stderr.contains("the etcd member has joined and is a voter: do not remove it"), "{}", ended.stderr);
    scene.kubeadm.mend("wait-control-plane");
    assert_eq!(scene.kubeadm.ran()[1..], WHOLE[..5], "what has ended well is not done again");
    let ended = scene.end(scene.start()).await.expect_code(0);
    // kubeadm's last part is one command, so its phases that had succeeded are run again, which each of them allows.
    assert_eq!(scene.kubeadm.ran()[6..], WHOLE[3..], "{}", ended.stderr);
    assert_eq!(scene.site.list().await.len(), 2);
    scene.site.assert_nobody_joins();
}

#[tokio::test]
async fn kubeadm_prepares_the_node_again_only_for_new_input() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    for (name, preparations) in [("first", 1), ("first", 1), ("second", 2)] {
        scene.run(scene.command(), &["--prepare-only", &format!("--cri-socket=unix:///{name}.sock")]).await.expect_code(0);
        assert_eq!(scene.kubeadm.ran().iter().filter(|phase| *phase == WHOLE[1]).count(), preparations);
    }
}

#[tokio::test]
async fn the_printed_line_keeps_the_policy_of_a_variable() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(37).await;
    let text = "apiVersion: runner.dev/v1alpha1\nkind: JoinPolicy\nmetadata: {name: rules}\nspec: {plugins: [{source: 'builtin:cel-rules', \
                settings: {checks: [{expression: '!has(change.labels.frozen)'}]}}]}";
    let mut command = scene.command();
    command.env("RUNNER_POLICY", scene.site.scratch.write("rules.yaml", text)).env("RUNNER_LABELS", "frozen=yes");
    scene.kubeadm.let_fail("preflight");
    let failed = scene.run(command, &["--prepare-only"]).await.expect_code(10).stderr;
    scene.kubeadm.mend("preflight");

    let line = failed.split('`').find_map(|text| text.strip_prefix("runner kubeadm-join")).unwrap();
    let pasted = format!("{} kubeadm-join{line}", runner_bin().display());
    scene.run(Command::new("sh"), &["-c", &pasted]).await.expect_code(11);
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn the_three_commands_that_it_prints_do_the_same() {
    if !in_a_network_of_its_own() {
        return;
    }
    let scene = Scene::set(35).await;
    let machine = &scene.site.machines[scene.joiner];
    let mut print = scene.command();
    print.args(["--print", "--output", "json"]);
    let printed = done(machine.host.command(&print)).await.expect_code(0);
    assert_eq!(scene.kubeadm.ran(), Vec::<String>::new(), "printing runs nothing");
    let printed: Value = serde_json::from_str(&printed.stdout).expect("JSON");
    let commands = printed["commands"].as_array().expect("a list");
    assert_eq!(commands.len(), 3);
    for words in commands {
        let words: Vec<&str> = words.as_array().expect("words").iter().filter_map(Value::as_str).collect();
        let mut command = match words[0] {
            "runner" => Command::new(runner_bin()),
            kubeadm => Command::new(kubeadm),
        };
        command.args(&words[1..]);
        scene.end(Spawned::start(machine.host.command(&command))).await.expect_code(0);
    }
    scene.assert_joined().await;
}
