//! A host whose etcd and launcher are simulated, and whose operator is away.

use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::AtomicUsize;

use async_trait::async_trait;
use jiff::Timestamp;
use parking_lot::Mutex;
use runner_core::cluster::oracle::Forecast;
use runner_core::event::run_log::RunLog;
use runner_core::event::{EventSink, NullSink};
use runner_core::message::testing::WithoutFlags;
use runner_core::message::{Message, Renderer};
use runner_core::pipeline::Interrupt;
use runner_core::ports::{JoinLock, Launcher};
use runner_core::terms::Outcome;
use runner_core::{Failure, Finding, Problem};
use runner_host::{CallRecord, Recorder};
use runner_launch::StaticPodConfig;
use runner_launch::foreign::{Described, Starter};
use runner_policy::defaults::Defaults;
use runner_simulated::Simulation;
use runner_simulated::world::NODE;
use runner_watch::{Overload, WatchEvent};
use serde_json::Value;
use tempfile::TempDir;
use tokio::time::Instant;

use crate::connection::client::{Client, ClientSettings};
use crate::connection::trust::Trust;
use crate::host::{Announcer, Backend, Host, Interruptible, LockHolder, Operator, RunOutline, RunReport, Signals, Tone};
use crate::member::installer::Installer;
use crate::member::launcher::ChosenLauncher;
use crate::state::MemberState;
use crate::workflows::watch::WatchReport;

/// A node beside a simulated cluster of three voters. All of its files are in one temporary directory.
pub(crate) struct TestHost {
    pub(crate) simulation: Simulation,
    pub(crate) folder: TempDir,
    /// What a watcher has reported.
    pub(crate) watch_events: Mutex<Vec<WatchEvent>>,
    defaults: Defaults,
    overload: Overload,
}

struct SilentReport;

impl TestHost {
    pub(crate) fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let place = |name: &str| folder.path().join(name);
        let defaults = Defaults {
            pki_dir: place("pki"),
            data_dir: place("data"),
            manifests_dir: Some(place("manifests")),
            kubelet_config: place("kubelet.yaml"),
            unit_dir: place("units"),
            state_dir: Some(place("state")),
            plugin_store: Some(place("plugins")),
            cache_dir: Some(place("cache")),
            kubeconfig: place("admin.conf"),
            standing_policies: Vec::new(),
            ..Defaults::built_in()
        };
        let simulation = Simulation::builder().voters(3).tls(false).build();
        Self { simulation, folder, watch_events: Mutex::default(), defaults, overload: Overload::default() }
    }
}

#[async_trait(?Send)]
impl Backend for TestHost {
    fn create_client(&self, settings: ClientSettings<'_>) -> Result<Client, Failure> {
        Ok(Client { cluster: self.simulation.cluster(), ..Client::new(settings)? })
    }

    fn create_lock(&self, _client: &Client, holder: LockHolder) -> Arc<dyn JoinLock> {
        self.simulation.lock(&holder.run, &holder.name)
    }

    fn create_launcher(
        &self,
        _chosen: &ChosenLauncher,
        _version_file: Option<PathBuf>,
        _announce: Announcer,
    ) -> Arc<dyn Launcher> {
        self.simulation.launcher(NODE)
    }

    async fn find_starters(&self, _kubelet: &StaticPodConfig, _units: &[String]) -> Vec<Starter> {
        Vec::new()
    }

    fn find_processes(&self) -> Vec<(u32, Described)> {
        Vec::new()
    }
}

impl Operator for TestHost {
    fn is_present(&self) -> bool {
        false
    }

    fn ask(&self, _question: &str) -> Option<bool> {
        None
    }
}

#[async_trait(?Send)]
impl Signals for TestHost {
    fn listen(&self, _run: Interruptible) -> Interrupt {
        Interrupt::default()
    }

    fn exit_at_signal(&self) {}

    fn end_run(&self) {}

    fn end_undisturbed_run(&self) -> Result<(), Failure> {
        Ok(())
    }

    fn check_interrupt(&self) -> Result<(), Failure> {
        Ok(())
    }

    async fn wait_for_interrupt(&self) {
        std::future::pending().await
    }
}

impl Host for TestHost {
    fn defaults(&self) -> &Defaults {
        &self.defaults
    }

    fn get_backend(&self) -> &dyn Backend {
        self
    }

    fn show(&self, _tone: Tone, _message: Message) {}

    fn report_findings(&self, _findings: &[Finding]) {}

    fn report_progress(&self, _text: &str) {}

    fn report_policy_notes(&self, _notes: &[Finding]) {}

    fn report_forecast(&self, _forecast: Forecast) {}

    fn report_result(&self, _outcome: Outcome, _message: Message, _is_changed: bool) {}

    fn note_installer(&self, _installer: Installer) {}

    fn bind_commands(&self, _problem: &mut Problem, _endpoints: &[String], _trust: &Trust) {}

    fn announcer(&self) -> Box<dyn Fn(String) + Send + Sync> {
        Box::new(drop)
    }

    fn get_renderer(&self) -> &dyn Renderer {
        &WithoutFlags
    }

    fn get_outside_renderer(&self) -> Arc<dyn Renderer> {
        Arc::new(WithoutFlags)
    }

    fn keep_record(&self, _state: &MemberState, _log: &RunLog) {}

    fn open_report(&self, _run: RunOutline<'_>) -> Arc<dyn RunReport> {
        Arc::new(SilentReport)
    }
}

impl WatchReport for TestHost {
    fn get_name(&self) -> Option<&str> {
        None
    }

    fn get_overload(&self) -> &Overload {
        &self.overload
    }

    fn report(&self, event: WatchEvent) {
        self.watch_events.lock().push(event);
    }

    fn report_certificate_expiry(&self, _expiry: Option<Timestamp>) {}
}

impl RunReport for SilentReport {
    fn get_sink(&self) -> Arc<dyn EventSink<Message>> {
        Arc::new(NullSink)
    }

    fn add_outside_reader(&self, _reader: Arc<dyn EventSink>) -> Arc<dyn EventSink<Message>> {
        self.get_sink()
    }

    fn get_outside_renderer(&self) -> Arc<dyn Renderer> {
        Arc::new(WithoutFlags)
    }

    fn get_warning_count(&self) -> Arc<AtomicUsize> {
        Arc::default()
    }

    fn take_start_time(&self) -> Instant {
        Instant::now()
    }

    fn warn(&self, _text: &str) {}

    fn start_recording(&self, _has_plugins: bool) -> Arc<dyn Recorder> {
        Arc::new(Self)
    }

    fn store_flags(&self, _setup: &mut Value) {}

    fn flush(&self) {}

    fn close(&self) {}
}

impl Recorder for SilentReport {
    fn call(&self, _call: CallRecord) {}
}
