//! A member on this node: whose data it has, what starts it, and how to reach it.

use std::collections::BTreeSet;
use std::fs::File;
use std::path::{Path, PathBuf};

use runner_core::cluster::{Member, MemberList};
use runner_core::diagnosis::make_entry;
use runner_core::pipeline::{JournalState, RunPlan};
use runner_core::ports::Identity;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};
use runner_database::contents;
use runner_launch::foreign::Described;
use runner_launch::recovery::Staging;
use runner_launch::{Installation, PodRestart, resolved};
use runner_policy::defaults::Defaults;

use super::MANUAL_STEPS;
use super::certificates::derive_trust;
use super::installed::choose_launcher;
use super::supervisor::{Action, Supervisor};
use crate::connection::trust::Connection;
use crate::host::Host;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::{MemberState, StateDir};

/// What starts a member.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum StartedBy {
    /// runner's own process, unit or manifest.
    Runner,
    /// The operator, as with the external launcher.
    Operator,
    /// Another tool's unit or manifest, with its name.
    Tool(String),
    Supervisor(Supervisor),
    /// Something that runner does not know has started this process.
    Process(u32),
    /// Nothing that runner can find. The data is another tool's.
    Nothing,
}

/// A member on this node, from a running process, its data, what would start it, and its journal.
#[derive(Clone, Debug)]
pub struct NodeMember {
    /// Has its name and its URLs.
    pub plan: RunPlan,
    /// Has the connection, and the launcher, which says where its files are.
    pub config: MemberSetup,
    pub(crate) started_by: StartedBy,
    /// `None` if neither its data nor a journal names it.
    pub(crate) identity: Option<Identity>,
    /// Its folder in the state folder, which need not exist.
    pub(crate) state: MemberState,
    /// The runs in that folder, the newest first.
    pub(crate) runs: Vec<JournalState>,
    /// The members in its `--initial-cluster`, without ids.
    pub(crate) first_members: Vec<Member>,
    /// Whether runner has written the unit or manifest that its launcher names.
    pub(super) has_own_file: bool,
}

impl NodeMember {
    pub(super) fn new(
        plan: RunPlan,
        config: MemberSetup,
        started_by: StartedBy,
        identity: Option<Identity>,
        state: MemberState,
    ) -> Self {
        let has_own_file = config.launcher.own_path().is_some();
        Self { plan, config, started_by, identity, state, runs: Vec::new(), first_members: Vec::new(), has_own_file }
    }

    /// Returns the member as the journals in this folder describe it, or `None` if they have none.
    pub(super) fn from_journal(state: MemberState) -> Result<Option<Self>, Failure> {
        let runs = state.member_runs()?;
        let Some(newest) = runs.first() else { return Ok(None) };
        let (plan, mut config) = MemberSetup::of_state(&newest.state)?;
        let launcher = choose_launcher(&runs);
        let started_by = match &launcher {
            None => StartedBy::Operator,
            Some(ChosenLauncher::ForeignUnit(_)) => StartedBy::Nothing,
            // Earlier releases did not mark a member that they had taken over.
            Some(launcher @ ChosenLauncher::StaticPod(pod))
                if launcher.own_path().is_none()
                    && (config.is_adopted || (pod.member.cluster_token.is_none() && !state.has_started_member())) =>
            {
                StartedBy::Nothing
            }
            Some(_) => StartedBy::Runner,
        };
        config.launcher = launcher.unwrap_or(config.launcher).follow_own_manifest();
        let (identity, runs) = (newest.state.identity(), runs.into_iter().map(|run| run.state).collect());
        Ok(Some(Self { runs, ..Self::new(plan, config, started_by, identity, state) }))
    }

    /// Returns the member that a command is about to start or to change. `run` is what its journal says, and is empty for a member
    /// that runner has not worked on.
    ///
    /// First makes sure that no unit or manifest of runner's on this node can bootstrap a cluster.
    pub(crate) async fn open(
        plan: RunPlan,
        config: MemberSetup,
        state: MemberState,
        run: JournalState,
        host: &dyn Host,
    ) -> Self {
        let (started_by, identity) = (StartedBy::Runner, run.identity());
        let member = Self { runs: vec![run], ..Self::new(plan, config, started_by, identity, state) };
        member.disable_bootstraps(PodRestart::IfSafe, host).await;
        member
    }

