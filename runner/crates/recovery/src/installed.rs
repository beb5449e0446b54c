//! The real node.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::Cluster as _;
use runner_core::cluster::history::HistoryEntry;
use runner_core::diagnosis::{Fence, Position};
use runner_core::pipeline::Interrupt;
use runner_core::pipeline::serving::{AtRefusal, wait_until_serving};
use runner_core::ports::{Identity, MemberSpec, Running};
use runner_core::{Failure, Problem, message, runner};
use runner_database::stored::Recoveries;
use runner_etcd::EtcdCluster;
use runner_etcd::claim::Claim;
use runner_launch::Installation;
use runner_launch::recovery::{Programs, Staging, check_service, is_member_database, lift_hold, reinstate, suspend};
use runner_launch::wal::read_header;
use tokio::sync::Mutex;

use crate::node::{Age, GivenPrograms, Node, StoredData};
use crate::{Request, Snapshot};
use runner_database::{ContentsError, contents, read_last_renewal, stored};

pub(crate) struct InstalledNode {
    installation: Installation,
    staging: Staging,
    cluster: Arc<EtcdCluster>,
    claim: Mutex<Claim>,
}

impl InstalledNode {
    pub(crate) fn new(installation: Installation, cluster: Arc<EtcdCluster>) -> Self {
        Self { staging: Staging::of(&installation), installation, cluster, claim: Mutex::default() }
    }

    async fn find_programs(&self, request: &Request, given: &GivenPrograms) -> Result<Programs, Problem> {
        let (etcd, etcdutl) = (given.etcd.as_deref(), given.etcdutl.as_deref());
        let find = || Programs::find(&self.installation, etcd, etcdutl, request.restores_database());
        let mut found = find().await;
        if found.is_err() {
            // A container that keeps crashing may have ended while its programs were checked.
            found = find().await;
        }
        let Err(problem) = found else { return found };
        let needs_only_bump =
            request.snapshot.is_none() && Programs::find(&self.installation, etcd, etcdutl, false).await.is_ok();
        if !needs_only_bump {
            return Err(problem);
        }
        let text = message!("cannot raise the revision, so clients that watch would miss writes: {}", problem.message);
        Err(Problem { message: text, hints: problem.hints }
            .hint("to recover without etcdutl, add --bump-revision=0, and restart all clients afterwards"))
    }
}

/// Reads a database or a snapshot.
pub(crate) fn read_database(path: &Path) -> Result<StoredData, Problem> {
    read_file(path, |file| {
        let index = contents::read_index(file)?;
        let log = path.ancestors().nth(2).filter(|_| is_member_database(path)).map(|member| member.join("wal"));
        Ok(StoredData {
            term: stored::read_term(file)?,
            cluster_id: log.and_then(|log| read_header(&log).ok()).map(|identity| identity.cluster_id),
            removed: Vec::from_iter(contents::read_removed(file)?),
            position: Position { index: Some(index), ..stored::read_position(file).unwrap_or_default() },
            members: contents::read_members(file)?,
            alarms: stored::read_alarms(file)?,
            users: stored::read_users(file)?,
            age: read_age(file),
        })
    })
}

fn read_age(file: &File) -> Option<Age> {
    match read_last_renewal(file) {
        Some(time) => Some(Age::Written(time)),
        None => Some(Age::Unchanged(file.metadata().ok()?.modified().ok()?.try_into().ok()?)),
    }
}

/// Reads something from a database or a snapshot. An error names the file.
pub(crate) fn read_file<T>(path: &Path, read: impl Fn(&File) -> Result<T, ContentsError>) -> Result<T, Problem> {
    let unusable = |reason: &dyn std::fmt::Display| Problem::new(format!("cannot use {}: {reason}", path.display()));
    // Opening a pipe would wait for a writer.
    if path.exists() && !path.is_file() {
        return Err(unusable(&"it is not a file"));
    }
    read(&File::open(path).map_err(|error| unusable(&error))?).map_err(|error| unusable(&error))
}

#[async_trait]
impl Node for InstalledNode {
    fn data_dir_name(&self) -> String {
        self.installation.get_launcher().data_dir_name()
    }

    fn database_path(&self) -> PathBuf {
        self.staging.live_database()
    }

    fn election_timeout(&self) -> Duration {
        self.installation.get_launcher().election_timeout()
    }

    async fn listens_at(&self, url: &str) -> bool {
        self.installation.listens_at(url).await
    }

    fn read_data(&self) -> Result<StoredData, Problem> {
        read_database(&self.database_path())
    }

    fn read_identity(&self) -> Result<Option<Identity>, Problem> {
        Ok(self.staging.inspect_live()?.identify())
    }

    fn read_snapshot(&self, snapshot: &Snapshot) -> Result<Option<StoredData>, Problem> {
        let data = read_database(&snapshot.path).map_err(|problem| {
            problem
                .hint(message!("give a file that {} or `etcdctl snapshot save` has written", runner!(Snapshot).mentioned()))
        })?;
        snapshot.check_unchanged()?;
        Ok((!snapshot.is_at(&self.database_path())).then_some(data))
    }

    fn read_origins(&self, snapshot: &Snapshot) -> Result<Recoveries, Problem> {
        read_file(&snapshot.path, stored::read_origins)
    }

    fn read_last_entry(&self, snapshot: &Snapshot) -> Option<HistoryEntry> {
        read_file(&snapshot.path, stored::read_history).ok()?.entries.into_values().next_back()
    }

