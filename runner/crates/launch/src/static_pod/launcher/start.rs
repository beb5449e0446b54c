//! Hands the member over to the kubelet, also if an earlier pod of the member still runs.

use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering;
use std::time::SystemTime;

use super::StaticPodLauncher;
use crate::static_pod::folder::Found;
use crate::static_pod::manifest::manifest;
use crate::static_pod::pod_log::Starts;
use crate::{blocking, data_dir, preflight, process_table};
use runner_core::ports::{Launcher as _, MemberSpec, Started};
use runner_core::{Problem, message, runner};

impl StaticPodLauncher {
    /// Writes the manifest, unless something starts the member already.
    pub(super) async fn hand_over(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        let is_orphaned = spec.started && self.is_orphaned().await && self.has_data_of(spec).await?;
        if !is_orphaned && self.runs().await {
            return Ok(Started::Already);
        }
        self.check()?;
        let text = self.choose_manifest(spec, manifest(spec, &self.config, &self.etcd()?)?).await?;
        let folder = self.folder()?;
        let on_its_data = spec.started && self.has_data_of(spec).await?;
        match folder.found()? {
            // Another program manages the manifest now (`kubeadm upgrade` rewrites it, for example): the kubelet starts
            // our member from it.
            Found::Foreign { .. } if on_its_data => return Ok(Started::Already),
            Found::Foreign { what } => return Err(self.refuse_foreign(&folder, what)),
            // The kubelet already has this manifest, and would read it again for nothing if it were written again.
            Found::Ours { text: there, .. } if there == text => {
                return Ok(Started::Already);
            }
            Found::Nothing | Found::Ours { .. } => {}
        }
        // A pod that is about to end still has the ports.
        if !is_orphaned {
            let (member, advertised) = (self.listening(spec), spec.clone());
            blocking(move || preflight::its_addresses(&member, &advertised)).await?;
        }
        // If the kubelet still holds an old pod, the new one would never start. A member with data may be a voter, so
        // its manifest is replaced and never removed.
        if let Some(whose) = spec.identity.filter(|_| !on_its_data) {
            folder.remove()?;
            let pods = self.pods()?;
            if pods.held() {
                self.let_go(&whose, &pods).await?;
            }
        }
        let directories = self.config.member.directories();
        // Created by runner with mode 0700, because the kubelet would make it readable for everyone.
        let made = data_dir::ensure_all(&directories)?;
        let written = folder.write(&text).inspect_err(|_| {
            if made {
                data_dir::remove_made(&directories);
            }
        });
        self.earlier_restarts.store(0, Ordering::Relaxed);
        written.map(|()| Started::Now)
    }

    /// Whether the running etcd is a pod. The etcd of a unit writes to no pod's log, and a manifest would start a second one.
    pub(super) async fn runs_as_pod(&self) -> bool {
        let (Some(age), Ok(kubelet)) = (self.processes.age().await, self.kubelet()) else { return false };
        Starts::since(&kubelet.pod_logs(), SystemTime::now() - age).newest.is_some()
    }

    /// Fails if the pod has mounted a folder of certificates that was deleted since. etcd reads its certificate for each new
    /// connection, so such a member keeps voting and passes its probes, but accepts no client.
    pub(crate) async fn check_pod_sees_certificate(&self) -> Result<(), Problem> {
        for pid in self.processes.all().await {
            let Some(file) = process_table::option_of(pid, "cert-file").filter(|file| file.starts_with('/')) else {
                continue;
            };
            let root = PathBuf::from(format!("/proc/{pid}/root"));
            // A process that has just ended has no root.
            let is_hidden =
                root.join(file.trim_start_matches('/')).try_exists().is_ok_and(|exists| !exists) && root.exists();
            if is_hidden && Path::new(&file).exists() && self.has_manifest()? {
                return Err(Problem::new(format!("etcd cannot read {file}, because its pod still has the deleted directory"))
                    .hint(message!(
                        "check that the kubelet runs, and that {} shows any other voters as healthy; a cluster of one or two \
                         voters pauses until this etcd is back",
                        runner!(Status)
                    ))
                    .hint(format!(
                        "then end etcd with `kill {pid}`: the kubelet starts etcd again, with the new directory, which can take more \
                         than a minute"
                    )));
            }
        }
        Ok(())
    }
}
