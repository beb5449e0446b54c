//! The configuration of a run. The journal keeps it, so that `resume` and `rollback` need no arguments.

use std::path::PathBuf;
use std::sync::Arc;

use runner_core::cluster::Member;
use runner_core::event::{Event, EventSink};
use runner_core::pipeline::{DataDir, Failure, Finding, JoinLock, JoinPlan, Journal, JournalState, Platform, Services};
use runner_core::runner;
use runner_core::workflow::Workflow;
use runner_etcd::{EtcdCluster, EtcdLock};
use runner_host::Recorder;
use runner_kubernetes::{KubernetesSession, KubernetesSettings};
use runner_policy::Policy;
use runner_policy::backups::open_backups;
use runner_policy::choice::NodePolicy;
use runner_policy::defaults::Defaults;
use runner_policy::site::PluginSite;
use runner_tls::ClientTls;
use serde::{Deserialize, Serialize};
use tempfile::TempDir;

use super::launcher::{ChosenLauncher, locate_version_file};
use super::plugin_site::choose_kubeconfig;
use super::trust::Trust;
use super::{certificates, journaled_policy};
use crate::state::MemberState;
use crate::successor::endpoint::EndpointCheck;
use crate::successor::platform::ControlPlane;
use crate::successor::proof::OwedProof;

/// The paths and names of everything that a run uses outside of runner.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct RunConfig {
    pub trust: Trust,
    pub launcher: ChosenLauncher,
    /// Whether another tool has written the member's unit or manifest, so that runner never writes one.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_adopted: bool,
    /// The members that a restore by hand has left behind. The restored data no longer lists them, and each start asks them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub left_behind: Vec<Member>,
    /// This node's policy as the run began with it.
    #[serde(flatten, with = "journaled_policy")]
    pub policy: NodePolicy,
    /// The folder for compiled plugins, if any.
    pub plugin_cache: Option<PathBuf>,
    /// The kubeconfig for plugins that may read Kubernetes objects. `None` uses the one that `KUBECONFIG` names.
    #[serde(default)]
    pub kubeconfig: Option<PathBuf>,
    /// The prefix of the lock's keys. `None` uses the default.
    #[serde(default)]
    pub lock_prefix: Option<String>,
    /// The settings for Kubernetes, or `None` if the API is not used.
    #[serde(default)]
    pub kubernetes: Option<KubernetesSettings>,
    /// The check before a working member leaves, or `None` if the operator has waived the check.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub endpoint_check: Option<EndpointCheck>,
    /// The proof of this node that must come before the replaced member leaves.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub node_proof: Option<OwedProof>,
    /// Findings from the preparation of the run. A resumed run does not need them.
    #[serde(skip)]
    pub notes: Vec<Finding>,
    /// The certificates of a check on a node that has none yet.
    #[serde(skip)]
    pub certificates: Option<Certificates>,
}

/// Certificates that exist only for a check.
#[derive(Clone, Debug)]
pub struct Certificates {
    /// Removed with the last copy of this.
    pub folder: Arc<TempDir>,
    /// The files with which the member will connect to the others, or `None` if it uses no TLS for that.
    pub peer: Option<ClientTls>,
}

impl RunConfig {
    /// Creates the configuration for a member that was started without a join: without plugins and without Kubernetes.
    pub fn of(trust: Trust, launcher: ChosenLauncher) -> Self {
        Self {
            trust,
            launcher,
            is_adopted: false,
            left_behind: Vec::new(),
            policy: NodePolicy::default(),
            plugin_cache: None,
            kubeconfig: None,
            lock_prefix: None,
            kubernetes: None,
            endpoint_check: None,
            node_proof: None,
            notes: Vec::new(),
            certificates: None,
        }
    }

    /// Like [`Self::of_state`], for a run that goes on: its plugins get the components and the settings that are kept beside the journal.
    pub(crate) fn of_unfinished(
        journal: &Journal,
        state: &MemberState,
        warn: impl Fn(&str),
    ) -> Result<(JoinPlan, Self), Failure> {
        let (plan, mut config) = Self::of_state(journal.state())?;
        config.policy.restore_files(state.folder(), warn);
        Ok((plan, config))
    }

    /// Returns the configuration in a journal's set-up.
    pub fn read(setup: &serde_json::Value) -> Result<Self, Failure> {
        serde_json::from_value(setup.clone())
            .map_err(|error| Failure::bad_input(format!("the journal was written by another version of runner: {error}")))
    }

    /// Returns the plan and the configuration that the journal's run began with.
    pub(crate) fn of_state(state: &JournalState) -> Result<(JoinPlan, Self), Failure> {
        let Some((plan, run_config)) = &state.begun else {
            return Err(Failure::bad_input("the journal holds no run"));
        };
        Ok((plan.clone(), Self::read(run_config)?))
    }

