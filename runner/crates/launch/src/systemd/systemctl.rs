//! Talks to systemd through its own programs, which exist wherever systemd does, and know its permissions and
//! protocols.

use std::collections::HashMap;
use std::process::{Output, Stdio};
use std::time::{Duration, SystemTime};

use tokio::process::Command;

use crate::refuse;
use runner_core::Problem;

/// How long most commands may take.
const ANSWER: Duration = Duration::from_secs(30);

/// How long stopping a unit may take: systemd itself kills it after 90 s.
const STOP: Duration = Duration::from_secs(120);

/// The state of a unit, as systemd reports it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Unit {
    /// The state: `active`, `activating`, `inactive`, `failed`, …
    pub(crate) active: String,
    /// The detailed state: `running`, `auto-restart`, `dead`, …
    pub(super) sub: String,
    /// How often systemd has restarted it automatically.
    pub(super) restarts: u64,
    /// The path of its file, or empty if there is none.
    pub(crate) file: String,
    /// Whether it is masked, so that nothing starts it.
    pub(crate) is_masked: bool,
    /// Whether a job for it is queued or running.
    has_job: bool,
}

impl Unit {
    /// Whether it is down and stays so. A unit is also inactive while its start waits for others.
    pub(super) fn is_stopped(&self) -> bool {
        matches!(self.active.as_str(), "failed" | "inactive") && !self.has_job
    }
}

/// Returns the state of a unit. A unit that does not exist is inactive and has no file.
pub(crate) async fn show(unit: &str) -> Result<Unit, Problem> {
    let properties = "--property=ActiveState,SubState,NRestarts,FragmentPath,LoadState,Job";
    let text = systemctl(&["show", properties, unit], ANSWER).await?;
    let said: HashMap<_, _> = text.lines().filter_map(|line| line.split_once('=')).collect();
    let of = |name: &str| said.get(name).copied().unwrap_or_default().to_owned();
    Ok(Unit {
        active: of("ActiveState"),
        sub: of("SubState"),
        restarts: of("NRestarts").parse().unwrap_or(0),
        file: of("FragmentPath"),
        is_masked: of("LoadState") == "masked",
        has_job: !matches!(of("Job").as_str(), "" | "0"),
    })
}

/// Makes systemd reload its unit files.
pub(super) async fn reload() -> Result<(), Problem> {
    systemctl(&["daemon-reload"], ANSWER).await.map(drop)
}

/// Starts the unit now and at each boot. Does not wait until it is ready.
pub(super) async fn start(unit: &str) -> Result<(), Problem> {
    systemctl(&["enable", unit], ANSWER).await?;
    systemctl(&["start", "--no-block", unit], ANSWER).await.map(drop)
}

/// Stops the unit, waits until it has ended, and disables its start at boot.
pub(super) async fn stop(unit: &str) -> Result<(), Problem> {
    systemctl(&["stop", unit], STOP).await?;
    systemctl(&["disable", unit], ANSWER).await.map(drop)
}

/// Ends the unit's program, waits until it has ended, and starts it again.
pub(crate) async fn restart(unit: &str) -> Result<(), Problem> {
    systemctl(&["restart", unit], STOP).await.map(drop)
}

/// Resets the unit's failed state. It is no error if systemd no longer knows the unit.
pub(super) async fn forget(unit: &str) {
    let _ = systemctl(&["reset-failed", unit], ANSWER).await;
}

/// Returns what the unit's own program has logged since this time, oldest first, at most 100 lines. Empty if the
/// journal cannot be read.
pub(super) async fn log(unit: &str, since: SystemTime) -> String {
    let since = since.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default().as_secs();
    let name = unit.strip_suffix(".service").unwrap_or(unit);
    // Filtered by the identifier, because the unit's log also contains systemd's own messages about the unit.
    let arguments = [
        "--unit",
        unit,
        "--identifier",
        name,
        "--since",
        &format!("@{since}"),
        "-n",
        "100",
        "-o",
        "cat",
        "--no-pager",
        "-q",
    ];
    match run("journalctl", &arguments, ANSWER).await {
        Ok(output) if output.status.success() => String::from_utf8_lossy(&output.stdout).into_owned(),
        _ => String::new(),
    }
}

async fn systemctl(arguments: &[&str], timeout: Duration) -> Result<String, Problem> {
    let output = run("systemctl", arguments, timeout).await?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let words = String::from_utf8_lossy(&output.stderr);
    let why = words.trim().lines().next().unwrap_or("it gave no reason").to_owned();
    let hint = "run as root, on a node that runs systemd: `systemctl status` shows whether it does";
    Err(refuse(format!("`systemctl {}` failed: {why}", arguments.join(" ")), &[hint]))
}

async fn run(program: &str, arguments: &[&str], timeout: Duration) -> Result<Output, Problem> {
    let mut command = Command::new(program);
    command.args(arguments).stdin(Stdio::null()).kill_on_drop(true);
    // The output is parsed, so it must be in English and without colours.
    command.env("LC_ALL", "C").env("SYSTEMD_COLORS", "0").env("SYSTEMD_PAGER", "");
    match tokio::time::timeout(timeout, command.output()).await {
        Ok(Ok(output)) => Ok(output),
        Ok(Err(error)) => {
            let hint = "this launcher needs systemd: choose another one with --launcher";
            Err(refuse(format!("cannot run {program}: {error}"), &[hint]))
        }
        Err(_) => {
            let text = format!("`{program} {}` did not answer within {} s", arguments.join(" "), timeout.as_secs());
            Err(refuse(text, &["see what systemd is doing: systemctl list-jobs"]))
        }
    }
}
