//! A bad day on clusters that other tools have made, with their names and files. No command is given an endpoint or a certificate,
//! unless runner has printed it.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use runner_core::code::Code;
use runner_harness::{
    Finished, Kubelet, KubeletOptions, Node, SOON, Scratch, Spawned, Systemd, Tls, eventually, find_etcdutl, is_full_tier,
    newest, write_ca, write_member,
};
use serde_json::json;

// The harness reads the registers of system calls on this architecture only.
mod causes;
mod evidence;
#[cfg(target_arch = "x86_64")]
mod faults;
mod other_members;
mod other_users;
mod seals;
mod table;

#[derive(Clone, Copy, Debug, PartialEq)]
enum Layout {
    /// Also that of its etcd hosts: there is no Kubernetes API.
    Kubeadm,
    Kubespray,
    Debian,
    K3s,
    Rke2,
    /// A shell starts etcd, so only the process says what the member is.
    Script,
}

struct Server {
    node: Node,
    layout: Layout,
    folder: PathBuf,
    systemd: Systemd,
    kubelet: Kubelet,
    unit: &'static str,
    /// The tool's files, with what it has written.
    files: Vec<(PathBuf, String)>,
}

impl Server {
    fn plan(scratch: &Scratch, name: &str, layout: Layout) -> Self {
        let (mut node, folder) = (Node::plan(scratch, name, &newest(), Tls::On), scratch.join(name));
        match layout {
            Layout::K3s => node.data_dir = folder.join("rancher/k3s/server/db/etcd"),
            Layout::Rke2 => node.data_dir = folder.join("rancher/rke2/server/db/etcd"),
            Layout::Debian => node.data_dir = folder.join("etcd/default"),
            Layout::Kubeadm | Layout::Kubespray | Layout::Script => {}
        }
        let kubelet = Kubelet::start(KubeletOptions::under(&folder, name));
        let unit = match layout {
            Layout::K3s => "k3s.service",
            Layout::Rke2 => "rke2-server.service",
            Layout::Script => "rc-local.service",
            _ => "etcd.service",
        };
        let start_systemd = if is_full_tier() { Systemd::real_under } else { Systemd::under };
        Self { node, layout, systemd: start_systemd(&folder.join("systemd")), kubelet, folder, unit, files: Vec::new() }
    }

