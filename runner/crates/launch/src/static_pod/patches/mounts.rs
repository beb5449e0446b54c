//! Tells whether a patched etcd still works on the files that runner checks.

use std::path::{Path, PathBuf};

use k8s_openapi::api::core::v1::{Container, Pod, VolumeMount};

/// Whether each folder that runner mounts, and the member's data in it, still leads to the same place on the node.
pub(super) fn are_kept(before: (&Pod, &Container), after: (&Pod, &Container)) -> bool {
    let data_dir = before.1.command.iter().flatten().find_map(|argument| argument.strip_prefix("--data-dir="));
    let data = data_dir.map(|folder| Path::new(folder).join("member"));
    let is_in_data = |path: &Path| data.as_ref().is_some_and(|data| path.starts_with(data));
    let mut paths = list_paths(before.1).chain(data.as_deref()).chain(list_paths(after.1).filter(|path| is_in_data(path)));
    paths.all(|path| {
        let is_read_only = find_mount(after.1, path).is_some_and(|mount| mount.read_only == Some(true));
        locate(after, path) == locate(before, path) && !(is_read_only && is_in_data(path))
    })
}

fn list_paths(container: &Container) -> impl Iterator<Item = &Path> {
    container.volume_mounts.iter().flatten().map(|mount| Path::new(&mount.mount_path))
}

/// Returns the innermost mount that has this path.
fn find_mount<'a>(container: &'a Container, path: &Path) -> Option<&'a VolumeMount> {
    let mounts = container.volume_mounts.iter().flatten().filter(|mount| path.starts_with(&mount.mount_path));
    mounts.max_by_key(|mount| Path::new(&mount.mount_path).components().count())
}

/// Returns the node's path for a path in the container.
fn locate((pod, container): (&Pod, &Container), path: &Path) -> Option<PathBuf> {
    let mount = find_mount(container, path).filter(|mount| mount.sub_path_expr.is_none())?;
    let volume = pod.spec.as_ref()?.volumes.as_ref()?.iter().find(|volume| volume.name == mount.name)?;
    let root = Path::new(&volume.host_path.as_ref()?.path).join(mount.sub_path.as_deref().unwrap_or_default());
    Some(root.join(path.strip_prefix(&mount.mount_path).ok()?))
}
