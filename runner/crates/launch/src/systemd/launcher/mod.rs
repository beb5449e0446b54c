//! The launcher for systemd: writes the unit, has systemd run it, and removes it again.

use std::path::PathBuf;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use runner_core::message::Message;

use super::files::Paths;
use super::systemctl::{self, Exit};
use super::{drop_ins, package, unit};
use crate::member_processes::MemberProcesses;
use crate::member_settings::forward_member_settings;
use crate::program::EtcdProgram;
use crate::{SystemdConfig, blocking, data_dir, flags, host_names, log, mounts, preflight, refuse};
use runner_core::cluster::{Member, MemberId};
use runner_core::ports::{DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
use runner_core::{Finding, Problem, message};

mod installed;

/// How many of the member's last log lines are reported.
const LAST_WORDS: usize = 20;

/// How many restarts count as a crash loop.
const LOOP: u64 = 2;

/// Runs the member as a systemd unit, which systemd restarts when it fails, and starts when the node boots.
///
/// The unit runs as root, as kubeadm's pod does. Files of the unit's name that runner did not write are never touched.
pub struct SystemdLauncher {
    config: SystemdConfig,
    program: EtcdProgram,
    processes: MemberProcesses,
    /// The lowest restart count that this command has seen. systemd's count does not fall when a
    /// unit recovers, only when it is stopped and started.
    earlier_restarts: AtomicU64,
    one_at_a_time: tokio::sync::Mutex<()>,
}

impl SystemdLauncher {
    /// Creates a launcher, with all paths made absolute. Runs and changes nothing yet.
    pub fn new(mut config: SystemdConfig) -> Self {
        let program = EtcdProgram::new(&config.etcd);
        config.etcd = program.path().to_owned();
        config.unit = config.unit.strip_suffix(".service").unwrap_or(&config.unit).to_owned();
        config.unit_dir = data_dir::normal(&config.unit_dir);
        config.member.make_absolute();
        let processes = MemberProcesses::new(&config.member.data_dir, &config.etcd);
        Self {
            config,
            program,
            processes,
            earlier_restarts: AtomicU64::new(u64::MAX),
            one_at_a_time: tokio::sync::Mutex::default(),
        }
    }

    /// Remembers the program's version in this file, so that later runs need not ask for it.
    #[must_use]
    pub fn remembering(mut self, file: Option<PathBuf>) -> Self {
        if let Some(file) = file {
            self.program.remember(file);
        }
        self
    }

    /// Returns the configuration with absolute paths, for the journal.
    pub fn config(&self) -> &SystemdConfig {
        &self.config
    }

    pub(crate) fn unit(&self) -> String {
        format!("{}.service", self.config.unit)
    }

    fn paths(&self) -> Result<Paths, Problem> {
        Paths::of(&self.config.unit_dir, &self.config.unit)
    }

    async fn runs(&self) -> bool {
        self.processes.any().await
    }

    /// Checks everything but the ports.
    async fn check(&self) -> Result<(), Problem> {
        self.program.version().await?;
        let paths = self.paths()?;
        paths.check()?;
        let (member, log) = (self.config.member.clone(), paths.environment.clone());
        blocking(move || preflight::member(&member, flags::outputs())).await?;
        if log.starts_with(&self.config.member.data_dir) {
            let text = format!("the unit {} would be inside the data directory", paths.unit.display());
            return Err(refuse(text, &["put it outside the data directory, which is removed when a join is rolled back"]));
        }
        self.check_unit_name().await
    }

    /// Checks that the unit's name is free, or belongs to the file that this launcher writes.
    ///
    /// # Errors
    /// Fails if systemd has such a unit from elsewhere, such as a package, or does not answer.
    pub async fn check_unit_name(&self) -> Result<(), Problem> {
        let own = self.paths()?.unit;
        let known = systemctl::show(&self.unit()).await?;
        if !known.file.is_empty() && data_dir::normal(known.file.as_ref()) != own {
            return Err(package::refuse_taken_name(&self.unit(), &known, &self.config.member.data_dir));
        }
        Ok(())
    }

    /// Returns what shows that the unit or the data belongs to another member, or `None` if nothing does.
    async fn others(&self, whose: &Identity) -> Result<Option<String>, Problem> {
        let paths = self.paths()?;
        if let Some(theirs) = paths.identity().filter(|theirs| theirs != whose) {
            return Ok(Some(format!("{} was written for member {}", paths.unit.display(), theirs.member_id)));
        }
        Ok(data_dir::claimed(self.config.member.directories(), whose).await?.into_evidence())
    }

    /// Returns the last log lines since the unit was written, and whether their meaning is known. If it is, the last
    /// line says it.
    async fn last_words(&self, since: SystemTime, exit: Option<Exit>, is_looping: bool) -> (Vec<String>, bool) {
        let text = systemctl::log(&self.unit(), since).await;
        // In a crash loop, systemd may have started etcd again already.
        let mut words = if is_looping { log::last_of_crash(&text, LAST_WORDS) } else { log::last(&text, LAST_WORDS) };
        // Only systemd knows why etcd did not run. Any lines of etcd are from an earlier start.
        if words.is_empty() || matches!(exit, Some(Exit::Setup(_))) {
            let mut lines = log::last(&systemctl::read_whole_log(&self.unit(), since).await, LAST_WORDS);
            // A hint shows only the last few lines, and the cause comes before those about the restart.
            // The shell of `ExecStopPost=` may fail in the same way.
            let cause = lines.iter().rposition(|line| line.contains("Failed at step") && !line.contains("spawning /bin/sh"));
            lines.truncate(cause.map_or(lines.len(), |at| at + 1));
            return (lines, false);
        }
        let meaning = log::meaning(&words);
        if let Some(meaning) = meaning {
            words.push(format!("{meaning} (its log: journalctl -u {})", self.unit()));
        }
        (words, meaning.is_some())
    }
}

#[async_trait]
impl Launcher for SystemdLauncher {
    forward_member_settings!();

    async fn preflight(&self) -> Result<(), Problem> {
        self.check().await?;
        let (member, runs) = (self.config.member.clone(), self.runs().await);
        if !runs {
            mounts::check_units(&member.directories()).await?;
        }
        blocking(move || preflight::given_addresses(&member, !runs)).await?;
        self.program.accepts(&self.config.member.extra_args).await
    }

    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
        let mut findings = host_names::check(peer_urls, client_urls, others).await;
        findings.extend(package::find_conflicts(&self.unit(), &self.config.member.data_dir).await);
        findings.extend(drop_ins::check(&self.unit()).await);
        findings
    }

    async fn check_former_member(&self, ours: Option<MemberId>) -> Result<(), Problem> {
        let member = &self.config.member;
        let Some(file) = self.own_file().filter(|file| !file.is_for(ours)) else { return Ok(()) };
        // A stopped unit is replaced before the new member starts.
        if !data_dir::are_new(&member.directories())? || systemctl::show(&self.unit()).await?.is_stopped() {
            return Ok(());
        }
        Err(file.refuse_join(&member.data_dir, &self.manual_stop()))
    }

    fn version(&self) -> Option<String> {
        self.program.version_now()
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        data_dir::inspected(self.config.member.directories()).await
    }

    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        let _one_at_a_time = self.one_at_a_time.lock().await;
        if self.runs().await {
            return Ok(Started::Already);
        }
        let paths = self.paths()?;
        let directories = self.config.member.directories();
        mounts::check_units(&directories).await?;
        // The checks are about runner's settings, which the operator's edits may have replaced.
        if let Some(files) = self.files_to_keep(spec).await? {
            blocking(move || data_dir::ensure_all(&directories)).await?;
            paths.update(&files)?;
        } else {
            self.check().await?;
            let files = unit::files(spec, &self.config, &self.program.version().await?, &paths.environment)?;
            let (member, advertised) = (self.config.member.clone(), spec.clone());
            blocking(move || {
                preflight::its_addresses(&member, &advertised)?;
                data_dir::ensure_all(&directories).map(drop)
            })
            .await?;
            paths.write(&files)?;
        }
        systemctl::start(&self.unit()).await.map(|()| Started::Now)
    }

    /// Restarts the unit without changing its files.
    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let _one_at_a_time = self.one_at_a_time.lock().await;
        let Some(whose) = &spec.identity else { return Ok(false) };
        if self.paths()?.since().is_none() || self.others(whose).await?.is_some() {
            return Ok(false);
        }
        systemctl::stop_and_start(&self.unit()).await?;
        Ok(true)
    }

    async fn age(&self) -> Option<Duration> {
        self.processes.age().await
    }

    async fn running(&self) -> Running {
        let runs = self.runs().await;
        let Ok(known) = systemctl::show(&self.unit()).await else {
            return if runs { Running::Yes } else { Running::Unknown };
        };
        let earlier = self.earlier_restarts.fetch_min(known.restarts, Ordering::Relaxed);
        let looping = known.restarts.saturating_sub(earlier) >= LOOP;
        if runs && !looping {
            return Running::Yes;
        }
        let since = self.paths().ok().and_then(|paths| paths.since()).unwrap_or(SystemTime::UNIX_EPOCH);
        let (mut words, understood) = self.last_words(since, known.exit, looping).await;
        let ended = match known.active.as_str() {
            "failed" | "inactive" => known.is_stopped(),
            // systemd may be about to start it again. If it is known why it ended, the next start will end in the same
            // way.
            _ => looping || (known.sub == "auto-restart" && understood),
        };
        if !ended {
            return Running::Unknown;
        }
        if !understood {
            let times = if looping { format!(" and was restarted {} times", known.restarts) } else { String::new() };
            let exit = known.exit.map(|exit| format!(": {}", exit.describe())).unwrap_or_default();
            let unit = self.unit();
            words.push(format!("{unit} is {}{times}{exit} (its log: journalctl -u {unit})", known.active));
        }
        Running::No { log: words }
    }

    async fn where_to_look(&self) -> Vec<Message> {
        let unit = self.unit();
        let mut hints = vec![message!("see `systemctl status {unit}` and `journalctl -u {unit}`")];
        if systemctl::show(&unit).await.is_ok_and(|known| known.active == "inactive" && !known.is_stopped()) {
            hints.push("its start waits for other units: see `systemctl list-jobs`".into());
        }
        hints
    }

    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem> {
        let _no_start_meanwhile = self.one_at_a_time.lock().await;
        if let Some(theirs) = self.others(whose).await? {
            return Ok(Guarded::NotOurs(theirs));
        }
        let paths = self.paths()?;
        // Only a unit that runner wrote is stopped, not another one of the same name.
        if paths.since().is_none() {
            if self.runs().await {
                let (path, unit) = (self.config.member.data_dir.display(), paths.unit.display());
                return Ok(Guarded::NotOurs(format!("an etcd process uses {path}, but runner has not written {unit}")));
            }
            return match paths.remove() {
                Ok(()) => Ok(Guarded::Done(())),
                // A file that runner did not write is left alone, even while its unit is not running.
                Err(foreign) => Ok(Guarded::NotOurs(foreign.message.quote())),
            };
        }
        systemctl::stop(&self.unit()).await?;
        paths.remove()?;
        systemctl::reload().await?;
        systemctl::forget(&self.unit()).await;
        match self.runs().await {
            false => Ok(Guarded::Done(())),
            true => Ok(Guarded::NotOurs(format!(
                "{} is stopped, but an etcd that runner did not start uses {}",
                self.unit(),
                self.config.member.data_dir.display()
            ))),
        }
    }

    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        let _no_start_meanwhile = self.one_at_a_time.lock().await;
        let directories = self.config.member.directories();
        if self.runs().await {
            return Err(data_dir::refuse_running(&self.config.member.data_dir));
        }
        let whose = *whose;
        blocking(move || data_dir::discard_its(&directories, &whose, how)).await
    }

    async fn data_size(&self) -> u64 {
        data_dir::sized(&self.config.member.data_dir).await
    }

    async fn free_space(&self) -> Option<u64> {
        data_dir::free_space(&self.config.member.data_dir).await
    }

    /// Only kubeadm continues another tool's join, and only with a static pod.
    async fn taken_over(&self, _: &Identity) -> Result<Option<String>, Problem> {
        Ok(None)
    }

    fn restart_takes(&self) -> Duration {
        Duration::ZERO
    }

    async fn is_orphaned(&self) -> bool {
        false
    }
}
