//! Talks to systemd through its own programs, which exist wherever systemd does, and know its permissions and
//! protocols.

use std::ops::RangeInclusive;
use std::path::{Path, PathBuf};
use std::process::{Output, Stdio};
use std::time::{Duration, SystemTime};

use runner_core::Problem;
use tokio::process::Command;

use crate::refuse;

/// How long most commands may take.
const ANSWER: Duration = Duration::from_secs(30);

/// How long stopping a unit may take: systemd itself kills it after 90 s.
const STOP: Duration = Duration::from_secs(120);

/// How long a reload may take. It runs every generator of the node, for which systemd allows 90 s.
const RELOAD_TIMEOUT: Duration = Duration::from_secs(200);

/// The exit statuses with which systemd reports that it could not set up a unit's process
/// (systemd.exec(5), "Process Exit Codes").
const SETUP_STATUSES: RangeInclusive<u8> = 200..=245;

/// Parts of the errors of a `systemctl` that does not reach systemd or may not command it.
const ACCESS_ERRORS: [&str; 5] = [
    "Failed to connect to",
    "not been booted with systemd",
    "Access denied",
    "Permission denied",
    "authentication required",
];

/// How a unit's program has failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Exit {
    /// systemd could not start it, and gives this status.
    Setup(u8),
    /// It has ended with this status.
    Status(u8),
    /// This signal has ended it.
    Signal(u8),
}

impl Exit {
    /// Reads `ExecMainCode` and `ExecMainStatus`, which are waitid(2)'s `si_code` and `si_status`.
    fn parse(code: &str, status: &str) -> Option<Self> {
        let status = status.parse().ok().filter(|status| *status != 0)?;
        match code {
            "1" if SETUP_STATUSES.contains(&status) => Some(Self::Setup(status)),
            "1" => Some(Self::Status(status)),
            "2" | "3" => Some(Self::Signal(status)),
            _ => None,
        }
    }

    pub(super) fn describe(self) -> String {
        match self {
            Self::Setup(status) => format!("systemd could not start etcd (status {status})"),
            Self::Status(status) => format!("etcd ended with status {status}"),
            Self::Signal(signal) => format!("etcd was ended by signal {signal}"),
        }
    }
}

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
    /// Whether it is known not to start at a boot.
    pub(crate) is_disabled: bool,
    /// Whether it is masked, so that nothing starts it.
    pub(crate) is_masked: bool,
    /// The process that systemd has started for it, if that runs.
    pub(crate) main_pid: Option<u32>,
    /// How its program has failed. systemd forgets this at each restart.
    pub(super) exit: Option<Exit>,
    /// Whether a job for it is queued or running.
    has_job: bool,
}

impl Unit {
    /// Whether it is down and stays so. A unit is also inactive while its start waits for others.
    pub(crate) fn is_stopped(&self) -> bool {
        matches!(self.active.as_str(), "failed" | "inactive") && !self.has_job
    }

    /// Whether it is down, or waits for its next automatic restart.
    pub(crate) fn has_exited(&self) -> bool {
        self.is_stopped() || self.sub.starts_with("auto-restart")
    }
}

/// What `systemctl show` has printed.
pub(crate) struct Properties(String);

impl Properties {
    pub(crate) fn new(text: String) -> Self {
        Self(text)
    }

    /// Lists the values of a property that is printed once for each.
    pub(crate) fn list<'a>(&'a self, name: &'a str) -> impl Iterator<Item = &'a str> {
        self.0.lines().filter_map(move |line| line.strip_prefix(name)?.strip_prefix('=')).filter(|value| !value.is_empty())
    }

    pub(crate) fn get<'a>(&'a self, name: &'a str) -> &'a str {
        self.list(name).next().unwrap_or_default()
    }

