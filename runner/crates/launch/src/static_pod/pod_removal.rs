//! Makes sure that the kubelet has let go of etcd's pod after the pod's manifest is gone.
//!
//! A kubelet that has not reached its API server since it was started ends no pod and starts none in its place (1.36:
//! `deletePod` in pkg/kubelet/kubelet.go, "skipping delete because sources aren't ready yet"; `allowStaticPodStart` in
//! pod_workers.go). A kubelet that kubeadm has started on a joining node is in this state until etcd has joined, if it
//! talks to its own node's API server (kubeadm's `ControlPlaneKubeletLocalMode`: the default since 1.33, the only way
//! since 1.35). It would start the old pod's etcd again and again, even on a data directory that was emptied meanwhile,
//! and never the pod of the next attempt. A restart makes it forget the old pod.

use std::path::{Path, PathBuf};

use tokio::time::{Duration, Instant};

use super::launcher::{EVERY, StaticPodLauncher};
use crate::systemd::systemctl;
use crate::{process_table, refuse};
use runner_core::Problem;
use runner_core::ports::Identity;

/// The folder in which the kubelet keeps its pods and other state, unless `--root-dir` names another one.
const ROOT: &str = "/var/lib/kubelet";

/// The name of the kubelet's program, and of its unit on a kubeadm node.
pub(super) const KUBELET: &str = "kubelet";

/// How long the kubelet may take to end the container: it checks its folder at least every 20 s, and gives a pod 30 s.
const ENDS: Duration = Duration::from_secs(60);

/// How long the kubelet may take to remove an ended pod's folder. A kubelet that has noticed the manifest's removal
/// does so within two seconds (`housekeepingPeriod`). It is normally notified of the removal. A kubelet that has to
/// look by itself does so every 20 s, and is restarted for nothing, which does no harm.
const LETS_GO: Duration = Duration::from_secs(8);

/// How long to wait before giving up. An operator has to look then.
const GIVES_UP: Duration = Duration::from_secs(150);

/// How long after the manifest's removal a container may still appear that the kubelet was just about to start or
/// restart: it checks its containers every second, and a removed member ends by itself.
const SETTLE: Duration = Duration::from_secs(3);

/// The kubelet's etcd pods.
pub(super) struct Pods {
    logs: PathBuf,
    pods: PathBuf,
    manifests: PathBuf,
}

impl Pods {
    /// Returns the pods with logs in `logs` and manifests in `manifests`.
    pub(super) fn of(logs: PathBuf, manifests: &Path) -> Self {
        let root = process_table::arguments(KUBELET).into_iter().find_map(|arguments| root_dir(&arguments));
        let pods = root.unwrap_or_else(|| PathBuf::from(ROOT)).join("pods");
        Self { logs, pods, manifests: manifests.to_owned() }
    }

    /// Whether the kubelet still has an etcd pod. Only valid when the manifest is gone: a kubelet that was started
    /// after the last change to the manifests folder, and so after the removal, knows no such pod.
    pub(super) fn held(&self) -> bool {
        let changed = self.manifests.metadata().and_then(|folder| folder.modified());
        let kubelets = process_table::started(KUBELET);
        let forgotten = changed.is_ok_and(|changed| !kubelets.is_empty() && kubelets.iter().all(|start| *start > changed));
        !forgotten && self.has_a_folder()
    }

    /// Whether the kubelet still has the folder of an etcd pod. The pods are found by the names of their log folders,
    /// `kube-system_etcd-<node>_<uid>`, which are kept for longer.
    fn has_a_folder(&self) -> bool {
        let names = std::fs::read_dir(&self.logs).into_iter().flatten().flatten().map(|entry| entry.file_name());
        names.into_iter().any(|name| {
            let name = name.to_string_lossy();
            let uid = name.strip_prefix("kube-system_etcd-").and_then(|rest| rest.rsplit_once('_')).map(|(_, uid)| uid);
            // A static pod's uid is the hash of its manifest. A pod that was created through the API has a UUID.
            let hash = |uid: &&str| uid.len() == 32 && uid.bytes().all(|b| b.is_ascii_hexdigit());
            uid.filter(hash).is_some_and(|uid| self.is_etcds(&self.pods.join(uid)))
        })
    }

    /// Whether this is the folder of a pod with a container `etcd`, or without containers yet. Pods such as
    /// `etcd-events` have other containers.
    fn is_etcds(&self, pod: &Path) -> bool {
        let containers = pod.join("containers");
        pod.is_dir() && (!containers.is_dir() || containers.join("etcd").is_dir())
    }
}

/// Returns the value of the kubelet's flag `--root-dir`, which cannot be set in its configuration file.
fn root_dir(arguments: &[String]) -> Option<PathBuf> {
    let mut arguments = arguments.iter();
    while let Some(argument) = arguments.next() {
        match argument.trim_start_matches('-').split_once('=') {
            Some(("root-dir", path)) => return Some(PathBuf::from(path)),
            None if argument.trim_start_matches('-') == "root-dir" => return arguments.next().map(PathBuf::from),
            _ => {}
        }
    }
    None
}

