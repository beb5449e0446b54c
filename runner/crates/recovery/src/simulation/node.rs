//! A simulated node, whose every action can fail, or be the last one before a kill.

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::history::HistoryEntry;
use runner_core::diagnosis::Fence;
use runner_core::pipeline::Interrupt;
use runner_core::ports::{Identity, MemberSpec};
use runner_core::terms::Outcome;
use runner_core::{Failure, Problem};
use runner_database::stored::Recoveries;
use runner_launch::recovery::Programs;
use tokio::sync::Notify;
use tokio::time::sleep;

use super::world::{Data, Fault, Process, State, World, make_member};
use crate::node::{GivenPrograms, Node, StoredData};
use crate::{Request, Snapshot};

const ACTION_TIME: Duration = Duration::from_millis(100);

/// The message of a planned failure, which does not come again.
pub(super) const HICCUP: &str = "the disk has hiccuped";

pub(super) struct SimulatedNode {
    pub(super) world: World,
    pub(super) host: usize,
    /// Ends the command.
    pub(super) kill: Arc<Notify>,
}

fn describe(data: &Data) -> StoredData {
    StoredData {
        position: data.position(),
        members: data.members.clone(),
        removed: data.removed.clone(),
        ..StoredData::default()
    }
}

fn identify(data: &Data) -> Identity {
    Identity { cluster_id: data.cluster_id, member_id: data.id }
}

impl SimulatedNode {
    async fn act<T: Send>(&self, action: impl FnOnce(&mut State) -> T + Send) -> Result<T, Problem> {
        sleep(ACTION_TIME).await;
        {
            let mut state = self.world.lock();
            let number = state.actions;
            state.actions += 1;
            match state.fault {
                Some(Fault::Fail(at)) if at == number => return Err(HICCUP.into()),
                Some(Fault::KillBefore(at)) if at == number => {}
                Some(Fault::KillAfter(at)) if at == number => drop(action(&mut state)),
                _ => return Ok(action(&mut state)),
            }
        }
        self.kill.notify_one();
        std::future::pending().await
    }
}

#[async_trait]
impl Node for SimulatedNode {
    fn data_dir_name(&self) -> String {
        format!("/m{}", self.host)
    }

    fn database_path(&self) -> PathBuf {
        format!("/m{}/db", self.host).into()
    }

    fn election_timeout(&self) -> Duration {
        Duration::from_secs(1)
    }

    async fn listens_at(&self, _: &str) -> bool {
        false
    }

    fn lift_hold(&self) -> Result<(), Problem> {
        Ok(())
    }

    fn read_data(&self) -> Result<StoredData, Problem> {
        let host = &self.world.lock().hosts[self.host];
        host.data.as_ref().filter(|_| !host.is_damaged).map(describe).ok_or_else(|| "the database cannot be used".into())
    }

    fn read_identity(&self) -> Result<Option<Identity>, Problem> {
        Ok(self.world.lock().hosts[self.host].data.as_ref().map(identify))
    }

    fn read_snapshot(&self, snapshot: &Snapshot) -> Result<Option<StoredData>, Problem> {
        let state = self.world.lock();
        let mut data = state.snapshot.as_ref().filter(|_| snapshot.path != self.database_path()).map(describe);
        if let Some(data) = data.as_mut().filter(|_| state.is_blind) {
            data.members.clear();
        }
        Ok(data)
    }

    fn read_origins(&self, snapshot: &Snapshot) -> Result<Recoveries, Problem> {
        let state = self.world.lock();
        let data = if snapshot.path == self.database_path() { &state.hosts[self.host].data } else { &state.snapshot };
        Ok(Recoveries::Known(data.iter().flat_map(|data| data.origins.clone()).collect()))
    }

    fn read_last_entry(&self, _: &Snapshot) -> Option<HistoryEntry> {
        None
    }

    fn find_last_write(&self) -> u64 {
        0
    }

    fn find_v2_key(&self) -> Option<String> {
        None
    }

    async fn is_running(&self) -> bool {
        self.world.lock().hosts[self.host].process != Process::Stopped
    }

    async fn check_ready(&self, request: &Request, _: &GivenPrograms) -> Result<Programs, Problem> {
        let etcdutl = request.restores_database().then_some("etcdutl");
        Ok(serde_json::from_value(serde_json::json!({ "etcd": "etcd", "etcdutl": etcdutl })).unwrap())
    }

    async fn secure_programs(&self, request: &Request, given: &GivenPrograms, _: &Path) -> Result<Programs, Problem> {
        self.check_ready(request, given).await
    }

