//! Tells whether a patched etcd still works on the files that runner checks.

use std::path::{Path, PathBuf};

use crate::pod_volumes::{find_mount, find_on_node};
use k8s_openapi::api::core::v1::{Container, Pod};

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

/// Returns the node's path for a path in the container.
fn locate((pod, container): (&Pod, &Container), path: &Path) -> Option<PathBuf> {
    find_on_node(pod.spec.as_ref()?, container, path)
}
