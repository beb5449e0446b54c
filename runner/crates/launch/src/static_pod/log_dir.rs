//! The directory of the write-ahead log in a pod, if the operator keeps the log apart from the data (`--wal-dir`).
//!
//! The kubelet starts the pod again at each boot, and etcd makes a new log where it finds none. Its member would then have
//! forgotten whom it has voted for. So a pod must not be able to start while the log's disk is not mounted.

use std::os::unix::fs::MetadataExt;
use std::path::Path;

use crate::pod_volumes::{find_host_path, find_mount};
use k8s_openapi::api::core::v1::{HostPathVolumeSource, Pod};

use crate::data_dir::{Directories, wal_dir::is_mount_point};
use crate::refuse;
use runner_core::Problem;

/// Refuses a directory whose content would be lost with the container.
///
/// runner adds no mount for it. `kubeadm upgrade` writes the manifest anew, with kubeadm's patches but without what others
/// have added.
pub(super) fn is_mounted(pod: &Pod, wal: &Path) -> Result<(), Problem> {
    let (text, hint) = match volume(pod, wal) {
        None => (
            "would be lost with its container: the pod does not mount it",
            "mount its parent with one of kubeadm's patches, as a `hostPath` with `type: Directory`",
        ),
        Some(Volume { mounted, .. }) if mounted == wal => (
            "is a mount point in the pod, which etcd cannot replace by its own directory",
            "mount its parent, at the same path as on the node",
        ),
        Some(Volume { mounted, on_node, .. }) if mounted != Path::new(&on_node.path) => {
            ("has another path on the node", "mount its parent at the same path as on the node")
        }
        Some(_) => return Ok(()),
    };
    Err(refuse(format!("etcd's `--wal-dir` {} {text}", wal.display()), &[hint]))
}

/// Refuses a directory for a new log with which the pod could start while the log's disk is not mounted. Not for a log that
/// exists: its member would lose it by a change of the directory.
pub(super) fn needs_its_disk(pod: &Pod, dirs: &Directories) -> Result<(), Problem> {
    let Some(wal) = &dirs.wal else { return Ok(()) };
    let Some(Volume { name, on_node, .. }) = volume(pod, wal) else { return Ok(()) };
    let path = Path::new(&on_node.path);
    let disk = |path: &Path| path.ancestors().find_map(|above| Some(above.metadata().ok()?.dev()));
    let (text, hint) = match name {
        // kubeadm's volume, which is created if it is missing.
        "etcd-data" if disk(wal) == disk(&dirs.data) => return Ok(()),
        "etcd-data" => (
            "is on another disk than the data directory around it".to_owned(),
            "use a directory outside, and mount its parent with one of kubeadm's patches, as a `hostPath` with `type: Directory`",
        ),
        _ if on_node.type_.as_deref() != Some("Directory") => (
            format!("is in {}, which the kubelet creates if it is missing", path.display()),
            "give the `hostPath` in kubeadm's patches `type: Directory`",
        ),
        _ if path.canonicalize().is_ok_and(|path| is_mount_point(&path)) => (
            format!("is in {}, which also exists while its disk is not mounted", path.display()),
            "mount a directory of that disk instead of its root",
        ),
        _ => return Ok(()),
    };
    let text = format!("etcd's `--wal-dir` {} {text}: the pod could start without its log's disk", wal.display());
    Err(refuse(text, &[hint]))
}

/// The volume in which a pod has its log.
struct Volume<'a> {
    name: &'a str,
    /// Its path in the pod.
    mounted: &'a Path,
    on_node: &'a HostPathVolumeSource,
}

fn volume<'a>(pod: &'a Pod, wal: &Path) -> Option<Volume<'a>> {
    let spec = pod.spec.as_ref()?;
    let etcd = spec.containers.iter().find(|container| container.name == "etcd")?;
    let mount = find_mount(etcd, wal)?;
    Some(Volume { name: &mount.name, mounted: Path::new(&mount.mount_path), on_node: find_host_path(spec, mount)? })
}