    async fn suspend(&self, _: &Path) -> Result<(), Problem> {
        self.act(|state| state.hosts[self.host].process = Process::Stopped).await
    }

    async fn reinstate(&self, _: &Path, spec: Option<&MemberSpec>) -> Result<(), Problem> {
        self.act(|state| spec.map_or((), |_| state.start(self.host))).await
    }

    async fn hold_peer_port(&self, _: &str) -> Result<(), Problem> {
        self.world.lock().hosts[self.host].claim = Some(false);
        Ok(())
    }

    async fn announce_win(&self) {
        self.world.lock().hosts[self.host].claim = Some(true);
    }

    async fn release_peer_ports(&self) {
        self.world.lock().hosts[self.host].claim = None;
    }

    async fn discard_staged(&self, _: &Programs) -> Result<(), Problem> {
        self.act(|state| state.hosts[self.host].staged = None).await
    }

    async fn stage_copy(&self) -> Result<(), Problem> {
        self.act(|state| state.hosts[self.host].staged = state.hosts[self.host].data.clone()).await
    }

    async fn stage_restore(
        &self,
        _: &Programs,
        snapshot: Option<&Path>,
        _: &MemberSpec,
        _: &str,
        bump: u64,
    ) -> Result<(), Problem> {
        let restore = |state: &mut State| {
            let source = match snapshot {
                None => &state.hosts[self.host].staged,
                Some(path) if path == self.database_path() => &state.hosts[self.host].data,
                Some(_) => &state.snapshot,
            };
            let (source, id) = (source.clone().unwrap(), 1000 + state.actions as u64);
            let own = make_member(self.host, id, false);
            let restored = Data {
                cluster_id: id,
                id: own.id,
                members: vec![own],
                removed: Vec::new(),
                generation: state.actions,
                index: 1,
                revision: source.revision + bump,
                ..source
            };
            state.hosts[self.host].staged = Some(restored);
        };
        self.act(restore).await
    }

    async fn stage_fence(&self, fence: &Fence) -> Result<(), Problem> {
        let write = |state: &mut State| {
            let staged = state.hosts[self.host].staged.as_mut().unwrap();
            (staged.cluster_id, staged.removed) = (fence.cluster_id, fence.removed.clone());
        };
        self.act(write).await
    }

    async fn run_staged(&self, _: &Programs, _: &MemberSpec, is_forced: bool, _: &Path) -> Result<u64, Failure> {
        let run = |state: &mut State| {
            let staged = state.hosts[self.host].staged.as_mut().unwrap();
            assert!(!(is_forced && staged.is_learner()), "etcd cannot force a learner");
            let own = staged.id;
            if is_forced {
                staged.removed.extend(staged.members.extract_if(.., |member| member.id != own).map(|member| member.id));
                staged.generation = state.actions;
            }
            staged.index += 2;
        };
        self.act(run).await.map(|()| 0).map_err(Failure::launch)
    }

    async fn read_staged(&self) -> Result<(Identity, StoredData), Problem> {
        self.act(|state| state.hosts[self.host].staged.as_ref().map(|data| (identify(data), describe(data))).unwrap()).await
    }

    async fn seal_staged(&self) -> Result<(), Problem> {
        self.act(|_| ()).await
    }

    fn is_prepared(&self) -> bool {
        self.has_staged_database()
    }

    fn has_staged_database(&self) -> bool {
        self.world.lock().hosts[self.host].staged.is_some()
    }

    fn find_old_data(&self, time: &str) -> Vec<PathBuf> {
        Vec::from_iter(self.world.lock().hosts[self.host].archives.contains_key(time).then(|| time.into()))
    }

    async fn exchange(&self, time: &str) -> Result<Vec<PathBuf>, Problem> {
        let exchange = |state: &mut State| {
            let host = &mut state.hosts[self.host];
            if let Some(staged) = host.staged.take() {
                assert_eq!(host.process, Process::Stopped);
                host.archives.insert(time.to_owned(), host.data.replace(staged));
                (host.is_damaged, host.asks_for_login) = (false, false);
            }
        };
        self.act(exchange).await.map(|()| self.find_old_data(time))
    }

    async fn wait_until_serving(&self, _: &str, _: Duration, _: &Interrupt) -> Result<(), Failure> {
        let serves = self.act(|state| state.find_cluster(self.host).is_some()).await;
        if serves == Ok(true) { Ok(()) } else { Err(Failure::new(Outcome::TimedOut, "the member does not serve")) }
    }
}
