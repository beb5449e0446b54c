//! The launcher that a run has chosen, as its journal keeps it.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use runner_core::cluster::Version;
use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::ports::Launcher;
use runner_core::{Failure, Finding};
use runner_launch::foreign::{ForeignUnit, ForeignUnitConfig};
use runner_launch::recovery::follow_own_manifest;
use runner_launch::{
    ClusterQuota, ClusterSettings, ExternalConfig, ExternalLauncher, Installation, MemberConfig, MemberTls, ProcessConfig,
    ProcessLauncher, StaticPodConfig, StaticPodLauncher, SystemdConfig, SystemdLauncher, blocking, read_drop_ins,
};
use runner_policy::defaults::Defaults;
use runner_tls::ClientTls;
use serde::{Deserialize, Serialize};

/// Returns the file in which launchers remember the version of their etcd program.
pub(crate) fn locate_version_file(plugin_cache: &Path) -> Option<PathBuf> {
    Some(plugin_cache.parent()?.join("etcd-version.json"))
}

/// The launcher that starts the member.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case", tag = "kind")]
pub enum ChosenLauncher {
    /// runner, as a separate process.
    Process(ProcessConfig),
    /// The kubelet.
    StaticPod(StaticPodConfig),
    /// systemd.
    Systemd(SystemdConfig),
    /// systemd, by a unit that another tool has written. No join has it.
    ForeignUnit(ForeignUnitConfig),
    /// The operator or another program; runner prints the flags.
    External(ExternalConfig),
}

impl ChosenLauncher {
    /// Returns the member's configuration, or `None` if another program starts it.
    pub(crate) fn member(&self) -> Option<&MemberConfig> {
        match self {
            Self::Process(config) => Some(&config.member),
            Self::StaticPod(config) => Some(&config.member),
            Self::Systemd(config) => Some(&config.member),
            Self::ForeignUnit(config) => Some(&config.member),
            Self::External(_) => None,
        }
    }

    /// Returns the member's data directory, if it is known.
    pub(crate) fn data_dir(&self) -> Option<&Path> {
        match self {
            Self::External(config) => Some(&config.data_dir),
            _ => Some(&self.member()?.data_dir),
        }
    }

    /// Returns the data directory if runner may write a member's files into it: not for an etcd that the operator starts, nor
    /// for one with its log elsewhere.
    pub(crate) fn own_data_dir(&self) -> Option<&Path> {
        self.member().filter(|member| member.wal_dir().is_none()).map(|member| member.data_dir.as_path())
    }

    /// Returns the folder on this machine in which the member syncs its log, if that is known.
    pub fn log_dir(&self) -> Option<PathBuf> {
        match self {
            Self::External(config) => config.local.then(|| config.data_dir.clone()),
            _ => self.member().map(|member| member.wal_dir().map_or_else(|| member.data_dir.clone(), PathBuf::from)),
        }
    }

    /// Returns the certificates that the member will use, if known.
    pub fn tls(&self) -> Option<&MemberTls> {
        match self {
            Self::External(config) => config.tls.as_ref(),
            _ => self.member()?.tls.as_ref(),
        }
    }

    /// Returns the certificates, keys and CAs that the member's URLs need, as far as known.
    pub(crate) fn tls_files(&self) -> Vec<&PathBuf> {
        match self {
            Self::External(config) => config.tls.iter().flat_map(MemberTls::files).collect(),
            _ => self.member().map(MemberConfig::tls_files).unwrap_or_default(),
        }
    }

    /// Returns the TLS files with which the member connects to others, if known.
    pub(crate) fn as_peer(&self) -> Option<ClientTls> {
        match self {
            Self::External(config) => config.tls.as_ref().map(MemberTls::as_peer),
            _ => self.member()?.as_peer(),
        }
    }

    /// Returns the member's configuration if runner writes the member's flags from it.
    pub(crate) fn own_member_mut(&mut self) -> Option<&mut MemberConfig> {
        match self {
            Self::Process(config) => Some(&mut config.member),
            Self::StaticPod(config) => Some(&mut config.member),
            Self::Systemd(config) => Some(&mut config.member),
            Self::ForeignUnit(_) | Self::External(_) => None,
        }
    }

    /// Gives a new cluster this token, unless the operator has chosen one.
    pub(crate) fn with_default_cluster_token(mut self, token: &str) -> Self {
        if let Some(member) = self.own_member_mut() {
            member.cluster_token.get_or_insert_with(|| token.to_owned());
        }
        self
    }

