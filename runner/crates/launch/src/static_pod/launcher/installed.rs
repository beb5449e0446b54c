//! A manifest that an earlier command has written: keeps it, corrects it or removes it.

use std::path::PathBuf;
use std::time::SystemTime;

use super::{KUBELET, StaticPodLauncher};
use crate::data_dir::tombstone;
use crate::flags::{self, CLUSTER_STATE, EXISTING, INITIAL_CLUSTER};
use crate::installation::{OwnFile, warn_kept};
use crate::process_table;
use crate::static_pod::edit::set_option;
use crate::static_pod::folder::Found;
use crate::static_pod::manifest::{FILE, same_but_for_others};
use crate::static_pod::pod_log::Starts;
use runner_core::Problem;
use runner_core::ports::{Identity, MemberSpec};

impl StaticPodLauncher {
    /// Returns the last lines and the path of the newest container's log. A log from before the kubelet's start does not count,
    /// because that kubelet may be about to start etcd.
    pub(crate) fn read_last_log(&self, lines: usize) -> Option<(Vec<String>, String)> {
        let written = self.folder().ok()?.manifest().metadata().and_then(|file| file.modified()).ok()?;
        let since = process_table::started(KUBELET).into_iter().fold(written, SystemTime::max);
        let starts = Starts::since(&self.kubelet().ok()?.pod_logs(), since);
        if self.was_unfenced(&starts) {
            return None;
        }
        Some((starts.last_words(lines), starts.newest?.display().to_string()))
    }

    /// Whether the last container has exited because of a file that is gone now. The kubelet's next start will get past that.
    pub(super) fn was_unfenced(&self, starts: &Starts) -> bool {
        starts.read_newest().contains(tombstone::REFUSAL_OF_ETCD)
            && !tombstone::locate(&self.config.member.data_dir).exists()
    }

    /// Returns the end of the newest container's log, if that container has written after this time.
    pub(crate) fn read_log_since(&self, since: SystemTime) -> Option<String> {
        Some(Starts::since(&self.kubelet().ok()?.pod_logs(), since).read_newest())
    }

    pub(crate) fn own_file(&self) -> Option<OwnFile> {
        match self.found().ok()?? {
            (folder, Found::Ours { text, .. }) => Some(OwnFile { path: folder.manifest(), text }),
            _ => None,
        }
    }

    /// `None` also if the folder cannot be read. A start then writes nothing.
    pub(crate) fn find_missing_manifest(&self) -> Option<PathBuf> {
        (!self.has_manifest().ok()?).then_some(self.manifests_dir().ok()?.join(FILE))
    }

    pub(crate) fn manual_stop(&self) -> String {
        let path =
            self.folder().map_or_else(|_| "its manifest".to_owned(), |folder| folder.manifest().display().to_string());
        format!("take {path} out of the manifests directory, and wait until `crictl ps --name etcd` shows no container")
    }

    /// A manifest that runner cannot make sense of is judged by its text.
    pub(crate) fn can_bootstrap(&self) -> bool {
        self.own_file().is_some_and(|file| match set_option(&file.text, CLUSTER_STATE, EXISTING) {
            Ok(corrected) => corrected != file.text,
            Err(_) => !file.text.contains(&format!("--{CLUSTER_STATE}={EXISTING}")),
        })
    }

    pub(crate) fn forbid_bootstrap(&self) -> Result<(), Problem> {
        let Some(file) = self.own_file() else { return Ok(()) };
        self.folder()?.write(&set_option(&file.text, CLUSTER_STATE, EXISTING)?)
    }

    /// Whether an etcd runs whose flags allow it to found a cluster.
    pub(crate) async fn runs_bootstrapping_pod(&self) -> bool {
        let processes = self.processes.all().await;
        processes.into_iter().any(|pid| process_table::option_of(pid, CLUSTER_STATE).as_deref() != Some(EXISTING))
    }

    /// Removes the manifest and waits for the pod's end, whatever the state of its data.
    pub(crate) async fn uninstall(&self, whose: &Identity) -> Result<(), Problem> {
        match self.found()? {
            Some((_, Found::Foreign { .. })) if self.locate_manifest().is_none() => {}
            Some((folder, Found::Foreign { what })) => {
                let text = format!("{} is {what}, so the kubelet keeps starting etcd", folder.manifest().display());
                return Err(Problem::new(text).hint(self.manual_stop()));
            }
            Some((folder, _)) => drop(folder.remove()?),
            None => {}
        }
        // Also without a manifest: it may have been removed a moment ago, between two restarts.
        self.let_go(whose, &self.pods()?).await
    }

    /// Returns the manifest to start the member with: its existing one, else the generated one.
    pub(super) async fn choose_manifest(&self, spec: &MemberSpec, generated: String) -> Result<String, Problem> {
        let has_data = self.has_data_of(spec).await?;
        let own = self.own_file().filter(|file| file.belongs_to(spec, has_data) && file.uses(&self.config.member.data_dir));
        let Some(file) = own else { return Ok(generated) };
        if !same_but_for_others(&file.text, &generated) {
            warn_kept(&file.path);
        }
        let text = if self.can_bootstrap() { set_option(&file.text, CLUSTER_STATE, EXISTING)? } else { file.text };
        if has_data { Ok(text) } else { set_option(&text, INITIAL_CLUSTER, &flags::initial_cluster(spec)) }
    }
}
