//! The released trait [`Cluster`].

use async_trait::async_trait;
use jiff::Timestamp;

use crate::cluster::{self, ClusterError, Member, MemberId, MemberList, MemberMetrics, MemberStatus, Reason, Result};
use crate::history::{ClusterHistory, HistoryWrite};
use crate::metrics::{Scrape, Series};
use crate::policy_keys::PolicyKeys;
use crate::requirement::Requirement;
use crate::unchecked;

/// The calls that runner makes to a cluster, each to one endpoint that the caller chooses.
///
/// An endpoint is a client URL (`https://10.0.0.1:2379`). Every call has its own short deadline and fails fast. No call
/// retries or chooses another endpoint: the caller decides which endpoint to ask and what to do about an error (see
/// [`View`](cluster::View) for endpoint roles, [`Reason::class`] for errors). Implementations may keep connections.
#[async_trait]
pub trait Cluster: Send + Sync {
    /// Returns the linearizable member list. A learner refuses the call. (etcd 3.4 returns the endpoint's own view; the
    /// real implementation makes it linearizable with a read first.)
    async fn member_list(&self, endpoint: &str) -> Result<MemberList>;

    /// Returns the member list as the endpoint knows it. Needs no quorum, so the list may be outdated. A learner refuses
    /// the call. By default this is the linearizable list.
    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList> {
        self.member_list(endpoint).await
    }

    /// Returns when the certificate that is served at this client or peer URL expires, if that is known.
    async fn certificate_end(&self, _url: &str) -> Option<Timestamp> {
        None
    }

    /// Returns the endpoint's own status. Needs no quorum, and learners answer too.
    async fn status(&self, endpoint: &str) -> Result<MemberStatus>;

    /// Sends one entry through consensus, and returns once the endpoint has applied it. Changes no key and no revision.
    /// A learner refuses the call.
    async fn propose(&self, endpoint: &str) -> Result<()>;

    /// Adds a member with these peer URLs as a learner and returns its id.
    async fn add_learner(&self, endpoint: &str, peer_urls: &[String]) -> Result<MemberId>;

    /// Makes the learner a voter. etcd refuses with [`Reason::LearnerNotReady`] until the learner has 90 % of the log.
    async fn promote(&self, endpoint: &str, id: MemberId) -> Result<()>;

    /// Removes the member.
    async fn remove(&self, endpoint: &str, id: MemberId) -> Result<()>;

    /// Reads one (absent or present) key linearizably: proves that the endpoint serves clients and reaches a quorum.
    async fn linearizable_read(&self, endpoint: &str) -> Result<()>;

    /// Returns the revision of the endpoint's own keys, or `None` if it does not tell. Needs no quorum, and learners answer too.
    async fn read_revision(&self, _endpoint: &str) -> Option<u64> {
        unchecked::note("Cluster::read_revision", "whether the learner has the leader's revision");
        None
    }

    /// Returns the revision of a linearizable read at this voter, or `None` if this client cannot tell.
    async fn read_linearizable_revision(&self, _endpoint: &str) -> Result<Option<u64>> {
        unchecked::note("Cluster::read_linearizable_revision", "whether the members have the same revision");
        Ok(None)
    }

    /// Returns the member list as the member at this *peer* URL knows it. Needs no quorum, so the list may be outdated.
    async fn peer_members(&self, peer_url: &str) -> Result<MemberList>;

    /// Connects to a member's peer port as the new member will: from this node, with the new member's certificate.
    /// Returns the time on the other member's clock, if it tells it. Succeeds without a connection if nothing is known of
    /// the new member's certificate.
    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>> {
        unchecked::note(
            "Cluster::try_peer_port",
            "whether the members accept the new member's certificate, and whether their clocks agree",
        );
        self.peer_members(peer_url).await.map(|_| None)
    }

    /// Whether anything accepts connections at this peer URL. An etcd that loads its data does, but answers nothing yet.
    async fn listens(&self, peer_url: &str) -> bool {
        !self.peer_members(peer_url).await.is_err_and(|error| error.reason == Reason::Unreachable)
    }

