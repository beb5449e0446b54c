//! The launcher as a command asks for it. The launcher starts the member's etcd.

use std::path::{Path, PathBuf};

use runner_core::code::Code;
use runner_core::terms::LauncherKind;
use runner_core::{Failure, Finding};
use runner_kubeadm::DefaultAddress;
use runner_launch::{ExternalConfig, ProcessConfig, StaticPodConfig, SystemdConfig, listen_client_urls, resolved};
use runner_policy::defaults::Defaults;
use runner_policy::paths::absolute;
use runner_tls::pki::Pki;

use super::member::MemberSettings;
use crate::member::default_launcher;
use crate::member::launcher::ChosenLauncher;
use crate::state::MemberState;

/// What a command says about the launcher. `None` leaves the choice to the defaults.
#[derive(Clone, Debug, Default)]
pub struct LauncherRequest {
    pub launcher: Option<LauncherKind>,
    pub image: Option<String>,
    pub etcd_version: Option<String>,
    pub manifests_dir: Option<PathBuf>,
    pub kubelet_config: Option<PathBuf>,
    pub unit_name: Option<String>,
    pub unit_dir: Option<PathBuf>,
}

impl LauncherRequest {
    /// Returns the launcher that the command line or the profile names.
    pub fn named(&self, defaults: &Defaults) -> Option<LauncherKind> {
        self.launcher.or(defaults.launcher)
    }

    /// Returns the named launcher, or else the default for this member, whose settings then go into `defaults`.
    pub async fn choose(
        &self,
        defaults: &mut Defaults,
        state: &MemberState,
        data_dir: &Path,
    ) -> Result<LauncherKind, Failure> {
        if let Some(kind) = self.named(defaults) {
            return Ok(kind);
        }
        if let Some(folder) = &self.unit_dir {
            defaults.unit_dir = absolute(folder.clone());
        }
        if let Some(name) = &self.unit_name {
            defaults.unit_name.clone_from(name);
        }
        default_launcher::choose(defaults, state, data_dir).await
    }

    /// Chooses the launcher `process`, unless another one is named. Returns whether it is `process` now.
    pub fn default_to_process(&mut self, defaults: &Defaults) -> bool {
        let kind = self.named(defaults).unwrap_or(LauncherKind::Process);
        self.launcher = Some(kind);
        kind == LauncherKind::Process
    }

    /// Whether the command line names an image.
    pub fn image_given(&self) -> bool {
        self.image.is_some()
    }

    /// Returns the launcher with its configuration, merged from the arguments and the defaults. Refuses options that
    /// are for another launcher. `existing` says whether the member joins a cluster. Also returns what the
    /// operator should know.
    pub fn resolve(
        &self,
        kind: LauncherKind,
        defaults: &Defaults,
        member: &MemberSettings,
        pki: Option<&Pki>,
        log_file: PathBuf,
        existing: bool,
    ) -> Result<(ChosenLauncher, Vec<Finding>), Failure> {
        self.refuse_strangers(kind)?;
        if kind == LauncherKind::External {
            let version = self.etcd_version.clone();
            let config = ExternalConfig { version, ..member.external(pki)? };
            let notes =
                member.chosen_address.iter().map(DefaultAddress::to_finding).chain(defaults.node.warn_if_unused(kind));
            return Ok((ChosenLauncher::External(config), notes.collect()));
        }
        let mut config = member.config(pki);
        if kind == LauncherKind::StaticPod {
            config.listen_client_urls = config.listen_client_urls.map(|urls| listen_client_urls(&urls));
        }
        let mut notes = member.add_args(&mut config, existing)?;
        notes.extend(config.find_ignored_variables());
        notes.extend(defaults.node.warn_if_unused(kind));
        notes.extend(pki.and_then(|pki| defaults.node.warn_if_certificates_differ(pki, existing)));
        notes.extend(member.chosen_address.iter().map(DefaultAddress::to_finding));
        notes.extend(link(&config.data_dir));
        let launcher = match kind {
            LauncherKind::StaticPod => {
                let startup_timeout = defaults.node.startup_timeout;
                ChosenLauncher::StaticPod(StaticPodConfig {
                    image: self.image.clone().or_else(|| defaults.node.image.clone()).unwrap_or_default(),
                    etcd_version: self.etcd_version.clone(),
                    manifests_dir: self.manifests_dir.clone().map(absolute).or_else(|| defaults.manifests_dir.clone()),
                    kubelet_config: self.kubelet_config.clone().map_or_else(|| defaults.kubelet_config.clone(), absolute),
                    startup_timeout: startup_timeout.unwrap_or(StaticPodConfig::default().startup_timeout),
                    patches: defaults.node.read_patches()?,
                    member: config,
                })
            }
            LauncherKind::Systemd => ChosenLauncher::Systemd(SystemdConfig {
                etcd: member.program()?,
                unit: self.unit_name.clone().unwrap_or_else(|| defaults.unit_name.clone()),
                unit_dir: self.unit_dir.clone().map_or_else(|| defaults.unit_dir.clone(), absolute),
                member: config,
            }),
            LauncherKind::Process | LauncherKind::External => {
                ChosenLauncher::Process(ProcessConfig { etcd: member.program()?, log_file, member: config })
            }
        };
        Ok((launcher, notes))
    }

    fn refuse_strangers(&self, kind: LauncherKind) -> Result<(), Failure> {
        use LauncherKind::{External, StaticPod, Systemd};
        let rules: [(&str, bool, &[LauncherKind]); 6] = [
            ("--image", self.image.is_some(), &[StaticPod]),
            ("--manifests-dir", self.manifests_dir.is_some(), &[StaticPod]),
            ("--kubelet-config", self.kubelet_config.is_some(), &[StaticPod]),
            ("--etcd-version", self.etcd_version.is_some(), &[StaticPod, External]),
            ("--unit-name", self.unit_name.is_some(), &[Systemd]),
            ("--unit-dir", self.unit_dir.is_some(), &[Systemd]),
        ];
        match rules.iter().find(|(_, given, of)| *given && !of.contains(&kind)) {
            None => Ok(()),
            Some((flag, _, of)) => {
                let names: Vec<_> = of.iter().map(|kind| format!("--launcher {}", kind.name())).collect();
                Err(Failure::bad_input(format!("{flag} works only with {}", names.join(" or ")))
                    .hint(format!("omit {flag}, or choose a launcher that it works with")))
            }
        }
    }
}

/// Says where the data directory is if it is a link.
fn link(data_dir: &Path) -> Option<Finding> {
    let target = resolved(data_dir);
    let message = format!("etcd's data directory {} is a link to {}", data_dir.display(), target.display());
    (target != data_dir && data_dir.is_symlink()).then(|| Finding::info(Code::DataDirIsALink, message))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn options_of_another_launcher_are_refused() {
        let args = LauncherRequest { image: Some("etcd:3.6.5-0".into()), ..LauncherRequest::default() };
        assert_eq!(
            args.refuse_strangers(LauncherKind::Process).unwrap_err().problem.message,
            "--image works only with --launcher static-pod".into()
        );
        assert!(args.refuse_strangers(LauncherKind::StaticPod).is_ok());
        let args = LauncherRequest { etcd_version: Some("3.6.5".into()), ..LauncherRequest::default() };
        let said = args.refuse_strangers(LauncherKind::Process).unwrap_err().problem.message;
        assert_eq!(said, "--etcd-version works only with --launcher static-pod or --launcher external".into());
    }
}
