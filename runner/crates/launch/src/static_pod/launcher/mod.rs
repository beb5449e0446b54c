//! The launcher for static pods: writes the manifest, watches what the kubelet does with it, and removes it again.

use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, SystemTime};

use async_trait::async_trait;
use parking_lot::Mutex;
use runner_core::message::Message;
use tokio::time::Instant;

use super::folder::{Folder, Found};
use super::kubelet::Kubelet;
use super::manifest::{self, mounts};
use super::pod_log::Starts;
use super::pod_removal::{KUBELET, Pods};
use super::probes::Probes;
use super::{image, log_dir};
use crate::data_dir::Claim;
use crate::member_processes::MemberProcesses;
use crate::member_settings::forward_member_settings;
use crate::process_table::{self, Process};
use crate::{
    EtcdVersion, MemberConfig, StaticPodConfig, blocking, data_dir, flags, host_names, log, mark, preflight, refuse,
};
use runner_core::cluster::{Member, MemberId};
use runner_core::ports::{DataDir, Discard, Guarded, Identity, Launcher, MemberSpec, Running, Started};
use runner_core::{Finding, Problem, message};

mod installed;
mod start;
mod suspension;

/// How many of the member's last log lines are reported.
const LAST_WORDS: usize = 20;

/// How many restarts count as a crash loop. A single one may be caused by an address that did not exist yet.
const LOOP: u64 = 2;

/// After this time, a started etcd that has ended is waiting for the kubelet's back-off, which begins at 10 s.
const AWAY: Duration = Duration::from_secs(15);

/// How long the kubelet may take to notice that a container has ended (`genericPlegRelistPeriod` in
/// pkg/kubelet/kubelet.go).
const STARTS_AGAIN: Duration = Duration::from_secs(1);

/// How often the state is checked.
pub(super) const EVERY: Duration = Duration::from_millis(100);

/// Runs the member as a static pod: the kubelet starts it, restarts it, and starts it again when the node boots.
///
/// This launcher cannot see why a kubelet does *not* start the member (a missing image, a kubelet that is down), and
/// only says where to look. It never touches a manifest that runner did not write.
pub struct StaticPodLauncher {
    config: StaticPodConfig,
    /// Processes in containers are visible on the node, too.
    processes: MemberProcesses,
    made: SystemTime,
    /// When a started etcd was first seen to have ended. `None` if it has not ended.
    away: Mutex<Option<Instant>>,
    /// How many of the container's restarts runner itself has caused.
    asked_for: AtomicU64,
    /// The lowest restart count that this command has seen.
    earlier_restarts: AtomicU64,
    one_at_a_time: tokio::sync::Mutex<()>,
}

impl StaticPodLauncher {
    /// Creates a launcher, with all paths made absolute. Runs and changes nothing yet.
    pub fn new(mut config: StaticPodConfig) -> Self {
        config.member.make_absolute();
        config.kubelet_config = data_dir::normal(&config.kubelet_config);
        config.manifests_dir = config.manifests_dir.map(|dir| data_dir::resolved(&dir));
        let processes = MemberProcesses::new(&config.member.data_dir, Path::new("etcd"));
        Self {
            config,
            processes,
            made: SystemTime::now(),
            away: Mutex::default(),
            asked_for: AtomicU64::new(0),
            earlier_restarts: AtomicU64::new(u64::MAX),
            one_at_a_time: tokio::sync::Mutex::default(),
        }
    }

    /// Returns the configuration with absolute paths, for the journal.
    pub fn config(&self) -> &StaticPodConfig {
        &self.config
    }

    fn etcd(&self) -> Result<EtcdVersion, Problem> {
        image::version(&self.find_image(), self.config.etcd_version.as_deref())
    }

    /// Returns the image that the pod runs, which a patch may have changed. The checks report a patch that cannot be applied.
    pub(crate) fn find_image(&self) -> String {
        let StaticPodConfig { image, etcd_version, patches, .. } = &self.config;
        let find_patched = || {
            let version = image::version(image, None).or_else(|_| image::version(image, etcd_version.as_deref())).ok()?;
            let containers = manifest::patched(&self.make_trial_spec(), &self.config, &version).ok()?.spec?.containers;
            containers.into_iter().find(|container| container.name == "etcd")?.image
        };
        if patches.is_empty() { image.clone() } else { find_patched().unwrap_or_else(|| image.clone()) }
    }

