//! The types of an etcd cluster (members, status, endpoint roles, error classes) and the calls that runner makes to
//! one.

use crate::cluster::history::{ClusterHistory, HistoryWrite};
use crate::cluster::metrics::{Scrape, Series};
use crate::cluster::policy_keys::PolicyKeys;
use async_trait::async_trait;
use jiff::Timestamp;

pub use backup_sources::{BackupSource, backup_source};
pub use error::{Class, ClusterError, Reason, Result, advice};
pub use liveness::{surely_takes_part, takes_part};
pub use member::{Member, MemberId, MemberList, leads_here, quorum};
pub(crate) use progress::VOTER_APPLY_TIMEOUT;
pub use selector::{NodeMetadata, NodeSource, Selector};
pub use status::{Alarm, AlarmKind, MemberMetrics, MemberStatus};
pub use version::Version;
pub use view::{MemberView, View};

pub mod history;
pub mod metrics;
pub mod oracle;
pub mod policy_keys;
pub mod remedy;
pub mod requirement;
pub mod same_data;
pub mod split;
pub mod stored_key;

mod backup_sources;
mod error;
pub(crate) mod health;
pub(crate) mod liveness;
mod member;
mod progress;
mod selector;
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
    /// the call.
    async fn local_member_list(&self, endpoint: &str) -> Result<MemberList>;

    /// Returns when the certificate that is served at this client or peer URL expires, if that is known.
    async fn certificate_end(&self, url: &str) -> Option<Timestamp>;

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
    async fn read_revision(&self, endpoint: &str) -> Option<u64>;

    /// Returns the revision of a linearizable read at this voter, or `None` if this client cannot tell.
    async fn read_linearizable_revision(&self, endpoint: &str) -> Result<Option<u64>>;

    /// Returns the member list as the member at this *peer* URL knows it. Needs no quorum, so the list may be outdated.
    async fn peer_members(&self, peer_url: &str) -> Result<MemberList>;

    /// Connects to a member's peer port as the new member will: from this node, with the new member's certificate.
    /// Returns the time on the other member's clock, if it tells it. Succeeds without a connection if nothing is known of
    /// the new member's certificate.
    async fn try_peer_port(&self, peer_url: &str) -> Result<Option<Timestamp>>;

    /// Whether anything accepts connections at this peer URL. An etcd that loads its data does, but answers nothing yet.
    async fn listens(&self, peer_url: &str) -> bool;

    /// Whether the member at this endpoint is connected to another one. `None` if that is not known.
    async fn connected(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>>;

    /// Whether the member at this endpoint receives messages from another one now. A connection
    /// can outlive the process at its other end, and this cannot. May take a few seconds.
    ///
    /// `None` if that is not known: only the leader hears from every member that works.
    async fn hears_from(&self, endpoint: &str, other: MemberId) -> Result<Option<bool>>;

    /// Returns how many bytes the member at this endpoint has received from another one, if known.
    async fn received_bytes(&self, endpoint: &str, from: MemberId) -> Option<u64>;

    /// Whether the `voter` at this endpoint is known to have opened a connection to the learner.
    /// If not, [`connected`](Self::connected) may be true only because the voter's first attempt
    /// has not timed out yet.
    async fn has_dialled(&self, endpoint: &str, voter: &Member, learner: &Member) -> bool;

    /// Returns the cluster's stored policies and its requirement, as the voter at this endpoint has them. Needs no quorum.
    async fn read_policy_keys(&self, endpoint: &str) -> Result<PolicyKeys>;

    /// Makes the keys those of `after` at once, if they are still as they were read. Returns whether they were.
    async fn write_policy_keys(&self, endpoint: &str, before: &PolicyKeys, after: &PolicyKeys) -> Result<bool>;

    /// Returns at most this many of the history's newest keys, as the voter at this endpoint has them. Needs no quorum.
    async fn read_history(&self, endpoint: &str, limit: usize) -> Result<ClusterHistory>;

    /// Returns the revision of the write, or `None` if somebody else has written to the history first.
    async fn write_history(&self, endpoint: &str, write: &HistoryWrite) -> Result<Option<i64>>;

    /// Whether this is the learner's machine, and is known to have no connection from the voter at the learner's peer
    /// port. `list` has the other members, whose connections may be there.
    async fn lacks_connection_from(&self, voter: &Member, learner: &Member, list: &MemberList) -> bool;

    /// Whether the member at this endpoint was started with `--force-new-cluster`, or `None` if it does not tell.
    async fn is_forced(&self, endpoint: &str) -> Option<bool>;

    /// Makes the leader at this endpoint hand over to another voter, and returns once that one
    /// leads.
    async fn move_leader(&self, endpoint: &str, to: MemberId) -> Result<()>;

    /// Returns the version that the cluster is being downgraded to, or `None` if it is not.
    async fn downgrade_target(&self, endpoint: &str) -> Result<Option<String>>;

    /// Returns what a starting member shows on its metrics listener (`http://127.0.0.1:2381`) before its client port is
    /// open.
    async fn metrics(&self, metrics_url: &str) -> Result<MemberMetrics>;

    /// Reads these series from the metrics of the member at this endpoint. Learners answer too.
    async fn read_series(&self, endpoint: &str, series: &[Series]) -> Result<Scrape>;
}