    fn write(&mut self, path: PathBuf, text: String) {
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, &text).unwrap();
        self.files.push((path, text));
    }

    fn set_up(&mut self, cluster: &str) {
        self.draft_files(cluster);
        self.install();
    }

    /// Writes the drafted files, and starts the member.
    fn install(&mut self) {
        for (path, text) in std::mem::take(&mut self.files) {
            self.write(path, text);
        }
        if self.layout != Layout::Kubeadm {
            self.systemd.systemctl(&["enable", self.unit]);
            self.start_unit();
        }
    }

    fn start_unit(&self) {
        self.systemd.systemctl(&["start", "--no-block", self.unit]);
    }

    fn draft_files(&mut self, cluster: &str) {
        let (node, folder) = (self.node.clone(), self.folder.display().to_string());
        let file = |name: &str| format!("{folder}/tls/{name}");
        let (etcd, data) = (node.binary.path.display(), node.data_dir.display().to_string());
        let mut options = vec![
            ("name", node.name.clone()),
            ("data-dir", data.clone()),
            ("listen-peer-urls", node.peer_url()),
            ("initial-advertise-peer-urls", node.peer_url()),
            ("listen-client-urls", node.client_url()),
            ("advertise-client-urls", node.client_url()),
            ("initial-cluster", cluster.to_owned()),
            ("initial-cluster-state", "new".to_owned()),
        ];
        let mut config = json!(options.iter().cloned().collect::<std::collections::BTreeMap<_, _>>());
        options.extend([
            ("trusted-ca-file", file("ca.crt")),
            ("cert-file", file("server.crt")),
            ("key-file", file("server.key")),
            ("peer-trusted-ca-file", file("ca.crt")),
            ("peer-cert-file", file("peer.crt")),
            ("peer-key-file", file("peer.key")),
        ]);
        let variables = |quote: &str| -> String {
            let line = |(flag, value): &(&str, String)| {
                format!("ETCD_{}={quote}{value}{quote}\n", flag.to_uppercase().replace('-', "_"))
            };
            options.iter().map(line).collect()
        };

        let service = match self.layout {
            Layout::Kubeadm => {
                let flags = options.iter().map(|(flag, value)| format!("--{flag}={value}"));
                let pod = json!({
                    "apiVersion": "v1", "kind": "Pod", "metadata": { "name": "etcd", "namespace": "kube-system" },
                    "spec": {
                        "hostNetwork": true,
                        "containers": [{
                            "name": "etcd", "image": format!("etcd:{}-0", node.binary.version),
                            "command": std::iter::once("etcd".to_owned()).chain(flags).collect::<Vec<_>>(),
                            "volumeMounts": [{ "name": "etcd-data", "mountPath": data }, { "name": "etcd-certs", "mountPath": file("") }],
                        }],
                        "volumes": [
                            { "name": "etcd-data", "hostPath": { "path": data, "type": "DirectoryOrCreate" } },
                            { "name": "etcd-certs", "hostPath": { "path": file(""), "type": "DirectoryOrCreate" } },
                        ],
                    },
                });
                return self.files.push((self.kubelet.manifests.join("etcd.yaml"), format!("{pod:#}")));
            }
            Layout::Kubespray => {
                self.files.push((self.folder.join("etcd.env"), variables("")));
                format!("Type=notify\nEnvironmentFile={folder}/etcd.env\nExecStart={etcd}\nRestart=always")
            }
            Layout::Script => {
                let script = format!("set -a\n{}(exec -a {folder}/etcd {etcd})\nexit\n", variables("'"));
                self.files.push((self.folder.join("etcd.sh"), script));
                format!("EnvironmentFile=/dev/null\nExecStart=/bin/bash {folder}/etcd.sh")
            }
            Layout::Debian => {
                self.files.push((self.folder.join("default/etcd"), variables("\"")));
                format!(
                    "Environment=DAEMON_ARGS=\nEnvironment=ETCD_NAME=%H\nEnvironment=ETCD_DATA_DIR=/var/lib/etcd/default\n\
                     EnvironmentFile=-{folder}/default/%p\nType=notify\nExecStart={etcd} $DAEMON_ARGS"
                )
            }
            // etcd itself stands for the supervisor.
            Layout::K3s | Layout::Rke2 => {
                for (key, pair) in [("client-transport-security", "server"), ("peer-transport-security", "peer")] {
                    let [cert, key_file] = ["crt", "key"].map(|end| file(&format!("{pair}.{end}")));
                    config[key] = json!({ "cert-file": cert, "key-file": key_file, "trusted-ca-file": file("ca.crt") });
                }
                self.files.push((node.data_dir.join("config"), format!("{config:#}")));
                format!("EnvironmentFile=/dev/null\nExecStart={etcd} --config-file={data}/config")
            }
        };
        self.files.push((self.systemd.units.join(self.unit), describe_unit(&service)));
    }

    async fn stop(&self) {
        if self.layout != Layout::Kubeadm {
            self.systemd.systemctl(&["stop", self.unit]);
            return;
        }
        self.kubelet.go_down();
        let config = format!("--config-file={}", self.folder.join("tls/etcd.yml").display());
        let found = [runner_harness::running_on(&self.node.data_dir), runner_harness::running::running_with(&config)];
        for (pid, _) in found.concat() {
            Command::new("kill").args(["-KILL", &pid.to_string()]).status().unwrap();
        }
        let is_gone =
            async || std::net::TcpStream::connect(self.node.peer_url().split_once("://").unwrap().1).err().ok_or("it runs");
        eventually("etcd to end", SOON, is_gone).await;
        runner_harness::running::ended(&self.node.data_dir).await;
    }

    async fn run(&self, line: &str) -> Finished {
        Spawned::start(self.make_command(line)).finish(SOON).await
    }

    /// The profile only says where this machine's folders are.
    fn make_command(&self, line: &str) -> Command {
        let (manifests, data) = (&self.kubelet.manifests, &self.node.data_dir);
        let mut profile =
            format!("apiVersion = \"runner.dev/v1alpha1\"\nname = \"test\"\n[paths]\nmanifests = {manifests:?}\n");
        profile.extend(
            matches!(self.layout, Layout::K3s | Layout::Rke2 | Layout::Kubeadm).then(|| format!("data = {data:?}\n")),
        );
        profile += &format!("pki = {:?}\n", self.node.pki_dir);
        if self.layout == Layout::Script {
            profile += &format!("[ports]\nclient = {}\n", self.node.client_url().rsplit_once(':').unwrap().1);
        }
        fs::write(self.folder.join("profile.toml"), profile).unwrap();

        let words: Vec<&str> = line.split(' ').collect();
        let mut command = self.node.command(words[0]);
        command.args(&words[1..]).env("RUNNER_PROFILE", self.folder.join("profile.toml")).current_dir(&self.folder);
        self.systemd.serve(&mut command);
        command
    }

    /// Waits until `status` prints these words.
    async fn await_status(&self, words: &str) -> String {
        eventually(words, SOON, async || {
            let status = self.run("status").await;
            let text = status.stdout + &status.stderr;
            if text.contains(words) { Ok(text) } else { Err(text) }
        })
        .await
    }

    async fn await_health(&self) {
        eventually("a healthy cluster", SOON, async || {
            let status = self.run("status --check").await;
            if matches!(status.code(), Some(0 | 4)) && !status.stdout.contains(" start") {
                Ok(())
            } else {
                Err(format!("{status:?}"))
            }
        })
        .await;
    }

    /// With the member's address, and another data directory.
    async fn assert_init_is_refused(&self) {
        let mut init = Node { data_dir: self.folder.join("new"), ..self.node.clone() }.init();
        init.env("RUNNER_PROFILE", self.folder.join("profile.toml")).arg("--launcher=process");
        self.systemd.serve(&mut init);
        let refusal = Spawned::start(init).finish(SOON).await.expect_code(2).stderr;
        assert!(refusal.contains("does not bootstrap a second cluster"), "{refusal}");
    }

    fn is_sealed(&self) -> bool {
        self.node.data_dir.join("member").is_file()
    }

    fn assert_unedited(&self) {
        for (path, text) in &self.files {
            assert_eq!(&fs::read_to_string(path).unwrap(), text);
        }
    }
}

