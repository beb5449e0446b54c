//! Starts and stops another tool's systemd unit.

use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use runner_core::cluster::{Member, MemberId};
use runner_core::message::Message;
use runner_core::ports::{DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
use runner_core::{Finding, Problem, message};
use serde::{Deserialize, Serialize};

use super::units::UnitReading;
use crate::data_dir::locks;
use crate::installation::quote;
use crate::member_processes::MemberProcesses;
use crate::member_settings::forward_member_settings;
use crate::systemd::systemctl;
use crate::{MemberConfig, blocking, data_dir, log};

const REPORTED_LOG_LINES: usize = 20;
const UNIT_LOOKS: usize = 5;
const UNIT_LOOK_INTERVAL: Duration = Duration::from_millis(200);

/// Another tool's unit, as a journal keeps it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ForeignUnitConfig {
    /// Its name, with `.service`.
    pub unit: String,
    /// Where systemd looks for its files.
    pub folders: Vec<PathBuf>,
    /// The program that it runs.
    pub etcd: PathBuf,
    /// Its file, if that is outside of those folders. Disabling the unit removes the link by which systemd knows it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub linked_file: Option<PathBuf>,
    /// Whether it was disabled when runner found it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub was_disabled: bool,
    /// The member's folders and certificates.
    #[serde(flatten)]
    pub member: MemberConfig,
}

/// The launcher of a unit that runner has not written. It starts only a member that has its data.
pub struct ForeignUnit {
    config: ForeignUnitConfig,
    processes: MemberProcesses,
    made: SystemTime,
}

impl ForeignUnit {
    /// Runs and changes nothing yet.
    pub fn new(config: ForeignUnitConfig) -> Self {
        Self { processes: MemberProcesses::new(&config.member.data_dir, &config.etcd), config, made: SystemTime::now() }
    }

    pub(crate) fn config(&self) -> &ForeignUnitConfig {
        &self.config
    }

    pub(crate) fn manual_stop(&self) -> String {
        format!("run `systemctl disable --now {}`", self.quote_name())
    }

    /// Returns what systemd says of the unit. Fails unless its next start, and the etcd that it runs, use this member's data.
    pub(crate) async fn check_files(&self) -> Result<UnitReading, Problem> {
        let (unit, data) = (&self.config.unit, self.data_dir_name());
        let reading = UnitReading::take_as_written(unit).await?;
        if matches!(&reading.next, Some(Ok((_, next))) if next.member.directories() != self.config.member.directories()) {
            return Err(Problem::new(format!("the files of {unit} no longer start etcd from {data}")).hint(format!(
                "see `systemctl cat {}`; if they were edited by mistake, undo that before any restart, which might found an empty cluster",
                self.quote_name()
            )));
        }
        if self.runs_from_other_data().await? {
            return Err(Problem::new(format!("{unit} runs, but not from {data}"))
                .hint("if its files were edited since its start, undo that; do not restart the unit, which might found an empty cluster"));
        }
        Ok(reading)
    }

    /// Looks several times: a removed member's etcd ends by itself, and lets go of its data before systemd knows.
    async fn runs_from_other_data(&self) -> Result<bool, Problem> {
        for _ in 0..UNIT_LOOKS {
            if systemctl::show(&self.config.unit).await?.active != "active" || self.is_data_in_use().await {
                return Ok(false);
            }
            tokio::time::sleep(UNIT_LOOK_INTERVAL).await;
        }
        Ok(true)
    }

    /// Stops the unit, and keeps it from starting at a boot.
    pub(crate) async fn suspend(&self) -> Result<(), Problem> {
        let unit = &self.config.unit;
        self.check_files().await?;
        let state = systemctl::show(unit).await?;
        // An operator may have masked or removed it.
        if !state.is_stopped() || !(state.is_masked || state.file.is_empty()) {
            systemctl::stop(unit).await?;
        }
        if self.is_data_in_use().await {
            let text = format!("{unit} is stopped, but another process uses {}", self.data_dir_name());
            return Err(Problem::new(text).hint("stop that process, and disable what starts it"));
        }
        Ok(())
    }