impl StaticPodLauncher {
    /// Waits until no etcd uses the data directory and the kubelet will not start one. The manifest must be gone
    /// already. Usually the kubelet ends the pod. If it does not, runner has systemd restart the kubelet, unless the
    /// kubelet is down, and ends etcd itself.
    ///
    /// Fails if this takes longer than two and a half minutes: the data must not be touched then.
    pub(super) async fn let_go(&self, whose: &Identity, pods: &Pods) -> Result<(), Problem> {
        let began = Instant::now();
        let (mut had_a_folder, mut nobody_starts_it) = (false, false);
        // Since when no etcd is running.
        let mut quiet: Option<Instant> = None;
        while began.elapsed() < GIVES_UP {
            let (runs, held) = (self.runs().await, pods.held());
            quiet = if runs { None } else { quiet.or(Some(Instant::now())) };
            match quiet {
                // The pod's folder is gone: the kubelet has finished with it.
                Some(_) if had_a_folder && !pods.has_a_folder() => return Ok(()),
                Some(since) if (!held || nobody_starts_it) && since.elapsed() >= SETTLE => return Ok(()),
                _ => {}
            }
            had_a_folder |= held;
            let impatient = match quiet {
                Some(since) => since.elapsed() >= LETS_GO,
                None => began.elapsed() >= ENDS,
            };
            if held && !nobody_starts_it && impatient {
                nobody_starts_it = restarted().await?;
                // The old kubelet may have been about to start a container, which may still appear.
                quiet = None;
                continue;
            }
            if runs && (nobody_starts_it || began.elapsed() >= ENDS) {
                tracing::warn!("the kubelet has not stopped etcd: stopping it");
                self.end(whose).await?;
            }
            tokio::time::sleep(EVERY).await;
        }
        Err(refuse(
            "etcd keeps being started although its manifest is gone",
            &[
                "find out what starts it (the kubelet or another service manager) and prevent that; then run the same command again",
            ],
        ))
    }
}

/// Restarts the kubelet if it is running. Returns true if the kubelet will start none of its earlier pods, because it
/// was restarted and has forgotten them, or because it is down. Fails otherwise.
async fn restarted() -> Result<bool, Problem> {
    match systemctl::show(KUBELET).await {
        Ok(unit) if ["active", "activating", "reloading"].contains(&&*unit.active) => {
            tracing::warn!(
                "the kubelet keeps a pod whose manifest is gone, as it does until it has reached its API server: restarting the kubelet"
            );
            systemctl::restart(KUBELET).await.map(|()| true)
        }
        Ok(unit) if !unit.file.is_empty() && process_table::started(KUBELET).is_empty() => Ok(true),
        _ => Err(refuse(
            "the kubelet keeps the etcd pod although its manifest is gone, and would start it again",
            &["restart the kubelet, or the service that it is part of; then run the same command again"],
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_kubelets_root_is_where_it_was_told() {
        let told = |line: &str| root_dir(&line.split(' ').map(str::to_owned).collect::<Vec<_>>());
        assert_eq!(told("kubelet --root-dir=/a --v=2"), Some("/a".into()));
        assert_eq!(told("kubelet -root-dir /b"), Some("/b".into()));
        assert_eq!(told("kubelet --config=/root-dir"), None);
    }

    #[test]
    fn a_pod_is_held_while_it_has_a_folder() {
        let folder = tempfile::tempdir().unwrap();
        let of = |name: &str| folder.path().join(name);
        let pods = Pods { logs: of("logs"), pods: of("pods"), manifests: of("manifests") };
        assert!(!pods.has_a_folder());
        let uid = |c: &str| c.repeat(32);
        let logs = |pod: &str, uid: &str| std::fs::create_dir_all(pods.logs.join(format!("{pod}_{uid}"))).unwrap();
        let pod = |path: &str| std::fs::create_dir_all(pods.pods.join(path)).unwrap();
        // Pods that do not count: one of another program, one that was created through the API, and one with another
        // container.
        logs("kube-system_kube-apiserver-cp-1", &uid("a"));
        pod(&uid("a"));
        logs("kube-system_etcd-backup-28", "0f8b6e0c-5d0b-4c0a-8a51-6d1f3f1c2b3a");
        pod("0f8b6e0c-5d0b-4c0a-8a51-6d1f3f1c2b3a");
        logs("kube-system_etcd-events-cp-1", &uid("b"));
        pod(&format!("{}/containers/etcd-manager", uid("b")));
        logs("kube-system_etcd-cp-1", &uid("c"));
        assert!(!pods.has_a_folder());
        // An etcd pod before its image is there, and after that.
        pod(&uid("c"));
        assert!(pods.has_a_folder());
        pod(&format!("{}/containers/etcd", uid("c")));
        assert!(pods.has_a_folder());
    }
}