    fn kubelet(&self) -> Result<Kubelet, Problem> {
        Kubelet::read(&self.config.kubelet_config)
    }

    fn folder(&self) -> Result<Folder, Problem> {
        let path = self.manifests_dir()?;
        let folder = Folder::open(&path)?;
        Ok(match self.find_other_name(&path) {
            Some(name) => folder.with_file(&name),
            None => folder,
        })
    }

    pub(crate) fn manifests_dir(&self) -> Result<PathBuf, Problem> {
        self.kubelet()?.manifests_dir(&self.config)
    }

    fn pods(&self) -> Result<Pods, Problem> {
        let kubelet = self.kubelet()?;
        Ok(Pods::of(kubelet.pod_logs(), &kubelet.manifests_dir(&self.config)?))
    }

    pub(crate) async fn runs(&self) -> bool {
        self.processes.any().await
    }

    /// Whether there is a manifest for an etcd, whoever wrote it.
    fn has_manifest(&self) -> Result<bool, Problem> {
        Ok(self.found()?.is_some_and(|(_, found)| found != Found::Nothing))
    }

    /// Whether neither a manifest nor data is left, as after `kubeadm reset`. That leaves a write-ahead log outside the data
    /// directory.
    ///
    /// # Errors
    ///
    /// Fails if the data directory or the manifests folder cannot be read.
    pub fn was_reset(&self) -> Result<bool, Problem> {
        Ok(data_dir::is_empty(&self.config.member.directories())? && !self.has_manifest()?)
    }

    /// Returns the folder and what is at the manifest's path, or `None` if the folder does not exist. `kubeadm reset`
    /// keeps the folder, but an operator may have removed it.
    fn found(&self) -> Result<Option<(Folder, Found)>, Problem> {
        let path = self.kubelet()?.manifests_dir(&self.config)?;
        if path.symlink_metadata().is_err_and(|error| error.kind() == std::io::ErrorKind::NotFound) {
            return Ok(None);
        }
        let folder = self.folder()?;
        let found = folder.found()?;
        Ok(Some((folder, found)))
    }

    /// Returns the member's configuration with the client URLs on which it will listen: a pod listens on loopback, too.
    fn listening(&self, spec: &MemberSpec) -> MemberConfig {
        let mut member = self.config.member.clone();
        member.listen_client_urls.get_or_insert_with(|| manifest::listen_client_urls(&spec.client_urls));
        member
    }

    /// Checks everything but the ports.
    fn check(&self) -> Result<(), Problem> {
        let etcd = self.etcd()?;
        Probes::of(&self.config.member, &etcd, self.config.startup_timeout)?;
        flags::known::check(&flags::spelled(&self.config.member.extra_args, etcd.minor), etcd.minor)?;
        mounts(&self.config.member)?;
        if !self.config.patches.is_empty() || self.config.member.wal_dir().is_some() {
            // Whether a patch can be applied, and what the pod mounts, depends on the number of flags, but not on the URLs.
            let pod = manifest::patched(&self.make_trial_spec(), &self.config, &etcd)?;
            let directories = self.config.member.directories();
            if data_dir::are_new(&directories)? {
                log_dir::needs_its_disk(&pod, &directories)?;
            }
        }
        preflight::member(&self.config.member, Vec::new())?;
        self.folder()?.writable()
    }

    /// Returns the command of the member's container, with a placeholder for the member's name and URLs.
    pub fn preview_command(&self) -> Option<Vec<String>> {
        let pod = manifest::patched(&self.make_trial_spec(), &self.config, &self.etcd().ok()?).ok()?;
        let container = pod.spec?.containers.into_iter().next()?;
        Some(container.command.into_iter().chain(container.args).flatten().collect())
    }

