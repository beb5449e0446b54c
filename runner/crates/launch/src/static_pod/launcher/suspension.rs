//! Takes etcd's manifest away for a recovery and puts it back, also if kubeadm has written it.

use std::ffi::OsString;
use std::fs;
use std::io::ErrorKind;
use std::os::unix::ffi::{OsStrExt, OsStringExt};
use std::path::{Path, PathBuf};

use super::StaticPodLauncher;
use crate::foreign::pods;
use crate::installation::OwnFile;
use crate::static_pod::image;
use crate::static_pod::manifest::FILE;
use crate::{EtcdVersion, mark};
use runner_core::cluster::MemberId;
use runner_core::ports::{Identity, Launcher};
use runner_core::{Problem, user_file, whole_file};

const MAX_MANIFEST_BYTES: u64 = 1 << 20;

impl StaticPodLauncher {
    /// Returns the name of the file that starts this member, if another tool has not called it as kubeadm does.
    pub(super) fn find_other_name(&self, folder: &Path) -> Option<OsString> {
        for path in pods::list_manifests(folder).ok()? {
            let text = user_file::read_text(&path, MAX_MANIFEST_BYTES).unwrap_or_default();
            let is_own = text.starts_with(mark::MARK);
            match (path.ends_with(FILE), (!is_own).then(|| self.is_for_this_data(&text)).flatten()) {
                (true, None | Some(true)) => return None,
                (false, Some(true)) => return path.file_name().map(OsString::from),
                _ => {}
            }
        }
        None
    }

    fn is_for_this_data(&self, text: &str) -> Option<bool> {
        pods::read_manifest(text).map(|(_, its)| its.member.data_dir == self.config.member.data_dir)
    }

    /// Returns the path of the member's manifest, if there is one. Another member's is none.
    pub(crate) fn locate_manifest(&self) -> Option<PathBuf> {
        let folder = self.manifests_dir().ok()?;
        let path = folder.join(self.find_other_name(&folder).unwrap_or_else(|| FILE.into()));
        let text = user_file::read_text(&path, MAX_MANIFEST_BYTES).unwrap_or_default();
        let is_others = !text.starts_with(mark::MARK) && self.is_for_this_data(&text) == Some(false);
        (path.symlink_metadata().is_ok() && !is_others).then_some(path)
    }

    /// Returns the member's manifest, whoever has written it, or `None` if there is none. Fails unless runner could move it.
    pub(crate) fn read_manifest(&self) -> Result<Option<OwnFile>, Problem> {
        let Some(path) = self.found()?.and_then(|_| self.locate_manifest()) else { return Ok(None) };
        if path.is_symlink() {
            let text = format!("{} is a symbolic link, which runner could not put back", path.display());
            return Err(Problem::new(text).hint("replace it by the file that it leads to"));
        }
        let text = user_file::read_text(&path, MAX_MANIFEST_BYTES)
            .map_err(|error| format!("cannot read {}: {error}", path.display()))?;
        Ok(Some(OwnFile { path, text }))
    }

    /// Returns the version of the manifest's image, which an upgrade may have changed since the join.
    pub(crate) fn read_version(&self) -> Option<EtcdVersion> {
        let manifest = self.read_manifest().ok().flatten();
        let image = manifest.and_then(|file| pods::read_manifest(&file.text));
        image.and_then(|(image, _)| image::version(&image, None).ok()).or_else(|| self.etcd().ok())
    }

    /// Moves the manifest to `kept`, and waits for the pod's end.
    pub(crate) async fn suspend(&self, kept: &Path) -> Result<(), Problem> {
        if let Some(file) = self.read_manifest()? {
            let name = file.path.file_name().filter(|name| *name != FILE);
            name.map_or(Ok(()), |name| whole_file::write_private(&locate_kept_name(kept), name.as_bytes()))
                .and_then(|()| whole_file::write_private(kept, file.text.as_bytes()))
                .map_err(|error| format!("cannot write {}: {error}", kept.display()))?;
            self.folder()?.remove_any()?;
        }
        let whose = self.data_dir().await?.identify().unwrap_or(Identity { cluster_id: 0, member_id: MemberId(0) });
        self.let_go(&whose, &self.pods()?).await
    }

    /// Puts the manifest in `kept` back, unless there is one. Returns false if none was kept.
    pub(crate) fn reinstate(&self, kept: &Path) -> Result<bool, Problem> {
        let text = match fs::read_to_string(kept) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            Err(error) => return Err(format!("cannot read {}: {error}", kept.display()).into()),
        };
        if self.locate_manifest().is_none() {
            let name = fs::read(locate_kept_name(kept)).map_or_else(|_| FILE.into(), OsString::from_vec);
            self.folder()?.with_file(&name).write(&text)?;
        }
        Ok(true)
    }

    /// Changes only a comment, so the kubelet does not replace the pod.
    pub(crate) fn assign_identity(&self, name: &str, identity: Option<&Identity>) -> Result<(), Problem> {
        let Some(file) = self.own_file().filter(|file| file.owner().as_ref() != identity) else { return Ok(()) };
        self.folder()?.write(&mark::replace(&file.text, name, identity))
    }
}

/// Returns the file with the name that a kept manifest had, if that was not the usual one.
fn locate_kept_name(kept: &Path) -> PathBuf {
    kept.with_extension("name")
}
