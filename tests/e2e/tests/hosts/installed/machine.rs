//! A node with the stand-in that starts its etcd.

use std::fs;
use std::path::PathBuf;
use std::process::Command;

use runner_harness::{
    EtcdBinary, Finished, Kubelet, KubeletOptions, Node, SOON, Scratch, Spawned, Systemd, Tls, eventually, running_on,
};
use rustix::process::{Pid, Signal, kill_process};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Kind {
    Process,
    Pod,
    Unit,
}

pub(super) struct Machine {
    pub(super) node: Node,
    pub(super) kubelet: Kubelet,
    pub(super) systemd: Systemd,
    pub(super) folder: PathBuf,
    kind: Kind,
}

pub(super) async fn run(command: Command, code: i32) -> Finished {
    Spawned::start(command).finish(SOON).await.expect_code(code)
}

#[track_caller]
pub(super) fn assert_says(finished: &Finished, words: &str) {
    assert!(finished.stderr.contains(words), "no {words:?} in:\n{}", finished.stderr);
}

impl Machine {
    pub(super) fn new(scratch: &Scratch, node: Node, kind: Kind) -> Self {
        let folder = scratch.join(&node.name);
        let kubelet = Kubelet::start(KubeletOptions::under(&folder, &node.name));
        kubelet.write_config(&folder.join("kubelet.yaml"));
        Self { node, kubelet, systemd: Systemd::under(&folder.join("systemd")), folder, kind }
    }

    /// Founds a cluster, with the value that `assert_serves` reads.
    pub(super) async fn found(scratch: &Scratch, etcd: &EtcdBinary, kind: Kind) -> Self {
        let first = Self::new(scratch, Node::plan(scratch, "first", etcd, Tls::On), kind);
        run(first.init(), 0).await;
        first.write_key().await;
        first
    }

    pub(super) async fn write_key(&self) {
        let put = async || self.node.client().await.put("written-before", "by an old member", None).await;
        eventually("a write", SOON, put).await;
    }

    /// Joins another machine to this one's cluster.
    pub(super) async fn add(&self, scratch: &Scratch, name: &str, kind: Kind) -> Self {
        self.add_with(scratch, name, kind, &[]).await
    }

    pub(super) async fn add_with(&self, scratch: &Scratch, name: &str, kind: Kind, arguments: &[&str]) -> Self {
        let node = Node::plan(scratch, name, &self.node.binary, Tls::On).with_ca_of(&self.node.pki_dir);
        let other = Self::new(scratch, node, kind);
        let mut join = other.join(self);
        join.args(arguments);
        run(join, 0).await;
        other
    }

    pub(super) fn init(&self) -> Command {
        self.with_launcher(self.node.init())
    }

    pub(super) fn join(&self, voter: &Self) -> Command {
        self.with_launcher(self.node.join_for_people(&[voter.node.client_url()]))
    }

    /// A command that knows only the state folder.
    pub(super) fn command(&self, subcommand: &str, arguments: &[&str]) -> Command {
        let mut command = self.node.command(subcommand);
        command.args(arguments);
        self.systemd.serve(&mut command);
        command
    }

    pub(super) fn leave(&self) -> Command {
        self.command("leave", &["--yes", "--kubernetes=off"])
    }

    pub(super) async fn remove(&self, other: &Self) {
        let mut command = self.command("remove", &[&other.node.name, "--yes", "--endpoints", &self.node.client_url()]);
        command.arg("--pki-dir").arg(&self.node.pki_dir);
        run(command, 0).await;
    }

    pub(super) fn with_launcher(&self, mut command: Command) -> Command {
        self.systemd.serve(&mut command);
        match self.kind {
            Kind::Process => &mut command,
            Kind::Unit => command.args(["--launcher", "systemd", "--unit-dir"]).arg(&self.systemd.units),
            Kind::Pod => command
                .args(["--launcher", "static-pod", "--image", &format!("etcd:{}-0", self.node.binary.version)])
                .arg("--kubelet-config")
                .arg(self.folder.join("kubelet.yaml")),
        };
        command
    }

    /// The file with etcd's flags.
    pub(super) fn flags_path(&self) -> PathBuf {
        if self.kind == Kind::Pod { self.kubelet.manifests.join("etcd.yaml") } else { self.systemd.units.join("etcd.env") }
    }