    /// Returns the member with these options. Its database supplies the name and the URLs that the options leave open.
    pub(super) fn from_options(
        described: Described,
        (launcher, started_by): (ChosenLauncher, StartedBy),
        folder: &StateDir,
        connection: Connection<'_>,
        defaults: &Defaults,
    ) -> Self {
        let (mut spec, installation) = (described.spec, launcher.installation());
        let identity = installation.as_ref().and_then(read_identity);
        if spec.name.is_empty() || spec.peer_urls.is_empty() || spec.client_urls.is_empty() {
            let mut stored = read_members_in(&described.member.data_dir).into_iter();
            let own = stored.find(|member| identity.is_some_and(|own| own.member_id == member.id));
            let (name, peer_urls, client_urls) =
                own.map(|own| (own.name, own.peer_urls, own.client_urls)).unwrap_or_default();
            spec.name = if spec.name.is_empty() { name } else { spec.name };
            spec.peer_urls = if spec.peer_urls.is_empty() { peer_urls } else { spec.peer_urls };
            spec.client_urls = if spec.client_urls.is_empty() { client_urls } else { spec.client_urls };
        }
        if let Some(identity) = identity.filter(|_| spec.name.is_empty()) {
            spec.name = identity.member_id.to_string();
        }

        // The database of older 3.5 releases has no client URLs.
        if started_by == StartedBy::Nothing && spec.client_urls.is_empty() {
            let hosts = spec.peer_urls.iter().filter_map(|url| url.rsplit_once(':'));
            spec.client_urls = hosts.map(|(host, _)| format!("{host}:{}", defaults.client_port)).collect();
        }

        let trust = derive_trust(&spec, launcher.tls(), described.client_files, connection);
        let config = MemberSetup { is_adopted: true, ..MemberSetup::of(trust, launcher) };
        let first_members = spec.initial_cluster.into_iter().map(|(name, url)| make_entry(&name, &[url], &[]));
        let (state, plan) = (folder.member(&spec.name), make_plan(spec.name, spec.peer_urls, spec.client_urls, defaults));
        Self { first_members: first_members.collect(), ..Self::new(plan, config, started_by, identity, state) }
    }

    /// Whether its newest journal is about the data that it has now.
    pub(crate) fn is_recorded(&self) -> bool {
        self.runs.first().is_some_and(|run| run.identity() == self.identity)
    }

    /// Returns its name with what starts it.
    pub fn label(&self) -> String {
        let name = &self.plan.name;
        match &self.started_by {
            StartedBy::Runner | StartedBy::Operator => name.clone(),
            StartedBy::Nothing => format!("{name} (of the data in {})", self.data_dir().unwrap_or_default().display()),
            StartedBy::Tool(starter) => format!("{name} (of {starter})"),
            StartedBy::Supervisor(supervisor) => format!("{name} (of {})", supervisor.program),
            StartedBy::Process(pid) => format!("{name} (of process {pid})"),
        }
    }

    /// Returns k3s or RKE2, if one of them starts the member.
    pub fn supervisor(&self) -> Option<Supervisor> {
        if let StartedBy::Supervisor(supervisor) = self.started_by { Some(supervisor) } else { None }
    }

    pub(crate) fn data_dir(&self) -> Option<PathBuf> {
        self.config.launcher.data_dir().map(resolved)
    }

    /// Returns its process, unit or manifest with its data, or `None` if the operator starts it.
    pub(crate) fn installation(&self) -> Option<Installation> {
        self.config.launcher.installation().filter(|_| self.started_by != StartedBy::Operator)
    }

    /// Returns the members in its database, or none if that cannot be read.
    pub(crate) fn read_stored_members(&self) -> Vec<Member> {
        self.config.launcher.member().map(|member| read_members_in(&member.data_dir)).unwrap_or_default()
    }

    /// Returns the client URLs in its database, and those that it was set up with.
    pub(crate) fn list_all_endpoints(&self) -> Vec<String> {
        let stored = self.read_stored_members().into_iter().flat_map(|member| member.client_urls);
        Vec::from_iter(BTreeSet::from_iter(stored.chain(self.plan.endpoints.clone())))
    }

    /// Guesses the client URLs of the members that are known only by their peer URLs: the first ones if the database cannot be read, and
    /// those that joined later, in the database of older 3.5 releases.
    pub(crate) fn guess_client_urls(&self, stored: &[Member]) -> Vec<String> {
        let guess = |peer_url: &String| {
            let (own, (host, _)) = (self.plan.client_urls.first()?, peer_url.split_once("://")?.1.rsplit_once(':')?);
            Some(format!("{}://{host}:{}", own.split_once("://")?.0, own.rsplit_once(':')?.1))
        };
        let members = if stored.is_empty() { &self.first_members } else { stored };
        members
            .iter()
            .filter(|member| member.client_urls.is_empty())
            .flat_map(|it| &it.peer_urls)
            .filter_map(guess)
            .collect()
    }

    /// Returns its plan for a new run.
    pub(crate) fn plan_run(&self, defaults: &Defaults) -> RunPlan {
        let RunPlan { name, peer_urls, client_urls, .. } = self.plan.clone();
        make_plan(name, peer_urls, client_urls, defaults)
    }