    /// Whether the member at this endpoint is connected to another one. `None` if that is not known.
    async fn connected(&self, _endpoint: &str, _other: MemberId) -> Result<Option<bool>> {
        unchecked::note("Cluster::connected", "whether the members are connected to each other");
        Ok(None)
    }

    /// Whether the member at this endpoint receives messages from another one now. A connection
    /// can outlive the process at its other end, and this cannot. May take a few seconds.
    ///
    /// `None` if that is not known: only the leader hears from every member that works.
    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>> {
        self.connected(endpoint, other).await
    }

    /// Returns how many bytes the member at this endpoint has received from another one, if known.
    async fn received_bytes(&self, _endpoint: &str, _from: MemberId) -> Option<u64> {
        None
    }

    /// Whether the `voter` at this endpoint is known to have opened a connection to the learner.
    /// If not, [`connected`](Self::connected) may be true only because the voter's first attempt
    /// has not timed out yet. By default, that answer is trusted at once.
    async fn has_dialled(&self, _endpoint: &str, _voter: &Member, _learner: &Member) -> bool {
        unchecked::note("Cluster::has_dialled", "whether each voter has opened its connection to the learner");
        true
    }

    /// Returns the cluster's stored policies and its requirement, as the voter at this endpoint has them. Needs no quorum.
    ///
    /// The default calls [`read_requirement`](Self::read_requirement), and fails while the cluster stores a policy.
    async fn read_policy_keys(&self, endpoint: &str) -> Result<PolicyKeys> {
        let requirement = self.read_requirement(endpoint).await?;
        PolicyKeys::from_marked_requirement(requirement).map_err(|text| ClusterError::new(Reason::Other, text, endpoint))
    }

    /// Returns which policy the cluster requires. While the cluster stores a policy, no node meets that requirement.
    ///
    /// Only the default of [`read_policy_keys`](Self::read_policy_keys) calls this. By default a cluster requires no policy.
    async fn read_requirement(&self, _endpoint: &str) -> Result<Option<Requirement>> {
        unchecked::note("Cluster::read_policy_keys", "whether the cluster stores or requires a policy");
        Ok(None)
    }

    /// Whether this is the learner's machine, and is known to have no connection from the voter at the learner's peer
    /// port. `list` has the other members, whose connections may be there.
    async fn lacks_connection_from(&self, _voter: &Member, _learner: &Member, _list: &MemberList) -> bool {
        unchecked::note("Cluster::lacks_connection_from", "whether a voter without metrics is connected to the learner");
        false
    }

    /// Whether the member at this endpoint was started with `--force-new-cluster`, or `None` if it does not tell.
    async fn is_forced(&self, _endpoint: &str) -> Option<bool> {
        unchecked::note("Cluster::is_forced", "whether a member runs with --force-new-cluster");
        None
    }

    /// Makes the leader at this endpoint hand over to another voter, and returns once that one
    /// leads. By default this fails, so that no leader is removed.
    async fn move_leader(&self, endpoint: &str, _to: MemberId) -> Result<()> {
        Err(ClusterError::new(Reason::Other, "this client cannot move the leadership", endpoint))
    }

    /// Returns the version that the cluster is being downgraded to, or `None` if it is not.
    async fn downgrade_target(&self, _endpoint: &str) -> Result<Option<String>> {
        unchecked::note("Cluster::downgrade_target", "whether the cluster is being downgraded");
        Ok(None)
    }

    /// Returns what a starting member shows on its metrics listener (`http://127.0.0.1:2381`) before its client port is
    /// open.
    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics>;

    /// Nothing calls this or the next two methods. A wrapper of an earlier release may forward them.
    #[doc(hidden)]
    async fn grant_lease(&self, endpoint: &str, _ttl: std::time::Duration) -> Result<i64> {
        Err(ClusterError::new(Reason::Other, "this client grants no lease", endpoint))
    }