    pub(crate) fn to_unit(&self) -> Unit {
        Unit {
            active: self.get("ActiveState").to_owned(),
            sub: self.get("SubState").to_owned(),
            restarts: self.get("NRestarts").parse().unwrap_or(0),
            file: self.get("FragmentPath").to_owned(),
            is_disabled: self.get("UnitFileState") == "disabled",
            is_masked: self.get("LoadState") == "masked",
            main_pid: self.get("MainPID").parse().ok().filter(|pid| *pid != 0),
            exit: Exit::parse(self.get("ExecMainCode"), self.get("ExecMainStatus")),
            has_job: !matches!(self.get("Job"), "" | "0"),
        }
    }
}

/// Returns the state of a unit. A unit that does not exist is inactive and has no file.
pub(crate) async fn show(unit: &str) -> Result<Unit, Problem> {
    Ok(read_properties(unit, "Id").await?.to_unit())
}

/// Returns the properties that make up a unit's state, and these further ones.
pub(crate) async fn read_properties(unit: &str, further: &str) -> Result<Properties, Problem> {
    let state =
        "ActiveState,SubState,NRestarts,FragmentPath,LoadState,UnitFileState,Job,MainPID,ExecMainCode,ExecMainStatus";
    systemctl(&["show", &format!("--property={state},{further}"), unit], ANSWER).await.map(Properties::new)
}

/// Checks that systemd answers, and that this user may put a unit into `unit_dir`.
///
/// # Errors
/// Says which of them is not so.
pub async fn check_systemd_usable(unit_dir: &Path) -> Result<(), Problem> {
    // In a chroot, systemctl ignores the command and succeeds.
    if show("init.scope").await?.active.is_empty() {
        return Err(Problem::new("systemd does not run"));
    }
    match rustix::fs::access(unit_dir, rustix::fs::Access::WRITE_OK) {
        Ok(()) | Err(rustix::io::Errno::NOENT) => Ok(()),
        Err(error) => Err(format!("systemd's directory {} cannot be written: {error}", unit_dir.display()).into()),
    }
}

/// Returns the names of the units that match the pattern, and that systemd has in memory.
pub(crate) async fn list_loaded(pattern: &str) -> Vec<String> {
    let text = systemctl(&["list-units", "--all", "--full", "--plain", "--no-legend", pattern], ANSWER).await;
    text.unwrap_or_default().lines().filter_map(|line| line.split_whitespace().next()).map(str::to_owned).collect()
}

/// Returns the folders in which systemd looks for units and their drop-ins.
pub(crate) async fn list_unit_folders() -> Result<Vec<PathBuf>, Problem> {
    let text = systemctl(&["show", "--property=UnitPath"], ANSWER).await?;
    let folders = text.lines().find_map(|line| line.strip_prefix("UnitPath=")).unwrap_or_default();
    Ok(folders.split_whitespace().map(PathBuf::from).collect())
}

/// Makes systemd reload its unit files.
pub(crate) async fn reload() -> Result<(), Problem> {
    systemctl(&["daemon-reload"], RELOAD_TIMEOUT).await.map(drop)
}

/// Starts the unit from its current file, now and at each boot. Does not wait until it is ready.
pub(crate) async fn start(unit: &str) -> Result<(), Problem> {
    enable(unit).await?;
    reload().await?;
    systemctl(&["start", "--no-block", unit], ANSWER).await.map(drop)
}

/// Makes a unit known whose file is outside of systemd's folders.
pub(crate) async fn link(file: &Path) -> Result<(), Problem> {
    systemctl(&["link", &file.to_string_lossy()], RELOAD_TIMEOUT).await.map(drop)
}

/// Lets the unit start at each boot.
pub(crate) async fn enable(unit: &str) -> Result<(), Problem> {
    systemctl(&["enable", "--no-reload", unit], ANSWER).await.map(drop)
}

/// Stops the unit, waits until it has ended, and disables its start at boot.
pub(crate) async fn stop(unit: &str) -> Result<(), Problem> {
    systemctl(&["stop", unit], STOP).await?;
    systemctl(&["disable", "--no-reload", unit], ANSWER).await.map(drop)
}

