//! Checks, with what this node's files say, that the start of its member makes no second cluster.

use runner_core::diagnosis::RecoveryClient;
use runner_core::pipeline::{DataDir, Identity, JoinPlan, JournalState, Launcher, Running};
use runner_core::refusal::Refusal;
use runner_core::runner;
use runner_recovery::{Neighbourhood, Recovery};

use super::node_member::read_members_in;
use crate::state::MemberState;

/// This node's member, which a command is about to start from its data.
pub(crate) struct Restart<'a> {
    pub(crate) launcher: &'a dyn Launcher,
    pub(crate) cluster: &'a dyn RecoveryClient,
    pub(crate) plan: &'a JoinPlan,
    pub(crate) state: &'a JournalState,
    pub(crate) folder: &'a MemberState,
}

impl Restart<'_> {
    /// Refuses a start beside another cluster, or returns warnings. The members in `ignored` are not asked.
    pub(crate) async fn check_neighbours(&self, ignored: &[String]) -> Result<Vec<String>, Refusal> {
        if !self.launcher.is_orphaned().await && self.launcher.running().await == Running::Yes {
            return Ok(Vec::new());
        }
        self.ask_neighbours(ignored).await.map_err(|mut refusal| {
            if self.state.unfinished() {
                let hint =
                    format!("before you clean this node, close its unfinished join with {}", runner!("rollback --abandon"));
                refusal.hints.insert(0, hint);
            }
            refusal
        })
    }

    /// Whether the member, which runs, would be refused now. Members that start together do not see each other before.
    pub(crate) async fn has_rival(&self, ignored: &[String]) -> bool {
        self.ask_neighbours(ignored).await.is_err()
    }

    async fn ask_neighbours(&self, ignored: &[String]) -> Result<Vec<String>, Refusal> {
        let Self { launcher, cluster, plan, state, folder } = *self;
        // The start itself refuses data that is unreadable, missing or another member's.
        let Ok(DataDir::Member { cluster_id, member_id }) = launcher.data_dir().await else { return Ok(Vec::new()) };
        let identity = Identity { cluster_id, member_id };
        if state.identity().map_or(state.unfinished(), |own| own != identity) {
            return Ok(Vec::new());
        }

        let mut warnings = Vec::new();
        let mut members = read_members_in(&launcher.data_dir_path());
        if members.iter().all(|member| member.id != member_id) {
            members = state.members.clone().unwrap_or_default().members;
            // The database of a joining member does not list it until it has caught up.
            if !state.unfinished() {
                warnings.push(format!(
                    "not checked whether the cluster was recovered without {}: cannot read its members from {}",
                    plan.name,
                    launcher.data_dir_name()
                ));
            }
        }
        let recoveries = Recovery::list_recovered(folder.folder()).into_iter();
        let recoveries = recoveries.filter(|recovery| recovery.new_identity == Some(identity)).collect();

        warnings.extend(Neighbourhood { identity, plan, members, recoveries }.check(cluster, ignored).await?);
        Ok(warnings)
    }
}
