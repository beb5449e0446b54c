//! The folders that a pod needs for its certificates. Mounting the files would hide a renewal.

use std::path::{Path, PathBuf};

use crate::{MemberConfig, data_dir, refuse};
use runner_core::Problem;

/// How many links in a row Linux follows.
const MAX_LINKS: usize = 40;

/// Returns the folders of the member's files, and those that links among them lead through.
pub(super) fn find(member: &MemberConfig) -> Result<Vec<PathBuf>, Problem> {
    let mut folders = Vec::new();
    for file in member.tls_files() {
        for path in std::iter::successors(Some(file.clone()), |path| follow_link(path)).take(MAX_LINKS) {
            let Some(folder) = path.parent().filter(|folder| folder.parent().is_some()) else {
                let text = format!("the pod cannot mount the directory of {}", path.display());
                return Err(refuse(text, &["put the certificates into a directory of their own, such as /etc/etcd/pki"]));
            };
            folders.push(folder.to_owned());
        }
    }
    folders.sort();
    folders.dedup_by(|later, earlier| later.starts_with(earlier));
    Ok(folders)
}

/// Returns the path that the pod will look for. An absolute target stays as it is written, because
/// links among its folders do not exist in the pod.
fn follow_link(path: &Path) -> Option<PathBuf> {
    let target = path.read_link().ok()?;
    Some(if target.is_absolute() { target } else { data_dir::normal(&path.parent()?.join(target)) })
}