    /// Opens a journal for a new run: see [`MemberState::fresh_journal`].
    ///
    /// # Errors
    ///
    /// Also fails if the unfinished run of another member on this node has the same data directory: the two would remove
    /// each other's files.
    pub(crate) fn fresh_journal(&self, state: &MemberState) -> Result<Journal, Failure> {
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
                    "undo that join with {}, or go on with {}",
                    runner!("rollback --name {name}"),
                    runner!("resume --name {name}")
                ),
            }));
        }
        Ok(())
    }

    /// Creates the run's session with Kubernetes, or returns `None` if the API is not used. Sends no request yet.
    pub fn session(&self, plan: &JoinPlan, resumed: bool, sink: Arc<dyn EventSink>) -> Option<KubernetesSession> {
        self.kubernetes.clone().map(|settings| KubernetesSession::new(settings, &plan.run, resumed, sink))
    }

    /// Creates the services of the run. Starts to load the plugins, but does not connect to anything yet.
    pub fn services(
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
        let change = workflow.change_kind();
        let log_dir = self.launcher.log_dir();
        for note in self.policy.list_notes(change, log_dir.as_deref(), &defaults.distribution) {
            sink.emit(Event::now(note.to_event()));
        }
        let site = PluginSite {
            cluster: Arc::clone(&cluster),
            endpoints: plan.endpoints.clone(),
            tls: self.trust.tls(),
            kubeconfig: self.kubeconfig.clone(),
            reads_nodes: self.policy.input.reads_nodes,
            own_node: self.kubernetes.as_ref().map(|kubernetes| kubernetes.node.clone()),
            log_dir,
            cache_dir: self.plugin_cache.clone(),
            sink: Arc::clone(&sink),
            recorder,
        };
        let policy = Arc::new(Policy::for_run(self.policy.clone(), plan, change, site, defaults)?);
        let mut trust = self.trust.clone();
        // Those of a check end soon, on purpose.
        trust.cert.take_if(|cert| self.certificates.as_ref().is_some_and(|ours| cert.starts_with(ours.folder.path())));
        let certificates = certificates::findings(&trust, self.launcher.tls(), &self.launcher.tls_files(), &plan.name);
        self.notes.iter().chain(&certificates).for_each(|finding| sink.emit(Event::now(finding.to_event())));
        let version_file = self.plugin_cache.as_deref().and_then(locate_version_file);
        let launcher = self.launcher.build(version_file, announce);
        let platform: Option<Arc<dyn Platform>> = Some(Arc::new(ControlPlane {
            nodes: session.map(KubernetesSession::open_platform),
            cluster: Arc::clone(&cluster),
            endpoint: self.endpoint_check.clone(),
            successor: self.node_proof.as_ref().map(|proof| proof.open(&plan.run)),
        }));
        let backups = open_backups(&self.policy.backups, &cluster);
        let complete_event = Arc::new(|event| event);
        Ok(Services {
            cluster,
            launcher,
            backups,
            lock,
            policy,
            complete_event,
            first_seen_file: None,
            shown_warnings: Arc::default(),
            platform,
            sink,
        })
    }

    /// Creates a client of the cluster. If runner starts the member, it also tries the peer ports as that member. Another
    /// program may start it on a machine that reaches other ports than this one.
    pub fn cluster(&self) -> Result<Arc<EtcdCluster>, Failure> {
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
    pub(crate) fn cluster_without_quorum(&self) -> Result<Arc<EtcdCluster>, Failure> {
        Ok(Arc::new(self.trust.client_if_known()?.with_peer_tls(self.launcher.as_peer())))
    }

    /// Removes the remains of the unfinished copy of the run in this state, with the data directory if that was made for
    /// it. Returns whether there were any.
    pub(crate) fn discard_copy(&self, state: &JournalState) -> std::io::Result<bool> {
        let made = state.copy_intended == Some(DataDir::Absent) && !state.start_intended;
        self.launcher.own_data_dir().map_or(Ok(false), |data_dir| runner_launch::discard_copy(data_dir, made))
    }
}

/// Creates the run's configuration, without notes.
pub fn run_config(
    defaults: &Defaults,
    trust: Trust,
    launcher: ChosenLauncher,
    mut policy: NodePolicy,
    kubernetes: Option<KubernetesSettings>,
) -> RunConfig {
    policy.input.reads_nodes = kubernetes.is_some();
    RunConfig {
        policy,
        plugin_cache: defaults.plugin_cache(),
        kubeconfig: choose_kubeconfig(kubernetes.as_ref(), defaults),
        endpoint_check: Some(EndpointCheck::new(kubernetes.as_ref())),
        kubernetes,
        lock_prefix: Some(defaults.lock_prefix.clone()),
        ..RunConfig::of(trust, launcher)
    }
}
