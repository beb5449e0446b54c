//! The defaults of `join`, `init`, `check` and the other commands, in one place.
//!
//! They apply where the command line says nothing. The layers, from the weakest to the strongest, are the built-in
//! values, the profile and a kubeadm document. A policy and the command line override them where the values are used.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use runner_config::policy::{Backup, Watch};
use runner_config::profile::ProfileFile;
use runner_core::Failure;
use runner_core::pipeline::{RunLimits, Timeouts};
use runner_core::policy::Gate;
use runner_core::terms::{LauncherKind, OnApprovalTimeout, SilentLearner, StaleLearner};
use runner_etcd::LOCK_PREFIX;
use runner_kubernetes::{Names, client};
use runner_launch::{KUBELET_CONFIG, StaticPodConfig, UNIT_DIR};
use runner_tls::pki::{GivenFiles, Layout};

use self::node::FromKubeadm;
use crate::distribution::Edition;

pub mod documents;
mod node;
mod profile;
mod values;

/// The active defaults.
#[derive(Clone, Debug, PartialEq)]
pub struct Defaults {
    /// The folder with the certificates.
    pub pki_dir: PathBuf,
    /// The member's data directory.
    pub data_dir: PathBuf,
    /// The etcd program: a path, or a name without a slash that is looked up on the PATH.
    pub etcd: PathBuf,
    /// The member's peer port.
    pub peer_port: u16,
    /// The member's client port.
    pub client_port: u16,
    /// The URL at which the member serves its metrics.
    pub metrics_url: String,
    /// Who starts the member. `None` leaves the choice to the node.
    pub launcher: Option<LauncherKind>,
    /// The folder in which the kubelet looks for static pods. `None` uses the one in the kubelet's configuration.
    pub manifests_dir: Option<PathBuf>,
    /// The kubelet's configuration.
    pub kubelet_config: PathBuf,
    /// The name of the systemd unit, without `.service`.
    pub unit_name: String,
    /// The folder for the systemd unit.
    pub unit_dir: PathBuf,
    /// The prefix of the lock's keys in etcd.
    pub lock_prefix: String,
    /// The names of runner's objects in Kubernetes.
    pub kubernetes: Names,
    /// The names of the files below the pki folder.
    pub pki_layout: Layout,
    /// The files that replace those of the pki folder.
    pub pki_files: GivenFiles,
    /// The folder for the runs' journals. `None` uses the default folder of the current user.
    pub state_dir: Option<PathBuf>,
    /// The folder for accepted plugins. `None` uses the default folder of the current user.
    pub plugin_store: Option<PathBuf>,
    /// The folder for compiled plugins. `None` uses the default folder of the current user.
    pub cache_dir: Option<PathBuf>,
    /// The kubeconfig that is used if it exists and `KUBECONFIG` names no other.
    pub kubeconfig: PathBuf,
    /// The policies that apply to every command if they exist, with the profile's first. None for a cluster that is not this node's.
    pub standing_policies: Vec<PathBuf>,
    /// When the built-in gate opens.
    pub gate: Gate,
    /// The time limits of a run.
    pub timeouts: Timeouts,
    /// [`Timeouts::start`] for a member that runner does not start itself (`--launcher external`).
    pub start_elsewhere: Duration,
    /// What to do if the cluster already has another node's learner.
    pub stale_learner: StaleLearner,
    /// What to do if this node's learner has all the data but does not serve.
    pub silent_learner: SilentLearner,
    /// What to do with a learner that the plugins do not approve in time.
    pub on_approval_timeout: OnApprovalTimeout,
    /// The backup of a run whose policies have none.
    pub backup: Option<Backup>,
    /// What the watcher does where its policy and its arguments say nothing.
    pub watch: Watch,
    /// The values of a kubeadm document for this node.
    pub node: FromKubeadm,
    /// The program, with its built-in profile and plugins.
    pub distribution: Edition,
    /// The active profile. The values above already include it.
    pub profile: Option<Arc<ProfileFile>>,
}

impl Defaults {
    /// Returns settings for a static pod that only say where the kubelet's files are.
    pub fn locate_kubelet(&self) -> StaticPodConfig {
        StaticPodConfig {
            manifests_dir: self.manifests_dir.clone(),
            kubelet_config: self.kubelet_config.clone(),
            ..StaticPodConfig::default()
        }
    }

