//! Crosses the ways in which other tools start etcd with the commands for this node's member, each with a running and a stopped member.

use std::fs;
use std::time::Duration;

use runner_harness::{Finished, Scratch, Systemd, find_etcdutl, write_for_servers_only};
use serde_json::{Value, json};

use super::{Layout, Server, describe_unit, start_varied};

/// The cells that refuse, each as its command and whether the member runs, with words that name the cause. All others work.
type Refusals = &'static [(&'static str, bool, &'static str)];

impl Server {
    pub(super) fn replace(&mut self, old: &str, new: &str) {
        assert!(self.files.iter().any(|(_, text)| text.contains(old)), "{old}");
        self.files.iter_mut().for_each(|(_, text)| *text = text.replace(old, new));
    }

    /// Takes the options that begin with these words out of the file of variables, and returns their lines.
    fn take_variables(&mut self, start: &str) -> Vec<String> {
        let (taken, kept): (Vec<_>, Vec<_>) =
            self.files[0].1.lines().map(|line| format!("{line}\n")).partition(|line| line.starts_with(start));
        self.files[0].1 = kept.concat();
        taken
    }

    fn set_service(&mut self, service: &str) {
        let (folder, etcd) = (self.folder.display().to_string(), self.node.binary.path.display().to_string());
        self.files[1].1 = describe_unit(&service.replace("FOLDER", &folder).replace("PROGRAM", &etcd));
    }

    fn edit_container(&mut self, edit: impl FnOnce(&mut Value)) {
        let mut pod: Value = serde_json::from_str(&self.files[0].1).unwrap();
        edit(&mut pod["spec"]["containers"][0]);
        self.files[0].1 = format!("{pod:#}");
    }

    fn read_data_inode(&self) -> u64 {
        std::os::unix::fs::MetadataExt::ino(&self.node.data_dir.join("member").metadata().unwrap())
    }

    /// Runs one cell. Returns whether it works. A refusal must name its cause, and leave the data where it is.
    async fn try_cell(&self, line: &str, is_running: bool, refusals: Refusals) -> bool {
        let before = self.read_data_inode();
        let ended: Finished = self.run(line).await;
        let refusal = refusals.iter().find(|(command, runs, _)| line.starts_with(command) && *runs == is_running);
        match refusal {
            None => assert_eq!(ended.code(), Some(0), "{line}, running: {is_running}: {ended:?}"),
            Some((.., cause)) => {
                assert!(ended.code() == Some(2) && ended.stderr.contains(cause), "{line}, running: {is_running}: {ended:?}");
                assert_eq!(self.read_data_inode(), before);
                self.assert_unedited();
            }
        }
        refusal.is_none()
    }

    /// Starts the member as its tool or a boot would.
    fn boot(&self) {
        self.kubelet.come_back();
        for (path, text) in self.files.iter().filter(|(path, _)| !path.exists()) {
            fs::write(path, text).unwrap();
        }
        if self.layout != Layout::Kubeadm {
            // A unit outside of systemd's folders is known only by its link.
            if let Some((file, _)) = self.files.iter().find(|(path, _)| *path == self.folder.join(self.unit)) {
                self.systemd.systemctl(&["link", file.to_str().unwrap()]);
            }
            self.start_unit();
        }
    }

    /// After everything that can start etcd has tried, none takes a client.
    async fn assert_stays_out(&self) {
        self.boot();
        tokio::time::sleep(Duration::from_secs(2)).await;
        assert!(self.is_sealed());
        // Each start of etcd listens for a moment, before it opens its data and exits.
        let address = self.node.client_url().split_once("://").unwrap().1.to_owned();
        let is_closed = async || std::net::TcpStream::connect(&address).err().ok_or("it listens");
        runner_harness::eventually("the client port to be closed", runner_harness::SOON, is_closed).await;
    }
}

