//! Reads what a member's etcd has logged before it exited, whatever starts that etcd.

use std::time::SystemTime;

use super::Installation;
use crate::data_dir::tombstone;
use crate::log;
use crate::systemd::systemctl;

/// etcd logs several lines for each other member after its own removal.
const SEARCHED_LINES: usize = 60;
const SHOWN_LINES: usize = 6;

/// The end of the log of an etcd that does not run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExitLog {
    /// The last lines, the oldest first.
    pub lines: Vec<String>,
    /// The log's path, or the command that prints the log.
    pub place: String,
    /// Whether etcd has exited because its cluster has removed the member.
    pub is_removed: bool,
}

impl ExitLog {
    /// Returns the line with which etcd has given up. An etcd that was stopped or killed logs none.
    pub fn find_fatal_line(&self) -> Option<&String> {
        self.lines.iter().rfind(|line| log::is_fatal(line))
    }
}

impl Installation {
    /// Returns `None` if etcd runs, or if its supervisor has not tried to start it yet.
    pub async fn read_exit_log(&self) -> Option<ExitLog> {
        if self.is_data_in_use().await {
            return None;
        }
        let (mut lines, place) = match self {
            Self::Process(launcher) => {
                let file = &launcher.config().log_file;
                (log::tail(file, SEARCHED_LINES), file.display().to_string())
            }
            Self::StaticPod(launcher) => launcher.read_last_log(SEARCHED_LINES)?,
            Self::Systemd(launcher) => read_journal(&launcher.unit()).await?,
            Self::ForeignUnit(launcher) => read_journal(&launcher.config().unit).await?,
        };
        let has_tombstone = self.find_tombstone().is_some();
        let last_cause = lines.iter().rfind(|line| log::is_fatal(line));
        // The supervisor has not tried again since the tombstone was lifted.
        if !has_tombstone && last_cause.is_some_and(|line| line.contains(tombstone::REFUSAL_OF_ETCD)) {
            return None;
        }
        let is_removed = log::find_removal(&lines).is_some() || has_tombstone;
        lines.drain(..lines.len().saturating_sub(SHOWN_LINES));
        Some(ExitLog { lines, place, is_removed })
    }
}

async fn read_journal(unit: &str) -> Option<(Vec<String>, String)> {
    if !systemctl::show(unit).await.ok()?.has_exited() {
        return None;
    }
    let mut text = systemctl::log(unit, SystemTime::UNIX_EPOCH).await;
    // Another tool's unit need not be named after its program.
    if text.trim().is_empty() {
        text = systemctl::read_whole_log(unit, SystemTime::UNIX_EPOCH).await;
    }
    Some((log::last(&text, SEARCHED_LINES), format!("`journalctl -u {unit}`")))
}
