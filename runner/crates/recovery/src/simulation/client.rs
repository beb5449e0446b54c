//! What the simulated members answer.

use std::time::Duration;

use async_trait::async_trait;
use jiff::Timestamp;
use runner_core::cluster::history::{ClusterHistory, HistoryWrite};
use runner_core::cluster::metrics::{Scrape, Series};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{
    Alarm, Cluster, ClusterError, Member, MemberId, MemberList, MemberMetrics, MemberStatus, Reason, Result,
};
use runner_core::diagnosis::{Origin, OriginsError, RecoveryClient};
use tokio::time::sleep;

use super::world::{Data, Process, State, World, find_host};

const ROUND_TRIP: Duration = Duration::from_millis(2);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(2);
const READ_TIMEOUT: Duration = Duration::from_secs(3);

/// The client on one host. It has the login for that host's member.
pub(super) struct Client {
    pub(super) world: World,
    pub(super) host: usize,
}

fn list(data: &Data) -> MemberList {
    MemberList { cluster_id: data.cluster_id, members: data.members.clone() }
}

impl Client {
    /// Returns the host at this URL if something accepts the connection.
    async fn connect(&self, url: &str) -> Result<usize> {
        let host = find_host(url);
        sleep(if self.world.is_usable(host) { ROUND_TRIP } else { CONNECT_TIMEOUT }).await;
        let state = self.world.lock();
        let node = &state.hosts[host];
        let is_open = node.process != Process::Stopped || (node.claim.is_some() && url.ends_with(":2380"));
        let tells_nothing = node.process != Process::Serving || node.asks_for_login;
        let is_hidden = state.is_blind && tells_nothing && host != self.host;
        match is_open && !node.is_cut_off && !is_hidden {
            true => Ok(host),
            false => Err(ClusterError::new(Reason::Unreachable, "cannot connect", url)),
        }
    }

    async fn call<T: Send>(
        &self,
        url: &str,
        needs_quorum: bool,
        answer: impl FnOnce(&mut State, usize) -> T + Send,
    ) -> Result<T> {
        let host = self.connect(url).await?;
        {
            let mut state = self.world.lock();
            let node = &state.hosts[host];
            if node.process == Process::Serving {
                if node.asks_for_login && host != self.host {
                    return Err(ClusterError::new(Reason::Unauthenticated, "etcdserver: user name is empty", url));
                }
                if needs_quorum && node.data.as_ref().unwrap().is_learner() {
                    return Err(ClusterError::new(Reason::NotSupportedForLearner, "rpc not supported for learner", url));
                }
                if !needs_quorum || state.find_cluster(host).is_some() {
                    return Ok(answer(&mut state, host));
                }
            }
        }
        sleep(READ_TIMEOUT).await;
        Err(ClusterError::new(Reason::DeadlineExceeded, "no answer", url))
    }

    async fn read<T: Send>(&self, url: &str, needs_quorum: bool, answer: impl FnOnce(&Data) -> T + Send) -> Result<T> {
        self.call(url, needs_quorum, |state, host| answer(state.get_running(host).unwrap())).await
    }
}