async fn cross(layout: Layout, vary: fn(&mut Server), refusals: Refusals) {
    let scratch = Scratch::new();
    let [first, second, third] = start_varied(&scratch, layout, ["etcd1", "etcd2", "etcd3"], vary).await;
    for is_running in [true, false] {
        if !is_running {
            third.stop().await;
        }
        for line in ["status".to_owned(), format!("snapshot {is_running}.db")] {
            third.try_cell(&line, is_running, refusals).await;
        }
        third.kubelet.come_back();
        if !third.try_cell("start --start-timeout=1m", is_running, refusals).await {
            third.boot();
        }
        third.await_health().await;
    }

    for (server, is_running) in [(&third, false), (&second, true)] {
        if !is_running {
            server.stop().await;
        }
        if server.try_cell("leave --yes", is_running, refusals).await {
            server.assert_stays_out().await;
        } else {
            first.run(&format!("remove {} --yes", server.node.name)).await.expect_code(0);
        }
        // Its starter would restart this etcd for ever, and `recover` refuses if it meets one that is half started.
        server.stop().await;
    }

    let (etcd, etcdutl) = (first.node.binary.path.display(), find_etcdutl());
    for is_running in [true, false] {
        first.run(&format!("snapshot {is_running}.db")).await.expect_code(0);
        if !is_running {
            first.stop().await;
        }
        let line =
            format!("recover --yes --ignore-newer --snapshot {is_running}.db --etcd {etcd} --etcdutl {}", etcdutl.display());
        let (before, recovery) = (first.read_data_inode(), first.try_cell(&line, is_running, refusals));
        // The kubelet stays down until the recovery has taken the manifest away.
        let wake_kubelet = async {
            while first.layout == Layout::Kubeadm && first.files[0].0.exists() {
                tokio::time::sleep(Duration::from_millis(20)).await;
            }
            first.kubelet.come_back();
            std::future::pending().await
        };
        let works = tokio::select! { works = recovery => works, never = wake_kubelet => never };
        if works {
            assert_ne!(first.read_data_inode(), before);
            first.await_health().await;
            first.assert_unedited();
        }
    }
}

/// Only the real systemd can say what these units mean.
#[expect(clippy::print_stderr, reason = "the log must show that nothing was tried")]
async fn cross_with_real_systemd(vary: fn(&mut Server), refusals: Refusals) {
    let scratch = Scratch::new();
    if runner_harness::is_full_tier() && Systemd::real_under(scratch.path()).is_real() {
        cross(Layout::Kubespray, vary, refusals).await;
    } else {
        eprintln!("left out: this needs the full tier, systemd and control groups");
    }
}

macro_rules! rows {
    ($($name:ident: $row:expr;)+) => {
        $(
            #[tokio::test]
            #[ignore = "cargo xtask test --full"]
            async fn $name() {
                $row.await;
            }
        )+
    };
}

/// A widely copied tutorial has TLS for clients only.
#[tokio::test]
async fn a_unit_with_certificates_that_etcd_makes_for_its_peers() {
    let vary = |server: &mut Server| {
        server.take_variables("ETCD_PEER_");
        server.files[0].1 += "ETCD_PEER_AUTO_TLS=true\n";
    };
    cross(Layout::Kubespray, vary, &[]).await;
}

