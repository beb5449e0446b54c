//! The members that this node's files start, whoever has written those: a manifest, a unit, or a supervisor's configuration.

use std::path::{Path, PathBuf};

use runner_core::pipeline::{DataDir, Failure, Identity, MemberSpec};
use runner_launch::foreign::{find_units, read_config_file};
use runner_launch::recovery::{Staging, describe_pod};
use runner_launch::{MemberTls, ProcessConfig, resolved};

pub(crate) use super::supervisor::Action;
use super::supervisor::Supervisor;
use crate::defaults::Defaults;
use crate::setup::launcher::ChosenLauncher;
use crate::setup::run_config::RunConfig;
use crate::setup::trust::{Connection, Trust};

/// The names of the client certificates that kubeadm, and k3s and RKE2, keep beside the server's.
const CLIENT_NAMES: [&str; 2] = ["healthcheck-client", "client"];

/// A member that needs no journal to be known.
pub struct FoundMember {
    pub(crate) spec: MemberSpec,
    /// For a supervisor's member, it only says where the files are.
    launcher: ChosenLauncher,
    supervisor: Option<Supervisor>,
    client_files: Option<(PathBuf, PathBuf)>,
}

impl FoundMember {
    /// Returns all members, also those that have lost their data.
    pub async fn find_all(defaults: &Defaults) -> Result<Vec<Self>, Failure> {
        let mut all = Vec::new();
        for (supervisor, file) in Supervisor::find_all(&defaults.data_dir) {
            let found = read_config_file(&file, Path::new("/")).map_err(Failure::bad_input)?;
            let launcher = ChosenLauncher::Process(ProcessConfig { member: found.member, ..ProcessConfig::default() });
            all.push(Self { spec: found.spec, launcher, supervisor: Some(supervisor), client_files: None });
        }
        match describe_pod(defaults.locate_kubelet()) {
            Ok(pod) => all.extend(pod.map(|(spec, pod)| Self {
                spec,
                launcher: ChosenLauncher::StaticPod(pod),
                supervisor: None,
                client_files: None,
            })),
            // RKE2's manifest has no flags, only the file that was just read.
            Err(_) if !all.is_empty() => {}
            Err(problem) => return Err(Failure::bad_input(problem)),
        }
        for (unit, found) in find_units().await.map_err(Failure::bad_input)? {
            let launcher = ChosenLauncher::ForeignUnit(unit);
            all.push(Self { spec: found.spec, launcher, supervisor: None, client_files: found.client_files });
        }
        Ok(all)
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

    fn resolve_data_dir(&self) -> Option<PathBuf> {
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
        self.supervisor.is_some_and(|supervisor| supervisor.kubeconfig() == path)
    }

    pub(crate) fn describe_starter(&self) -> &str {
        match (&self.supervisor, &self.launcher) {
            (Some(supervisor), _) => supervisor.program,
            (None, ChosenLauncher::ForeignUnit(config)) => &config.unit,
            (None, _) => "the kubelet",
        }
    }

    /// Returns whose data the member has, or `None` if its data directory names nobody.
    pub(crate) fn read_identity(&self) -> Option<Identity> {
        match Staging::of(&self.launcher.installation()?).inspect_live().ok()? {
            DataDir::Member { cluster_id, member_id } => Some(Identity { cluster_id, member_id }),
            _ => None,
        }
    }

    /// Returns the set-up for a command that changes the node. Fails if only the member's supervisor may do that.
    pub(crate) fn configure(&self, action: Action, connection: Connection<'_>) -> Result<RunConfig, Failure> {
        let name = &self.spec.name;
        if let Some(supervisor) = self.supervisor {
            return Err(supervisor.refuse(action, name));
        }
        // The name becomes that of a folder.
        if name.is_empty() || name.starts_with('.') || name.contains('/') {
            return Err(Failure::bad_input(format!("runner cannot keep a journal for a member named {name:?}")));
        }
        Ok(self.configure_for_reading(connection))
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
