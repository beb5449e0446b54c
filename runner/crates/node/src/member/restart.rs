//! The check before every start from a member's data: the start must make no second cluster, and bring no outdated data back.

use runner_core::code::Code;
use runner_core::message::Message;
use runner_core::pipeline::JournalState;
use runner_core::ports::{DataDir, Identity, Launcher, Running};
use runner_core::{Failure, message, runner};
use runner_database::contents;
use runner_launch::recovery::Staging;
use runner_recovery::{Recovery, StoredMember};

use super::NodeMember;
use super::lost_starter::{Caller, refuse_other_data_dir};
use super::node_member::{open_database, read_members_in};
use crate::host::Host;
use crate::state::ClusterSearch;

impl NodeMember {
    /// Refuses the start, or returns warnings. The members in `ignored` are not asked. Fences a member that a recovery has removed.
    pub(crate) async fn check_start(
        &self,
        launcher: &dyn Launcher,
        caller: Caller,
        ignored: &[String],
        host: &dyn Host,
    ) -> Result<Vec<Message>, Failure> {
        if let Some(refusal) = self.find_fence() {
            // The cluster that has removed the member gives better advice.
            self.check_neighbours(launcher, ignored, host).await?;
            return Err(refusal);
        }
        if !needs_start(launcher).await {
            return Ok(Vec::new());
        }
        // A join may not have written the file of its own learner yet.
        if self.find_unfinished_join().is_some_and(|run| run.adopted.is_none() && !run.promoted) {
            return self.check_neighbours(launcher, ignored, host).await;
        }
        if let Some(installation) = self.installation()
            && let Some(starter) = installation.find_starter_of_other_data().await
        {
            return Err(refuse_other_data_dir(&starter, &launcher.data_dir_path()));
        }
        let mut warnings = Vec::from_iter(self.check_restore_has_new_ids()?.map(Message::from));
        // The neighbours come first, because the next check suggests to put a file back, and that would start the member.
        warnings.extend(
            self.check_neighbours(launcher, ignored, host).await.map_err(|refusal| self.remember_recovery(refusal))?,
        );
        if let Some(identity) = self.read_own_identity(launcher).await {
            warnings.extend(self.check_lost_starter(launcher, caller, identity, host).await?.map(Message::from));
        }
        Ok(warnings)
    }

    /// Refuses a new restore with an earlier cluster's id, or returns what was not checked. etcd keeps two clusters apart only by
    /// their ids, and etcdutl derives those from its flags alone.
    fn check_restore_has_new_ids(&self) -> Result<Option<String>, Failure> {
        let installation = self.installation();
        let restore = installation.as_ref().map(Staging::of).filter(Staging::is_new_restore);
        // The start itself refuses data whose ids cannot be read.
        let Some(Ok(DataDir::Member { cluster_id, .. })) = restore.map(|staging| staging.inspect_live()) else {
            return Ok(None);
        };
        match self.state.find_cluster(cluster_id) {
            ClusterSearch::Found => Err(refuse_repeated_ids(&self.plan.name, cluster_id)),
            search => Ok(describe_unchecked_ids(search)),
        }
    }

    pub(crate) fn find_unfinished_join(&self) -> Option<&JournalState> {
        self.runs.first().filter(|run| run.unfinished())
    }

    /// Returns `None` for data that is unreadable, missing or another member's. The start itself refuses such data.
    pub(crate) async fn read_own_identity(&self, launcher: &dyn Launcher) -> Option<Identity> {
        let found = launcher.data_dir().await.ok()?.identify()?;
        match self.identity {
            None if self.find_unfinished_join().is_none() => Some(found),
            expected => expected.filter(|expected| *expected == found),
        }
    }

    /// Refuses if another cluster runs on the nodes that the member knows, or returns warnings.
    pub(crate) async fn check_neighbours(
        &self,
        launcher: &dyn Launcher,
        ignored: &[String],
        host: &dyn Host,
    ) -> Result<Vec<Message>, Failure> {
        let Some(identity) = self.read_own_identity(launcher).await else { return Ok(Vec::new()) };
        let (plan, installation) = (&self.plan, self.installation());
        let staging = installation.as_ref().map(Staging::of);
        let is_joining = self.find_unfinished_join().is_some();

        let mut warnings: Vec<Message> = Vec::new();
        let mut members = read_members_in(&launcher.data_dir_path());
        if members.iter().all(|member| member.id != identity.member_id) {
            members = self.runs.first().and_then(|run| run.members.clone()).unwrap_or_default().members;
            // The database of a joining member does not list it until it has caught up.
            if !is_joining {
                warnings.push(message!(
                    "not checked whether the cluster was recovered without {}: cannot read its members from {}",
                    plan.name,
                    launcher.data_dir_name()
                ));
            }
        } else if members.iter().all(|member| member.client_urls.is_empty())
            && staging.as_ref().is_some_and(|staging| staging.may_have_served(members.len()))
            && let Some(own) = members.iter_mut().find(|member| member.id == identity.member_id)
        {
            // Early versions of etcd 3.5 do not store the URLs that a member has published.
            own.client_urls.clone_from(&plan.client_urls);
        }
        let mut stored = StoredMember::new(identity, plan, members);
        stored.recoveries = Recovery::list_recovered(self.state.folder());
        stored.recoveries.retain(|recovery| recovery.new_identity == Some(identity));
        let database = open_database(&launcher.data_dir_path());
        stored.removed = Vec::from_iter(database.and_then(|file| contents::read_removed(&file).ok()).unwrap_or_default());
        stored.left_behind.clone_from(&self.config.left_behind);

        let cluster = self.config.connect_without_quorum(host)?;
        let is_unused = || staging.as_ref().is_some_and(Staging::is_unused_restore);
        // The log is read again, because a member that runs may have found its quorum in the meantime.
        if is_unused() && stored.is_remembered(&*cluster, ignored).await && is_unused() {
            return Err(refuse_repeated_ids(&plan.name, identity.cluster_id));
        }
        warnings.extend(stored.check_start(&*cluster, ignored).await.map_err(|mut refusal| {
            if is_joining {
                let hint = message!(
                    "before you clean this node, close its unfinished join with {}",
                    runner!(Rollback, "--abandon")
                );
                refusal.hints.insert(0, hint);
            }
            refusal
        })?);
        Ok(warnings)
    }
}

/// Whether the member is stopped, or is about to be.
pub(crate) async fn needs_start(launcher: &dyn Launcher) -> bool {
    launcher.is_orphaned().await || launcher.running().await != Running::Yes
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
        .hint(message!(
            "if another node still has its data, you need no snapshot: follow {} on that node",
            runner!(Status).elsewhere()
        ))
        .hint(message!(
            "only to take the whole cluster back and lose its later writes: stop etcd on all of its nodes, and run {} on \
             one of them",
            runner!(Recover, "--snapshot", "FILE")
        ))
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    #[test]
    fn the_words_are_pinned() {
        insta::assert_snapshot!(super::refuse_repeated_ids("m0", 0xc1).plain(), @r"
        m0 was not started: the restored data has the id c1 of this node's earlier cluster, whose members could overwrite it [restore-repeats-ids]
        hint: first move the restored data aside, because a boot would start it
        hint: if another node still has its data, you need no snapshot: follow `runner status` on that node
        hint: only to take the whole cluster back and lose its later writes: stop etcd on all of its nodes, and run `runner recover --snapshot FILE` on one of them
        ");
    }
}
