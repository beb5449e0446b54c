//! This node's member, and what its files say while no etcd answers.

use std::sync::Arc;

use runner_core::cluster::Member;
use runner_core::diagnosis::{Holdings, Lineage, Position, RecoveryClient};
use runner_core::pipeline::RunPlan;
use runner_core::ports::{DataDir, Identity, MemberSpec};
use runner_database::stored;
use runner_etcd::EtcdCluster;
use runner_launch::Installation;
use runner_launch::recovery::Staging;

use crate::Recovery;
use crate::installed::{InstalledNode, read_database, read_file};
use crate::node::Node;

/// The member of this node.
pub struct LocalMember {
    /// Has its name and URLs.
    pub(crate) plan: RunPlan,
    pub(crate) node: Box<dyn Node>,
    pub(crate) cluster: Arc<dyn RecoveryClient>,
    /// The user as whom etcd would know this client, if any.
    pub(crate) client_name: Option<String>,
}

impl LocalMember {
    /// Describes the member that `installation` starts. `client_name` is the user as whom etcd would know `cluster`.
    pub fn new(plan: RunPlan, installation: Installation, cluster: Arc<EtcdCluster>, client_name: Option<String>) -> Self {
        Self { plan, node: Box::new(InstalledNode::new(installation, Arc::clone(&cluster))), cluster, client_name }
    }

    /// Returns what starts it from existing data.
    pub(crate) fn make_spec(&self, identity: Option<Identity>) -> MemberSpec {
        let RunPlan { name, peer_urls, client_urls, .. } = self.plan.clone();
        let initial_cluster = peer_urls.iter().map(|url| (name.clone(), url.clone())).collect();
        MemberSpec { identity, name, peer_urls, client_urls, initial_cluster, existing: true, started: true }
    }

    /// Whether this entry of a member list has this node's peer URLs.
    pub(crate) fn is_at(&self, member: &Member) -> bool {
        member.has_peer_urls(&self.plan.peer_urls)
    }

    pub(crate) fn endpoint(&self) -> &str {
        self.plan.client_urls.first().map_or("", String::as_str)
    }
}

/// Reads what the member has, or returns `None` if it has no data at all. `recoveries` are this node's, the oldest first.
/// The log and the whole database are read only with `reads_all`, as that may take seconds.
pub fn read_holdings(installation: &Installation, recoveries: &[Recovery], reads_all: bool) -> Option<Holdings> {
    let staging = Staging::of(installation);
    let path = staging.live_database();
    let data_dir = staging.inspect_live();
    // A log may have writes although its database is gone.
    let may_have_log = reads_all && matches!(data_dir, Ok(DataDir::Member { .. } | DataDir::Incomplete { .. }) | Err(_));
    if matches!(path.try_exists(), Ok(false)) && !may_have_log {
        return None;
    }
    let identity = data_dir.as_ref().ok().and_then(DataDir::identify);
    let mut holdings = Holdings { ids: Vec::from_iter(identity.map(|own| own.member_id)), ..Holdings::default() };
    if let Ok(data) = read_database(&path) {
        holdings.position = data.position;
        holdings.lineage = Lineage { members: Some(data.members), removed: Some(data.removed), ..Lineage::default() };
    }
    holdings.lineage.id = identity.map(|own| own.cluster_id);
    for recovery in recoveries.iter().rev() {
        if recovery.new_identity.is_none_or(|made| Some(&made.member_id) != holdings.ids.last()) {
            break;
        }
        holdings.ids.push(recovery.member.id);
        holdings.lineage.journaled.insert(0, recovery.describe_origin());
        if recovery.request.snapshot.is_some() {
            break;
        }
    }
    if reads_all {
        holdings.last_write = staging.find_last_write();
        match read_file(&path, stored::read_origins) {
            Ok(stored::Recoveries::Known(origins)) => holdings.lineage.origins = Some(origins),
            Ok(stored::Recoveries::Later(_)) => holdings.lineage.origins = None,
            // The pages that cannot be read may have anything.
            Err(_) => holdings.position = Position::default(),
        }
    }
    Some(holdings)
}