fn describe_unit(service: &str) -> String {
    format!("[Install]\nWantedBy=default.target\n[Service]\n{service}\n")
}

async fn start_servers<const N: usize>(scratch: &Scratch, layout: Layout, names: [&str; N]) -> [Server; N] {
    start_varied(scratch, layout, names, |_| {}).await
}

/// `vary` may change a server's drafted files.
async fn start_varied<const N: usize>(
    scratch: &Scratch,
    layout: Layout,
    names: [&str; N],
    vary: fn(&mut Server),
) -> [Server; N] {
    let ca = write_ca(&scratch.join("ca"));
    let mut servers = names.map(|name| Server::plan(scratch, name, layout));
    let cluster = servers.each_ref().map(|server| format!("{}={}", server.node.name, server.node.peer_url())).join(",");
    for server in &mut servers {
        write_member(&ca, &server.folder.join("tls"), &server.node.name);
        server.draft_files(&cluster);
        vary(server);
        server.install();
    }
    for server in &servers {
        server.await_health().await;
    }
    servers
}

async fn make_cluster(scratch: &Scratch, layout: Layout) -> [Server; 3] {
    let servers = start_servers(scratch, layout, ["etcd1", "etcd2", "etcd3"]).await;
    servers[0].run("plan").await.expect_code(0);
    servers[0].run("snapshot saved.db").await.expect_code(0);
    let watch = Spawned::start(servers[0].make_command("watch --all"));
    eventually("the watcher", SOON, async || watch.stderr().contains("watching for").then_some(()).ok_or(watch.stderr()))
        .await;
    watch.kill();
    servers
}