    fn make_trial_spec(&self) -> MemberSpec {
        let member = self.config.member.clone();
        let urls = |listen: Option<Vec<String>>| listen.unwrap_or_else(|| vec!["https://127.0.0.1:1".to_owned()]);
        let (peer_urls, client_urls) = (urls(member.listen_peer_urls), urls(member.listen_client_urls));
        MemberSpec { peer_urls, client_urls, existing: true, ..MemberSpec::default() }
    }

    fn refuse_foreign(&self, folder: &Folder, what: &str) -> Problem {
        let path = folder.manifest();
        let hints = [
            "the kubelet already runs an etcd on this node, or will start one: see `crictl ps -a --name etcd`".to_owned(),
            format!(
                "if the manifest is left over from an earlier member, move it out of the manifests directory: {}",
                path.display()
            ),
        ];
        refuse(format!("{} is {what}", path.display()), &hints.each_ref().map(String::as_str))
    }

    /// Returns what shows that the manifest or the data does not belong to this member, or `None` if nothing does. A
    /// manifest that runner did not write counts even while nothing is running, because the kubelet will start it.
    async fn others(&self, whose: &Identity) -> Result<Option<String>, Problem> {
        match self.found()? {
            Some((folder, Found::Foreign { what })) => {
                return Ok(Some(format!("{} is {what}", folder.manifest().display())));
            }
            Some((folder, Found::Ours { text, .. })) => {
                if let Some(theirs) = mark::identity(&text).filter(|theirs| theirs != whose) {
                    let path = folder.manifest();
                    return Ok(Some(format!("{} was written for member {}", path.display(), theirs.member_id)));
                }
            }
            Some((_, Found::Nothing)) | None => {}
        }
        let directories = self.config.member.directories();
        for pid in self.processes.all().await {
            let process = Process::hold(pid, &directories.data, Path::new("etcd"))?;
            if let Some(what) = process.and_then(|process| process.logs_elsewhere(&directories)) {
                return Ok(Some(what));
            }
        }
        Ok(data_dir::claimed(directories, whose).await?.into_evidence())
    }

    async fn holds_a_member(&self) -> Result<bool, Problem> {
        Ok(matches!(data_dir::inspected(self.config.member.directories()).await?, DataDir::Member { .. }))
    }

    async fn has_data_of(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let Some(whose) = &spec.identity else { return Ok(false) };
        Ok(data_dir::claimed(self.config.member.directories(), whose).await? == Claim::Its)
    }

    /// Ends the member's processes.
    pub(super) async fn end(&self, whose: &Identity) -> Result<(), Problem> {
        for pid in self.processes.all().await {
            // The owner of the data is read again, because the last check may be a minute old.
            if data_dir::claimed(self.config.member.directories(), whose).await? != Claim::Its {
                return Err(refuse(
                    format!(
                        "an etcd process uses {}, but runner cannot tell which member it belongs to",
                        self.config.member.data_dir.display()
                    ),
                    &["check `crictl ps --name etcd` and this node's processes"],
                ));
            }
            if let Some(process) = Process::hold(pid, &self.config.member.data_dir, Path::new("etcd"))? {
                process.end().await.map_err(|mut error| {
                    error
                        .hints
                        .push("find its container with `crictl ps --name etcd` and stop it with `crictl stop`".into());
                    error
                })?;
            }
        }
        Ok(())
    }

    /// Records whether a started etcd has ended (`away`), and returns whether that has lasted for [`AWAY`].
    fn stays_away(&self, away: bool) -> bool {
        let mut since = self.away.lock();
        if !away {
            *since = None;
            return false;
        }
        since.get_or_insert_with(Instant::now).elapsed() >= AWAY
    }
}

#[async_trait]
impl Launcher for StaticPodLauncher {
    forward_member_settings!();

    async fn preflight(&self) -> Result<(), Problem> {
        let runs = self.runs().await;
        self.check()?;
        let folder = self.folder()?;
        match folder.found()? {
            // Another program manages the manifest now (`kubeadm upgrade` rewrites it, for example). It is running a
            // member or about to start one, and the join's own check finds out whose.
            Found::Foreign { .. } if runs || self.holds_a_member().await? => return Ok(()),
            Found::Foreign { what } => return Err(self.refuse_foreign(&folder, what)),
            Found::Nothing | Found::Ours { .. } => {}
        }
        let member = self.config.member.clone();
        blocking(move || preflight::given_addresses(&member, !runs)).await
    }

