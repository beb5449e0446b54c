//! The cluster and node on which fixtures are recorded, and on which they are used later.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use etcd_client::MemberAddOptions;
use runner_harness::released::{SiteValues, copy_into, list, read, relocate, renew_checksum, write_private};
use runner_harness::{
    Finished, Kubelet, KubeletOptions, SOON, Spawned, Stage, Systemd, Tls, compiled_cache, eventually, of_minor, running_on,
};

/// A cluster of one voter, and a node with one of the launchers.
pub(super) struct Site {
    launcher: &'static str,
    /// Whether the node has founded a cluster, and does not join that of `stage`.
    has_own_cluster: bool,
    _kubelet: Option<Kubelet>,
    systemd: Systemd,
    /// What `values` returns once the cluster cannot be asked.
    remembered: Option<SiteValues>,
    pub(super) stage: Stage,
}

/// Returns the cache that all tests share. A recording gets its `own`, because the fixtures would contain the shared one's path.
pub(super) fn choose_cache(own: PathBuf) -> PathBuf {
    if std::env::var_os("RECORD_INTO").is_some() { own } else { compiled_cache() }
}

impl Site {
    pub(super) async fn start(launcher: &'static str) -> Self {
        let mut stage = Stage::set(1, &of_minor("3.6"), Tls::On).await;
        let folder = stage.cluster.scratch.join("new");
        // With this copy, every path that runner stores is below the scratch folder. A recovery would resolve a symbolic link.
        let copied = Command::new("cp").arg(&stage.node.binary.path).arg(folder.join("etcd")).status();
        assert!(copied.unwrap().success());
        stage.node.binary.path = folder.join("etcd");

        let kubelet = (launcher == "static-pod").then(|| Kubelet::start(KubeletOptions::under(&folder, "new")));
        kubelet.iter().for_each(|kubelet| kubelet.write_config(&folder.join("kubelet.yaml")));
        Self {
            launcher,
            has_own_cluster: false,
            _kubelet: kubelet,
            systemd: Systemd::under(&folder),
            remembered: None,
            stage,
        }
    }

    /// Starts a site on whose node `runner init` has run.
    pub(super) async fn init(launcher: &'static str) -> Self {
        let site = Self { has_own_cluster: true, ..Self::start(launcher).await };
        site.run("init", &[]).await;
        site
    }

    /// Starts a site whose only member looks like another tool's: its unit or manifest has no mark, and there is no journal.
    pub(super) async fn of_other_tool(launcher: &'static str) -> Self {
        let site = Self::init(launcher).await;
        let file = &site.launcher_files()[0];
        write_private(&site.path("draft"), read(file).split_once('\n').unwrap().1);
        let before = running_on(&site.stage.node.data_dir);
        fs::rename(site.path("draft"), file).unwrap();
        if launcher == "static-pod" {
            // The kubelet's stand-in restarts a pod whose manifest has changed.
            let is_restarted =
                async || Some(running_on(&site.stage.node.data_dir)).filter(|now| *now != before).ok_or("not yet");
            eventually("the restart", SOON, is_restarted).await;
            eventually("a read", SOON, async || site.stage.node.client().await.get("any", None).await).await;
        }
        site.systemd.systemctl(&["daemon-reload"]);
        fs::remove_dir_all(site.path("state/new")).unwrap();
        let head = "apiVersion = \"runner.dev/v1alpha1\"\nname = \"test\"";
        write_private(&site.path("profile.toml"), format!("{head}\n[paths]\nmanifests = {:?}\n", site.path("manifests")));
        site
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.stage.cluster.scratch.join("new").join(name)
    }

    /// Returns the files that the launcher writes.
    pub(super) fn launcher_files(&self) -> Vec<PathBuf> {
        match self.launcher {
            "systemd" => vec![self.systemd.units.join("etcd.service"), self.systemd.units.join("etcd.env")],
            "static-pod" => vec![self.path("manifests/etcd.yaml")],
            _ => Vec::new(),
        }
    }

    /// Starts a subcommand with the arguments that it needs on this site.
    pub(super) fn spawn(&self, subcommand: &str, args: &[&str]) -> Spawned {
        let node = &self.stage.node;
        let endpoints = self.stage.cluster.endpoints();
        let mut command = match subcommand {
            "init" => self.with_launcher(node.init()),
            "join" | "check" | "replace" => self.with_launcher(node.joining(subcommand, &endpoints)),
            _ => node.command(subcommand),
        };
        if ["promote", "remove"].contains(&subcommand) {
            command.args(["--endpoints", &endpoints[0]]).arg("--pki-dir").arg(&node.pki_dir);
        }
        command.args(args).arg("--output=json").env("RUNNER_CACHE_DIR", choose_cache(self.path("cache")));
        command.env("RUNNER_PLUGIN_DIR", self.stage.cluster.scratch.join("store"));
        command.envs(Some(self.path("profile.toml")).filter(|file| file.exists()).map(|file| ("RUNNER_PROFILE", file)));
        self.systemd.serve(&mut command);
        Spawned::start(command)
    }

