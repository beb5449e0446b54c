//! Runs the real `runner` for the new member.

use std::collections::BTreeMap;
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use serde::Serialize;
use serde_json::Value;

use super::site::Site;

/// How often the memory is read. The value is the kernel's own maximum, so only the last moments can be missed.
const MEMORY_POLL_INTERVAL: Duration = Duration::from_millis(20);

/// What is known of a run besides its time.
#[derive(Clone, Debug, Serialize)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Details {
    /// The time of each step in milliseconds.
    steps: BTreeMap<String, f64>,
    pub(crate) peak_resident_mib: f64,
    /// The summary of `sync`, which says whether the learner was restarted.
    sync: Option<String>,
}

/// Runs a command that must succeed. Returns its output, and the most memory that it had in MiB.
pub(crate) async fn run_to_end(mut command: Command) -> Result<(String, f64)> {
    let child = command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let pid = child.id();
    let mut waiting = tokio::task::spawn_blocking(move || child.wait_with_output());
    let mut peak_resident_mib = 0.0;
    let output = loop {
        peak_resident_mib = read_peak_resident_mib(pid).unwrap_or(peak_resident_mib);
        if let Ok(output) = tokio::time::timeout(MEMORY_POLL_INTERVAL, &mut waiting).await {
            break output??;
        }
    };
    let stdout = String::from_utf8_lossy(&output.stdout);
    ensure!(output.status.success(), "runner failed\n{stdout}\n{}", String::from_utf8_lossy(&output.stderr));
    Ok((stdout.into_owned(), peak_resident_mib))
}

/// Runs a command that must succeed. `words` begin with `join` or `replace`.
pub(super) async fn run(runner: &Path, site: &Site<'_>, words: &[&str]) -> Result<Details> {
    let (stdout, peak_resident_mib) = run_to_end(build_command(runner, site, words)).await?;
    let events: Vec<Value> = stdout.lines().map(serde_json::from_str).collect::<Result<_, _>>().context("its events")?;
    let select = |kind: &'static str| events.iter().filter(move |event| event["kind"] == kind);
    let read_step = |event: &Value| Some((event["step"].as_str()?.to_owned(), event["durationMs"].as_f64()?));
    let steps: BTreeMap<_, _> = select("step-finished").filter_map(read_step).collect();
    let sync = select("step-finished").find(|event| event["step"] == "sync").and_then(|event| event["summary"].as_str());
    Ok(Details { steps, peak_resident_mib, sync: sync.map(str::to_owned) })
}

pub(crate) fn build_command(runner: &Path, site: &Site<'_>, words: &[&str]) -> Command {
    let newcomer = &site.newcomer;
    let mut command = Command::new(runner);
    command.args(words).args(["--output", "json", "--name", &newcomer.name]);
    command.args(["--peer-url", &newcomer.peer_url, "--client-url", &newcomer.client_url]);
    command.args(["--metrics-url", &newcomer.metrics_url, "--endpoints", &site.cluster.endpoints().join(",")]);
    command.arg("--pki-dir").arg(site.cluster.scratch.join("pki"));
    command.arg("--data-dir").arg(&newcomer.data_dir);
    command.arg("--state-dir").arg(site.cluster.scratch.join("state"));
    // A node that joins is new, so this is deleted with the state.
    command.env("RUNNER_CACHE_DIR", site.cluster.scratch.join("state/.cache"));
    command.arg("--etcd").arg(&newcomer.binary.path);
    command.args(site.flags.iter().map(|flag| format!("--etcd-arg={flag}")));
    if let Some(supervisor) = &site.supervisor {
        supervisor.serve(&mut command, newcomer);
    } else {
        command.arg("--launcher=process");
    }
    site.host.map(|host| host.command(&command)).unwrap_or(command)
}

/// Returns `VmHWM`, or `None` once the process has released its memory.
fn read_peak_resident_mib(pid: u32) -> Option<f64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"))?;
    line.trim().strip_suffix(" kB")?.parse::<f64>().ok().map(|kibibytes| kibibytes / 1024.0)
}