    /// Returns the built-in defaults: a node in kubeadm's layout.
    pub fn built_in() -> Self {
        let RunLimits { gate, timeouts, stale_learner, on_approval_timeout, silent_learner } = RunLimits::default();
        Self {
            pki_dir: PathBuf::from("/etc/kubernetes/pki"),
            data_dir: PathBuf::from("/var/lib/etcd"),
            etcd: PathBuf::from("etcd"),
            peer_port: 2380,
            client_port: 2379,
            metrics_url: "http://127.0.0.1:2381".to_owned(),
            launcher: None,
            manifests_dir: None,
            kubelet_config: PathBuf::from(KUBELET_CONFIG),
            unit_name: "etcd".to_owned(),
            unit_dir: PathBuf::from(UNIT_DIR),
            lock_prefix: LOCK_PREFIX.to_owned(),
            kubernetes: Names::default(),
            pki_layout: Layout::kubeadm(),
            pki_files: GivenFiles::default(),
            state_dir: None,
            plugin_store: None,
            cache_dir: None,
            kubeconfig: PathBuf::from(client::ADMIN),
            standing_policies: vec![PathBuf::from("/etc/runner/policy.yaml")],
            gate,
            timeouts,
            start_elsewhere: Duration::from_secs(30 * 60),
            stale_learner,
            silent_learner,
            on_approval_timeout,
            backup: None,
            watch: Watch::default(),
            node: FromKubeadm::default(),
            distribution: Edition::runner(),
            profile: None,
        }
    }

    /// Returns the limits of a run without flags and without a policy.
    pub fn to_run_limits(&self) -> RunLimits {
        let Self { gate, timeouts, stale_learner, on_approval_timeout, silent_learner, .. } = *self;
        RunLimits { gate, timeouts, stale_learner, on_approval_timeout, silent_learner }
    }

    /// Returns the default launcher, as the help shows it.
    pub fn describe_launcher(&self) -> &'static str {
        self.launcher.map_or("static-pod on a kubeadm node, else systemd", LauncherKind::name)
    }

    /// Returns the name under which users call the program.
    pub fn get_program_name(&self) -> &str {
        let of_profile = self.profile.as_ref().and_then(|file| Some(file.profile.program_name.as_ref()?.0.as_str()));
        of_profile.unwrap_or(self.distribution.name())
    }

    /// Returns the state folder.
    ///
    /// # Errors
    ///
    /// Fails if no folder is configured and the user has no home folder.
    pub fn state_dir(&self) -> Result<PathBuf, Failure> {
        let of_user = || Some(of_user("/var/lib", "XDG_STATE_HOME", ".local/state")?.join("runner"));
        self.state_dir
            .clone()
            .or_else(of_user)
            .ok_or_else(|| Failure::bad_input("cannot choose a state directory: HOME is not set").hint("pass --state-dir"))
    }

    /// Returns the plugin store's folder.
    ///
    /// # Errors
    ///
    /// Fails if no folder is configured and the user has no home folder.
    pub fn plugin_store(&self) -> Result<PathBuf, Failure> {
        let of_user = || Some(of_user("/var/lib", "XDG_DATA_HOME", ".local/share")?.join("runner/plugins"));
        self.plugin_store
            .clone()
            .or_else(of_user)
            .ok_or_else(|| Failure::bad_input("cannot choose a plugin store: HOME is not set").hint("pass --store"))
    }

    /// Returns the folder for compiled plugins, or `None` if there is none. `RUNNER_CACHE_DIR` comes before the
    /// profile, and the profile before the user's own cache folder.
    pub fn plugin_cache(&self) -> Option<PathBuf> {
        let named = std::env::var_os("RUNNER_CACHE_DIR").map(PathBuf::from).filter(|p| p.is_absolute());
        let of_user = || Some(of_user("/var/cache", "XDG_CACHE_HOME", ".cache")?.join("runner"));
        Some(named.or_else(|| self.cache_dir.clone()).or_else(of_user)?.join("plugins"))
    }

    /// Returns the control-plane node's kubeconfig if it exists and `KUBECONFIG` is not set. It is for plugins that may
    /// read Kubernetes objects.
    pub fn kubeconfig(&self) -> Option<PathBuf> {
        (std::env::var_os("KUBECONFIG").is_none() && self.kubeconfig.exists()).then(|| self.kubeconfig.clone())
    }
}

/// Returns `roots` for root. For another user, returns the folder that `variable` names, else `at_home` in the home
/// folder.
fn of_user(roots: &str, variable: &str, at_home: &str) -> Option<PathBuf> {
    if rustix::process::geteuid().is_root() {
        return Some(PathBuf::from(roots));
    }
    let home = || Some(PathBuf::from(std::env::var_os("HOME")?).join(at_home));
    std::env::var_os(variable).map(PathBuf::from).filter(|p| p.is_absolute()).or_else(home)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_that_is_named_is_taken_as_it_is() {
        let named = Defaults { state_dir: Some("/s".into()), plugin_store: Some("/p".into()), ..Defaults::built_in() };
        assert_eq!(named.state_dir().unwrap(), PathBuf::from("/s"));
        assert_eq!(named.plugin_store().unwrap(), PathBuf::from("/p"));
        if rustix::process::geteuid().is_root() {
            assert_eq!(Defaults::built_in().state_dir().unwrap(), PathBuf::from("/var/lib/runner"));
            assert_eq!(Defaults::built_in().plugin_store().unwrap(), PathBuf::from("/var/lib/runner/plugins"));
        }
    }
}
