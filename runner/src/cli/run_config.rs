//! The configuration of a run. The journal keeps it, so that `resume` and `rollback` need no arguments.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use runner_core::requirement::AppliedPolicy;
use runner_core::workflow::{Workflow, chain_backups};
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::certificates;
use super::chosen_plugin::ChosenPlugin;
use super::cluster_args::Trust;
use super::defaults::Defaults;
use super::policy_source::PolicySource;
use super::run_plugins::{PluginInput, PluginPlace};
use super::state_dir::MemberState;
use crate::cluster::etcd::{EtcdCluster, EtcdLock};
use crate::config::policy::Backup;
use crate::distribution::Distribution;
use crate::event::{Event, EventKind, EventSink};
use crate::kubernetes::{KubernetesSession, KubernetesSettings};
use crate::launch::{
    ClusterQuota, ExternalConfig, ExternalLauncher, MemberConfig, MemberTls, ProcessConfig, ProcessLauncher,
    StaticPodConfig, StaticPodLauncher, SystemdConfig, SystemdLauncher, UnmanagedLauncher,
};
use crate::pipeline::{
    Backups, DataDir, Failure, Finding, JoinLock, JoinPlan, Journal, JournalState, Launcher, Mode, PolicyEngine, Seeder,
    Services,
};
use crate::plugins::Recorder;
use crate::report::Printer;
use crate::seed::{BackupFolder, Copier, Draft, LocalDisk};
use crate::tls::ClientTls;

/// How many backups of a cluster are usually kept.
const BACKUPS: usize = 3;
/// How old a backup may usually be for no new one to be made: changes of the members mostly follow each other.
const NEW_ENOUGH: Duration = Duration::from_secs(10 * 60);

/// The paths and names of everything that a run uses outside of runner.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub(super) struct RunConfig {
    pub(super) trust: Trust,
    pub(super) launcher: ChosenLauncher,
    pub(super) plugins: Vec<ChosenPlugin>,
    #[serde(default)]
    pub(super) plugin_input: PluginInput,
    /// The folder for compiled plugins, if any.
    pub(super) plugin_cache: Option<PathBuf>,
    /// The policy's name and file, for reports.
    #[serde(default)]
    pub(super) policy: Option<String>,
    /// The name and digest of each policy. Earlier releases kept none.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) policies: Vec<AppliedPolicy>,
    /// Where the policies are read again. Earlier releases did not keep it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) policy_source: Option<PolicySource>,
    /// A sentence for each value of the command line that overrides the policy, for reports.
    #[serde(default)]
    pub(super) overrides: Vec<String>,
    /// The kubeconfig for plugins that may read Kubernetes objects. `None` uses the one that `KUBECONFIG` names.
    #[serde(default)]
    pub(super) kubeconfig: Option<PathBuf>,
    /// The profile's name and file, for reports.
    #[serde(default)]
    pub(super) profile: Option<String>,
    /// The prefix of the lock's keys. `None` uses the default.
    #[serde(default)]
    pub(super) lock_prefix: Option<String>,
    /// The limit for copying a database, in bytes per second. `None` copies as fast as possible.
    #[serde(default)]
    pub(super) copy_rate: Option<u64>,
    /// The backups that are made before the members change.
    #[serde(default)]
    pub(super) backup: Option<Backup>,
    /// Those of further policies.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub(super) more_backups: Vec<Backup>,
    /// The settings for Kubernetes, or `None` if the API is not used.
    #[serde(default)]
    pub(super) kubernetes: Option<KubernetesSettings>,
    /// Findings from the preparation of the run. A resumed run does not need them.
    #[serde(skip)]
    pub(super) notes: Vec<Finding>,
    /// The certificates of a check on a node that has none yet.
    #[serde(skip)]
    pub(super) certificates: Option<Certificates>,
}

/// Certificates that exist only for a check.
#[derive(Clone, Debug)]
pub(super) struct Certificates {
    /// Removed with the last copy of this.
    pub(super) folder: Arc<TempDir>,
    /// The files with which the member will connect to the others, or `None` if it uses no TLS for that.
    pub(super) peer: Option<ClientTls>,
}

/// The launcher that starts the member.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub(super) enum ChosenLauncher {
    /// runner, as a separate process.
    Process(ProcessConfig),
    /// The kubelet.
    StaticPod(StaticPodConfig),
    /// systemd.
    Systemd(SystemdConfig),
    /// The operator or another program; runner prints the flags.
    External(ExternalConfig),
    /// Nobody: it runs already.
    Unmanaged(UnmanagedLauncher),
}