    /// Returns the members that its journal has seen last, or else those in its database.
    pub(crate) fn read_last_members(&self, cluster_id: u64) -> MemberList {
        match self.runs.first() {
            Some(JournalState { members: Some(list), .. }) if self.is_recorded() => list.clone(),
            _ => MemberList { cluster_id, members: self.read_stored_members() },
        }
    }

    /// Fails, with the way on, if runner cannot do this to the member.
    pub(crate) fn check_can(&self, action: Action) -> Result<(), Failure> {
        let name = &self.plan.name;
        // A successor on another machine may have the member's name.
        let argument = self.identity.map_or_else(|| quote_for_shell(name), |identity| identity.member_id.to_string());
        match (&self.started_by, action) {
            (StartedBy::Supervisor(supervisor), _) => Err(supervisor.refuse(action, name, &argument)),
            (StartedBy::Process(pid), _) => Err(self.refuse_process(action, *pid, &argument)),
            (StartedBy::Nothing, Action::Start | Action::Recover) => Err(self.refuse_without_starter()),
            // The name becomes that of a folder.
            _ if name.starts_with('.') || name.contains('/') => {
                Err(Failure::bad_input(format!("runner cannot keep a journal for a member named {name:?}")))
            }
            (StartedBy::Tool(starter), Action::Start | Action::Recover)
                if name.is_empty() || self.plan.peer_urls.is_empty() || self.plan.client_urls.is_empty() =>
            {
                let text = format!(
                    "{starter} takes etcd's name or URLs from a variable that runner cannot read, and the data lacks them"
                );
                Err(Failure::bad_input(text)
                    .hint("write the values themselves into that file, and run the same command again"))
            }
            _ => Ok(()),
        }
    }

    fn refuse_without_starter(&self) -> Failure {
        let (name, data) = (&self.plan.name, self.data_dir().unwrap_or_default());
        let mut failure = Failure::bad_input(format!("runner finds no unit or manifest that starts {name} from {}", data.display()))
            .hint("if you have moved its manifest out of the kubelet's directory, or masked its unit, undo that: runner writes none for another tool's member")
            .hint(format!("a manifest that runner has moved is below {}", self.state.folder().display()))
            .hint("if a unit or a manifest names another data directory by mistake, correct that file")
            .hint("if runner has set up this member, pass the --state-dir that it has used");
        // In the journals of earlier releases, a first member looks like one that was taken over.
        if !self.config.is_adopted {
            failure.hints.push(message!("if {} has set up this member, repeat that command", runner!(Init).mentioned()));
        }
        failure
    }

    fn refuse_process(&self, action: Action, pid: u32, argument: &str) -> Failure {
        let text = format!("{} runs as process {pid}, but runner knows no manifest or unit that starts it", self.plan.name);
        let failure =
            Failure::bad_input(text).hint("if runner has started it, pass the --state-dir that it was started with");
        match action {
            Action::Start => failure.hint("it needs no start; after it has stopped, start it as you did before"),
            Action::Leave => failure
                .hint(message!("if the cluster that counts still lists it, run {}", runner!(Remove, argument)))
                .hint(format!("once that cluster does not list it, {MANUAL_STEPS}")),
            Action::Recover => failure
                .hint("if you have moved etcd.yaml out of the manifests directory, put it back: runner stops the pod itself")
                .hint(message!(
                    "otherwise save its data with {}, and stop it permanently; then give it an enabled unit that runs etcd itself, with \
                     the same options and --data-dir={}, and run the same command again",
                    runner!(Snapshot, "--without-quorum", "FILE"),
                    quote_for_shell(&self.data_dir().unwrap_or_default().to_string_lossy())
                )),
        }
    }
}

/// Returns the members' names, each with what starts it.
pub(crate) fn list_labels(members: &[NodeMember]) -> String {
    members.iter().map(NodeMember::label).collect::<Vec<_>>().join(", ")
}

/// Returns whose data is there, or `None` if the data directory names nobody.
pub(crate) fn read_identity(installation: &Installation) -> Option<Identity> {
    Staging::of(installation).inspect_live().ok()?.identify()
}

/// Opens a data directory's database.
pub(crate) fn open_database(data_dir: &Path) -> Option<File> {
    File::open(data_dir.join("member/snap/db")).ok()
}

/// Returns the members in a data directory's database, or none if it cannot be read.
pub(crate) fn read_members_in(data_dir: &Path) -> Vec<Member> {
    open_database(data_dir).and_then(|file| contents::read_members(&file).ok()).unwrap_or_default()
}

pub(super) fn make_plan(name: String, peer_urls: Vec<String>, client_urls: Vec<String>, defaults: &Defaults) -> RunPlan {
    let endpoints = client_urls.clone();
    RunPlan { peer_urls, client_urls, ..RunPlan::new(name, endpoints, defaults.to_run_limits()) }
}
