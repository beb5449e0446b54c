//! Measures short commands: `runner --help`, and `runner check` beside `etcdctl endpoint health`.

use std::path::PathBuf;
use std::process::{Command, Stdio};
use std::time::Instant;

use anyhow::{Context, Result, ensure};
use runner_harness::{EtcdBinary, etcd_versions};
use serde::Serialize;

use crate::Bench;
use crate::join::Case;
use crate::join::site::{Placement, Site};
use crate::stats::Spread;

/// The times of whole commands, in milliseconds.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Startup {
    pub(crate) help: Spread,
    /// `runner check` with every plugin, whose compiled code is kept.
    pub(crate) check: Spread,
    /// The same without plugins.
    pub(crate) bare_check: Spread,
    /// `etcdctl endpoint health`.
    pub(crate) health: Spread,
    /// `check` divided by `health` in the same round.
    pub(crate) check_by_health: Spread,
}

/// Measures each command `rounds` times, in turns. Returns `None` if no etcdctl is here.
pub(crate) async fn measure(bench: &Bench, binary: &EtcdBinary, rounds: usize) -> Result<Option<Startup>> {
    let Some(etcdctl) = etcdctl() else { return Ok(None) };
    let case = Case { mebibytes: 0, writes_per_second: 0, voters: 1, kept_entries: None };
    let placement = Placement::default();
    let site = Site::new(binary, case, &placement).await?;
    let files = site.cluster.client_files().context("the cluster speaks TLS")?;
    let endpoints = site.cluster.endpoints().join(",");

    let check = |plugins: &[PathBuf]| {
        let mut command = Command::new(&bench.runner);
        let newcomer = &site.newcomer;
        command.args(["check", "--name", &newcomer.name, "--peer-url", &newcomer.peer_url, "--endpoints", &endpoints]);
        command.args(["--client-url", &newcomer.client_url, "--metrics-url", &newcomer.metrics_url]);
        command.arg("--data-dir").arg(&newcomer.data_dir).arg("--pki-dir").arg(site.cluster.scratch.join("pki"));
        command.arg("--etcd").arg(&newcomer.binary.path).arg("--launcher=process");
        command.arg("--state-dir").arg(site.cluster.scratch.join("state")).env("RUNNER_CACHE_DIR", &bench.warm_cache);
        if !plugins.is_empty() {
            command.arg("--plugins").args(plugins);
        }
        command
    };
    let health = || {
        let mut command = Command::new(&etcdctl);
        command.args(["endpoint", "health", "--endpoints", &endpoints]).env("ETCDCTL_API", "3");
        command.arg("--cacert").arg(&files.ca).arg("--cert").arg(&files.cert).arg("--key").arg(&files.key);
        command
    };
    let help = || {
        let mut command = Command::new(&bench.runner);
        command.arg("--help");
        command
    };
    let (mut helps, mut checks, mut bare, mut healths) = (Vec::new(), Vec::new(), Vec::new(), Vec::new());
    // The first round fills caches and does not count.
    for round in 0..=rounds {
        let times = (run(help())?, run(check(&bench.plugins))?, run(check(&[]))?, run(health())?);
        if round > 0 {
            helps.push(times.0);
            checks.push(times.1);
            bare.push(times.2);
            healths.push(times.3);
        }
    }
    let spread = |values: &[f64]| Spread::of(values.iter().copied()).context("at least one round");
    Ok(Some(Startup {
        help: spread(&helps)?,
        check: spread(&checks)?,
        bare_check: spread(&bare)?,
        health: spread(&healths)?,
        check_by_health: Spread::ratio(&checks, &healths).context("at least one round")?,
    }))
}

/// Runs a command to its end, and returns its time in milliseconds.
fn run(mut command: Command) -> Result<f64> {
    let began = Instant::now();
    let output = command.stdin(Stdio::null()).output()?;
    let took = began.elapsed().as_secs_f64() * 1000.0;
    let text = || String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} failed: {}", text());
    Ok(took)
}

/// Returns the newest etcdctl that lies beside an etcd.
fn etcdctl() -> Option<PathBuf> {
    etcd_versions().into_iter().rev().map(|etcd| etcd.path.with_file_name("etcdctl")).find(|path| path.is_file())
}