/// Like [`restart`], but does not wait until the unit is ready, which a `Type=notify` unit is only
/// with a quorum. The unit stays enabled throughout, so that it comes back after a power cut.
pub(super) async fn stop_and_start(unit: &str) -> Result<(), Problem> {
    systemctl(&["stop", unit], STOP).await?;
    systemctl(&["start", "--no-block", unit], ANSWER).await.map(drop)
}

/// Ends the unit's program, waits until it has ended, and starts it again.
pub async fn restart(unit: &str) -> Result<(), Problem> {
    systemctl(&["restart", unit], STOP).await.map(drop)
}

/// Resets the unit's failed state. It is no error if systemd no longer knows the unit.
pub(crate) async fn forget(unit: &str) {
    let _ = systemctl(&["reset-failed", unit], ANSWER).await;
}

/// Returns what the unit's own program has logged since this time, oldest first, at most 100 lines. Empty if the
/// journal cannot be read.
pub(crate) async fn log(unit: &str, since: SystemTime) -> String {
    let name = unit.strip_suffix(".service").unwrap_or(unit);
    // Filtered by the identifier, because the unit's log also contains systemd's own messages about the unit.
    read_journal(&["--unit", unit, "--identifier", name], since).await
}

/// Like [`log`], but with systemd's own messages about the unit.
pub(crate) async fn read_whole_log(unit: &str, since: SystemTime) -> String {
    read_journal(&["--unit", unit], since).await
}

async fn read_journal(filter: &[&str], since: SystemTime) -> String {
    let since = since.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let since = format!("@{}.{:06}", since.as_secs(), since.subsec_micros());
    let arguments = [filter, &["--since", &since, "-n", "100", "-o", "cat", "--no-pager", "-q"]].concat();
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
    Err(explain_failure(arguments, &String::from_utf8_lossy(&output.stderr)))
}

fn explain_failure(arguments: &[&str], stderr: &str) -> Problem {
    let lines: Vec<_> = stderr.lines().map(str::trim).filter(|line| !line.is_empty()).collect();
    let why = if lines.is_empty() { "it gave no reason".to_owned() } else { lines.join(" ") };
    let hint = if ACCESS_ERRORS.iter().any(|part| why.contains(part)) {
        "run as root, on a node that runs systemd: `systemctl status` shows whether it does"
    } else {
        "see what systemd has logged: journalctl --boot --identifier systemd --lines 30"
    };
    let words: Vec<_> = arguments.iter().copied().filter(|word| !word.starts_with("--property=")).collect();
    refuse(format!("`systemctl {}` failed: {why}", words.join(" ")), &[hint])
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

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;

    use super::*;

    #[test]
    fn a_failure_has_all_its_lines_and_blames_access_only_if_that_is_the_cause() {
        let bad = explain_failure(&["start"], "Unit etcd.service has a bad unit file setting.\nSee system logs.\n");
        assert_eq!(
            bad.message.plain(),
            "`systemctl start` failed: Unit etcd.service has a bad unit file setting. See system logs."
        );
        assert!(bad.hints[0].plain().contains("journalctl"), "{:?}", bad.hints);
        let denied = explain_failure(&["daemon-reload"], "Failed to reload daemon: Access denied\n");
        assert!(denied.hints[0].plain().starts_with("run as root"), "{:?}", denied.hints);
    }

    #[test]
    fn a_failed_set_up_is_told_from_etcds_own_end() {
        assert_eq!(Exit::parse("1", "217"), Some(Exit::Setup(217)));
        assert_eq!(Exit::parse("1", "2"), Some(Exit::Status(2)));
        assert_eq!(Exit::parse("2", "9"), Some(Exit::Signal(9)));
        assert_eq!(Exit::parse("1", "0"), None);
        assert_eq!(Exit::parse("", ""), None);
    }
}
