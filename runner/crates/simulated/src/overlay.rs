//! Lets a test change some answers of a cluster, and passes all other calls on.

use async_trait::async_trait;
use jiff::Timestamp;
use runner_core::cluster::history::{ClusterHistory, HistoryWrite};
use runner_core::cluster::metrics::{Scrape, Series};
use runner_core::cluster::policy_keys::PolicyKeys;
use runner_core::cluster::{Cluster, Member, MemberId, MemberList, MemberMetrics, MemberStatus, Result};

/// The calls that a test may answer itself. By default, each goes to the inner cluster.
#[async_trait]
pub trait Overlay: Send + Sync {
    /// Returns the cluster that answers in the end.
    fn inner(&self) -> &dyn Cluster;

    /// Returns the endpoint at which a call to this one arrives.
    fn route(&self, endpoint: &str) -> String {
        endpoint.to_owned()
    }

    /// See [`Cluster::member_list`].
    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.inner().member_list(&self.route(endpoint)).await
    }

    /// See [`Cluster::local_member_list`].
    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.inner().local_member_list(&self.route(endpoint)).await
    }

    /// See [`Cluster::status`].
    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        self.inner().status(&self.route(endpoint)).await
    }

    /// See [`Cluster::propose`].
    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.inner().propose(&self.route(endpoint)).await
    }

    /// See [`Cluster::add_learner`].
    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        self.inner().add_learner(&self.route(endpoint), peer_urls).await
    }

    /// See [`Cluster::promote`].
    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.inner().promote(&self.route(endpoint), id).await
    }

    /// See [`Cluster::remove`].
    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.inner().remove(&self.route(endpoint), id).await
    }

    /// See [`Cluster::linearizable_read`].
    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.inner().linearizable_read(&self.route(endpoint)).await
    }

    /// See [`Cluster::peer_members`].
    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        self.inner().peer_members(peer_url).await
    }

    /// See [`Cluster::connected`].
    async fn connected(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.inner().connected(&self.route(endpoint), other).await
    }

    /// See [`Cluster::metrics`].
    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics> {
        self.inner().metrics(metrics_url).await
    }
}

/// The cluster as a run sees it through an overlay.
pub struct Overlaid<T>(pub T);

#[async_trait]
impl<T: Overlay> Cluster for Overlaid<T> {
    async fn member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.0.member_list(endpoint).await
    }

    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.0.local_member_list(endpoint).await
    }

    async fn certificate_end(&self, url: &str) -> Option<Timestamp> {
        self.0.inner().certificate_end(url).await
    }

    async fn status(&self, endpoint: &str) -> Result<MemberStatus> {
        self.0.status(endpoint).await
    }

    async fn propose(&self, endpoint: &str) -> Result<()> {
        self.0.propose(endpoint).await
    }

    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId> {
        self.0.add_learner(endpoint, peer_urls).await
    }

    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.0.promote(endpoint, id).await
    }

    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()> {
        self.0.remove(endpoint, id).await
    }

    async fn linearizable_read(&self, endpoint: &str) -> Result<()> {
        self.0.linearizable_read(endpoint).await
    }

    async fn read_revision(&self, endpoint: &str) -> Option<u64> {
        self.0.inner().read_revision(&self.0.route(endpoint)).await
    }

    async fn read_linearizable_revision(&self, endpoint: &str) -> Result<Option<u64>> {
        self.0.inner().read_linearizable_revision(&self.0.route(endpoint)).await
    }

    async fn peer_members(&self, peer_url: &str) -> Result<MemberList> {
        self.0.peer_members(peer_url).await
    }

    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        self.0.inner().try_peer_port(peer_url).await
    }

    async fn listens(&self, peer_url: &str) -> bool {
        self.0.inner().listens(peer_url).await
    }

    async fn connected(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.0.connected(endpoint, other).await
    }

    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.0.inner().hears_from(&self.0.route(endpoint), other).await
    }

    async fn received_bytes(&self, endpoint: &str, from: MemberId) -> Option<u64> {
        self.0.inner().received_bytes(&self.0.route(endpoint), from).await
    }

    async fn has_dialled(&self, endpoint: &str, voter: &Member, learner: &Member) -> bool {
        self.0.inner().has_dialled(&self.0.route(endpoint), voter, learner).await
    }

    async fn read_policy_keys(&self, endpoint: &str) -> Result<PolicyKeys> {
        self.0.inner().read_policy_keys(&self.0.route(endpoint)).await
    }

    async fn write_policy_keys(&self, endpoint: &str, before: &PolicyKeys, after: &PolicyKeys) -> Result<bool> {
        self.0.inner().write_policy_keys(&self.0.route(endpoint), before, after).await
    }

    async fn read_history(&self, endpoint: &str, limit: usize) -> Result<ClusterHistory> {
        self.0.inner().read_history(&self.0.route(endpoint), limit).await
    }

    async fn write_history(&self, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>> {
        self.0.inner().write_history(&self.0.route(endpoint), write).await
    }

    async fn lacks_connection_from(&self, voter: &Member, learner: &Member, list: &MemberList) -> bool {
        self.0.inner().lacks_connection_from(voter, learner, list).await
    }

    async fn is_forced(&self, endpoint: &str) -> Option<bool> {
        self.0.inner().is_forced(&self.0.route(endpoint)).await
    }

    async fn move_leader(&self, endpoint: &str, to: MemberId) -> Result<()> {
        self.0.inner().move_leader(&self.0.route(endpoint), to).await
    }

    async fn downgrade_target(&self, endpoint: &str) -> Result<Option<String>> {
        self.0.inner().downgrade_target(&self.0.route(endpoint)).await
    }

    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics> {
        self.0.metrics(metrics_url).await
    }

    async fn read_series(&self, endpoint: &str, series: &[Series]) -> Result<Scrape> {
        self.0.inner().read_series(&self.0.route(endpoint), series).await
    }
}
