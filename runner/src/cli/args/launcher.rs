//! Arguments about the launcher, which starts the member's etcd.

use std::path::PathBuf;

use runner_core::terms::LauncherKind;
use runner_node::request::launcher::LauncherRequest;

use super::word::{word, word_with_hidden};

const LAUNCHER_HELP: [&str; 4] = [
    "A separate process, which nothing restarts after a crash or a reboot",
    "The kubelet, as a static pod with a manifest like kubeadm's",
    "systemd, as a unit",
    "You or another program: the command prints the exact flags and waits for the member to appear",
];

/// Takes `external` out of the help of `--launcher`. The value is still parsed, so that the command can say why it is refused.
pub(crate) fn hide_external(launcher: clap::Arg) -> clap::Arg {
    launcher.value_parser(word_with_hidden(&LAUNCHER_HELP, &[LauncherKind::External]))
}

/// Arguments about the launcher.
#[derive(Clone, Debug, Default, clap::Args)]
#[command(next_help_heading = "Launcher")]
pub(crate) struct LauncherArgs {
    /// Who starts the member's etcd [default: static-pod on a kubeadm node, else systemd]
    #[arg(long, overrides_with = "launcher", value_parser = word::<LauncherKind>(&LAUNCHER_HELP))]
    launcher: Option<LauncherKind>,
    /// The image of a static pod's etcd, for example registry.k8s.io/etcd:3.6.5-0
    #[arg(long, value_name = "REF")]
    image: Option<String>,
    /// The version of etcd that will be started, if neither the program nor the image's tag shows it
    #[arg(long, value_name = "VERSION")]
    etcd_version: Option<String>,
    /// The directory in which the kubelet looks for static pods [default: what the kubelet's configuration says, or
    /// /etc/kubernetes/manifests]
    #[arg(long, value_name = "DIR")]
    manifests_dir: Option<PathBuf>,
    /// The kubelet's configuration, read for its directories [default: /var/lib/kubelet/config.yaml]
    #[arg(long, value_name = "FILE")]
    kubelet_config: Option<PathBuf>,
    /// The name of the systemd unit [default: etcd]
    #[arg(long, value_name = "NAME")]
    unit_name: Option<String>,
    /// The directory for the systemd unit [default: /etc/systemd/system]
    #[arg(long, value_name = "DIR")]
    unit_dir: Option<PathBuf>,
}

impl LauncherArgs {
    pub(crate) fn to_request(&self) -> LauncherRequest {
        LauncherRequest {
            launcher: self.launcher,
            image: self.image.clone(),
            etcd_version: self.etcd_version.clone(),
            manifests_dir: self.manifests_dir.clone(),
            kubelet_config: self.kubelet_config.clone(),
            unit_name: self.unit_name.clone(),
            unit_dir: self.unit_dir.clone(),
        }
    }
}
