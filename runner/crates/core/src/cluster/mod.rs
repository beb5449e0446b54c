//! The types of an etcd cluster (members, status, endpoint roles, error classes) and the calls that runner makes to
//! one.

use std::time::Duration;

use crate::history::{ClusterHistory, HistoryWrite};
use crate::policy_keys::PolicyKeys;
use crate::requirement::Requirement;
use crate::unchecked;
use async_trait::async_trait;
use jiff::Timestamp;

pub use error::{Class, ClusterError, Reason, Result, advice};
pub use member::{Member, MemberId, MemberList, leads_here, quorum};
pub(crate) use progress::VOTER_APPLY_TIMEOUT;
pub use status::{Alarm, AlarmKind, MemberMetrics, MemberStatus};
pub use version::Version;
pub use view::{MemberView, View};

pub mod oracle;

mod error;
mod member;
mod progress;
pub mod remedy;
pub(crate) mod same_data;
pub(crate) mod split;
mod status;
mod version;
mod view;

/// The calls that runner makes to a cluster, each to one endpoint that the caller chooses.
///
/// An endpoint is a client URL (`https://10.0.0.1:2379`). Every call has its own short deadline and fails fast. No call
/// retries or chooses another endpoint: the caller decides which endpoint to ask and what to do about an error (see
/// [`View`] for endpoint roles, [`Reason::class`] for errors). Implementations may keep connections.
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

    /// Makes the keys those of `after` at once, if they are still as they were read. Returns whether they were.
    #[doc(hidden)]
    async fn write_policy_keys(&self, endpoint: &str, _before: &PolicyKeys, _after: &PolicyKeys) -> Result<bool> {
        Err(ClusterError::new(Reason::Other, "this client cannot write the cluster's policies", endpoint))
    }

    /// Returns at most this many of the history's newest keys, as the voter at this endpoint has them. Needs no quorum.
    #[doc(hidden)]
    async fn read_history(&self, endpoint: &str, _limit: usize) -> Result<ClusterHistory> {
        Err(ClusterError::new(Reason::Other, "this program does not implement Cluster::read_history", endpoint))
    }

    /// Returns the revision of the write, or `None` if somebody else has written to the history first.
    #[doc(hidden)]
    async fn write_history(&self, endpoint: &str, _write: &HistoryWrite) -> Result<Option<i64>> {
        Err(ClusterError::new(Reason::Other, "this program does not implement Cluster::write_history", endpoint))
    }

    /// Grants a lease that ends after this time, and returns its id.
    #[doc(hidden)]
    async fn grant_lease(&self, endpoint: &str, _ttl: Duration) -> Result<i64> {
        Err(ClusterError::new(Reason::Other, "this program does not implement Cluster::grant_lease", endpoint))
    }

    /// Renews the lease. Returns false if the cluster has no such lease.
    #[doc(hidden)]
    async fn renew_lease(&self, endpoint: &str, _lease: i64) -> Result<bool> {
        Err(ClusterError::new(Reason::Other, "this program does not implement Cluster::renew_lease", endpoint))
    }

    /// Ends the lease, which deletes its keys. Succeeds if the lease is gone already.
    #[doc(hidden)]
    async fn revoke_lease(&self, endpoint: &str, _lease: i64) -> Result<()> {
        Err(ClusterError::new(Reason::Other, "this program does not implement Cluster::revoke_lease", endpoint))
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
}
