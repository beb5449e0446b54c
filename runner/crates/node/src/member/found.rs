//! The members that this node's files start, whoever has written those: a manifest, a unit, or a supervisor's configuration.
//! An etcd that runs without such a file is a member, too.

use std::path::{Path, PathBuf};

use runner_core::pipeline::{DataDir, Failure, Identity, MemberSpec};
use runner_core::runner;
use runner_core::text::quote_for_shell;
use runner_launch::foreign::{Described, find_processes, find_units, read_config_file};
use runner_launch::recovery::{Staging, describe_pod};
use runner_launch::{MemberTls, ProcessConfig, is_sealed, resolved};

use super::MANUAL_STEPS;
pub(crate) use super::supervisor::Action;
use super::supervisor::Supervisor;
use crate::defaults::Defaults;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::{Connection, Trust};

/// The names of the client certificates that kubeadm, and k3s and RKE2, keep beside the server's.
const CLIENT_NAMES: [&str; 2] = ["healthcheck-client", "client"];

/// What starts a member.
#[derive(Clone, Copy)]
enum Starter {
    /// The manifest or the unit of its launcher.
    Launcher,
    Supervisor(Supervisor),
    /// Something that runner does not know has started this process.
    Unknown {
        pid: u32,
    },
}

/// A member that needs no journal to be known.
pub struct FoundMember {
    pub(crate) spec: MemberSpec,
    /// With another starter, it only says where the files are.
    launcher: ChosenLauncher,
    starter: Starter,
    client_files: Option<(PathBuf, PathBuf)>,
}

impl FoundMember {
    /// Returns all members, also those that have lost their data.
    pub async fn find_all(defaults: &Defaults) -> Result<Vec<Self>, Failure> {
        let mut all = Vec::new();
        for (supervisor, file) in Supervisor::find_all(&defaults.data_dir) {
            let found = read_config_file(&file, Path::new("/")).map_err(Failure::bad_input)?;
            all.push(Self::without_launcher(found, Starter::Supervisor(supervisor)));
        }
        match describe_pod(defaults.locate_kubelet()) {
            Ok(pod) => all.extend(pod.map(|(spec, pod)| Self {
                spec,
                launcher: ChosenLauncher::StaticPod(pod),
                starter: Starter::Launcher,
                client_files: None,
            })),
            // RKE2's manifest has no flags, only the file that was just read.
            Err(_) if !all.is_empty() => {}
            Err(problem) => return Err(Failure::bad_input(problem)),
        }
        for (unit, found) in find_units().await.map_err(Failure::bad_input)? {
            let launcher = ChosenLauncher::ForeignUnit(unit);
            all.push(Self { spec: found.spec, launcher, starter: Starter::Launcher, client_files: found.client_files });
        }
        // A starter that only fails at the seal starts no member.
        all.retain(|member| !member.resolve_data_dir().is_some_and(|data_dir| is_sealed(&data_dir)));
        for (pid, found) in find_processes().await {
            let member = Self::without_launcher(found, Starter::Unknown { pid });
            if member.is_further_member(&all, defaults.client_port) {
                all.push(member);
            }
        }
        Ok(all)
    }

    /// Whether a running etcd counts beside the `known` members. One without data may only be printing its version. One at another
    /// port may be a developer's, and so may one with etcd's default address beside a real member.
    fn is_further_member(&self, known: &[Self], usual_port: u16) -> bool {
        let urls = &self.spec.client_urls;
        urls.iter().any(|url| url.trim_end_matches('/').ends_with(&format!(":{usual_port}")))
            && (known.is_empty() || urls != &["http://localhost:2379"])
            && known.iter().all(|other| other.resolve_data_dir() != self.resolve_data_dir())
            && self.read_identity().is_some()
    }

    fn without_launcher(found: Described, starter: Starter) -> Self {
        let launcher = ChosenLauncher::Process(ProcessConfig { member: found.member, ..ProcessConfig::default() });
        Self { spec: found.spec, launcher, starter, client_files: found.client_files }
    }

    /// Returns k3s or RKE2, if one of them starts the member.
    pub fn supervisor(&self) -> Option<Supervisor> {
        match self.starter {
            Starter::Supervisor(supervisor) => Some(supervisor),
            Starter::Launcher | Starter::Unknown { .. } => None,
        }
    }

    /// Returns the member of this name, or the only one.
    pub(crate) async fn find(name: Option<&str>, defaults: &Defaults) -> Result<Option<Self>, Failure> {
        let all = Self::find_all(defaults).await?;
        let labels = Self::list_labels(&all);
        let (mut named, others): (Vec<_>, Vec<_>) =
            all.into_iter().partition(|it| name.is_none_or(|name| name == it.spec.name));
        let Some(member) = named.pop() else { return Ok(None) };
        let data_dir = member.resolve_data_dir();
        let has_twin = named.iter().any(|other| other.spec.name == member.spec.name)
            || named.iter().chain(&others).any(|other| other.resolve_data_dir() == data_dir);
        if has_twin {
            return Err(Failure::bad_input(format!("members of this node share a name or a data directory: {labels}"))
                .hint("take away the manifest, or mask the unit, of the one that is not in use"));
        }
        if !named.is_empty() {
            return Err(
                Failure::bad_input(format!("this node has several members: {labels}")).hint("choose one with --name")
            );
        }
        Ok(Some(member))
    }

    pub(super) fn resolve_data_dir(&self) -> Option<PathBuf> {
        self.launcher.member().map(|member| resolved(&member.data_dir))
    }

