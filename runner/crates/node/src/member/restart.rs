//! The check before every start from a member's data: the start must make no second cluster, and bring no outdated data back.

use runner_core::diagnosis::RecoveryClient;
use runner_core::pipeline::{DataDir, Failure, Identity, JoinPlan, JournalState, Launcher, Running};
use runner_core::refusal::Code;
use runner_core::runner;
use runner_launch::Installation;
use runner_launch::recovery::Staging;
use runner_recovery::{Recovery, StoredMember};

use super::lost_starter::{Caller, refuse_other_data_dir};
use super::node_member::{read_members_in, read_removed_in};
use crate::setup::run_config::RunConfig;
use crate::state::{ClusterSearch, MemberState};

/// This node's member, which a command is about to start from its data.
pub(crate) struct Restart<'a> {
    pub(crate) launcher: &'a dyn Launcher,
    pub(crate) cluster: &'a dyn RecoveryClient,
    pub(crate) plan: &'a JoinPlan,
    pub(crate) state: &'a JournalState,
    pub(crate) folder: &'a MemberState,
    pub(crate) installation: Option<&'a Installation>,
    pub(crate) caller: Caller,
    /// Whether the operator has named the data directory as the current one, or the command needs a quorum anyway.
    pub(crate) is_data_confirmed: bool,
}

impl Restart<'_> {
    /// Refuses the start, or returns warnings. The members in `ignored` are not asked.
    pub(crate) async fn check(&self, ignored: &[String]) -> Result<Vec<String>, Failure> {
        if !self.is_needed().await {
            return Ok(Vec::new());
        }
        // A join may not have written the file of its own learner yet.
        if self.state.unfinished() && self.state.adopted.is_none() && !self.state.promoted {
            return self.check_neighbours(ignored).await;
        }
        if let Some(installation) = self.installation
            && let Some(starter) = installation.find_starter_of_other_data().await
        {
            return Err(refuse_other_data_dir(&starter, &self.launcher.data_dir_path()));
        }
        let mut warnings = Vec::from_iter(self.check_restore_has_new_ids()?);
        // The neighbours come first, because the next check suggests to put a file back, and that would start the member.
        warnings.extend(self.check_neighbours(ignored).await?);
        if let Some(identity) = self.read_own_identity().await {
            warnings.extend(self.check_lost_starter(identity).await?);
        }
        Ok(warnings)
    }

    /// Refuses a new restore with an earlier cluster's id, or returns what was not checked. etcd keeps two clusters apart only by
    /// their ids, and etcdutl derives those from its flags alone.
    fn check_restore_has_new_ids(&self) -> Result<Option<String>, Failure> {
        let restore = self.installation.map(Staging::of).filter(Staging::is_new_restore);
        // The start itself refuses data whose ids cannot be read.
        let Some(Ok(DataDir::Member { cluster_id, .. })) = restore.map(|staging| staging.inspect_live()) else {
            return Ok(None);
        };
        match self.folder.find_cluster(cluster_id) {
            ClusterSearch::Found => Err(refuse_repeated_ids(&self.plan.name, cluster_id)),
            search => Ok(describe_unchecked_ids(search)),
        }
    }

    /// Whether the member is stopped, or is about to be.
    pub(crate) async fn is_needed(&self) -> bool {
        self.launcher.is_orphaned().await || self.launcher.running().await != Running::Yes
    }

    /// Returns `None` for data that is unreadable, missing or another member's. The start itself refuses such data.
    pub(crate) async fn read_own_identity(&self) -> Option<Identity> {
        let Ok(DataDir::Member { cluster_id, member_id }) = self.launcher.data_dir().await else { return None };
        let identity = Identity { cluster_id, member_id };
        self.state.identity().map_or(!self.state.unfinished(), |own| own == identity).then_some(identity)
    }

    async fn check_neighbours(&self, ignored: &[String]) -> Result<Vec<String>, Failure> {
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

    async fn ask_neighbours(&self, ignored: &[String]) -> Result<Vec<String>, Failure> {
        let Self { launcher, cluster, plan, state, folder, .. } = *self;
        let Some(identity) = self.read_own_identity().await else { return Ok(Vec::new()) };

        let mut warnings = Vec::new();
        let mut members = read_members_in(&launcher.data_dir_path());
        if members.iter().all(|member| member.id != identity.member_id) {
            members = state.members.clone().unwrap_or_default().members;
            // The database of a joining member does not list it until it has caught up.
            if !state.unfinished() {
                warnings.push(format!(
                    "not checked whether the cluster was recovered without {}: cannot read its members from {}",
                    plan.name,
                    launcher.data_dir_name()
                ));
            }
        } else if members.iter().all(|member| member.client_urls.is_empty())
            && self.installation.is_some_and(|installation| Staging::of(installation).may_have_served(members.len()))
            && let Some(own) = members.iter_mut().find(|member| member.id == identity.member_id)
        {
            // Early versions of etcd 3.5 do not store the URLs that a member has published.
            own.client_urls.clone_from(&plan.client_urls);
        }
        let recoveries = Recovery::list_recovered(folder.folder()).into_iter();
        let recoveries = recoveries.filter(|recovery| recovery.new_identity == Some(identity)).collect();
        let left_behind = RunConfig::of_state(state).map(|(_, config)| config.left_behind).unwrap_or_default();
        let removed = read_removed_in(&launcher.data_dir_path());

        let stored = StoredMember { identity, plan, members, removed, recoveries, left_behind, holdings: None };
        let is_unused = || self.installation.is_some_and(|installation| Staging::of(installation).is_unused_restore());
        // The log is read again, because a member that runs may have found its quorum in the meantime.
        if is_unused() && stored.is_remembered(cluster, ignored).await && is_unused() {
            return Err(refuse_repeated_ids(&plan.name, identity.cluster_id));
        }
        warnings.extend(stored.check_start(cluster, ignored).await?);
        Ok(warnings)
    }
}

/// Returns a warning if the journals cannot tell whether a restore repeats an id.
pub(crate) fn describe_unchecked_ids(search: ClusterSearch) -> Option<String> {
    let ClusterSearch::Unknown(reason) = search else { return None };
    Some(format!(
        "not checked whether the restored data has the id of an earlier cluster: {reason}; keep all old members from running, \
         or they may overwrite this data"
    ))
}

fn refuse_repeated_ids(name: &str, cluster_id: u64) -> Failure {
    let text = format!(
        "{name} was not started: the restored data has the id {cluster_id:x} of this node's earlier cluster, whose members could \
         overwrite it"
    );
    Failure::refusal(Code::RestoreRepeatsIds, text)
        .hint("first move the restored data aside, because a boot would start it")
        .hint(format!(
            "if another node still has its data, you need no snapshot: follow {} on that node",
            runner!("status").elsewhere()
        ))
        .hint(format!(
            "only to take the whole cluster back and lose its later writes: stop etcd on all of its nodes, and run {} on \
             one of them",
            runner!("recover --snapshot FILE")
        ))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_words_are_pinned() {
        insta::assert_snapshot!(super::refuse_repeated_ids("m0", 0xc1), @r"
        m0 was not started: the restored data has the id c1 of this node's earlier cluster, whose members could overwrite it [restore-repeats-ids]
        hint: first move the restored data aside, because a boot would start it
        hint: if another node still has its data, you need no snapshot: follow `runner status` on that node
        hint: only to take the whole cluster back and lose its later writes: stop etcd on all of its nodes, and run `runner recover --snapshot FILE` on one of them
        ");
    }
}
