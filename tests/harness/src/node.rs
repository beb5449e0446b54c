//! A node whose member is started by the runner itself: its ports, folders and certificates, and its command lines.

use std::fs;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_client::Client;
use serde_json::Value;

use crate::{ClientFiles, EtcdBinary, Host, Scratch, Spawned, Tls, compiled_cache, connect, free_port, runner_bin};

/// A node of a cluster. All its files are in its own folder in a [`Scratch`], so that its etcd ends with the scratch.
#[derive(Clone, Debug)]
pub struct Node {
    /// Its member's name.
    pub name: String,
    /// The etcd that its member runs.
    pub binary: EtcdBinary,
    /// Whether it uses TLS.
    pub tls: Tls,
    /// The value of `--advertise-address`.
    pub address: IpAddr,
    /// The value of `--peer-port`.
    pub peer_port: u16,
    /// The value of `--client-port`.
    pub client_port: u16,
    /// The value of `--metrics-url`.
    pub metrics_url: String,
    /// The value of `--data-dir`.
    pub data_dir: PathBuf,
    /// The value of `--state-dir`.
    pub state_dir: PathBuf,
    /// The value of `--pki-dir`.
    pub pki_dir: PathBuf,
    /// The value of `--launcher`, or `None` to leave the choice to runner.
    pub launcher: Option<&'static str>,
}

impl Node {
    /// Plans a node with free ports. Creates no file.
    pub fn plan(scratch: &Scratch, name: &str, binary: &EtcdBinary, tls: Tls) -> Self {
        let folder = scratch.join(name);
        Self {
            name: name.to_owned(),
            binary: binary.clone(),
            tls,
            address: Ipv4Addr::LOCALHOST.into(),
            peer_port: free_port(),
            client_port: free_port(),
            metrics_url: format!("http://127.0.0.1:{}", free_port()),
            data_dir: folder.join("data"),
            state_dir: folder.join("state"),
            pki_dir: folder.join("pki"),
            launcher: Some("process"),
        }
    }

    /// Plans a node on its own host, with etcd's usual ports. Its commands must be run on the host: [`Host::command`].
    pub fn on(host: &Host, scratch: &Scratch, binary: &EtcdBinary, tls: Tls) -> Self {
        let metrics_url = "http://127.0.0.1:2381".to_owned();
        let node = Self::plan(scratch, &host.name, binary, tls);
        Self { address: host.address(), peer_port: 2380, client_port: 2379, metrics_url, ..node }
    }

    /// Copies the CA and its key from this pki folder, as a joining node gets them through kubeadm's `upload-certs`.
    #[must_use]
    pub fn with_ca_of(self, pki_dir: &Path) -> Self {
        fs::create_dir_all(self.pki_dir.join("etcd")).expect("the folder can be made");
        for file in ["etcd/ca.crt", "etcd/ca.key"] {
            fs::copy(pki_dir.join(file), self.pki_dir.join(file)).unwrap_or_else(|e| panic!("{file}: {e}"));
        }
        self
    }

    /// The URL for clients.
    pub fn client_url(&self) -> String {
        format!("{}://{}", self.tls.scheme(), SocketAddr::new(self.address, self.client_port))
    }

    /// The URL for the other members.
    pub fn peer_url(&self) -> String {
        format!("{}://{}", self.tls.scheme(), SocketAddr::new(self.address, self.peer_port))
    }

    /// The command `runner init` for this node.
    pub fn init(&self) -> Command {
        self.with_member(self.with_trust(self.command("init")))
    }

    /// The command `runner join` for this node and the cluster behind these endpoints (if there are none, runner looks
    /// for them), with its events on stdout.
    pub fn join(&self, endpoints: &[String]) -> Command {
        let mut command = self.join_for_people(endpoints);
        command.args(["--output", "json"]);
        command
    }

    /// The command `runner join`, with readable lines on stderr instead of events.
    pub fn join_for_people(&self, endpoints: &[String]) -> Command {
        self.joining("join", endpoints)
    }

    /// The command `runner check` for this node, with readable lines on stderr.
    pub fn check(&self, endpoints: &[String]) -> Command {
        self.joining("check", endpoints)
    }

    /// The command `runner status` on this node, with JSON on stdout.
    pub fn status(&self, endpoints: &[String]) -> Command {
        let mut command = self.with_trust(self.command("status"));
        command.args(["--output", "json", "--endpoints", &endpoints.join(",")]);
        command
    }

    /// Starts `runner resume` on this node, with its events on stdout.
    pub fn resume(&self) -> Spawned {
        self.go_on("resume")
    }