    /// Lets the launcher's checks pass over certificates that are created before the member starts.
    pub(crate) fn expect_certificates(mut self) -> Self {
        if let Some(tls) = self.own_member_mut().and_then(|member| member.tls.as_mut()) {
            tls.made_later = true;
        }
        self
    }

    /// Gives the member the cluster's quota if it has none. Returns what the operator should know.
    pub fn use_quota(&mut self, quota: ClusterQuota) -> Option<Finding> {
        match self {
            Self::Process(config) => quota.apply(&mut config.member, &[]),
            Self::StaticPod(config) => quota.apply(&mut config.member, &config.patches),
            Self::Systemd(config) => quota.apply_to_unit(&mut config.member),
            Self::ForeignUnit(_) | Self::External(_) => quota.advise(),
        }
    }

    /// Gives the member the settings on which the voters' command lines agree. Returns what the operator should know.
    pub async fn inherit_settings(&mut self, voters: &[Vec<String>], defaults: &Defaults) -> Vec<Finding> {
        let Some(mut member) = self.own_member_mut().cloned() else {
            return ClusterSettings::compare(voters, &MemberConfig::default(), &[]).advise();
        };
        let further = match self {
            Self::StaticPod(config) => config.patches.iter().map(|patch| patch.text.clone()).collect(),
            Self::Systemd(config) => read_drop_ins(&config.unit).await,
            _ => Vec::new(),
        };
        let settings = ClusterSettings::compare(voters, &member, &further);
        let mut minor = None;
        if settings.has_agreed() {
            let launcher = self.build(defaults.plugin_cache().as_deref().and_then(locate_version_file), |_| {});
            let version = blocking(move || launcher.version()).await;
            minor = version.and_then(|version| Version::parse(&version)).map(|version| version.minor);
        }
        let mut findings = Vec::from_iter(ClusterSettings::warn_of_unseen(voters, &member));
        findings.extend(settings.apply(&mut member, minor));
        if let Some(own) = self.own_member_mut() {
            *own = member;
        }
        findings
    }

    /// Sets the image of a static pod if none was given and all other members run the same image.
    pub fn run_as_the_others(&mut self, images: Vec<String>) {
        if let (Self::StaticPod(config), [image]) = (self, images.as_slice())
            && config.image.is_empty()
        {
            config.image.clone_from(image);
        }
    }

    /// Creates the launcher, which remembers the version of its etcd program in `version_file`. Does not look at the member yet.
    pub(crate) fn build(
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
            Self::ForeignUnit(config) => Arc::new(ForeignUnit::new(config.clone())),
            Self::External(config) => Arc::new(ExternalLauncher::new(config.clone(), Box::new(announce))),
        }
    }
}

impl ChosenLauncher {
    /// Returns what this launcher leaves on the node, or `None` if runner does not start the member.
    pub(crate) fn installation(&self) -> Option<Installation> {
        Some(match self.clone() {
            Self::Process(config) => Installation::Process(ProcessLauncher::new(config).into()),
            Self::StaticPod(config) => Installation::StaticPod(StaticPodLauncher::new(config).into()),
            Self::Systemd(config) => Installation::Systemd(SystemdLauncher::new(config).into()),
            Self::ForeignUnit(config) => Installation::ForeignUnit(ForeignUnit::new(config).into()),
            Self::External(_) => return None,
        })
    }

    /// Returns the path of runner's own unit or manifest, if there is one.
    pub(crate) fn own_path(&self) -> Option<PathBuf> {
        self.installation()?.own_path()
    }

    /// Fails if the member's etcd runs without these arguments, which the operator has passed.
    pub fn check_applied(&self, passed: &[String]) -> Result<(), Failure> {
        let problem = self.installation().and_then(|installation| installation.find_unapplied(passed));
        problem.map_or(Ok(()), |problem| Err(Failure::refusal(Code::FlagsNotApplied, problem)))
    }

    /// Warns if the member's etcd runs without the arguments of its configuration, such as those of a kubeadm document.
    pub fn warn_of_unapplied(&self) -> Option<Finding> {
        let problem = self.installation()?.find_unapplied_flags()?;
        Some(Finding::warning(Code::FlagsNotApplied, problem.message).with_remedy(Message::join(&problem.hints, "; ")))
    }

    /// Takes the folders from runner's own manifest, which is what really starts etcd.
    pub(crate) fn follow_own_manifest(self) -> Self {
        match self {
            Self::StaticPod(config) => Self::StaticPod(follow_own_manifest(config)),
            other => other,
        }
    }
}