async fn survive_a_bad_day(layout: Layout) {
    let scratch = Scratch::new();
    let [first, second, third] = make_cluster(&scratch, layout).await;

    third.stop().await;
    first.await_status("`runner start` on its node").await;
    if layout == Layout::Kubeadm {
        assert!(third.run("start --start-timeout=1s").await.expect_code(0).stderr.contains("systemctl start kubelet"));
        third.kubelet.come_back();
    }
    assert!(third.run("start --start-timeout=1m").await.expect_code(0).stderr.contains("etcd3 serves"));
    first.await_health().await;

    // A refusal leaves no journal that would later pass for the truth.
    third.run("leave").await.expect_code(2);
    assert!(third.node.journal().is_empty());
    third.run("leave --yes").await.expect_code(0);
    assert!(third.is_sealed() && runner_harness::running_on(&third.node.data_dir).is_empty());
    assert!(third.systemd.enabled().is_empty() && !third.kubelet.manifests.join("etcd.yaml").exists());
    assert!(third.run("leave --yes").await.expect_code(0).stderr.contains("has already left"));
    third.run("start").await.expect_code(2);
    assert!(third.run("recover --yes").await.expect_code(2).stderr.contains("has left its cluster"));
    assert!(runner_harness::running_on(&third.node.data_dir).is_empty());
    if layout != Layout::Kubeadm {
        // Its tool may have added it again, and its disk may be missing.
        fs::remove_file(third.node.data_dir.join("member")).unwrap();
        third.systemd.systemctl(&["enable", third.unit]);
        third.run("leave --yes").await.expect_code(2);
        third.assert_init_is_refused().await;
    }

    second.stop().await;
    first.await_status("`runner recover").await;
    let recovered = first.run("recover --yes --bump-revision=0").await.expect_code(0).stderr;
    first.await_health().await;
    first.assert_unedited();
    assert_eq!(first.systemd.enabled().is_empty(), layout == Layout::Kubeadm);

    let printed = recovered.split('`').find_map(|part| part.strip_prefix("runner leave ")).unwrap();
    second.kubelet.come_back();
    let mut left = second.run(&format!("leave {printed}")).await;
    if left.stderr.contains("--ignore-newer") {
        left = second.run(&format!("leave {printed} --ignore-newer")).await;
    }
    left.expect_code(0);
    assert!(second.is_sealed() && second.systemd.enabled().is_empty());
    if layout != Layout::Kubeadm {
        second.assert_unedited();
    }
}