    pub(super) async fn run(&self, subcommand: &str, args: &[&str]) -> Finished {
        self.spawn(subcommand, args).finish(SOON).await.expect_code(0)
    }

    fn with_launcher(&self, mut command: Command) -> Command {
        command.args(["--launcher", self.launcher]);
        if self.launcher == "systemd" {
            command.arg("--unit-dir").arg(&self.systemd.units);
        } else if self.launcher == "static-pod" {
            command.args(["--image", &self.image()]).arg("--kubelet-config").arg(self.path("kubelet.yaml"));
        }
        command
    }

    fn image(&self) -> String {
        format!("registry.example/etcd:{}-0", self.stage.node.binary.version)
    }

    pub(super) async fn remember_values(&mut self) {
        self.remembered = Some(self.values().await);
    }

    pub(super) async fn values(&self) -> SiteValues {
        if let Some(values) = &self.remembered {
            return values.clone();
        }
        let Stage { node, cluster } = &self.stage;
        let mut client = if self.has_own_cluster { node.client().await } else { cluster.client().await };
        let list = client.member_list().await.unwrap();
        let header = list.header().unwrap();
        let ours = list.members().iter().find(|member| member.peer_urls() == [node.peer_url()]);
        let values = [
            ("folder", cluster.scratch.path().display().to_string()),
            ("image", self.image()),
            ("clusterId", header.cluster_id().to_string()),
            ("clusterIdHex", format!("{:x}", header.cluster_id())),
            ("voterId", format!("{:x}", header.member_id())),
            ("voterPeerUrl", cluster.members[0].peer_url.clone()),
            ("voterClientUrl", cluster.members[0].client_url.clone()),
            ("peerUrl", node.peer_url()),
            ("clientUrl", node.client_url()),
            ("metricsUrl", node.metrics_url.clone()),
            // A manifest has this port as `port` and as `containerPort`.
            ("probePort", format!("ort: {}", node.metrics_url.rsplit(':').next().unwrap())),
        ];
        let member = ours.map(|member| ("memberId", format!("{:x}", member.id())));
        values.into_iter().chain(member).map(|(key, value)| (key.to_owned(), value)).collect()
    }

    /// Brings the site into the state in which the recorded run had just written this record.
    pub(super) async fn restore(&self, run: &Path, last_record: &str) {
        let records = record_kinds(&run.join("journal"));
        let count = records.iter().position(|kind| kind == last_record).expect("a record of this run") + 1;
        let has = |kind: &str| records[..count].iter().any(|record| record == kind);
        let node = &self.stage.node;

        if has("promoted") {
            self.run("join", &[]).await;
        } else if has("promote-intended") || has("undo-intended") {
            self.run("join", &["--standby"]).await;
        } else {
            let names =
                runner_tls::pki::NodeNames { name: node.name.clone(), ips: vec![node.address], ..Default::default() };
            runner_tls::pki::Pki::at(node.pki_dir.clone()).issue_node(&names).unwrap();
            if has("added") {
                let learner = MemberAddOptions::new().with_is_learner();
                self.stage.cluster.client().await.member_add([node.peer_url()], Some(learner)).await.unwrap();
            }
        }
        self.restore_files(run, count).await;
    }

    /// Replaces the launcher's files by the recorded ones, and the journal by so many of its lines.
    pub(super) async fn restore_files(&self, run: &Path, lines: usize) {
        let values = self.values().await;
        for file in self.launcher_files().iter().filter(|file| file.exists()) {
            // The kubelet must not see half a file.
            write_private(&self.path("draft"), relocate(&run.join(file.file_name().unwrap()), &values));
            fs::rename(self.path("draft"), file).unwrap();
        }

        for file in list(run).iter().filter(|file| file.file_name().unwrap().to_str().unwrap().starts_with("settings-")) {
            copy_into(file, &self.path("state/new"));
        }

        let journal = self.path("state/new/journal");
        if run.join("journal").exists() {
            let text = relocate(&run.join("journal"), &values);
            write_private(&journal, text.lines().take(lines).map(renew_checksum).collect::<String>());
        } else {
            fs::remove_file(journal).unwrap();
        }
    }
}

pub(super) fn record_kinds(journal: &Path) -> Vec<String> {
    let kind = |line: &str| {
        let record: serde_json::Value = serde_json::from_str(line.split_once(' ').unwrap().1).unwrap();
        record["record"].as_str().unwrap().to_owned()
    };
    read(journal).lines().map(kind).collect()
}