rows! {
    a_server_certificate_that_serves_no_client: cross(Layout::Kubespray, |server| {
        write_for_servers_only(&server.folder.with_file_name("ca"), &server.folder.join("tls"));
        server.files[0].1 += "ETCD_CLIENT_CERT_AUTH=true\n";
    }, &[]);

    red_hats_unit: cross_with_real_systemd(|server| {
        server.replace("ETCD_DATA_DIR=", "DATA=");
        server.set_service(r#"EnvironmentFile=-FOLDER/etcd.env
            ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) PROGRAM --data-dir=\"${DATA}\"""#);
    }, &[]);

    specifiers_a_pattern_and_odd_values: cross_with_real_systemd(|server| {
        server.take_variables("ETCD_DATA_DIR");
        server.replace("\nETCD_INITIAL_CLUSTER=", "\nETCD_INITIAL_CLUSTER=\\\n");
        server.files[0].1 += "NOTE=\"two lines\nETCD_NAME=wrong\"  # \n";
        fs::write(server.folder.join("latin.env"), b"# Gr\xfc\xdfe\n").unwrap();
        server.node.data_dir = server.folder.join("systemd/etcd's data");
        server.set_service("EnvironmentFile=-FOLDER/*.env\nExecStart=PROGRAM \"--data-dir=%h/%p's data\"");
    }, &[]);

    an_instance_of_a_template: cross_with_real_systemd(|server| {
        server.files[1].0.set_file_name("etcd@.service");
        server.unit = "etcd@main.service";
    }, &[]);

    a_linked_unit: cross_with_real_systemd(|server| {
        server.files[1].0 = server.folder.join(server.unit);
        fs::write(&server.files[1].0, &server.files[1].1).unwrap();
        server.systemd.systemctl(&["link", server.files[1].0.to_str().unwrap()]);
    }, &[]);

    a_unit_whose_script_starts_etcd: cross_with_real_systemd(|server| {
        server.set_service("ExecStart=/bin/sh -c \"set -a; . FOLDER/etcd.env; PROGRAM; exit\"");
    }, &[
        ("status", false, "etcd.service"),
        ("snapshot", false, "etcd.service"),
        ("start", false, "etcd.service"),
        ("leave", false, "etcd.service"),
    ]);

    a_pod_with_values_from_the_kubelet: cross(Layout::Kubeadm, |server| {
        server.replace("-urls=https://127.0.0.1", "-urls=https://$(IP)");
        server.replace(&format!("--name={}", server.node.name), "--wal-dir=");
        let variable = |name, path| json!({ "name": name, "valueFrom": { "fieldRef": { "fieldPath": path } } });
        server.edit_container(|etcd| etcd["env"] = json!([variable("IP", "status.hostIP"), variable("ETCD_NAME", "spec.nodeName")]));
    }, &[]);

    a_pod_with_a_configuration_file_and_another_name: cross(Layout::Kubeadm, |server| {
        let (file, mut config) = (server.folder.join("tls/etcd.yml"), json!({}));
        server.edit_container(|etcd| {
            for (flag, value) in etcd["command"].as_array().unwrap().iter().filter_map(|it| it.as_str()?[2..].split_once('=')) {
                match flag.strip_prefix("peer-") {
                    Some(key) => config["peer-transport-security"][key] = value.into(),
                    None if flag.ends_with("-file") => config["client-transport-security"][flag] = value.into(),
                    None => config[flag] = value.into(),
                }
            }
            etcd["command"] = json!(["etcd", format!("--config-file={}", file.display())]);
        });
        fs::write(file, config.to_string()).unwrap();
        server.files[0].0.set_file_name("etcd-external.yaml");
    }, &[]);

    a_manifest_that_is_a_link: cross(Layout::Kubeadm, |server| {
        let target = server.folder.join("etcd.yaml");
        fs::write(&target, &server.files[0].1).unwrap();
        std::os::unix::fs::symlink(target, &server.files[0].0).unwrap();
    }, &[("leave", true, "symbolic link"), ("leave", false, "symbolic link"), ("recover", true, "symbolic link"), ("recover", false, "symbolic link")]);

    a_pod_beside_unrelated_and_broken_files: cross(Layout::Kubeadm, |server| {
        fs::write(server.kubelet.manifests.join("notes"), b"etcd \xff: [").unwrap();
        fs::write(server.systemd.units.join("etcd-backup.service"), b"# \xe4\n[Service]\nExecStart=/bin/sh /backup\n").unwrap();
        // Debian's package, installed for its etcdctl.
        let package = format!("Environment=ETCD_NAME=%H\nExecStart=/bin/etcd --data-dir={}/default", server.node.data_dir.display());
        fs::write(server.systemd.units.join("etcd.service"), describe_unit(&package)).unwrap();
        server.systemd.systemctl(&["enable", "etcd.service"]);
    }, &[]);
}
