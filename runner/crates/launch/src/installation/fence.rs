//! Keeps a member stopped once a cluster has removed it, whatever starts its etcd.

use std::path::PathBuf;
use std::time::SystemTime;

use runner_core::Problem;

use super::Installation;
use crate::data_dir::{self, locks, tombstone};
use crate::systemd::systemctl;
use crate::{log, removal};

impl Installation {
    /// Returns the file that keeps etcd from starting on this member's data.
    pub fn find_tombstone(&self) -> Option<PathBuf> {
        let dirs = self.member().directories();
        tombstone::is_in_force(&dirs).then(|| tombstone::locate(&dirs.data))
    }

    /// Keeps etcd from starting on the present data, which is that of a removed member.
    pub fn put_tombstone(&self) -> Result<(), Problem> {
        let dirs = self.member().directories();
        tombstone::lift_stale(&dirs)?;
        let Some(owner) = data_dir::inspect(&dirs)?.identify() else { return Ok(()) };
        tombstone::put(&dirs.data, owner.member_id).map(drop)
    }

    /// Lets etcd start on the data again.
    pub fn lift_tombstone(&self) -> Result<(), Problem> {
        tombstone::lift(&self.member().data_dir)
    }

    /// Writes a tombstone if etcd has exited because of its removal, and removes one whose data is gone. Returns whether it wrote one.
    pub async fn update_tombstone(&self) -> Result<bool, Problem> {
        let dirs = self.member().directories();
        tombstone::lift_stale(&dirs)?;
        if tombstone::exists(&dirs.data) || locks::is_in_use(&dirs) {
            return Ok(false);
        }
        // Each start of etcd tests the directory with a file. New data and a lifted tombstone change the directory, too.
        // So no line counts that is older than any of these.
        let read_last_change = || dirs.data.metadata().and_then(|about| about.modified()).ok();
        let Some(since) = read_last_change() else { return Ok(false) };
        let Some(owner) = data_dir::inspect(&dirs)?.identify() else { return Ok(false) };
        let log = self.read_log_since(since).await.unwrap_or_default();
        if !removal::is_logged(&log, owner.member_id) || read_last_change() != Some(since) {
            return Ok(false);
        }
        tombstone::put(&dirs.data, owner.member_id)
    }

    async fn read_log_since(&self, since: SystemTime) -> Option<String> {
        match self {
            Self::Process(launcher) => {
                let file = &launcher.config().log_file;
                let written = file.metadata().and_then(|about| about.modified()).ok()?;
                (written > since).then(|| log::read_last_start(file))
            }
            Self::StaticPod(launcher) => launcher.read_log_since(since),
            Self::Systemd(launcher) => Some(systemctl::read_whole_log(&launcher.unit(), since).await),
            Self::ForeignUnit(launcher) => Some(systemctl::read_whole_log(&launcher.config().unit, since).await),
        }
    }
}
