//! etcd as a process of this node.

use std::os::unix::process::ExitStatusExt;
use std::path::PathBuf;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use parking_lot::Mutex;
use process_wrap::std::{ChildWrapper, CommandWrap, ProcessSession};
use runner_core::message::Message;
use tokio::time::Instant;

use super::data_dir::{Claim, locks};
use super::flags::{self, FlagInput};
use super::member_processes::MemberProcesses;
use super::member_settings::forward_member_settings;
use super::process_table::{self, Process};
use super::program::EtcdProgram;
use super::version::EtcdVersion;
use super::{ProcessConfig, blocking, data_dir, host_names, log, preflight, refuse};
use runner_core::cluster::{Member, MemberId};
use runner_core::ports::{DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
use runner_core::{Finding, Problem, message};

/// How many of the member's last log lines are reported.
const LAST_WORDS: usize = 20;

/// How long to wait for a child process that is neither running etcd nor ended: the kernel is still starting it or
/// cleaning up after it.
const IN_BETWEEN: Duration = Duration::from_secs(10);

/// Runs the member as a process that outlives runner.
///
/// Does not restart a member that ends, and does not start one when the node boots: that is a service manager's task.
pub struct ProcessLauncher {
    config: ProcessConfig,
    program: EtcdProgram,
    processes: MemberProcesses,
    child: Mutex<OurChild>,
    starting: tokio::sync::Mutex<()>,
}

/// The process that this instance of runner has started. It must be waited for, so that it does not stay a zombie.
#[derive(Default)]
struct OurChild {
    process: Option<Box<dyn ChildWrapper>>,
    ended: Option<ExitStatus>,
}

impl ProcessLauncher {
    /// Creates a launcher, with all paths made absolute. Runs and changes nothing yet.
    pub fn new(mut config: ProcessConfig) -> Self {
        let program = EtcdProgram::new(&config.etcd);
        config.etcd = program.path().to_owned();
        config.log_file = data_dir::normal(&config.log_file);
        config.member.make_absolute();
        let processes = MemberProcesses::new(&config.member.data_dir, &config.etcd);
        Self { config, program, processes, child: Mutex::default(), starting: tokio::sync::Mutex::default() }
    }

    /// Remembers the program's version in this file, so that later runs need not ask for it.
    #[must_use]
    pub fn remembering(mut self, file: Option<PathBuf>) -> Self {
        if let Some(file) = file {
            self.program.remember(file);
        }
        self
    }

    /// Starts to ask the program for its version in the background: this takes about 30 ms, and every join needs the
    /// answer. Errors are reported when the version is needed. Must be called in a tokio runtime.
    pub fn ask_version_early(self: &Arc<Self>) {
        let launcher = Arc::clone(self);
        tokio::spawn(async move { launcher.program.version().await.map(drop) });
    }

    /// Returns the configuration with absolute paths, for the journal.
    pub fn config(&self) -> &ProcessConfig {
        &self.config
    }

    /// Returns the member's process, whoever started it, or `None` if it is not running.
    pub(super) async fn process(&self) -> Result<Option<Process>, Problem> {
        loop {
            let found = self.find().await;
            for pid in &found {
                if let Some(process) = Process::hold(*pid, &self.config.member.data_dir, &self.config.etcd)? {
                    return Ok(Some(process));
                }
            }
            if found.is_empty() {
                return Ok(None);
            }
            // All of them have ended since they were found.
        }
    }

    /// Whether this instance of runner started the process.
    fn is_child(&self, process: &Process) -> bool {
        let child = self.child.lock();
        child.process.as_ref().is_some_and(|child| child.id() == process.pid().as_raw_nonzero().get().unsigned_abs())
    }

    /// Returns how our own child process ended, or `None` if it has not ended or was never started.
    pub(super) fn reap(&self) -> Option<ExitStatus> {
        let mut child = self.child.lock();
        if let Some(Ok(Some(status))) = child.process.as_mut().map(|process| process.try_wait()) {
            child.process = None;
            child.ended = Some(status);
        }
        child.ended
    }

    /// Returns the ids of the member's processes.
    ///
    /// Waits if a child of ours is missing among them, which has two possible causes. Either it was just started: for a
    /// moment after the `exec`, its command line cannot be read yet. Or it is about to disappear: a killed process
    /// looks like a zombie while its other threads still exit and hold its ports and files, and the kernel reports how
    /// it ended only after that.
    async fn find(&self) -> Vec<rustix::process::Pid> {
        let deadline = Instant::now() + IN_BETWEEN;
        loop {
            self.reap();
            let found = self.processes.find_with_scripts().await;
            let ours = self.child.lock().process.is_some();
            if !found.is_empty() || !ours || Instant::now() >= deadline {
                return found;
            }
            tokio::time::sleep(Duration::from_millis(1)).await;
        }
    }

    fn command(&self, spec: &MemberSpec, version: &EtcdVersion) -> Result<Command, Problem> {
        let config = &self.config;
        let input = FlagInput::of(&config.member, version.minor);
        let mut command = Command::new(&config.etcd);
        let extra = flags::spelled(&config.member.extra_args, version.minor);
        command.args(flags::arguments(flags::flags(spec, &input), &extra)?);
        super::keep_environment_away(&mut command);
        command.envs(&config.member.env).envs(spec.identity.map(|whose| (process_table::MARK, process_table::mark(&whose))));
        // Not runner's current folder: etcd would keep that folder's file system busy as long as it runs.
        command.current_dir("/").stdin(Stdio::null());
        Ok(command)
    }

    fn spawn(&self, spec: &MemberSpec, version: &EtcdVersion) -> Result<(), Problem> {
        let mut command = self.command(spec, version)?;
        let log = log::open(&self.config.log_file, &version.to_string(), &spec.name)?;
        let cannot = |e: std::io::Error| refuse(format!("cannot start {}: {e}", self.config.etcd.display()), &[]);
        command.stderr(log.try_clone().map_err(cannot)?).stdout(log);
        let made = data_dir::ensure_all(&self.config.member.directories())?;
        match CommandWrap::from(command).wrap(ProcessSession).spawn() {
            Ok(process) => {
                *self.child.lock() = OurChild { process: Some(process), ended: None };
                Ok(())
            }
            Err(error) => {
                if made {
                    data_dir::remove_made(&self.config.member.directories());
                }
                Err(cannot(error))
            }
        }
    }

    /// Returns the last log lines since the last start. If it is known, the last line says what they mean, or which
    /// signal ended the process.
    fn last_words(&self) -> Vec<String> {
        let mut words = log::tail(&self.config.log_file, LAST_WORDS);
        let removal = || log::find_removal(&log::tail(&self.config.log_file, usize::MAX));
        if let Some(meaning) = log::meaning(&words).or_else(removal) {
            words.push(format!("{meaning} (its log: {})", self.config.log_file.display()));
        } else if let Some(signal) = self.reap().and_then(|status| status.signal()) {
            let why = if signal == 9 { "; the kernel does that when memory runs out" } else { "" };
            words.push(format!("it was killed by signal {signal}{why}"));
        }
        words
    }
}

#[async_trait]
impl Launcher for ProcessLauncher {
    forward_member_settings!();

    async fn preflight(&self) -> Result<(), Problem> {
        self.program.version().await?;
        let running = !self.find().await.is_empty();
        let config = self.config.clone();
        blocking(move || {
            preflight::process(&config)?;
            preflight::given_addresses(&config.member, !running)
        })
        .await?;
        self.program.accepts(&self.config.member.extra_args).await
    }

    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
        host_names::check(peer_urls, client_urls, others).await
    }

    fn version(&self) -> Option<String> {
        self.program.version_now()
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        data_dir::inspected(self.config.member.directories()).await
    }

    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        let _one_at_a_time = self.starting.lock().await;
        if !self.find().await.is_empty() {
            return Ok(Started::Already);
        }
        let version = self.program.version().await?;
        let (config, advertised) = (self.config.clone(), spec.clone());
        blocking(move || {
            locks::require_unused(&config.member.directories())?;
            preflight::process(&config)?;
            preflight::its_addresses(&config.member, &advertised)
        })
        .await?;
        self.spawn(spec, &version).map(|()| Started::Now)
    }

    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let Some(whose) = &spec.identity else { return Ok(false) };
        if let Guarded::NotOurs(_) = self.stop(whose).await? {
            return Ok(false);
        }
        self.start(spec).await?;
        Ok(true)
    }

    async fn age(&self) -> Option<Duration> {
        self.processes.age().await
    }

    async fn running(&self) -> Running {
        match self.processes.any().await || !self.find().await.is_empty() {
            true => Running::Yes,
            false => Running::No { log: self.last_words() },
        }
    }

    async fn where_to_look(&self) -> Vec<Message> {
        vec![message!("its log: {}", self.config.log_file.display())]
    }

    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem> {
        let _no_start_meanwhile = self.starting.lock().await;
        while let Some(process) = self.process().await? {
            if let Some(theirs) = process.logs_elsewhere(&self.config.member.directories()) {
                return Ok(Guarded::NotOurs(theirs));
            }
            match data_dir::claimed(self.config.member.directories(), whose).await? {
                Claim::Its => {}
                Claim::Nobodys if self.is_child(&process) || process.marked(whose) => {}
                Claim::Nobodys => {
                    let (pid, path) = (process.pid(), self.config.member.data_dir.display());
                    return Ok(Guarded::NotOurs(format!("process {pid} uses {path}, and runner did not start it")));
                }
                Claim::Others(what) => return Ok(Guarded::NotOurs(what)),
            }
            process.end().await?;
        }
        self.reap();
        Ok(Guarded::Done(()))
    }

    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        let _no_start_meanwhile = self.starting.lock().await;
        if !self.find().await.is_empty() {
            return Err(data_dir::refuse_running(&self.config.member.data_dir));
        }
        let (directories, whose) = (self.config.member.directories(), *whose);
        blocking(move || data_dir::discard_its(&directories, &whose, how)).await
    }

    async fn data_size(&self) -> u64 {
        data_dir::sized(&self.config.member.data_dir).await
    }

    async fn free_space(&self) -> Option<u64> {
        data_dir::free_space(&self.config.member.data_dir).await
    }

    /// No unit or manifest belongs to a plain process.
    async fn check_former_member(&self, _: Option<MemberId>) -> Result<(), Problem> {
        Ok(())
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
