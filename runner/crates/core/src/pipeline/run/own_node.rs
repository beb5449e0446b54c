//! What a run knows of its member's node. A run without a launcher cannot see that node.

use std::time::Duration;

use super::Run;
use crate::Failure;
use crate::cluster::{Member, MemberList};
use crate::pipeline::adoption::{self, Adoption};
use crate::pipeline::plan::workflow::Workflow;
use crate::ports::{DEFAULT_ELECTION_TIMEOUT, DataDir, Identity, Running};

impl Run {
    /// Returns the version of the member's etcd, or `None` if it is not known.
    pub(in crate::pipeline) fn member_version(&self) -> Option<String> {
        match &self.workflow {
            Workflow::Promote(promotion) => promotion.learner_version.clone(),
            Workflow::Join(_) | Workflow::Remove(_) => self.launcher.as_ref()?.version(),
        }
    }

    /// Returns the member's election timeout, or else etcd's default.
    pub(in crate::pipeline) fn election_timeout(&self) -> Duration {
        match &self.launcher {
            Some(launcher) => launcher.election_timeout(),
            None => DEFAULT_ELECTION_TIMEOUT,
        }
    }

    /// Returns whether the member's etcd runs.
    pub(in crate::pipeline) async fn read_running(&self) -> Running {
        match &self.launcher {
            Some(launcher) => launcher.running().await,
            None => Running::Unknown,
        }
    }

    /// Returns the state of the member's data directory.
    pub(in crate::pipeline) async fn read_data_dir(&self) -> Result<DataDir, Failure> {
        match &self.launcher {
            Some(launcher) => launcher.data_dir().await.map_err(Failure::launch),
            None => Ok(DataDir::Unknown),
        }
    }

    /// Decides what the run may do with its member, by the member list and the data directory.
    pub(in crate::pipeline) async fn adoption(&self, list: &MemberList) -> Result<Adoption, Failure> {
        let mut dir = self.read_data_dir().await?;
        let mut path = "the member's data directory".to_owned();
        if let Some(launcher) = &self.launcher {
            let started = list.by_peer_urls(&self.plan.peer_urls).is_some_and(Member::started);
            if matches!(dir, DataDir::Incomplete { .. }) && started && !launcher.knows_log_dir() {
                dir = DataDir::Unknown;
            }
            path = launcher.data_dir_name();
        }

        let Some(old) = self.leaves_first(list) else {
            return Ok(adoption::decide(list, &self.plan.peer_urls, Some(&dir), &path));
        };
        let its = Identity { cluster_id: list.cluster_id, member_id: old.id };
        if dir.identify() == Some(its) || matches!(&dir, DataDir::Incomplete { owner: Some(owner), .. } if *owner == its) {
            let blocker = if old.has_peer_urls(&self.plan.peer_urls) {
                adoption::has_its_data(&old, &path)
            } else {
                adoption::at_other_url(&old, &self.plan.peer_urls, &path)
            };
            return Ok(Adoption::Blocked(blocker));
        }
        let mut list = list.clone();
        list.members.retain(|member| member.id != old.id);
        Ok(adoption::decide(&list, &self.plan.peer_urls, Some(&dir), &path))
    }
}