    pub(super) fn flags(&self) -> String {
        fs::read_to_string(self.flags_path()).expect("the file exists")
    }

    /// Replaces the file with etcd's flags, and waits for the pod that the kubelet then starts.
    pub(super) async fn write_flags(&self, text: &str) {
        let is_changed = self.flags() != text;
        let before = self.pids();
        let draft = self.folder.join("draft");
        fs::write(&draft, text).unwrap();
        fs::rename(draft, self.flags_path()).unwrap();
        if self.kind == Kind::Pod && is_changed {
            self.wait_for_successor(&before).await;
        }
    }

    /// Gives the first member the flags that `init` of earlier releases left.
    pub(super) async fn allow_bootstrap(&self) {
        let text = self.flags().replace("    - --initial-cluster-state=existing\n", "");
        self.write_flags(&text.replace("\"existing\"", "\"new\"")).await;
    }

    pub(super) fn pids(&self) -> Vec<u32> {
        let is_etcd = |arguments: &[String]| arguments.first().is_some_and(|program| program.ends_with("etcd"));
        running_on(&self.node.data_dir).into_iter().filter(|(_, arguments)| is_etcd(arguments)).map(|(pid, _)| pid).collect()
    }

    pub(super) async fn kill_etcd(&self) -> Vec<u32> {
        let killed = self.pids();
        for pid in &killed {
            let _ = kill_process(Pid::from_raw(pid.cast_signed()).unwrap(), Signal::KILL);
        }
        // Its threads hold the ports for a moment after its command line is gone.
        let has_threads = |pid: &u32| fs::read_dir(format!("/proc/{pid}/task")).is_ok_and(|tasks| tasks.count() > 1);
        eventually("etcd to end", SOON, async || if killed.iter().any(has_threads) { Err("it runs") } else { Ok(()) }).await;
        killed
    }

    /// Waits until another etcd than these answers and knows a leader.
    pub(super) async fn wait_for_successor(&self, old: &[u32]) {
        eventually("a new etcd", SOON, async || {
            anyhow::ensure!(self.pids().iter().any(|pid| !old.contains(pid)), "none runs");
            anyhow::ensure!(self.node.client().await.status().await?.leader() != 0, "no leader");
            Ok(())
        })
        .await;
    }

    /// Ends etcd, and keeps its supervisor from starting it.
    pub(super) async fn power_off(&self) {
        self.kubelet.go_down();
        if self.kind == Kind::Unit {
            self.systemd.systemctl(&["stop", "etcd.service"]);
        }
        self.kill_etcd().await;
    }

    pub(super) fn power_on(&self) {
        self.kubelet.come_back();
        if self.kind == Kind::Unit {
            self.systemd.systemctl(&["start", "etcd.service"]);
        }
    }

    pub(super) async fn reboot_with_empty_disk(&self) {
        self.power_off().await;
        fs::remove_dir_all(self.node.data_dir.join("member")).unwrap();
        let _ = fs::remove_file(self.node.data_dir.join("proxy"));
        self.power_on();
    }

    /// What the supervisor has logged of etcd.
    pub(super) fn log(&self) -> String {
        let children = |path: PathBuf| fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
        let of_pods = children(self.kubelet.pod_logs.clone()).flat_map(children).flat_map(children);
        let files = of_pods.chain([self.folder.join("systemd/state/etcd.service.log")]);
        files.filter_map(|file| fs::read_to_string(file).ok()).collect()
    }

    pub(super) async fn member_count(&self) -> usize {
        self.node.client().await.member_list().await.expect("it answers").members().len()
    }

    /// Asserts that nothing runs or starts etcd, and that its data is out of the way.
    pub(super) fn assert_clean(&self) {
        assert_eq!(self.pids(), [0; 0]);
        assert!(!self.flags_path().exists());
        assert!(self.systemd.files().is_empty() && self.systemd.enabled().is_empty());
        assert!(!self.node.data_dir.join("member").exists());
    }

    /// The folders beside the data directory to which `name` was moved.
    pub(super) fn archives(&self, name: &str) -> Vec<PathBuf> {
        let entries = fs::read_dir(&self.folder).unwrap().flatten();
        let prefix = format!("{name}.left-");
        entries.filter(|entry| entry.file_name().to_string_lossy().starts_with(&prefix)).map(|entry| entry.path()).collect()
    }
}
