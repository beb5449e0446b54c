//! Recognises a restore by hand that has repeated a cluster's ids on only some of its nodes.
//!
//! A member publishes its client URLs through the log. If the member and its cluster disagree on whether it has done so, their logs
//! differ. raft does not notice that, because their terms and indexes can be equal.
//!
//! Missing URLs are no proof: early versions of etcd 3.5 do not write them to the database, from which 3.6 reads its members.

use runner_core::cluster::{Member, MemberList};
use runner_core::code::Code;
use runner_core::diagnosis::{Fact, RecoveryClient, Survey, Witness};
use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};

use super::{format_ignored, is_among};
use crate::StoredMember;
use crate::founders::is_cofounder;

#[cfg(test)]
mod tests;

impl StoredMember<'_> {
    /// Whether a member with the same cluster id has seen this member run. The members in `ignored` do not count.
    pub async fn is_remembered(&self, cluster: &dyn RecoveryClient, ignored: &[String]) -> bool {
        let others = self.members.iter().filter(|other| other.id != self.identity.member_id && !is_among(other, ignored));
        let survey = Survey::of(cluster, Vec::new(), others.flat_map(|other| &other.peer_urls).collect()).await;
        let mut answers = self.list_answers(&survey.witnesses, ignored);
        answers.any(|witness| witness.list.get(self.identity.member_id).is_some_and(has_published))
    }

    /// Refuses if this member has served, and a member with the same cluster id does not know that. Returns what was not checked.
    pub(super) async fn check_is_remembered(
        &self,
        cluster: &dyn RecoveryClient,
        survey: &mut Survey,
        ignored: &[String],
    ) -> Result<Option<String>, Failure> {
        let has_served = self.members.iter().any(|own| own.id == self.identity.member_id && has_published(own));
        if !has_served || matches!(self.judge_answers(&survey.witnesses, ignored), Ok(None)) {
            return Ok(None);
        }
        // That member may only be behind, which a quorum's list would show.
        let voters = self.list_answers(&survey.witnesses, ignored).flat_map(|witness| witness.list.voters());
        let others = voters.filter(|voter| voter.id != self.identity.member_id && !is_among(voter, ignored));
        let client_urls = Vec::from_iter(others.flat_map(|voter| voter.client_urls.clone()));
        survey.ask(cluster, client_urls.iter().collect(), Vec::new()).await;
        self.judge_answers(&survey.witnesses, ignored)
    }

    /// Judges the answers of the peer ports, and those that the client ports have given afterwards.
    fn judge_answers(&self, witnesses: &[Witness], ignored: &[String]) -> Result<Option<String>, Failure> {
        let answers = self.list_answers(witnesses, ignored);
        let has_quorum = answers.clone().any(|witness| witness.has_quorum);
        let best = answers.filter(|witness| witness.has_quorum == has_quorum);
        let mut warning = None;
        for witness in best.filter(|witness| self.is_forgotten_in(&witness.list)) {
            let member = find_member(witness).map_or_else(|| witness.url.clone(), Member::argument);
            let listed = self.members.iter().chain(&witness.list.members).map(|member| member.id).collect();
            match is_cofounder(self.identity, &listed, &self.removed) {
                Fact::Yes if has_quorum => return Err(self.refuse_forgotten(&member, &witness.url, ignored)),
                Fact::Yes => return Err(self.refuse_unconfirmed(&member, ignored)),
                Fact::Unknown => warning = Some(self.describe_unchecked(&member)),
                Fact::No => {}
            }
        }
        Ok(warning)
    }

    /// An old database lacks names, so only an answer may tell that its member is ignored.
    fn list_answers<'a>(&self, witnesses: &'a [Witness], ignored: &[String]) -> impl Iterator<Item = &'a Witness> + Clone {
        witnesses.iter().filter(|witness| {
            witness.list.cluster_id == self.identity.cluster_id
                && !find_member(witness).is_some_and(|its| is_among(its, ignored))
        })
    }

    fn is_forgotten_in(&self, list: &MemberList) -> bool {
        list.get(self.identity.member_id).is_some_and(|own| own.voter() && !has_published(own))
    }

    fn describe_unchecked(&self, member: &str) -> String {
        let name = &self.plan.name;
        format!(
            "not checked whether {member} was restored by hand without {name}: {member} does not know that {name} has run; \
             only if there was such a restore, stop {name} now, because their data differs"
        )
    }

    fn refuse_forgotten(&self, member: &str, url: &str, ignored: &[String]) -> Failure {
        self.refuse_restored(member)
            .hint(message!(
                "if {member} was restored since then, and its data counts, run {} on its node; then run {} here, and add this node again",
                runner!(Remove, self.identity.member_id).elsewhere(),
                runner!(Leave, format!("--endpoints={}", quote_for_shell(url)))
            ))
            .hint(suggest_ignoring(member, ignored))
    }

    fn refuse_unconfirmed(&self, member: &str, ignored: &[String]) -> Failure {
        self.refuse_restored(member)
            .hint(message!(
                "if {member} was restored since then, and its data counts, start the other restored members, and follow {} on its node",
                runner!(Status).elsewhere()
            ))
            .hint(suggest_ignoring(member, ignored))
    }

    fn refuse_restored(&self, member: &str) -> Failure {
        let reason =
            format!("{member} does not know that this member has run, so it may have been restored with the same ids");
        self.refuse(Code::OtherClusterRuns, &reason)
            .hint(format!(
                "find out whether {member} was restored since this member last served; if so, first move this node's data aside, \
                 because a boot would start it; that data may have writes that the restore lacks"
            ))
            .hint(message!(
                "if {member} was restored since then, but this node's data counts, stop etcd on all restored nodes, and move their data aside; then \
                 put this node's data back, and follow {}",
                runner!(Status)
            ))
    }
}

fn suggest_ignoring(member: &str, ignored: &[String]) -> Message {
    message!(
        "an upgrade from an early etcd 3.5 can look like a restore; only if no node was restored since this member last \
         served, run {}, where NAME is {member}",
        runner!(Start, "--ignore-member", "NAME").with_arguments(format_ignored(ignored))
    )
}

fn find_member(witness: &Witness) -> Option<&Member> {
    witness.list.get(witness.id?)
}

fn has_published(member: &Member) -> bool {
    !member.client_urls.is_empty()
}