impl RunConfig {
    /// Whether the run has a policy file or plugins.
    pub(super) fn has_policy(&self) -> bool {
        self.policy.is_some() || !self.plugins.is_empty()
    }

    /// Creates the configuration for a member that was started without a join: without plugins and without Kubernetes.
    pub(super) fn of(trust: Trust, launcher: ChosenLauncher) -> Self {
        Self {
            trust,
            launcher,
            plugins: Vec::new(),
            plugin_input: PluginInput::default(),
            plugin_cache: None,
            policy: None,
            policies: Vec::new(),
            policy_source: None,
            overrides: Vec::new(),
            kubeconfig: None,
            profile: None,
            lock_prefix: None,
            copy_rate: None,
            backup: None,
            more_backups: Vec::new(),
            kubernetes: None,
            notes: Vec::new(),
            certificates: None,
        }
    }

    /// Returns the plan and the configuration that the journal's run began with.
    pub(super) fn of_journal(journal: &Journal) -> Result<(JoinPlan, Self), Failure> {
        Self::of_state(journal.state())
    }

    pub(super) fn of_state(state: &JournalState) -> Result<(JoinPlan, Self), Failure> {
        let Some((plan, run_config)) = &state.begun else {
            return Err(Failure::bad_input("the journal holds no run"));
        };
        let run_config = serde_json::from_value(run_config.clone())
            .map_err(|e| Failure::bad_input(format!("the journal was written by another version of runner: {e}")))?;
        Ok((plan.clone(), run_config))
    }

    /// Opens a journal for a new run: see [`MemberState::fresh_journal`].
    ///
    /// # Errors
    ///
    /// Also fails if the unfinished run of another member on this node has the same data directory: the two would remove
    /// each other's files.
    pub(super) fn fresh_journal(&self, state: &MemberState) -> Result<Journal, Failure> {
        self.has_own_data_dir(&state.others())?;
        state.fresh_journal()
    }

    fn has_own_data_dir(&self, others: &[MemberState]) -> Result<(), Failure> {
        let Some(data_dir) = self.launcher.member().map(|member| &member.data_dir) else { return Ok(()) };
        for other in others {
            // A journal that cannot be read says nothing about this member.
            let Ok(Some(seen)) = other.peek() else { continue };
            let Ok((plan, its)) = Self::of_state(&seen.state) else { continue };
            if !seen.state.unfinished() || its.launcher.member().is_none_or(|member| member.data_dir != *data_dir) {
                continue;
            }
            let name = &plan.name;
            let text = format!("{} belongs to the unfinished join of {name} on this node", data_dir.display());
            return Err(Failure::bad_input(text).hint(match seen.busy {
                true => "wait until that join has ended, or choose another --data-dir".to_owned(),
                false => format!(
                    "undo that join with `runner rollback --name {name}`, or go on with `runner resume --name {name}`"
                ),
            }));
        }
        Ok(())
    }

    /// Creates the run's session with Kubernetes, or returns `None` if the API is not used. Sends no request yet.
    pub(super) fn session(&self, plan: &JoinPlan, resumed: bool, sink: Arc<dyn EventSink>) -> Option<KubernetesSession> {
        self.kubernetes.clone().map(|settings| KubernetesSession::new(settings, &plan.run, resumed, sink))
    }