    /// Starts `runner rollback` on this node, with its events on stdout.
    pub fn rollback(&self) -> Spawned {
        self.go_on("rollback")
    }

    /// The kinds of the journal's records, in order; empty if there is no journal.
    pub fn journal(&self) -> Vec<String> {
        let text = fs::read_to_string(self.state_dir.join(&self.name).join("journal")).unwrap_or_default();
        // Each line begins with a checksum and a space.
        let record = |line: &str| {
            let value: Value = serde_json::from_str(&line[line.find('{')?..]).ok()?;
            Some(value["record"].as_str()?.to_owned())
        };
        text.lines().filter_map(record).collect()
    }

    /// Whether the journal's run has ended.
    pub fn has_finished_run(&self) -> bool {
        self.journal().last().is_some_and(|record| record == "finished")
    }

    /// The log of the etcd that runner has started as a process.
    pub fn etcd_log(&self) -> String {
        fs::read_to_string(self.state_dir.join(&self.name).join("etcd.log")).expect("etcd was started")
    }

    /// The records of all runs, oldest first.
    pub fn records(&self) -> Vec<Value> {
        let entries = fs::read_dir(self.state_dir.join(&self.name)).into_iter().flatten().flatten().map(|e| e.path());
        let named = |p: &PathBuf| p.file_name().is_some_and(|n| n.to_string_lossy().starts_with("run-"));
        let mut paths: Vec<_> = entries.filter(named).collect();
        // A run's id begins with its time, so that the names sort by age.
        paths.sort();
        let read = |p: PathBuf| serde_json::from_slice(&fs::read(p).expect("it can be read")).expect("a JSON document");
        paths.into_iter().map(read).collect()
    }

    /// A client that is connected to the node's member.
    pub async fn client(&self) -> Client {
        let files = self.client_files();
        connect(&[self.client_url()], files.as_ref()).await.expect("a client for a valid URL and files")
    }

    /// The client's certificate files that the runner has created on the node, or `None` without TLS.
    pub fn client_files(&self) -> Option<ClientFiles> {
        let file = |name: &str| self.pki_dir.join("etcd").join(name);
        let made =
            || ClientFiles { ca: file("ca.crt"), cert: file("healthcheck-client.crt"), key: file("healthcheck-client.key") };
        (self.tls == Tls::On).then(made)
    }

    /// The command `runner` with this subcommand and the arguments of a join.
    pub fn joining(&self, subcommand: &str, endpoints: &[String]) -> Command {
        let mut command = self.with_member(self.with_trust(self.command(subcommand)));
        if !endpoints.is_empty() {
            command.args(["--endpoints", &endpoints.join(",")]);
        }
        command
    }

    fn go_on(&self, subcommand: &str) -> Spawned {
        let mut command = self.command(subcommand);
        command.args(["--output", "json"]);
        Spawned::start(command)
    }

    /// A subcommand of the runner with this node's state, and without any variable of the tester's environment that
    /// could configure it.
    pub fn command(&self, subcommand: &str) -> Command {
        let mut command = self.stateless(subcommand);
        command.arg("--state-dir").arg(&self.state_dir);
        command
    }

    /// As [`command`](Self::command), for a subcommand that has no state.
    pub fn stateless(&self, subcommand: &str) -> Command {
        let mut command = Command::new(runner_bin());
        let ours =
            |name: &str| ["ETCDCTL_", "ETCD_", "RUNNER_", "KUBE", "OTEL_"].iter().any(|prefix| name.starts_with(prefix));
        for (name, _) in std::env::vars_os().filter(|(name, _)| ours(&name.to_string_lossy())) {
            command.env_remove(name);
        }
        command.env("RUNNER_CACHE_DIR", compiled_cache());
        command.arg(subcommand);
        command
    }

    fn with_trust(&self, mut command: Command) -> Command {
        match self.tls {
            Tls::On => command.arg("--pki-dir").arg(&self.pki_dir),
            Tls::Off => command.arg("--insecure"),
        };
        command
    }

    fn with_member(&self, mut command: Command) -> Command {
        command.args(["--name", &self.name, "--advertise-address", &self.address.to_string()]);
        // A test's machine has no systemd to spare. A later `--launcher` replaces this one.
        command.args(self.launcher.map(|kind| format!("--launcher={kind}")));
        command.args(["--metrics-url", &self.metrics_url]);
        command.args(["--peer-port", &self.peer_port.to_string(), "--client-port", &self.client_port.to_string()]);
        command.arg("--data-dir").arg(&self.data_dir).arg("--etcd").arg(&self.binary.path);
        command
    }
}