    async fn check_new_member(&self, peer_urls: &[String], client_urls: &[String], others: &[Member]) -> Vec<Finding> {
        host_names::check(peer_urls, client_urls, others).await
    }

    async fn check_former_member(&self, ours: Option<MemberId>) -> Result<(), Problem> {
        let member = &self.config.member;
        match self.own_file().filter(|file| !file.is_for(ours)) {
            Some(file) if data_dir::are_new(&member.directories())? => {
                Err(file.refuse_join(&member.data_dir, &self.manual_stop()))
            }
            _ => Ok(()),
        }
    }

    fn version(&self) -> Option<String> {
        self.etcd().ok().map(|version| version.to_string())
    }

    async fn data_dir(&self) -> Result<DataDir, Problem> {
        data_dir::inspected(self.config.member.directories()).await
    }

    async fn start(&self, spec: &MemberSpec) -> Result<Started, Problem> {
        let _one_at_a_time = self.one_at_a_time.lock().await;
        let started = self.hand_over(spec).await?;
        // Only now, because the way on ends etcd, and nothing but the manifest starts etcd again.
        self.check_pod_sees_certificate().await?;
        Ok(started)
    }

    /// Ends etcd; the kubelet then starts its container again, with the same manifest. It does so at once only the first
    /// time that a pod's container ends: after that it waits for 10 s and more (`doBackOff` in
    /// pkg/kubelet/kuberuntime/kuberuntime_manager.go).
    async fn restart(&self, spec: &MemberSpec) -> Result<bool, Problem> {
        let _one_at_a_time = self.one_at_a_time.lock().await;
        let (Some(whose), Some((_, Found::Ours { since, .. }))) = (&spec.identity, self.found()?) else { return Ok(false) };
        let starts = Starts::since(&self.kubelet()?.pod_logs(), since);
        let first = starts.newest.is_some() && starts.restarts == 0;
        if !first || process_table::started(KUBELET).is_empty() || self.others(whose).await?.is_some() {
            return Ok(false);
        }
        self.asked_for.fetch_add(1, Ordering::Relaxed);
        // A security module can forbid signals to a container. A refused signal cannot arrive later, so the join may go on.
        Ok(self
            .end(whose)
            .await
            .inspect_err(|error| tracing::warn!("the learner cannot be restarted: {}", error.message.quote()))
            .is_ok())
    }

    fn restart_takes(&self) -> Duration {
        STARTS_AGAIN
    }

    async fn age(&self) -> Option<Duration> {
        self.processes.age().await
    }

    async fn running(&self) -> Running {
        let runs = self.runs().await;
        let (Ok(kubelet), Ok(folder)) = (self.kubelet(), self.folder()) else { return Running::Unknown };
        let since = match folder.found() {
            Ok(Found::Ours { since, .. }) => since,
            Ok(_) if runs => return Running::Yes,
            Ok(Found::Foreign { .. }) => folder.manifest().metadata().and_then(|file| file.modified()).unwrap_or(self.made),
            Ok(_) => return Running::No { log: vec![format!("its manifest {} is gone", folder.manifest().display())] },
            Err(_) => return Running::Unknown,
        };
        let starts = Starts::since(&kubelet.pod_logs(), since);
        if !runs && self.was_unfenced(&starts) {
            return Running::Unknown;
        }
        let asked_for = self.asked_for.load(Ordering::Relaxed);
        if !runs && starts.restarts < asked_for {
            // The kubelet is about to start it again, and its log does not say why it ended.
            return Running::Unknown;
        }
        // An etcd that ran before the kubelet was started may have ended with the node. A kubelet that was just started
        // is not in a back-off.
        let kubelet_began = || process_table::started(KUBELET).into_iter().max().unwrap_or(self.made);
        let away = self.stays_away(!runs && starts.written_since(kubelet_began()));
        // Restarts from before this command say nothing about a member that has recovered since.
        let earlier = self.earlier_restarts.fetch_min(starts.restarts, Ordering::Relaxed);
        let restarts = starts.restarts.saturating_sub(earlier).saturating_sub(asked_for);
        if runs && restarts < LOOP {
            return Running::Yes;
        }
        let Some(newest) = &starts.newest else { return Running::Unknown };
        let mut words = starts.last_words(LAST_WORDS);
        let log = newest.display();
        match log::meaning(&words) {
            Some(meaning) => words.push(format!("{meaning} (its log: {log})")),
            None if restarts >= LOOP => {
                words.push(format!("the kubelet has restarted it {restarts} times (its log: {log})"));
            }
            None if away => {
                words.push(format!("it has exited, and the kubelet waits before it starts it again (its log: {log})"))
            }
            // The kubelet may be about to start it again.
            None => return Running::Unknown,
        }
        Running::No { log: words }
    }

