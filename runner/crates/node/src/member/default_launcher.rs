//! Chooses the launcher if neither the command line nor the profile names one.

use std::path::Path;

use runner_core::terms::LauncherKind;
use runner_core::{Failure, message};
use runner_launch::{MEMBER, MemberConfig, ProcessConfig, SystemdConfig, check_systemd_usable};
use runner_policy::defaults::Defaults;

use crate::member::installer::is_kubeadm_node;
use crate::member::launcher::ChosenLauncher;
use crate::member::setup::MemberSetup;
use crate::state::MemberState;

/// Returns the launcher of this node's member, or for a new member one that starts etcd after a reboot.
///
/// A member keeps the settings of its launcher too, so they replace those in `defaults`.
///
/// # Errors
/// Fails if neither the kubelet nor systemd can start a new member.
pub(crate) async fn choose(defaults: &mut Defaults, state: &MemberState, data_dir: &Path) -> Result<LauncherKind, Failure> {
    let has_data = data_dir.join(MEMBER).is_dir();
    match read_recorded(state)? {
        Some(ChosenLauncher::StaticPod(pod)) => {
            if has_data && !pod.image.is_empty() {
                defaults.node.image = Some(pod.image);
            }
            defaults.manifests_dir = pod.manifests_dir;
            defaults.kubelet_config = pod.kubelet_config;
            return Ok(LauncherKind::StaticPod);
        }
        Some(ChosenLauncher::Systemd(unit)) => {
            defaults.unit_name = unit.unit;
            defaults.unit_dir = unit.unit_dir;
            return Ok(LauncherKind::Systemd);
        }
        Some(ChosenLauncher::External(_)) => return Ok(LauncherKind::External),
        // Without its data, the member is a new one.
        Some(ChosenLauncher::Process(_)) if has_data => return Ok(LauncherKind::Process),
        _ => {}
    }
    if is_kubeadm_node(defaults) {
        return Ok(LauncherKind::StaticPod);
    }
    if has_data && runs_without_own_unit(defaults, data_dir).await {
        return Ok(LauncherKind::Process);
    }
    match check_systemd_usable(&defaults.unit_dir).await {
        Ok(()) => Ok(LauncherKind::Systemd),
        Err(problem) => Err(Failure::bad_input(message!(
            "nothing would start etcd after a reboot: this is not a kubeadm node, and {}",
            problem.message
        ))
        .hint("on a node with systemd, run this command as root")
        .hint("to run etcd as a plain process that nothing restarts, pass --launcher process")),
    }
}

/// Returns the launcher of the last run, unless that run has taken its member out again.
fn read_recorded(state: &MemberState) -> Result<Option<ChosenLauncher>, Failure> {
    let Some(seen) = state.peek()? else { return Ok(None) };
    if seen.state.member().is_none() || seen.state.undo_intended {
        return Ok(None);
    }
    Ok(Some(MemberSetup::of_state(&seen.state)?.1.launcher))
}

/// Whether something else than runner's unit has started an etcd on this data. A unit would start a second one.
async fn runs_without_own_unit(defaults: &Defaults, data_dir: &Path) -> bool {
    let member = MemberConfig { data_dir: data_dir.to_owned(), ..MemberConfig::default() };
    let unit = SystemdConfig {
        etcd: defaults.etcd.clone(),
        unit: defaults.unit_name.clone(),
        unit_dir: defaults.unit_dir.clone(),
        member: member.clone(),
    };
    if ChosenLauncher::Systemd(unit).own_path().is_some() {
        return false;
    }
    match ChosenLauncher::Process(ProcessConfig { member, ..ProcessConfig::default() }).installation() {
        Some(process) => process.is_data_in_use().await,
        None => false,
    }
}
