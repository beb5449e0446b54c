//! What starts the new member's etcd: runner itself, or the tests' stand-in for a kubelet or for systemd.

use std::fmt;
use std::path::{Path, PathBuf};
use std::process::Command;

use clap::ValueEnum;
use runner_harness::{Kubelet, KubeletOptions, RealMember, Systemd};
use serde::Serialize;

/// A value of runner's `--launcher`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, ValueEnum)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Launcher {
    Process,
    StaticPod,
    Systemd,
}

impl fmt::Display for Launcher {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.to_possible_value().expect("no value is hidden").get_name())
    }
}

/// A running stand-in.
pub(super) enum Supervisor {
    Kubelet { kubelet: Kubelet, config: PathBuf },
    Systemd(Systemd),
}

impl Supervisor {
    /// Starts the stand-in that the launcher needs, if any, with its files in `folder`.
    pub(super) fn start(launcher: Launcher, folder: &Path, member: &RealMember) -> Option<Self> {
        match launcher {
            Launcher::Process => None,
            Launcher::StaticPod => {
                // Probes as frequent as in the tests would take processor time from the join.
                let kubelet = Kubelet::start(KubeletOptions { hurry: 1, ..KubeletOptions::under(folder, &member.name) });
                let config = folder.join("kubelet.yaml");
                kubelet.write_config(&config);
                Some(Self::Kubelet { kubelet, config })
            }
            Launcher::Systemd => Some(Self::Systemd(Systemd::under(folder))),
        }
    }

    /// Makes a `runner join` use this stand-in.
    pub(super) fn serve(&self, command: &mut Command, member: &RealMember) {
        match self {
            Self::Kubelet { config, .. } => {
                command.args(["--launcher", "static-pod", "--image", &format!("etcd:{}-0", member.binary.version)]);
                command.arg("--kubelet-config").arg(config);
            }
            Self::Systemd(systemd) => {
                systemd.serve(command);
                command.args(["--launcher", "systemd", "--unit-dir"]).arg(&systemd.units);
            }
        }
    }

    /// Ends the member for good. Panics if runner has not used the stand-in: the figures would be of another launcher.
    pub(super) fn stop(self) {
        match self {
            Self::Kubelet { kubelet, .. } => {
                assert!(kubelet.manifests.join("etcd.yaml").is_file(), "runner has written no static pod");
                drop(kubelet);
            }
            Self::Systemd(systemd) => drop(systemd.systemctl(&["stop", "etcd.service"])),
        }
    }
}