    /// Undoes what [`Self::suspend`] has done to the unit's links.
    pub(crate) async fn reinstate(&self) -> Result<(), Problem> {
        if let Some(file) = &self.config.linked_file {
            systemctl::link(file).await?;
        }
        if self.config.was_disabled { Ok(()) } else { systemctl::enable(&self.config.unit).await }
    }

    async fn is_data_in_use(&self) -> bool {
        locks::is_in_use(&self.config.member.directories()) || self.processes.any().await
    }

    /// A lock alone may be a tool's. It counts as the member's if the unit runs, too, because runner may not see that process.
    async fn runs(&self) -> bool {
        self.processes.any().await
            || (self.is_data_in_use().await && systemctl::show(&self.config.unit).await.is_ok_and(|unit| !unit.is_stopped()))
    }

    fn quote_name(&self) -> String {
        quote(Path::new(&self.config.unit))
    }

    fn describe_owner(&self) -> String {
        format!("runner has not written {}", self.config.unit)
    }
}

#[async_trait]
impl Launcher for ForeignUnit {
    forward_member_settings!();

    async fn preflight(&self) -> Result<(), Problem> {
        self.check_files().await.map(drop)
    }

    fn version(&self) -> Option<String> {
        None
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        data_dir::inspected(self.config.member.directories()).await
    }

    async fn start(&self, _spec: &MemberSpec) -> Result<Started, Problem> {
        let unit = &self.config.unit;
        if self.runs().await {
            return Ok(Started::Already);
        }
        let directories = self.config.member.directories();
        blocking(move || locks::require_unused(&directories)).await?;
        // Its files may still say that the cluster is new.
        if !matches!(self.data_dir().await?, DataDir::Member { .. }) {
            return Err(Problem::new(format!("{unit} was not started: {} has no member's data", self.data_dir_name())));
        }
        if self.check_files().await?.is_forced() {
            return Err(Problem::new(format!("{unit} was not started: it has the option force-new-cluster"))
                .hint("take that setting out: with it, each start of etcd removes all other members"));
        }
        systemctl::forget(unit).await;
        systemctl::start(unit).await.map(|()| Started::Now)
    }

    async fn running(&self) -> Running {
        let unit = &self.config.unit;
        if self.runs().await {
            return Running::Yes;
        }
        if !systemctl::show(unit).await.is_ok_and(|known| known.is_stopped()) {
            return Running::Unknown;
        }
        let mut log = log::last(&systemctl::log(unit, self.made).await, REPORTED_LOG_LINES);
        log.push(format!("{unit} is stopped (its log: journalctl -u {unit})"));
        Running::No { log }
    }

    async fn where_to_look(&self) -> Vec<Message> {
        vec![message!("see `systemctl status {0}` and `journalctl -u {0}`", self.quote_name())]
    }

    async fn stop(&self, _whose: &Identity) -> Result<Guarded, Problem> {
        Ok(Guarded::NotOurs(self.describe_owner()))
    }

    async fn discard_data(&self, _whose: &Identity, _how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        Ok(Guarded::NotOurs(self.describe_owner()))
    }

    async fn data_size(&self) -> u64 {
        data_dir::sized(&self.config.member.data_dir).await
    }

    async fn check_new_member(&self, _: &[String], _: &[String], _: &[Member]) -> Vec<Finding> {
        Vec::new()
    }

    async fn check_former_member(&self, _: Option<MemberId>) -> Result<(), Problem> {
        Ok(())
    }

    async fn restart(&self, _spec: &MemberSpec) -> Result<bool, Problem> {
        Ok(false)
    }

    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    async fn age(&self) -> Option<Duration> {
        None
    }

    async fn is_orphaned(&self) -> bool {
        false
    }

    async fn taken_over(&self, _whose: &Identity) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    async fn free_space(&self) -> Option<u64> {
        None
    }
}
