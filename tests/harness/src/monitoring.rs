//! A real Prometheus and a real Alertmanager on loopback, with all their files in a scratch folder.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use anyhow::{Result, ensure};
use rustix::process::{Pid, Signal, kill_process};
use serde_json::{Value, json};

use crate::binaries::find_service;
use crate::{SOON, Scratch, eventually, free_port, http_get, log_tail};

/// A running Prometheus. Killed when dropped, or when the test process ends.
pub struct Prometheus {
    /// Its port on 127.0.0.1.
    pub port: u16,
    server: Server,
}

/// A running Alertmanager without peers, which notifies nobody. Killed when dropped, or when the test process ends.
pub struct Alertmanager {
    /// Its port on 127.0.0.1.
    pub port: u16,
    server: Server,
}

struct Server {
    address: String,
    config: PathBuf,
    child: Child,
}

impl Prometheus {
    /// Starts a Prometheus that scrapes nothing yet.
    pub async fn start(scratch: &Scratch) -> Self {
        let program = find_service("RUNNER_PROMETHEUS", "prometheus/prometheus");
        let port = free_port();
        let config = scratch.write("prometheus/config.yaml", "{}");
        let storage = format!("--storage.tsdb.path={}", scratch.join("prometheus/data").display());
        Self { port, server: Server::start(&program, port, config, &[storage]).await }
    }

    /// Makes it scrape this URL without TLS, twice a second.
    pub fn scrape(&self, url: &str) {
        self.scrape_with_rules(url, &[]);
    }

    /// Like [`scrape`](Self::scrape), and evaluates the rules in these files as often.
    pub fn scrape_with_rules(&self, url: &str, rules: &[&Path]) {
        let targets = [url.trim_start_matches("http://")];
        let job = json!({ "job_name": "etcd", "scrape_interval": "500ms", "static_configs": [{ "targets": targets }] });
        let config = json!({ "global": { "evaluation_interval": "500ms" }, "rule_files": rules, "scrape_configs": [job] });
        fs::write(&self.server.config, config.to_string()).expect("the folder can be written");
        kill_process(Pid::from_child(&self.server.child), Signal::HUP).expect("it was not waited for yet");
    }

    /// Waits until this query has a result.
    pub async fn wait_for(&self, query: &str) {
        let encoded: String = query.bytes().map(|byte| format!("%{byte:02X}")).collect();
        eventually(query, SOON, async || {
            let answer = self.server.get(&format!("/api/v1/query?query={encoded}")).await?;
            ensure!(answer["data"]["result"][0].is_object(), "{answer}");
            Ok(())
        })
        .await;
    }
}

/// Runs promtool with this text on its standard input. Panics with its words if it fails.
pub fn run_promtool(arguments: &[&str], input: &str) {
    let mut command = Command::new(find_service("RUNNER_PROMTOOL", "prometheus/promtool"));
    command.args(arguments).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.spawn().expect("promtool starts");
    child.stdin.take().expect("it is piped").write_all(input.as_bytes()).expect("it reads its input");
    let output = child.wait_with_output().expect("it was started");
    let words = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "promtool {arguments:?}: {words}\n{input}");
}

impl Alertmanager {
    /// Starts an Alertmanager.
    pub async fn start(scratch: &Scratch) -> Self {
        Self::start_at(scratch, free_port()).await
    }

    /// Kills it, and starts it again at the same port. It has no alerts then.
    pub async fn restart(self, scratch: &Scratch) -> Self {
        let port = self.port;
        drop(self);
        Self::start_at(scratch, port).await
    }

    async fn start_at(scratch: &Scratch, port: u16) -> Self {
        let program = find_service("RUNNER_ALERTMANAGER", "alertmanager/prometheus-alertmanager");
        let config = scratch.write("alertmanager/config.yaml", "route: {receiver: nobody}\nreceivers: [{name: nobody}]\n");
        let storage = format!("--storage.path={}", scratch.join("alertmanager/data").display());
        // Without an empty address it would listen for peers on every interface.
        let flags = [storage, "--cluster.listen-address=".to_owned()];
        Self { port, server: Server::start(&program, port, config, &flags).await }
    }

    /// Waits until exactly this many alerts fire, and returns them.
    pub async fn wait_for_alerts(&self, count: usize) -> Vec<Value> {
        eventually(&format!("{count} alerts"), SOON, async || {
            let alerts: Vec<Value> = serde_json::from_value(self.server.get("/api/v2/alerts").await?)?;
            ensure!(alerts.len() == count, "{alerts:?}");
            Ok(alerts)
        })
        .await
    }
}

impl Server {
    /// Starts the program and waits until it is ready.
    async fn start(program: &Path, port: u16, config: PathBuf, flags: &[String]) -> Self {
        let address = format!("127.0.0.1:{port}");
        let log = config.with_file_name("log");
        let mut command = Command::new(program);
        // The folder's path is among the arguments, so that the scratch's watchdog finds the process.
        command.arg("--config.file").arg(&config).args(["--web.listen-address", &address]).args(flags);
        // The unpacked Alertmanager finds its templates from there.
        command.current_dir(program.parent().expect("a file has a folder"));
        command
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(fs::File::create(&log).expect("the folder can be written"));
        let child = command.spawn().unwrap_or_else(|e| panic!("{} does not start: {e}", program.display()));

        let mut server = Self { address, config, child };
        eventually(&format!("{} to be ready", program.display()), SOON, async || {
            assert!(matches!(server.child.try_wait(), Ok(None)), "{} ended\n{}", program.display(), log_tail(&log, 20));
            let (status, page) = http_get(&server.address, "/-/ready").await?;
            ensure!(status == 200, "{page}");
            Ok(())
        })
        .await;
        server
    }

    async fn get(&self, path: &str) -> Result<Value> {
        let (status, page) = http_get(&self.address, path).await?;
        ensure!(status == 200, "status {status}: {page}");
        Ok(serde_json::from_str(&page)?)
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
