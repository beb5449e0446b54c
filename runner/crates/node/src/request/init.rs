//! The first member of a cluster as a command asks for it.

use std::path::PathBuf;
use std::time::Duration;

use runner_config::kubeadm::NodeKind;
use runner_core::Failure;
use runner_core::terms::LauncherKind;

use super::kubeadm::KubeadmRequest;
use super::launcher::LauncherRequest;
use super::member::MemberRequest;
use super::trust::TrustRequest;
use crate::host::Host;
use crate::member::planned::Planned;
use crate::state::StateDir;
use crate::workflows::init::{self, Founding};

/// What a command says about a new cluster.
pub struct InitRequest {
    pub kubeadm: KubeadmRequest,
    pub member: MemberRequest,
    pub trust: TrustRequest,
    pub launcher: LauncherRequest,
    /// This node's state directory, if it is not the default one.
    pub state_dir: Option<PathBuf>,
    /// The data directory that the operator confirms to have the member's current data.
    pub current_data: Option<PathBuf>,
    pub start_timeout: Duration,
    pub is_dry_run: bool,
}

/// The first member.
pub struct Initialized {
    pub planned: Planned,
    /// Whether this command has started it.
    pub is_started: bool,
}

impl InitRequest {
    /// Merges the request with the defaults and the kubeadm document, and starts the member.
    pub async fn run(self, host: &dyn Host) -> Result<Initialized, Failure> {
        let mut defaults = self.kubeadm.on_top_of(host.defaults(), NodeKind::Init, None, host).await?;
        self.trust.check()?;
        let plain = self.trust.plain;
        let member = self.member.resolve(&defaults, plain)?;
        let planned = &member.planned;
        if let Some(warning) = plain.warning() {
            host.warn(warning);
        }
        let state = StateDir::locate(self.state_dir, &defaults)?.member(&planned.name);
        init::refuse_unfinished(&state, planned)?;
        let kind = self.launcher.choose(&mut defaults, &state, &member.data_dir).await?;
        if kind == LauncherKind::External {
            return Err(Failure::bad_input("runner must start the first member of a cluster itself")
                .hint("pass --launcher process, static-pod or systemd"));
        }
        let pki = (!plain.all()).then(|| planned.require_hosts(self.trust.pki(&defaults)));
        let (chosen, notes) = self.launcher.resolve(kind, &defaults, &member, pki.as_ref(), state.log_file(), false)?;
        notes.iter().for_each(|note| host.warn(&note.message));
        self.trust.check_ca(pki.as_ref())?;
        let founding = Founding {
            planned,
            state,
            chosen: chosen.clone(),
            pki,
            cacert: self.trust.cacert.clone(),
            trust: &|| self.trust.trust(&defaults),
            limits: defaults.to_run_limits(),
            start_timeout: self.start_timeout,
            current_data: self.current_data,
            is_dry_run: self.is_dry_run,
        };
        let is_started = init::run(founding, host).await?;
        chosen.check_applied(&self.member.etcd_arg)?;
        Ok(Initialized { planned: member.planned, is_started })
    }
}