    #[doc(hidden)]
    async fn renew_lease(&self, _endpoint: &str, _lease: i64) -> Result<bool> {
        Ok(false)
    }

    #[doc(hidden)]
    async fn revoke_lease(&self, _endpoint: &str, _lease: i64) -> Result<()> {
        Ok(())
    }

    /// Returns the pipeline's own implementation, which has further methods, if this is one.
    #[doc(hidden)]
    fn as_builtin(&self) -> Option<&dyn cluster::Cluster> {
        None
    }
}

connect_traits! {
    Cluster, cluster::Cluster;
    async {
        fn member_list(endpoint: &str) -> Result<MemberList>;
        fn local_member_list(endpoint: &str) -> Result<MemberList>;
        fn certificate_end(url: &str) -> Option<Timestamp>;
        fn status(endpoint: &str) -> Result<MemberStatus>;
        fn propose(endpoint: &str) -> Result<()>;
        fn add_learner(endpoint: &str, peer_urls: &[String]) -> Result<MemberId>;
        fn promote(endpoint: &str, id: MemberId) -> Result<()>;
        fn remove(endpoint: &str, id: MemberId) -> Result<()>;
        fn linearizable_read(endpoint: &str) -> Result<()>;
        fn read_revision(endpoint: &str) -> Option<u64>;
        fn read_linearizable_revision(endpoint: &str) -> Result<Option<u64>>;
        fn peer_members(peer_url: &str) -> Result<MemberList>;
        fn try_peer_port(peer_url: &str) -> Result<Option<Timestamp>>;
        fn listens(peer_url: &str) -> bool;
        fn connected(endpoint: &str, other: MemberId) -> Result<Option<bool>>;
        fn hears_from(endpoint: &str, other: MemberId) -> Result<Option<bool>>;
        fn received_bytes(endpoint: &str, from: MemberId) -> Option<u64>;
        fn has_dialled(endpoint: &str, voter: &Member, learner: &Member) -> bool;
        fn read_policy_keys(endpoint: &str) -> Result<PolicyKeys>;
        fn lacks_connection_from(voter: &Member, learner: &Member, list: &MemberList) -> bool;
        fn is_forced(endpoint: &str) -> Option<bool>;
        fn move_leader(endpoint: &str, to: MemberId) -> Result<()>;
        fn downgrade_target(endpoint: &str) -> Result<Option<String>>;
        fn metrics(metrics_url: &str) -> Result<MemberMetrics>;
    }
    sync {}
    only_released {
        async fn read_requirement(&self, endpoint: &str) -> Result<Option<Requirement>> {
            cluster::Cluster::read_policy_keys(self, endpoint).await?.to_marked_requirement(endpoint)
        }
    }
    only_private {
        async fn write_policy_keys(&self, endpoint: &str, before: &PolicyKeys, after: &PolicyKeys) -> Result<bool> {
            require_builtin(&*self.0, endpoint)?.write_policy_keys(endpoint, before, after).await
        }

        async fn read_history(&self, endpoint: &str, limit: usize) -> Result<ClusterHistory> {
            require_builtin(&*self.0, endpoint)?.read_history(endpoint, limit).await
        }

        async fn write_history(&self, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>> {
            require_builtin(&*self.0, endpoint)?.write_history(endpoint, write).await
        }

        async fn read_series(&self, endpoint: &str, series: &[Series]) -> Result<Scrape> {
            let text = "this program's own implementation of Cluster cannot read a member's metrics";
            let client = self.0.as_builtin().ok_or_else(|| ClusterError::new(Reason::Other, text, endpoint))?;
            client.read_series(endpoint, series).await
        }
    }
}

fn require_builtin<'a>(client: &'a (impl Cluster + ?Sized), endpoint: &str) -> Result<&'a dyn cluster::Cluster> {
    let text = "this program's own implementation of Cluster cannot reach runner's keys";
    client.as_builtin().ok_or_else(|| ClusterError::new(Reason::Other, text, endpoint))
}