#[tokio::test]
async fn on_kubesprays_nodes() {
    survive_a_bad_day(Layout::Kubespray).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn with_debians_package() {
    survive_a_bad_day(Layout::Debian).await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn on_kubeadms_etcd_hosts() {
    survive_a_bad_day(Layout::Kubeadm).await;
}

async fn be_sent_to_the_supervisor(layout: Layout, program: &str) {
    let scratch = Scratch::new();
    let [first, second, third] = make_cluster(&scratch, layout).await;

    third.stop().await;
    let unit = third.unit.trim_end_matches(".service");
    let mut advice = first.await_status(&format!("`systemctl start {unit}` on its node")).await;
    assert!(third.run("start").await.expect_code(2).stderr.contains(&format!("`systemctl start {unit}`")));
    let refusal = second.run("leave --yes").await.expect_code(2).stderr;
    assert!(refusal.contains("`runner remove ") && refusal.contains("`kubectl delete node"), "{refusal}");
    third.assert_init_is_refused().await;
    advice += &first.run("remove etcd3 --yes").await.expect_code(0).stderr;

    second.stop().await;
    advice += &first.await_status(&format!("`systemctl stop {unit} && {program} server --cluster-reset`")).await;
    assert!(advice.contains("server/db") && advice.contains("`server` URL"), "{advice}");
    for refusing in ["start", "leave", "recover", "join", "replace"] {
        assert!(!advice.contains(&format!("`runner {refusing}")), "{advice}");
    }
    assert!(first.run("recover --yes").await.expect_code(2).stderr.contains(&format!("`{program} server --cluster-reset`")));
    assert!(!first.systemd.calls().iter().any(|call| call.starts_with("stop")));
    first.assert_unedited();
}

#[tokio::test]
async fn k3s_is_read_and_left_to_itself() {
    be_sent_to_the_supervisor(Layout::K3s, "k3s").await;
}

#[tokio::test]
#[ignore = "cargo xtask test --full"]
async fn rke2_is_read_and_left_to_itself() {
    be_sent_to_the_supervisor(Layout::Rke2, "rke2").await;
}

#[tokio::test]
async fn a_member_that_a_script_has_started_is_read_from_its_process() {
    let scratch = Scratch::new();
    let [_first, _second, third] = make_cluster(&scratch, Layout::Script).await;
    for line in ["start", "recover --yes"] {
        assert!(third.run(line).await.expect_code(2).stderr.contains("etcd3 runs as process"));
    }
    let refusal = third.run("leave --yes").await.expect_code(2).stderr;
    let printed = refusal.split('`').find_map(|part| part.strip_prefix("runner ")).unwrap();
    assert!(
        printed.starts_with("remove ") && !printed.starts_with("remove etcd3"),
        "a successor may have the name: {printed}"
    );
    // The test's own flags are in the printed command.
    let member = printed.split(' ').nth(1).unwrap();
    third.run(&format!("remove {member} --yes")).await.expect_code(0);
}

/// kubespray can run a second cluster for Kubernetes' events on the same nodes.
#[tokio::test]
async fn of_two_members_none_is_guessed() {
    let scratch = Scratch::new();
    let mut server = Server::plan(&scratch, "events", Layout::Kubespray);
    write_member(&write_ca(&scratch.join("ca")), &server.folder.join("tls"), "events");
    server.set_up(&format!("events={}", server.node.peer_url()));
    server.await_health().await;
    let add_unit = |server: &mut Server, settings: &str| {
        server.write(server.systemd.units.join("main-etcd.service"), describe_unit(settings));
        server.systemd.systemctl(&["daemon-reload"]);
    };

    // A leftover that nothing starts is no member, even if it is broken.
    add_unit(&mut server, "EnvironmentFile=/nowhere\nExecStart=/bin/etcd");
    server.run("status").await.expect_code(0);

    // Both before and after a recovery has left a journal of the first, the second has lost its data.
    let lost = format!("ExecStart=/bin/etcd --name main --data-dir {}", server.folder.join("lost").display());
    add_unit(&mut server, &lost);
    server.systemd.systemctl(&["enable", "main-etcd.service"]);
    server
        .run(&format!(
            "snapshot saved.db --endpoints={} --cacert=tls/ca.crt --cert=tls/server.crt --key=tls/server.key",
            server.node.client_url()
        ))
        .await
        .expect_code(0);
    for is_recovered in [false, true] {
        if is_recovered {
            let restore = format!("--snapshot saved.db --ignore-newer --etcdutl {}", find_etcdutl().display());
            server.run(&format!("recover --yes --name events {restore}")).await.expect_code(0);
        }
        for line in ["status", "start", "leave --yes", "recover --yes"] {
            let said = server.run(line).await.expect_code(2).stderr;
            assert!(
                said.contains("several members: events (of etcd.service), main (of main-etcd.service)"),
                "{line}: {said}"
            );
        }
        assert!(server.run("start --name main").await.expect_code(2).stderr.contains("might bootstrap a second cluster"));
        assert!(server.run("leave --name main").await.expect_code(2).stderr.contains("main has no data"));
    }

    let twin = format!("ExecStart=/bin/etcd --name main --data-dir {}", server.node.data_dir.display());
    add_unit(&mut server, &twin);
    server.run("leave --yes --name events").await.expect_refusal(Code::OldStarterRemains);
}