    /// Creates the services of the run. Starts to load the plugins, but does not connect to anything yet.
    pub(super) fn services(
        &self,
        plan: &JoinPlan,
        defaults: &Defaults,
        sink: Arc<dyn EventSink>,
        recorder: Option<Arc<dyn Recorder>>,
        session: Option<&KubernetesSession>,
        announce: impl Fn(String) + Send + Sync + 'static,
    ) -> Result<Services, Failure> {
        let cluster = self.cluster()?;
        let workflow = Workflow::parse(plan)?;
        let holder = match workflow {
            Workflow::Remove { .. } => format!("the removal of {}", plan.name),
            Workflow::Join { .. } | Workflow::Promote { .. } => plan.name.clone(),
        };
        let lock = EtcdLock::new(Arc::clone(&cluster), plan.run.clone(), holder);
        let lock: Arc<dyn JoinLock> = Arc::new(match &self.lock_prefix {
            Some(prefix) => lock.with_prefix(prefix.clone()),
            None => lock,
        });
        let lock = match session {
            Some(session) => session.locks(lock),
            None => lock,
        };
        let change = workflow.change_kind();
        self.list_policy_notes(change, &defaults.distribution).iter().for_each(|note| tell(&*sink, note));
        let place = PluginPlace {
            cluster: Arc::clone(&cluster),
            endpoints: plan.endpoints.clone(),
            sink: Arc::clone(&sink),
            recorder,
        };
        let all = self.load_for_run(change, place, defaults)?;
        // Without an enforced plugin, the built-in checks and the gate decide alone.
        let monitors = all.only(Mode::Monitor).map(|monitors| Arc::new(monitors) as Arc<dyn PolicyEngine>);
        let policy = Arc::new(all.only(Mode::Enforce).unwrap_or_else(|| all.nobody()));
        let mut trust = self.trust.clone();
        // Those of a check end soon, on purpose.
        trust.cert.take_if(|cert| self.certificates.as_ref().is_some_and(|ours| cert.starts_with(ours.folder.path())));
        let certificates = certificates::findings(&trust, self.launcher.tls(), &self.launcher.tls_files(), &plan.name);
        self.notes.iter().chain(&certificates).for_each(|finding| tell(&*sink, finding));
        let version_file = self.plugin_cache.as_deref().and_then(Path::parent).map(|cache| cache.join("etcd-version.json"));
        let launcher = self.launcher.build(version_file, announce);
        let platform = session.map(KubernetesSession::platform);
        let seeder = self.seeder(&cluster, &*launcher);
        let backups = open_backups(self.backup.iter().chain(&self.more_backups), &cluster);
        Ok(Services { cluster, launcher, seeder, backups, lock, policy, monitors, platform, sink })
    }

    /// Creates a client of the cluster. If runner starts the member, it also tries the peer ports as that member. Another
    /// program may start it on a machine that reaches other ports than this one.
    pub(super) fn cluster(&self) -> Result<Arc<EtcdCluster>, Failure> {
        let peer = match &self.certificates {
            Some(certificates) => certificates.peer.clone(),
            None => self.launcher.as_peer(),
        };
        let cluster = self.trust.client()?.with_peer_tls(peer.clone());
        Ok(Arc::new(match self.launcher.member() {
            Some(member) if member.connects_as_usual() => cluster.with_new_member(peer),
            _ => cluster,
        }))
    }

    /// Creates a client for what needs no quorum: no user of etcd's needs to log in for that.
    pub(super) fn cluster_without_quorum(&self) -> Result<Arc<EtcdCluster>, Failure> {
        Ok(Arc::new(self.trust.client_if_known()?.with_peer_tls(self.launcher.as_peer())))
    }

    /// Creates the seeder, which copies a database, or returns `None` if runner may not write the member's files.
    fn seeder(&self, cluster: &Arc<EtcdCluster>, launcher: &dyn Launcher) -> Option<Arc<dyn Seeder>> {
        self.launcher.own_data_dir()?;
        let (cluster, data_dir) = (Arc::clone(cluster), launcher.data_dir_path());
        Some(Arc::new(Copier::new(cluster, Arc::new(LocalDisk), data_dir, self.copy_rate)))
    }

    /// Removes the remains of the unfinished copy of the run in this state, with the data directory if that was made for
    /// it. Returns whether there were any.
    pub(super) fn discard_copy(&self, state: &JournalState) -> std::io::Result<bool> {
        let made = state.copy_intended == Some(DataDir::Absent);
        self.launcher.own_data_dir().map_or(Ok(false), |data_dir| Draft::discard(&LocalDisk, data_dir, made))
    }

    /// Drops the plugins that are built into another program. The undo would only notify them, and must not depend on
    /// them.
    pub(super) fn without_absent(mut self, program: &Distribution, printer: Printer) -> Self {
        self.plugins.retain(|plugin| match plugin.config(program) {
            Ok(_) => true,
            Err(failure) => {
                printer.print_warning(&format!("{}; it is not notified of the undo", failure.message));
                false
            }
        });
        self
    }
}

/// Returns the folders for these backups, or `None` if there are none. Touches no file.
pub(super) fn open_backups<'a>(
    backups: impl Iterator<Item = &'a Backup>,
    cluster: &Arc<EtcdCluster>,
) -> Option<Arc<dyn Backups>> {
    chain_backups(backups.map(|backup| {
        let keep = backup.keep.map_or(BACKUPS, usize::from);
        let max_age = backup.max_age.map_or(NEW_ENOUGH, |age| age.0);
        Arc::new(BackupFolder::new(Arc::clone(cluster), backup.folder.clone(), keep, max_age)) as Arc<dyn Backups>
    }))
}