    fn find_last_write(&self) -> u64 {
        self.staging.find_last_write()
    }

    fn find_v2_key(&self) -> Option<String> {
        self.staging.find_v2_key()
    }

    async fn is_running(&self) -> bool {
        self.installation.get_launcher().running().await == Running::Yes
    }

    async fn check_ready(&self, request: &Request, given: &GivenPrograms) -> Result<Programs, Problem> {
        request.snapshot.as_ref().map_or(Ok(()), Snapshot::verify)?;
        let programs = self.find_programs(request, given).await;
        let snapshot = request.snapshot.as_ref().map(|snapshot| snapshot.path.as_path());
        let bumps_copy = snapshot.is_none() && request.restores_database();
        let room = self.staging.check_room(snapshot, bumps_copy).await.map_err(|problem| match bumps_copy {
            true => problem.hint("with --bump-revision=0 it needs less, but revisions may go back"),
            false => problem,
        });
        let checks = [check_service(&self.installation).await, self.staging.check_mounts(), room];
        let problems = checks.into_iter().filter_map(Result::err).chain(programs.as_ref().err().cloned());
        problems.reduce(Problem::and).map_or(programs, Err)
    }

    async fn secure_programs(&self, request: &Request, given: &GivenPrograms, folder: &Path) -> Result<Programs, Problem> {
        if let Ok(programs) = self.find_programs(request, given).await?.secure(folder) {
            return Ok(programs);
        }
        // A container that keeps crashing may end between the check and the copy.
        self.find_programs(request, given).await?.secure(folder)
    }

    async fn suspend(&self, folder: &Path) -> Result<(), Problem> {
        suspend(&self.installation, folder).await
    }

    async fn reinstate(&self, folder: &Path, spec: Option<&MemberSpec>) -> Result<(), Problem> {
        reinstate(&self.installation, folder, spec).await
    }

    fn lift_hold(&self) -> Result<(), Problem> {
        lift_hold(&self.installation)
    }

    async fn hold_peer_port(&self, url: &str) -> Result<(), Problem> {
        self.claim.lock().await.hold(url).await.map_err(|error| Problem::new(format!("cannot listen at {url}: {error}")))
    }

    async fn announce_win(&self) {
        self.claim.lock().await.win();
    }

    async fn release_peer_ports(&self) {
        let claim = std::mem::take(&mut *self.claim.lock().await);
        claim.release().await;
    }

    async fn discard_staged(&self, programs: &Programs) -> Result<(), Problem> {
        self.staging.discard(programs).await
    }

    async fn stage_copy(&self) -> Result<(), Problem> {
        self.staging.copy_live().await
    }

    async fn stage_restore(
        &self,
        programs: &Programs,
        snapshot: Option<&Path>,
        spec: &MemberSpec,
        token: &str,
        bump: u64,
    ) -> Result<(), Problem> {
        match snapshot {
            Some(snapshot) => self.staging.restore(programs, snapshot, spec, token, bump).await,
            None => self.staging.bump(programs, spec, token, bump).await,
        }
    }

    async fn stage_fence(&self, fence: &Fence) -> Result<(), Problem> {
        self.staging.write_fence(fence)
    }

    async fn run_staged(
        &self,
        programs: &Programs,
        spec: &MemberSpec,
        is_forced: bool,
        log_file: &Path,
    ) -> Result<u64, Failure> {
        let etcd = self.staging.start_etcd(programs, spec, is_forced, log_file).await.map_err(Failure::launch)?;
        let refusal = self.cluster.find_login_refusal(&etcd.client_socket()).await;
        let discarded = etcd.stop().await.map_err(Failure::launch)?;
        match refusal {
            Some(error) => Err(Failure::bad_input(format!("the new cluster would refuse this login: {error}"))
                .hint("check the password, and that the user has the role root")),
            None => Ok(discarded),
        }
    }

    async fn read_staged(&self) -> Result<(Identity, StoredData), Problem> {
        let identity = self.staging.inspect().await?.identify().ok_or("the prepared data is not a member's")?;
        Ok((identity, read_database(&self.staging.staged_database())?))
    }

    async fn seal_staged(&self) -> Result<(), Problem> {
        self.staging.seal().await
    }

    fn is_prepared(&self) -> bool {
        self.staging.is_prepared()
    }

    fn has_staged_database(&self) -> bool {
        self.staging.staged_database().exists()
    }

    fn find_old_data(&self, time: &str) -> Vec<PathBuf> {
        self.staging.find_old_data(time)
    }

    async fn exchange(&self, time: &str) -> Result<Vec<PathBuf>, Problem> {
        self.staging.exchange(time)
    }

    async fn wait_until_serving(&self, endpoint: &str, limit: Duration, interrupt: &Interrupt) -> Result<(), Failure> {
        wait_until_serving(self.installation.get_launcher(), &*self.cluster, endpoint, limit, interrupt, AtRefusal::Fail)
            .await?;
        let status =
            self.cluster.status(endpoint).await.map_err(|error| Failure::cluster("cannot read its status", &error))?;
        let answering = Identity { cluster_id: status.cluster_id, member_id: status.member_id };
        if self.read_identity().ok().flatten() == Some(answering) && self.installation.is_data_in_use().await {
            return Ok(());
        }
        let text = format!("the etcd at {endpoint} does not run on the recovered data in {}", self.data_dir_name());
        Err(Failure::bad_input(text)
            .hint("keep clients away from that etcd, stop it, and make its unit or manifest use that directory"))
    }
}
