//! Takes etcd's manifest away for a recovery and puts it back, also if kubeadm has written it.

use std::fs;
use std::io::{ErrorKind, Write};
use std::path::Path;

use super::StaticPodLauncher;
use crate::installation::OwnFile;
use crate::static_pod::folder::Found;
use crate::static_pod::{described, image};
use crate::{EtcdVersion, mark};
use runner_core::cluster::MemberId;
use runner_core::pipeline::{DataDir, Identity, Launcher};
use runner_core::{Problem, user_file};

const MAX_MANIFEST_BYTES: u64 = 1 << 20;

impl StaticPodLauncher {
    /// Returns the manifest, whoever has written it, or `None` if there is none.
    pub(crate) fn read_manifest(&self) -> Result<Option<OwnFile>, Problem> {
        let Some((folder, _)) = self.found()?.filter(|(_, found)| *found != Found::Nothing) else { return Ok(None) };
        let path = folder.manifest();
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
        let image = manifest.and_then(|file| described::parse(&file.text, self.config.clone()).ok());
        image.and_then(|(_, config)| image::version(&config.image, None).ok()).or_else(|| self.etcd().ok())
    }

    /// Moves the manifest to `kept`, and waits for the pod's end.
    pub(crate) async fn suspend(&self, kept: &Path) -> Result<(), Problem> {
        if let Some(file) = self.read_manifest()? {
            write_durably(kept, &file.text).map_err(|error| format!("cannot write {}: {error}", kept.display()))?;
            self.folder()?.remove_any()?;
        }
        let whose = match self.data_dir().await? {
            DataDir::Member { cluster_id, member_id } => Identity { cluster_id, member_id },
            _ => Identity { cluster_id: 0, member_id: MemberId(0) },
        };
        self.let_go(&whose, &self.pods()?).await
    }

    /// Puts the manifest in `kept` back, unless there is one. Returns false if none was kept.
    pub(crate) fn reinstate(&self, kept: &Path) -> Result<bool, Problem> {
        let text = match fs::read_to_string(kept) {
            Ok(text) => text,
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(false),
            Err(error) => return Err(format!("cannot read {}: {error}", kept.display()).into()),
        };
        if !self.has_manifest()? {
            self.folder()?.write(&text)?;
        }
        Ok(true)
    }

    /// Changes only a comment, so the kubelet does not replace the pod.
    pub(crate) fn assign_identity(&self, name: &str, identity: Option<&Identity>) -> Result<(), Problem> {
        let Some(file) = self.own_file().filter(|file| file.owner().as_ref() != identity) else { return Ok(()) };
        self.folder()?.write(&mark::replace(&file.text, name, identity))
    }
}

fn write_durably(path: &Path, text: &str) -> std::io::Result<()> {
    let folder = path.parent().unwrap_or(path);
    let mut file = tempfile::NamedTempFile::new_in(folder)?;
    file.write_all(text.as_bytes())?;
    file.persist(path)?.sync_all()?;
    fs::File::open(folder)?.sync_all()
}