fn tell(sink: &dyn EventSink, finding: &Finding) {
    let Finding { severity, code, message, remedy, member } = finding.clone();
    sink.emit(Event::now(EventKind::Finding {
        source: "runner".to_owned(),
        severity,
        code,
        message,
        remedy,
        member,
        waived: None,
        monitored: false,
    }));
}

impl ChosenLauncher {
    /// Returns the member's configuration, or `None` if another program starts it.
    fn member(&self) -> Option<&MemberConfig> {
        match self {
            Self::Process(config) => Some(&config.member),
            Self::StaticPod(config) => Some(&config.member),
            Self::Systemd(config) => Some(&config.member),
            Self::External(_) | Self::Unmanaged(_) => None,
        }
    }

    /// Returns the data directory if runner may write a member's files into it: not for an etcd that the operator starts, nor
    /// for one with its log elsewhere.
    pub(super) fn own_data_dir(&self) -> Option<&Path> {
        self.member().filter(|member| member.wal_dir().is_none()).map(|member| member.data_dir.as_path())
    }

    /// Returns the folder on this machine in which the member syncs its log, if that is known.
    pub(super) fn log_dir(&self) -> Option<PathBuf> {
        match self {
            Self::External(config) => config.local.then(|| config.data_dir.clone()),
            _ => self.member().map(|member| member.wal_dir().map_or_else(|| member.data_dir.clone(), PathBuf::from)),
        }
    }

    /// Returns the certificates that the member will use, if known.
    pub(super) fn tls(&self) -> Option<&MemberTls> {
        match self {
            Self::External(config) => config.tls.as_ref(),
            _ => self.member()?.tls.as_ref(),
        }
    }

    /// Returns the certificates, keys and CAs that the member's URLs need, as far as known.
    fn tls_files(&self) -> Vec<&PathBuf> {
        match self {
            Self::External(config) => config.tls.iter().flat_map(MemberTls::files).collect(),
            _ => self.member().map(MemberConfig::tls_files).unwrap_or_default(),
        }
    }

    /// Returns the TLS files with which the member connects to others, if known.
    pub(super) fn as_peer(&self) -> Option<ClientTls> {
        match self {
            Self::External(config) => config.tls.as_ref().map(MemberTls::as_peer),
            _ => self.member()?.as_peer(),
        }
    }

    /// Lets the launcher's checks pass over certificates that are created before the member starts.
    pub(super) fn expect_certificates(mut self) -> Self {
        let member = match &mut self {
            Self::Process(config) => &mut config.member,
            Self::StaticPod(config) => &mut config.member,
            Self::Systemd(config) => &mut config.member,
            Self::External(_) | Self::Unmanaged(_) => return self,
        };
        if let Some(tls) = &mut member.tls {
            tls.made_later = true;
        }
        self
    }

    /// Gives the member the cluster's quota if it has none. Returns what the operator should know.
    pub(super) fn use_quota(&mut self, quota: ClusterQuota) -> Option<Finding> {
        match self {
            Self::Process(config) => quota.apply(&mut config.member, &[]),
            Self::StaticPod(config) => quota.apply(&mut config.member, &config.patches),
            Self::Systemd(config) => quota.apply_to_unit(&mut config.member),
            Self::External(_) | Self::Unmanaged(_) => quota.advise(),
        }
    }

    /// Sets the image of a static pod if none was given and all other members run the same image.
    pub(super) fn run_as_the_others(&mut self, images: Vec<String>) {
        if let (Self::StaticPod(config), [image]) = (self, images.as_slice())
            && config.image.is_empty()
        {
            config.image.clone_from(image);
        }
    }

    /// Creates the launcher, which remembers the version of its etcd program in `version_file`. Does not look at the member yet.
    pub(super) fn build(
        &self,
        version_file: Option<PathBuf>,
        announce: impl Fn(String) + Send + Sync + 'static,
    ) -> Arc<dyn Launcher> {
        match self {
            Self::Process(config) => {
                let launcher = Arc::new(ProcessLauncher::new(config.clone()).remembering(version_file));
                launcher.ask_version_early();
                launcher
            }
            Self::StaticPod(config) => Arc::new(StaticPodLauncher::new(config.clone())),
            Self::Systemd(config) => Arc::new(SystemdLauncher::new(config.clone()).remembering(version_file)),
            Self::External(config) => Arc::new(ExternalLauncher::new(config.clone(), Box::new(announce))),
            Self::Unmanaged(launcher) => Arc::new(launcher.clone()),
        }
    }
}
