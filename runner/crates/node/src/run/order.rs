//! The parts of a run, and the services that are made of them.

use std::path::PathBuf;
use std::sync::Arc;

use runner_core::event::{Event, EventSink};
use runner_core::message::Message;
use runner_core::pipeline::{RunPlan, Services};
use runner_core::workflow::Workflow;
use runner_core::{Failure, Finding};
use runner_host::Recorder;
use runner_kubeadm::successor::platform::ControlPlane;
use runner_kubernetes::KubernetesSession;
use runner_policy::Policy;
use runner_policy::backups::open_backups;
use runner_policy::site::PluginSite;

use crate::certificates::checks;
use crate::connection::client::Client;
use crate::connection::trust::Trust;
use crate::host::{Host, LockHolder, RunReport};
use crate::member::setup::MemberSetup;
use crate::run::settings::RunSettings;
use crate::state::MemberState;

/// What a run of any workflow is built from.
#[derive(Clone, Copy)]
pub struct RunOrder<'a> {
    pub plan: &'a RunPlan,
    pub trust: &'a Trust,
    pub settings: &'a RunSettings,
    /// The folder for its record.
    pub state: &'a MemberState,
    /// The set-up of the plan's member, if that member is to join on this node.
    pub member: Option<&'a MemberSetup>,
}

/// Who follows a run.
pub(super) struct Observers<'a> {
    pub(super) report: &'a Arc<dyn RunReport>,
    /// The report's own sink, or one that has further readers.
    pub(super) sink: Arc<dyn EventSink<Message>>,
    pub(super) recorder: Option<Arc<dyn Recorder>>,
}

impl<'a> RunOrder<'a> {
    /// Returns the order for the join of this node's member.
    pub(crate) fn of_member(plan: &'a RunPlan, setup: &'a MemberSetup, state: &'a MemberState) -> Self {
        Self { plan, trust: &setup.trust, settings: &setup.run, state, member: Some(setup) }
    }

    /// Creates a client of the cluster. Does not connect yet.
    pub fn connect(self, host: &dyn Host) -> Result<Client, Failure> {
        match self.member {
            Some(member) => member.connect(host),
            None => self.trust.connect(host),
        }
    }

    /// Returns the folder on this machine in which the member will sync its log, if there is one.
    pub fn locate_log_dir(self) -> Option<PathBuf> {
        self.member?.launcher.log_dir()
    }

    /// Creates the services of the run. Starts to load the plugins, but does not connect to anything yet.
    pub(super) fn create_services(
        self,
        workflow: &Workflow,
        session: Option<&KubernetesSession>,
        Observers { report, sink, recorder }: Observers<'_>,
        host: &dyn Host,
    ) -> Result<Services, Failure> {
        let (plan, settings, defaults) = (self.plan, self.settings, host.defaults());
        let client = self.connect(host)?;
        let (change, log_dir) = (workflow.change_kind(), self.locate_log_dir());
        for note in settings.policy.list_notes(change, &defaults.distribution) {
            sink.emit(Event::now(note.to_event()));
        }
        let site = PluginSite {
            cluster: Arc::clone(&client.etcd),
            endpoints: plan.endpoints.clone(),
            tls: self.trust.tls(),
            kubeconfig: settings.kubeconfig.clone(),
            reads_nodes: settings.policy.input.reads_nodes,
            own_node: settings.kubernetes.as_ref().map(|kubernetes| kubernetes.node.clone()),
            log_dir,
            cache_dir: settings.plugin_cache.clone(),
            sink: Arc::clone(&sink),
            recorder,
        };
        let policy = Policy::for_run(settings.policy.clone(), plan, change, site, defaults)?;
        for finding in settings.notes.iter().chain(&self.check_certificates()) {
            sink.emit(Event::now(finding.to_event()));
        }

        let node_proof = self.member.and_then(|member| member.node_proof.as_ref());
        let platform = ControlPlane {
            nodes: session.map(KubernetesSession::open_platform),
            cluster: Arc::clone(&client.etcd),
            endpoint: settings.endpoint_check.clone(),
            successor: node_proof.map(|proof| proof.open(&plan.run)),
        };
        Ok(Services {
            backups: open_backups(&settings.policy.backups, &client.etcd),
            lock: host.get_backend().create_lock(&client, self.describe_holder(workflow)),
            cluster: client.cluster,
            policy: Arc::new(policy),
            outside_renderer: report.get_outside_renderer(),
            first_seen_file: Some(self.state.locate_first_seen()),
            shown_warnings: report.get_warning_count(),
            platform: Some(Arc::new(platform)),
            sink,
        })
    }

    fn describe_holder(self, workflow: &Workflow) -> LockHolder {
        let name = match workflow {
            Workflow::Remove(_) => format!("the removal of {}", self.plan.name),
            Workflow::Join(_) | Workflow::Promote(_) => self.plan.name.clone(),
        };
        LockHolder { run: self.plan.run.clone(), name, prefix: self.settings.lock_prefix.clone() }
    }

    fn check_certificates(self) -> Vec<Finding> {
        let Some(member) = self.member else { return checks::findings(self.trust, None, &[], &self.plan.name) };
        let mut trust = self.trust.clone();
        // Those of a check expire soon, on purpose.
        if let Some(temporary) = &member.certificates {
            trust.cert.take_if(|cert| cert.starts_with(temporary.folder.path()));
        }
        checks::findings(&trust, member.launcher.tls(), &member.launcher.tls_files(), &self.plan.name)
    }
}
