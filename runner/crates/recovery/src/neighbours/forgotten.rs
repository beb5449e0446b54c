//! Recognises a cluster that was restored by hand with this member's ids, but without this node.
//!
//! A member publishes its client URLs through the log. If it has done so, and its cluster lacks those URLs, the two logs differ.
//! raft does not notice that, because their terms and indexes can be equal.

use runner_core::cluster::Member;
use runner_core::diagnosis::{RecoveryClient, Survey, Witness};
use runner_core::refusal::{Code, Refusal};
use runner_core::runner;
use runner_core::text::quote_for_shell;

use super::{Neighbourhood, format_ignored};

impl Neighbourhood<'_> {
    /// Refuses if this member has served, and a member with the same cluster id does not know that.
    pub(super) async fn check_is_remembered(
        &self,
        cluster: &dyn RecoveryClient,
        survey: &mut Survey,
        ignored: &[String],
    ) -> Result<(), Refusal> {
        if !self.members.iter().any(|own| own.id == self.identity.member_id && has_published(own)) {
            return Ok(());
        }
        let Some(first) = survey.witnesses.iter().find(|witness| self.is_forgotten_by(witness)) else { return Ok(()) };
        let member = first.id.and_then(|id| first.list.get(id)).map_or_else(|| first.url.clone(), Member::argument);
        let client_urls = Vec::from_iter(first.list.voters().flat_map(|voter| voter.client_urls.clone()));

        // That member may only be behind, which a quorum's list would show.
        survey.ask(cluster, client_urls.iter().collect(), Vec::new()).await;
        match survey.witnesses.iter().find(|it| it.has_quorum && it.list.cluster_id == self.identity.cluster_id) {
            Some(witness) if self.is_forgotten_by(witness) => Err(self.refuse_forgotten(&witness.url)),
            Some(_) => Ok(()),
            None => Err(self.refuse_unconfirmed(&member, ignored)),
        }
    }

    /// A list in which nobody has published is that of a member which has not yet followed any quorum.
    fn is_forgotten_by(&self, Witness { list, .. }: &Witness) -> bool {
        list.cluster_id == self.identity.cluster_id
            && list.members.iter().any(has_published)
            && list.get(self.identity.member_id).is_some_and(|own| own.voter() && !has_published(own))
    }

    fn refuse_forgotten(&self, url: &str) -> Refusal {
        let reason =
            format!("the cluster at {url} was restored with the same ids, and this node's data is from before that restore");
        self.refuse(Code::OtherClusterRuns, &reason)
            .hint("first move this node's data aside, because a boot would start it; it may have writes that the restore lacks")
            .hint(format!(
                "if the restored data counts, run {} on a node of that cluster; then run {} here, and add this node again",
                runner!("remove {}", self.identity.member_id).elsewhere(),
                runner!("leave --endpoints={}", quote_for_shell(url))
            ))
    }

    fn refuse_unconfirmed(&self, member: &str, ignored: &[String]) -> Refusal {
        let reason = format!("{member} has never seen this member run, so it may have been restored with the same ids");
        self.refuse(Code::OtherClusterRuns, &reason)
            .hint("start the other members first, and then run the same command again")
            .hint(format!(
                "if no node was restored since this member last ran, run {}, where NAME is {member}",
                runner!("start --ignore-member NAME{}", format_ignored(ignored))
            ))
            .hint(format!(
                "if {member} was restored, and the other members are gone for good, follow {} on its node",
                runner!("status").elsewhere()
            ))
    }
}

fn has_published(member: &Member) -> bool {
    !member.client_urls.is_empty()
}

#[cfg(test)]
mod tests {
    use runner_core::cluster::MemberId;
    use runner_core::pipeline::Identity;

    use super::*;
    use crate::simulation::make_plan;

    #[test]
    fn the_words_are_pinned() {
        let (plan, identity) = (&make_plan(0, 1), Identity { cluster_id: 7, member_id: MemberId(0xa1) });
        let own = Neighbourhood { identity, plan, members: Vec::new(), recoveries: Vec::new(), left_behind: Vec::new() };
        let refusals = [own.refuse_forgotten("http://m1:2379"), own.refuse_unconfirmed("m1", &[])];
        insta::assert_snapshot!(refusals.map(|refusal| refusal.to_string()).join("\n\n"), @r"
        m0 was not started: the cluster at http://m1:2379 was restored with the same ids, and this node's data is from before that restore [other-cluster-runs]
        hint: first move this node's data aside, because a boot would start it; it may have writes that the restore lacks
        hint: if the restored data counts, run `runner remove a1` on a node of that cluster; then run `runner leave --endpoints=http://m1:2379` here, and add this node again

        m0 was not started: m1 has never seen this member run, so it may have been restored with the same ids [other-cluster-runs]
        hint: start the other members first, and then run the same command again
        hint: if no node was restored since this member last ran, run `runner start --ignore-member NAME`, where NAME is m1
        hint: if m1 was restored, and the other members are gone for good, follow `runner status` on its node
        ");
    }
}