    /// Returns the members' names, each with what starts it.
    pub fn list_labels(members: &[Self]) -> String {
        members
            .iter()
            .map(|member| format!("{} (of {})", member.spec.name, member.describe_starter()))
            .collect::<Vec<_>>()
            .join(", ")
    }

    /// Whether this kubeconfig is the one that the member's supervisor has written.
    pub fn is_own_kubeconfig(&self, path: &Path) -> bool {
        self.supervisor().is_some_and(|supervisor| supervisor.kubeconfig() == path)
    }

    pub(crate) fn describe_starter(&self) -> String {
        match (self.starter, &self.launcher) {
            (Starter::Supervisor(supervisor), _) => supervisor.program.to_owned(),
            (Starter::Unknown { pid }, _) => format!("process {pid}"),
            (Starter::Launcher, ChosenLauncher::ForeignUnit(config)) => config.unit.clone(),
            (Starter::Launcher, _) => "the kubelet".to_owned(),
        }
    }

    /// Returns whose data the member has, or `None` if its data directory names nobody.
    pub(crate) fn read_identity(&self) -> Option<Identity> {
        match Staging::of(&self.launcher.installation()?).inspect_live().ok()? {
            DataDir::Member { cluster_id, member_id } => Some(Identity { cluster_id, member_id }),
            _ => None,
        }
    }

    /// Returns the set-up for a command that changes the node. Fails if runner cannot start and stop the member.
    pub(crate) fn configure(&self, action: Action, connection: Connection<'_>) -> Result<RunConfig, Failure> {
        let name = &self.spec.name;
        match self.starter {
            Starter::Launcher => {}
            Starter::Supervisor(supervisor) => return Err(supervisor.refuse(action, name, &self.name_in_command())),
            Starter::Unknown { pid } => return Err(self.refuse_process(action, pid)),
        }
        // The name becomes that of a folder.
        if name.is_empty() || name.starts_with('.') || name.contains('/') {
            return Err(Failure::bad_input(format!("runner cannot keep a journal for a member named {name:?}")));
        }
        Ok(self.configure_for_reading(connection))
    }

    /// Prefers the id, because a successor on another machine may have the member's name.
    fn name_in_command(&self) -> String {
        self.read_identity().map_or_else(|| quote_for_shell(&self.spec.name), |identity| identity.member_id.to_string())
    }

    fn refuse_process(&self, action: Action, pid: u32) -> Failure {
        let name = &self.spec.name;
        let text = format!("{name} runs as process {pid}, but runner knows no manifest or unit that starts it");
        let failure =
            Failure::bad_input(text).hint("if runner has started it, give the --state-dir that it was started with");
        match action {
            Action::Start => failure.hint("it needs no start; after it has stopped, start it as you did before"),
            Action::Leave => failure
                .hint(format!("if the cluster that counts still lists it, run {}", runner!("remove {}", self.name_in_command())))
                .hint(format!("once that cluster does not list it, {MANUAL_STEPS}")),
            Action::Recover => failure
                .hint("if you have moved etcd.yaml out of the manifests folder, put it back: runner stops the pod itself")
                .hint(format!(
                    "otherwise save its data with {}, and stop it for good; then give it an enabled unit that runs etcd itself, with \
                     the same options and --data-dir={}, and run the same command again",
                    runner!("snapshot FILE"),
                    quote_for_shell(&self.resolve_data_dir().unwrap_or_default().to_string_lossy())
                )),
        }
    }

    /// Whether a new member would take this member's data directory or its peer address.
    pub(crate) fn collides_with(&self, data_dir: &Path, peer_urls: &[String]) -> bool {
        let address = |url: &String| url.split_once("://").map(|(_, address)| address.trim_end_matches('/').to_owned());
        self.resolve_data_dir() == Some(resolved(data_dir))
            || self.spec.peer_urls.iter().any(|own| peer_urls.iter().any(|url| address(url) == address(own)))
    }

    /// Whether this is only a process, with this name and these peer URLs.
    pub(crate) fn is_process_of(&self, name: &str, peer_urls: &[String]) -> bool {
        matches!(self.starter, Starter::Unknown { .. }) && self.spec.name == name && self.spec.peer_urls == peer_urls
    }

    /// Returns the set-up with the member's own certificates, unless the usual ones are there and fit.
    pub(super) fn configure_for_reading(&self, connection: Connection<'_>) -> RunConfig {
        let (usual, own) = (connection(None), self.derive_trust());
        let fits = usual.ca == own.ca && usual.insecure == own.insecure && usual.lost().is_none();
        RunConfig::of(if fits { usual } else { connection(Some(&own)) }, self.launcher.clone())
    }

    fn derive_trust(&self) -> Trust {
        let insecure = self.spec.client_urls.iter().all(|url| url.starts_with("http://"));
        let tls = self.launcher.tls().filter(|_| !insecure);
        let (cert, key) = tls.map(|tls| self.choose_client_files(tls)).unzip();
        Trust { insecure, ca: tls.map(|tls| tls.ca.clone()), cert, key, user: None }
    }

    /// The server's own certificate comes last. It is mostly valid for clients, too, because etcd's gateway connects with it.
    fn choose_client_files(&self, tls: &MemberTls) -> (PathBuf, PathBuf) {
        let beside = |name: &str| ["crt", "key"].map(|end| tls.server_cert.with_file_name(format!("{name}.{end}"))).into();
        let mut pairs = self.client_files.clone().into_iter().chain(CLIENT_NAMES.map(beside));
        pairs.find(|(cert, key)| cert.exists() && key.exists()).unwrap_or((tls.server_cert.clone(), tls.server_key.clone()))
    }
}
