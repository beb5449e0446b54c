//! Keeps data that was restored by hand from starting beside the cluster that it came from.
//!
//! etcdutl replaces the members in the database, so the usual check before a start has nobody to ask.

use std::collections::BTreeSet;
use std::path::Path;

use runner_core::cluster::{Member, MemberList};
use runner_core::code::Code;
use runner_core::diagnosis::{ClusterRelation, Command, Lineage, RecoveryClient, Survey, decide, make_entry};
use runner_core::pipeline::RunPlan;
use runner_core::{Failure, message, runner};
use runner_database::stored;

use crate::installed::read_file;
use crate::neighbours::is_among;

/// What this node knows of its cluster before the restore.
pub struct EarlierCluster<'a> {
    /// A client of that cluster.
    pub client: &'a dyn RecoveryClient,
    /// The members in this node's journal, with those that an earlier restore has left behind.
    pub members: Vec<Member>,
    /// The names or ids of members whose addresses belong to an unrelated cluster now.
    pub ignored: &'a [String],
}

impl EarlierCluster<'_> {
    /// Refuses if a majority of another cluster runs at the earlier members' addresses. Returns the members that the restore leaves behind,
    /// and what was not checked.
    pub(super) async fn check(
        &self,
        plan: &RunPlan,
        restored: &MemberList,
        database: &Path,
    ) -> Result<(Vec<Member>, Option<String>), Failure> {
        let is_ignored = |member: &Member| is_among(member, self.ignored);
        let remembered = read_last_members(database, plan);
        let others = remembered.iter().chain(&self.members).chain(&restored.members);
        let others = Vec::from_iter(others.filter(|other| !other.has_peer_urls(&plan.peer_urls) && !is_ignored(other)));

        let survey = Survey::follow(self.client, |survey| {
            // The answers may name voters that have joined since.
            let named = survey.witnesses.iter().flat_map(|witness| witness.list.voters()).filter(|voter| !is_ignored(voter));
            others.iter().copied().cloned().chain(named.map(|voter| make_entry("", &voter.peer_urls, &[]))).collect()
        })
        .await;
        let own = restored.using_peer_url(&plan.peer_urls).map(|own| own.id);
        let ours = Lineage { member: own, ..Lineage::from(restored) };
        for witness in &survey.witnesses {
            let encounter = survey.meet(self.client, Command::StartRestored, &ours, witness).await;
            if let ClusterRelation::Refuse(_) = decide(Command::StartRestored, &encounter) {
                return Err(refuse_beside_quorum(&plan.name, &witness.url));
            }
        }

        let mut left_behind: Vec<Member> = Vec::new();
        for &other in &others {
            if !restored.members.iter().chain(&left_behind).any(|known| known.has_peer_urls(&other.peer_urls)) {
                left_behind.push(other.clone());
            }
        }
        let left = Vec::from_iter(BTreeSet::from_iter(left_behind.iter().map(Member::label))).join(", ");
        let warning = match (others.is_empty(), left.is_empty()) {
            (true, _) => {
                Some("not checked whether the snapshot's cluster still works: this node knows no other member".to_owned())
            }
            (false, false) => Some(format!(
                "a restore by hand stops no old member: keep {left} and any other old member from running, or there may be \
                 two clusters"
            )),
            (false, true) => None,
        };
        Ok((left_behind, warning))
    }
}

/// Returns the last members in the data's history, if this node is among them. The journal of a founder names nobody else.
fn read_last_members(database: &Path, plan: &RunPlan) -> Vec<Member> {
    let history = read_file(database, stored::read_history).unwrap_or_default();
    let last = history.entries.into_values().next_back().map(|entry| entry.members_after.unwrap_or(entry.members_before));
    let members = Vec::from_iter(last.unwrap_or_default().0.into_iter().map(Member::from));
    if members.iter().any(|member| member.has_peer_urls(&plan.peer_urls)) { members } else { Vec::new() }
}

fn refuse_beside_quorum(name: &str, url: &str) -> Failure {
    let text = format!("{name} was not started: a cluster still works at {url}, so the restored data would be a second one");
    Failure::refusal(Code::ClusterHasQuorum, text)
        .hint(message!(
            "a single member needs no snapshot: move the restored data aside, and follow {} on a node of that cluster",
            runner!(Status).elsewhere()
        ))
        .hint("to take the whole cluster back to the snapshot, first stop etcd on all of its nodes")
        .hint("only if that address now belongs to an unrelated cluster, name its former member with --ignore-member")
}

#[cfg(test)]
mod tests {
    use runner_core::message::testing::Plain as _;
    #[test]
    fn the_words_are_pinned() {
        insta::assert_snapshot!(super::refuse_beside_quorum("m0", "https://m1:2380").plain(), @r"
        m0 was not started: a cluster still works at https://m1:2380, so the restored data would be a second one [cluster-has-quorum]
        hint: a single member needs no snapshot: move the restored data aside, and follow `runner status` on a node of that cluster
        hint: to take the whole cluster back to the snapshot, first stop etcd on all of its nodes
        hint: only if that address now belongs to an unrelated cluster, name its former member with --ignore-member
        ");
    }
}