    async fn is_orphaned(&self) -> bool {
        matches!(self.has_manifest(), Ok(false)) && self.runs_as_pod().await
    }

    async fn where_to_look(&self) -> Vec<Message> {
        let Ok(folder) = self.folder() else { return Vec::new() };
        let path = folder.manifest();
        let (Ok(kubelet), Ok(Found::Ours { since, .. })) = (self.kubelet(), folder.found()) else { return Vec::new() };
        let mut hints = Vec::new();
        match Starts::since(&kubelet.pod_logs(), since).newest {
            Some(log) => hints.push(message!("its log: {}", log.display())),
            None => {
                hints.push(message!(
                    "the kubelet has not started anything from {} yet: see `journalctl -u kubelet`",
                    path.display()
                ));
                hints.push(message!(
                    "check that this node has the image: `crictl images`; if not, `crictl pull {}`",
                    self.find_image()
                ));
            }
        }
        hints.push("see its containers: `crictl ps -a --name etcd`".into());
        hints
    }

    async fn stop(&self, whose: &Identity) -> Result<Guarded, Problem> {
        let _no_start_meanwhile = self.one_at_a_time.lock().await;
        if let Some(theirs) = self.others(whose).await? {
            return Ok(Guarded::NotOurs(theirs));
        }
        let pods = self.pods()?;
        let removed = match self.found()? {
            Some((folder, _)) => folder.remove()?,
            None => false,
        };
        if removed || pods.held() || self.runs().await {
            self.let_go(whose, &pods).await?;
        }
        self.stays_away(false);
        Ok(Guarded::Done(()))
    }

    /// Returns what shows that another program's manifest now starts this member: a manifest that runner did not write,
    /// with this member's data or none in the data directory. For example, `kubeadm reset` and `kubeadm join` leave
    /// this state, and continue with the learner that they find.
    async fn taken_over(&self, whose: &Identity) -> Result<Option<String>, Problem> {
        let Some((folder, Found::Foreign { what })) = self.found()? else { return Ok(None) };
        Ok(match data_dir::claimed(self.config.member.directories(), whose).await? {
            Claim::Its | Claim::Nobodys => Some(format!("{} is {what}", folder.manifest().display())),
            Claim::Others(_) => None,
        })
    }

    /// Always moves the data aside, because kubeadm's tools and the kubelet work on the same directory.
    async fn discard_data(&self, whose: &Identity, how: Discard) -> Result<Guarded<Option<PathBuf>>, Problem> {
        let _no_start_meanwhile = self.one_at_a_time.lock().await;
        let directories = self.config.member.directories();
        if let Some(theirs) = self.others(whose).await? {
            return Ok(Guarded::NotOurs(theirs));
        }
        if self.runs().await {
            return Err(data_dir::refuse_running(&self.config.member.data_dir));
        }
        if self.has_manifest()? {
            return Err(refuse(
                "the member's manifest is still in the kubelet's manifests directory",
                &["stop the member first"],
            ));
        }
        let (whose, how) = (*whose, Discard { keep: true, ..how });
        blocking(move || data_dir::discard_its(&directories, &whose, how)).await
    }

    async fn data_size(&self) -> u64 {
        data_dir::sized(&self.config.member.data_dir).await
    }

    async fn free_space(&self) -> Option<u64> {
        data_dir::free_space(&self.config.member.data_dir).await
    }
}