#[async_trait]
impl Cluster for Client {
    async fn read_history(&self, _endpoint: &str, _limit: usize) -> Result<ClusterHistory> {
        Ok(ClusterHistory::default())
    }

    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.read(endpoint, true, list).await
    }

    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.read(endpoint, false, list).await
    }

    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        let describe = |state: &mut State, host: usize| {
            let data = state.get_running(host).unwrap();
            let leader = state.find_cluster(host).map(|peers| state.get_running(peers[0]).unwrap().id);
            MemberStatus {
                cluster_id: data.cluster_id,
                member_id: data.id,
                version: "3.7.5".to_owned(),
                db_size: 0,
                db_size_in_use: 0,
                // A learner never campaigns.
                leader: leader.or(data.is_learner().then(|| data.members[0].id)),
                raft_index: data.index,
                raft_applied_index: data.index,
                raft_term: 2,
                learner: data.is_learner(),
                errors: Vec::new(),
                round_trip: ROUND_TRIP,
            }
        };
        self.call(endpoint, false, describe).await
    }

    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.read(endpoint, true, |_| ()).await
    }

    async fn add_learner(&self, _: &str, _: &[String]) -> Result<MemberId> {
        panic!("a recovery adds nobody")
    }

    async fn promote(&self, _: &str, _: MemberId) -> Result<()> {
        panic!("a recovery promotes nobody")
    }

    async fn remove(&self, _: &str, _: MemberId) -> Result<()> {
        panic!("this etcd keeps no learner when it is forced")
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.read(endpoint, true, |_| ()).await
    }

    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        let host = self.connect(peer_url).await?;
        self.world
            .lock()
            .get_running(host)
            .map(list)
            .ok_or_else(|| ClusterError::new(Reason::ConnectionLost, "closed", peer_url))
    }

    async fn listens(&self, url: &str) -> bool {
        let is_open = self.connect(url).await.is_ok();
        match &mut self.world.lock().hosts[find_host(url)].crash_loop {
            Some(is_starting) if url.ends_with(":2380") => std::mem::replace(is_starting, !*is_starting),
            _ => is_open,
        }
    }

    async fn connected(&self, _: &str, _: MemberId) -> Result<Option<bool>> {
        Ok(Some(true))
    }

    async fn metrics(&self, url: &str) -> Result<MemberMetrics> {
        Err(ClusterError::new(Reason::Unreachable, "no metrics", url))
    }

    async fn read_series(&self, endpoint: &str, _: &[Series]) -> Result<Scrape> {
        Err(ClusterError::new(Reason::Unreachable, "no metrics", endpoint))
    }

    async fn read_revision(&self, endpoint: &str) -> Option<u64> {
        self.read(endpoint, false, |data| data.revision).await.ok()
    }

    async fn read_linearizable_revision(&self, endpoint: &str) -> Result<Option<u64>> {
        self.read(endpoint, true, |data| Some(data.revision)).await
    }

    async fn certificate_end(&self, _url: &str) -> Option<Timestamp> {
        None
    }

    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        self.peer_members(peer_url).await.map(|_| None)
    }

    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.connected(endpoint, other).await
    }

    async fn received_bytes(&self, _: &str, _: MemberId) -> Option<u64> {
        None
    }

    async fn has_dialled(&self, _: &str, _: &Member, _: &Member) -> bool {
        true
    }

    async fn read_policy_keys(&self, _: &str) -> Result<PolicyKeys> {
        Ok(PolicyKeys::default())
    }

    async fn write_policy_keys(&self, _: &str, _: &PolicyKeys, _: &PolicyKeys) -> Result<bool> {
        panic!("this cluster has no policies")
    }

    async fn write_history(&self, endpoint: &str, _: &HistoryWrite) -> Result<Option<i64>> {
        Err(ClusterError::new(Reason::Other, "this cluster keeps no history", endpoint))
    }

    async fn lacks_connection_from(&self, _: &Member, _: &Member, _: &MemberList) -> bool {
        false
    }

    async fn is_forced(&self, _: &str) -> Option<bool> {
        None
    }

    async fn move_leader(&self, _: &str, _: MemberId) -> Result<()> {
        panic!("a recovery moves no leader")
    }

    async fn downgrade_target(&self, _: &str) -> Result<Option<String>> {
        Ok(None)
    }
}

#[async_trait]
impl RecoveryClient for Client {
    async fn count_keys(&self, endpoint: &str) -> Option<u64> {
        self.read(endpoint, false, |data| data.writes).await.ok()
    }

    async fn is_recovering(&self, peer_url: &str, waits: bool) -> bool {
        let Ok(host) = self.connect(peer_url).await else { return false };
        loop {
            let claim = self.world.lock().hosts[host].claim;
            if claim != Some(false) || !waits {
                return claim.is_some();
            }
            sleep(ROUND_TRIP).await;
        }
    }

    async fn read_origins(&self, endpoint: &str) -> Result<Vec<Origin>, OriginsError> {
        Ok(self.read(endpoint, true, |data| data.origins.clone()).await?)
    }

    async fn write_origin(&self, endpoint: &str, origin: &Origin, _entry: Option<&HistoryWrite>) -> Result<()> {
        let write = |state: &mut State, host: usize| {
            if let Some(data) = state.hosts[host].data.as_mut().filter(|data| !data.origins.contains(origin)) {
                data.origins.push(origin.clone());
                (data.index, data.revision) = (data.index + 1, data.revision + 1);
            }
        };
        self.call(endpoint, true, write).await
    }

    async fn list_cleaned(&self, endpoint: &str) -> Result<Vec<String>> {
        self.read(endpoint, true, |data| data.cleaned.clone()).await
    }

    async fn mark_cleaned(&self, endpoint: &str, key: &str) -> Result<()> {
        let write = |state: &mut State, host: usize| {
            let data = state.hosts[host].data.as_mut().unwrap();
            data.cleaned.push(key.to_owned());
            (data.index, data.revision) = (data.index + 1, data.revision + 1);
            state.converge();
        };
        self.call(endpoint, true, write).await
    }

    async fn replace_policy_keys(&self, _: &str, _: &PolicyKeys, _: &PolicyKeys, _: Option<&HistoryWrite>) -> Result<bool> {
        panic!("no simulated node has old data with policies")
    }

    async fn disarm(&self, _: &str, _: Alarm) -> Result<()> {
        panic!("no alarm is raised")
    }
}
