//! The units and manifests that start an etcd on this node, and which of them could do harm to a member.

use std::path::{Path, PathBuf};

use runner_core::Problem;
use runner_core::message::Message;

use super::options::{DEFAULT_PEER_URL, Described, read_text};
use super::{ForeignUnitConfig, pods, units};
use crate::installation::quote;
use crate::systemd::drop_ins;
use crate::{Installation, StaticPodConfig, resolved};

/// A unit or a manifest that starts an etcd, or may do so.
#[derive(Clone, Debug)]
pub struct Starter {
    /// The unit's name, or the manifest's path.
    pub label: String,
    /// Its file.
    pub path: PathBuf,
    /// How runner starts and stops its member, and the member's options. A running etcd has the last word on those.
    pub member: Result<(Launch, Described), Unread>,
    /// Whether its etcd runs.
    pub is_running: bool,
    /// Whether it is a unit that is stopped and disabled. Another unit may still want it.
    pub is_off: bool,
    /// Whether another of systemd's folders has a unit of this name.
    pub(super) hides_file: bool,
}

/// The settings of the launcher for a starter.
#[derive(Clone, Debug)]
pub enum Launch {
    /// A manifest's.
    Pod(StaticPodConfig),
    /// A unit's.
    Unit(ForeignUnitConfig),
}

/// Why a starter's member is not known.
#[derive(Clone, Debug)]
pub struct Unread {
    /// What runner has not understood.
    pub reason: Message,
    /// Whether it is meant to start an etcd. A script may do anything.
    pub is_etcd: bool,
    /// A manifest's text.
    pub(super) text: Option<String>,
}

/// A file that could start an etcd where it must not.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Rival {
    /// The file.
    pub path: PathBuf,
    /// The line of shell after which it starts nothing.
    pub removal: String,
    /// Whether runner has understood what it starts.
    pub is_read: bool,
}

/// Returns this node's starters. `kubelet` says where the kubelet's files are, and `units` count whatever their names.
pub async fn find_starters(kubelet: &StaticPodConfig, units: &[String]) -> Vec<Starter> {
    [units::find_units(units).await, pods::find_pods(kubelet)].concat()
}

/// Returns the starters that would found a cluster in this data directory if it were empty. One that is not understood counts if it may
/// be meant for that directory. For a script, that is so if its unit is disabled, as after `leave`.
pub async fn find_founders(data_dir: &Path, kubelet: &StaticPodConfig) -> Vec<Rival> {
    let data_dir = resolved(data_dir);
    let may_found = |starter: &Starter| match &starter.member {
        Ok((_, its)) => !its.spec.existing && its.member.data_dir == data_dir,
        Err(Unread { text: Some(text), .. }) => names_path(text, &data_dir),
        Err(unread) => unread.is_etcd || starter.is_off,
    };
    find_starters(kubelet, &[]).await.into_iter().filter(may_found).map(Starter::into_rival).collect()
}

/// Returns the starters beside the member's own that start an etcd on its data or at its address, such as a copy of its manifest.
pub async fn find_rivals(installation: &Installation, peer_urls: &[String], kubelet: &StaticPodConfig) -> Vec<Rival> {
    let (own, kubelet) = match installation {
        Installation::Process(_) => (None, kubelet),
        Installation::StaticPod(pod) => (pod.locate_manifest().map(|path| path.display().to_string()), pod.config()),
        Installation::Systemd(unit) => (Some(format!("{}.service", unit.config().unit)), kubelet),
        Installation::ForeignUnit(unit) => (Some(unit.config().unit.clone()), kubelet),
    };
    let data_dir = resolved(&installation.member().data_dir);
    let is_rival = |starter: &Starter| match &starter.member {
        _ if Some(&starter.label) == own.as_ref() => false,
        Ok((_, its)) if its.member.data_dir == data_dir => true,
        Ok((_, its)) => its.spec.peer_urls.iter().any(|url| peer_urls.contains(url) && url != DEFAULT_PEER_URL),
        Err(unread) => unread.text.as_ref().is_some_and(|text| names_path(text, &data_dir)),
    };
    find_starters(kubelet, &[]).await.into_iter().filter(is_rival).map(Starter::into_rival).collect()
}

/// Returns the drop-ins that would change what a new unit of this name starts. They outlast the unit that they were written for.
pub async fn find_founding_drop_ins(unit: &str) -> Vec<Rival> {
    let changes_start =
        |path: &PathBuf| read_text(path).map_or(true, |text| text.contains("ExecStart") || text.contains("Environment"));
    let describe = |path: PathBuf| Rival { removal: describe_renaming(&path), is_read: false, path };
    drop_ins::list(&format!("{unit}.service")).await.into_iter().filter(changes_start).map(describe).collect()
}

impl Starter {
    pub(super) fn unread(label: String, path: PathBuf, unread: Unread) -> Self {
        Self { label, path, member: Err(unread), is_running: false, is_off: false, hides_file: false }
    }

    /// systemd cannot mask a unit whose file is in the administrator's folder, and an upgrade brings back a package's file. A template's
    /// file may serve other instances.
    fn into_rival(self) -> Rival {
        let (name, file) = (quote(Path::new(&self.label)), &self.path);
        let removal = match file.parent().and_then(Path::parent).filter(|_| Path::new(&self.label) == file) {
            Some(above_manifests) => format!("mv -b {name} {}", quote(above_manifests)),
            None if !file.ends_with(&self.label) || file.starts_with("/lib") || file.starts_with("/usr") => {
                format!("systemctl mask --now {name}")
            }
            // systemd remembers a unit whose file is gone until its next reload.
            None if !file.exists() => format!("systemctl stop {name} && systemctl daemon-reload"),
            // The package's unit of that name would take its place.
            None if self.hides_file => {
                format!("systemctl stop {name} && {} && systemctl mask {name}", describe_renaming(file))
            }
            None => format!("systemctl stop {name} && {} && systemctl daemon-reload", describe_renaming(file)),
        };
        let path = if file.as_os_str().is_empty() { self.label.into() } else { self.path };
        Rival { path, removal, is_read: self.member.is_ok() }
    }
}

impl Unread {
    pub(super) fn of_etcd(problem: Problem) -> Self {
        Self { reason: problem.message, is_etcd: true, text: None }
    }

    pub(super) fn of_other(problem: Problem) -> Self {
        Self { is_etcd: false, ..Self::of_etcd(problem) }
    }

    pub(super) fn of_script(program: &str) -> Self {
        Self::of_other(format!("it runs {program}, and runner learns what that starts only from a running etcd").into())
    }
}

fn describe_renaming(path: &Path) -> String {
    format!("mv -b {} {}", quote(path), quote(&path.with_added_extension("left")))
}

/// Whether the text has this whole path. `/var/lib/etcd-events` is another one than `/var/lib/etcd`.
fn names_path(text: &str, path: &Path) -> bool {
    text.split(|sign: char| sign.is_whitespace() || "=\"',:[]{}".contains(sign)).any(|word| Path::new(word) == path)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_path_is_named() {
        let names = |text| names_path(text, Path::new("/var/lib/etcd"));
        assert!(names("- --data-dir=/var/lib/etcd\n") && names("{path: '/var/lib/etcd/'}"));
        assert!(!names("--data-dir=/var/lib/etcd-events") && !names("--etcd-cafile=/var/lib/etcd/ca.crt"));
    }
}
