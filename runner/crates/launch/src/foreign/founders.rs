//! Finds the units and manifests that would found a cluster in a data directory without data.

use std::fs;
use std::path::{Path, PathBuf};

use runner_core::pipeline::MemberSpec;
use runner_core::user_file;

use super::unit_file::{list_unit_names, read_unit};
use crate::installation::quote;
use crate::static_pod::{described, manifest};
use crate::systemd::{drop_ins, systemctl};
use crate::{StaticPodConfig, StaticPodLauncher, resolved};

const MAX_FILE_BYTES: u64 = 1 << 20;

/// Words of which a manifest that starts etcd has one.
const SIGNS_OF_A_MEMBER: [&str; 4] = ["data-dir", "ETCD_DATA_DIR", "--config-file", "ETCD_CONFIG_FILE"];

/// A unit or a manifest that is not known to join an existing cluster.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Founder {
    /// Its file.
    pub path: PathBuf,
    /// The line of shell after which nothing starts it.
    pub removal: String,
    /// Whether runner has understood what it starts.
    pub is_read: bool,
}

/// Returns the founders for this data directory, also the disabled ones: another unit may want them. A unit that cannot be read counts
/// unless it runs. `kubelet` says where the kubelet's files are.
pub async fn find_founders(data_dir: &Path, kubelet: &StaticPodConfig) -> Vec<Founder> {
    let data_dir = resolved(data_dir);
    let mut founders = find_manifests(&data_dir, kubelet, &|spec, has_data_dir| has_data_dir && !spec.existing);
    let (folders, names) = list_unit_names().await;
    for name in names {
        let unit = read_unit(&folders, &name);
        let may_found = match &unit {
            Ok(found) => {
                found.as_ref().is_some_and(|(_, it)| !it.spec.existing && resolved(&it.member.data_dir) == data_dir)
            }
            Err(_) => !systemctl::show(&name).await.is_ok_and(|unit| unit.main_pid.is_some()),
        };
        let path = folders.iter().map(|folder| folder.join(&name)).find(|path| may_found && path.exists());
        founders.extend(path.map(|path| Founder {
            removal: describe_unit_removal(&name, &path),
            is_read: unit.is_ok(),
            path,
        }));
    }
    founders
}

/// Returns the drop-ins that would change what a new unit of this name starts. They outlast the unit that they were written for.
pub async fn find_founding_drop_ins(unit: &str) -> Vec<Founder> {
    let changes_start = |path: &PathBuf| {
        user_file::read_text(path, MAX_FILE_BYTES)
            .map_or(true, |text| text.contains("ExecStart") || text.contains("Environment"))
    };
    let describe = |path: PathBuf| {
        let removal = format!("mv -b {} {}", quote(&path), quote(&path.with_added_extension("left")));
        Founder { removal, is_read: false, path }
    };
    drop_ins::list(&format!("{unit}.service")).await.into_iter().filter(changes_start).map(describe).collect()
}

/// Returns the files beside a pod's manifest that start an etcd with its data directory or at its address, such as a backup.
pub fn find_manifest_copies(pod: &StaticPodConfig, peer_urls: &[String]) -> Vec<Founder> {
    let is_copy = |spec: &MemberSpec, has_data_dir| has_data_dir || spec.peer_urls.iter().any(|url| peer_urls.contains(url));
    let mut copies = find_manifests(&resolved(&pod.member.data_dir), pod, &is_copy);
    copies.retain(|copy| !copy.path.ends_with(manifest::FILE));
    copies
}

/// The kubelet runs every file of its folder whose name does not begin with a dot. `counts` is told whether a manifest has this data
/// directory. One that cannot be read counts if it names the directory.
fn find_manifests(data_dir: &Path, kubelet: &StaticPodConfig, counts: &dyn Fn(&MemberSpec, bool) -> bool) -> Vec<Founder> {
    let Ok(folder) = StaticPodLauncher::new(kubelet.clone()).manifests_dir() else { return Vec::new() };
    let judge = |path: PathBuf| {
        let text = user_file::read_text(&path, MAX_FILE_BYTES).ok()?;
        let read = described::parse(&text, kubelet.clone());
        let is_found = match &read {
            Ok((spec, pod)) => counts(spec, resolved(&pod.member.data_dir) == data_dir),
            Err(_) => names_path(&text, data_dir) && SIGNS_OF_A_MEMBER.iter().any(|sign| text.contains(sign)),
        };
        let removal = format!("mv -b {} {}", quote(&path), quote(folder.parent().unwrap_or(&folder)));
        is_found.then_some(Founder { path, removal, is_read: read.is_ok() })
    };
    let entries = fs::read_dir(&folder).into_iter().flatten().flatten();
    let visible = entries.filter(|entry| !entry.file_name().to_string_lossy().starts_with('.')).map(|entry| entry.path());
    let mut paths: Vec<_> = visible.filter(|path| path.is_file()).collect();
    paths.sort();
    paths.into_iter().filter_map(judge).collect()
}

/// Whether the text has this whole path. `/var/lib/etcd-events` is another one than `/var/lib/etcd`.
fn names_path(text: &str, path: &Path) -> bool {
    text.split(|sign: char| sign.is_whitespace() || "=\"',:[]{}".contains(sign)).any(|word| Path::new(word) == path)
}

/// systemd cannot mask a unit whose file is in the administrator's folder, and an upgrade brings back a package's file.
fn describe_unit_removal(name: &str, path: &Path) -> String {
    match path.starts_with("/lib") || path.starts_with("/usr") {
        true => format!("systemctl mask --now {}", quote(Path::new(name))),
        false => format!(
            "systemctl stop {} && mv -b {} {} && systemctl daemon-reload",
            quote(Path::new(name)),
            quote(path),
            quote(&path.with_added_extension("left"))
        ),
    }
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
