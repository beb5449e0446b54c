//! This node's member, and what its files say while no etcd answers.

use std::fs::File;
use std::path::Path;
use std::sync::Arc;

use runner_core::Problem;
use runner_core::cluster::{Cluster, Member};
use runner_core::pipeline::{DataDir, Identity, JoinPlan, MemberSpec};
use runner_launch::Installation;
use runner_launch::recovery::Staging;
use runner_seed::Contents;

/// The member of this node.
pub struct LocalMember {
    /// Has its name and URLs.
    pub plan: JoinPlan,
    /// What starts it.
    pub installation: Installation,
    /// A client for its cluster that needs no quorum to log in.
    pub cluster: Arc<dyn Cluster>,
}

/// What a database or a snapshot says about itself.
#[derive(Clone, Debug, Default)]
pub struct StoredData {
    /// The last entry of the log that it includes.
    pub index: u64,
    /// The members at that entry.
    pub members: Vec<Member>,
}

impl StoredData {
    /// Reads a database or a snapshot.
    pub fn read(path: &Path) -> Result<Self, Problem> {
        let unusable = |reason: &dyn std::fmt::Display| Problem::new(format!("cannot use {}: {reason}", path.display()));
        // Opening a pipe would wait for a writer.
        if path.exists() && !path.is_file() {
            return Err(unusable(&"it is not a file"));
        }
        let file = File::open(path).map_err(|error| unusable(&error))?;
        Ok(Self {
            index: Contents::read_index(&file).map_err(|error| unusable(&error))?,
            members: Contents::read_members(&file).map_err(|error| unusable(&error))?,
        })
    }
}

impl LocalMember {
    /// Reads the member's database.
    pub fn read_data(&self) -> Result<StoredData, Problem> {
        StoredData::read(&Staging::of(&self.installation).live_database())
    }

    /// Returns whose data is in the data directory, or `None` if it holds no member's whole data.
    pub async fn read_identity(&self) -> Result<Option<Identity>, Problem> {
        Ok(identify(&self.installation.launcher().data_dir().await?))
    }

    /// Returns what starts it from existing data.
    pub(crate) fn make_spec(&self, identity: Option<Identity>) -> MemberSpec {
        let JoinPlan { name, peer_urls, client_urls, .. } = self.plan.clone();
        let initial_cluster = peer_urls.iter().map(|url| (name.clone(), url.clone())).collect();
        MemberSpec { identity, name, peer_urls, client_urls, initial_cluster, existing: true, started: true, seeded: false }
    }

    /// Whether this entry of a member list has this node's peer URLs.
    pub(crate) fn is_at(&self, member: &Member) -> bool {
        member.has_peer_urls(&self.plan.peer_urls)
    }
}

pub(crate) fn identify(dir: &DataDir) -> Option<Identity> {
    match *dir {
        DataDir::Member { cluster_id, member_id } => Some(Identity { cluster_id, member_id }),
        _ => None,
    }
}
