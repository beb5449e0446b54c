//! Finds where a container's files are on the node.

use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, HostPathVolumeSource, PodSpec, VolumeMount};

/// Returns the innermost mount that has this path.
pub(crate) fn find_mount<'a>(container: &'a Container, path: &Path) -> Option<&'a VolumeMount> {
    let mounts = container.volume_mounts.iter().flatten().filter(|mount| path.starts_with(&mount.mount_path));
    mounts.max_by_key(|mount| Path::new(&mount.mount_path).components().count())
}

/// Returns the node's directory behind a mount, or `None` for any other kind of volume.
pub(crate) fn find_host_path<'a>(pod: &'a PodSpec, mount: &VolumeMount) -> Option<&'a HostPathVolumeSource> {
    pod.volumes.iter().flatten().find(|volume| volume.name == mount.name)?.host_path.as_ref()
}

/// Returns the node's path for a path in the container. Only the kubelet can expand a `subPathExpr`.
pub(crate) fn find_on_node(pod: &PodSpec, container: &Container, path: &Path) -> Option<PathBuf> {
    let mount = find_mount(container, path).filter(|mount| mount.sub_path_expr.is_none())?;
    let root = Path::new(&find_host_path(pod, mount)?.path).join(mount.sub_path.as_deref().unwrap_or_default());
    Some(root.join(path.strip_prefix(&mount.mount_path).ok()?).components().collect())
}
