//! Looks for another cluster on the nodes that a member knows, before that member starts from its data.
//!
//! It asks the peer ports. They need neither a quorum nor a login, and every database has their URLs. A member that
//! a recovery has left behind is asked at its client port if its peer port is unknown or does not answer.

use futures::future::{join, join_all};
use runner_core::cluster::{Member, MemberList};
use runner_core::code::Code;
use runner_core::diagnosis::{
    ClusterRelation, Command, Encounter, OriginsError, RecoveryClient, Relation, Survey, Witness, decide, relate,
};
use runner_core::message::Message;
use runner_core::text::quote_for_shell;
use runner_core::{Failure, message, runner};

use crate::StoredMember;

mod forgotten;
#[cfg(test)]
mod tests;

impl StoredMember<'_> {
    /// Refuses the start if it may lead to two clusters. Returns a warning for each answer that leaves this open.
    /// The members whose names or ids are `ignored` are not asked.
    ///
    /// Silence passes: after a power cut of all nodes, nobody answers before the members have started.
    pub async fn check_start(&self, cluster: &dyn RecoveryClient, ignored: &[String]) -> Result<Vec<Message>, Failure> {
        let former = self.recoveries.iter().flat_map(|recovery| &recovery.former_members).chain(&self.left_behind);
        let others = self.members.iter().chain(former.filter(|former| !self.has_node_of(former)));
        let others: Vec<_> =
            others.filter(|other| other.id != self.identity.member_id && !is_among(other, ignored)).collect();

        let peer_urls = others.iter().flat_map(|other| &other.peer_urls).collect();
        let open_ports = join_all(others.iter().map(|other| find_open_port(cluster, other)));
        let (mut survey, open_ports) = join(Survey::of(cluster, Vec::new(), peer_urls), open_ports).await;
        // A firewall may open the old peer ports only to the old nodes.
        let silent = others.iter().filter(|other| !self.has_node_of(other) && survey.find_witness(other).is_none());
        survey.ask(cluster, silent.flat_map(|other| &other.client_urls).collect(), Vec::new()).await;

        let mut warnings = Vec::from_iter(self.check_is_remembered(cluster, &mut survey, ignored).await?.map(Message::from));

        for (other, open_port) in others.into_iter().zip(open_ports) {
            let Some(witness) = other.peer_urls.iter().find_map(|url| survey.get(url)).or(survey.find_witness(other)) else {
                let error = open_port.and_then(|url| survey.find_error(url));
                let text = format!("not checked whether the node of {} runs another cluster", other.label());
                warnings.extend(error.map(|error| message!("{text}: {error}")));
                continue;
            };
            // An old database lacks names, so the operator knows only the name in the answer.
            let is_ignored = |its: &Member| !has_name(other) && ignored.contains(&its.label());
            if self.is_own(witness) || find_at_address(&witness.list, other).is_some_and(is_ignored) {
                continue;
            }
            let witness = witness.clone();
            let encounter = self.meet(cluster, &mut survey, other, &witness).await;
            warnings.extend(self.explain(other, &witness.url, &encounter, ignored)?);
        }
        Ok(warnings)
    }

    fn is_own(&self, witness: &Witness) -> bool {
        decide(Command::Start { is_former_node: false }, &Encounter::new(&self.describe(), witness)) == ClusterRelation::Own
    }

    /// Asks the voters in this answer. A peer port's list may be outdated, so a quorum's list is taken if there is one.
    async fn meet(&self, cluster: &dyn RecoveryClient, survey: &mut Survey, other: &Member, witness: &Witness) -> Encounter {
        let endpoint = choose_endpoint(&witness.list, other);
        let peer_urls = witness.list.voters().filter_map(|voter| voter.peer_urls.first()).collect();
        survey.ask(cluster, Vec::from_iter(endpoint), peer_urls).await;

        let confirmed = endpoint.and_then(|url| survey.get_confirmed(url).ok());
        let confirmed = confirmed.filter(|its| its.list.cluster_id == witness.list.cluster_id && !self.is_own(its));
        survey.meet(cluster, self.describe_command(other), &self.describe(), confirmed.unwrap_or(witness)).await
    }

    fn describe_command(&self, other: &Member) -> Command {
        Command::Start { is_former_node: !self.has_node_of(other) }
    }

    /// Puts the verdict about the cluster on the node of `other` into words: a refusal, or a warning.
    fn explain(
        &self,
        other: &Member,
        url: &str,
        encounter: &Encounter,
        ignored: &[String],
    ) -> Result<Option<Message>, Failure> {
        let (name, list) = (&self.plan.name, &encounter.list);
        // An old database lacks the names of members that have started.
        let label = list.get(other.id).filter(|_| !other.started()).unwrap_or(other).label();
        let endpoint = choose_endpoint(list, other).map(String::as_str);
        let place = endpoint.unwrap_or(url);
        let (code, reason) = match (decide(self.describe_command(other), encounter), &encounter.theirs.error) {
            (ClusterRelation::Own, _) => return Ok(None),
            (ClusterRelation::Minority, _) => {
                let text = format!("the node of {label} runs a member of another cluster, which has no majority");
                return Ok(Some(message!("{text}; start no more of that cluster's members, and run {}", runner!(Status))));
            }
            (ClusterRelation::Unconfirmed, _) => {
                let text =
                    format!("{label} does not list {name}: either its list is outdated, or {name} is no member any more");
                return Ok(Some(message!("{text}; run {} before you start another member", runner!(Status))));
            }
            (ClusterRelation::Refuse(Code::UpgradeNeeded), Some(OriginsError::Later(key))) => {
                let mut refusal = key.refuse();
                refusal.message =
                    message!("{name} was not started: the cluster at {place} does not list this member, and {key}");
                return Err(refusal);
            }
            (ClusterRelation::Refuse(code @ Code::ClusterWithoutMember), _) => {
                return Err(self
                    .refuse(code, &format!("the cluster at {place} works without this member"))
                    .hint(message!("if this member was removed or replaced, clean this node with {}", runner!(Leave)))
                    .hint(message!(
                        "if that cluster was restored by hand, {}",
                        self.describe_next_step(list, endpoint, code)
                    )));
            }
            (ClusterRelation::Refuse(code @ Code::RecoveredWithoutMember), _) => {
                (code, format!("the cluster at {place} was recovered without this member"))
            }
            (ClusterRelation::Refuse(code @ Code::OldClusterRuns), _) => {
                (code, format!("this node was recovered, but the old cluster runs again at {place}"))
            }
            _ => (
                Code::OtherClusterRuns,
                format!("the node of {label} runs another cluster at {place}, so there could be two with different data"),
            ),
        };

        let mut refusal = self.refuse(code, &reason);
        if !self.has_node_of(other) && self.members.len() > 1 {
            refusal = refusal.hint(
                "start no other member of this node's cluster until you have decided: the other nodes do not check that address",
            );
        }
        if self.was_ignored(list) {
            refusal = refusal.hint(
                "if the two clusters are meant for different clients, stop neither; keep a copy in a separate network",
            );
        }
        refusal = refusal.hint(message!("if that cluster's data counts, {}", self.describe_next_step(list, endpoint, code)));
        refusal = refusal.hint(match code == Code::RecoveredWithoutMember {
            true => message!("if this node has newer writes, {} shows them, and the way back to them", runner!(Status)),
            false => {
                "only if this node's data counts more than all in that cluster: first stop etcd on that cluster's nodes \
                      permanently, and move their data aside"
                    .into()
            }
        });
        let relation = relate(&encounter.ours, &encounter.theirs);
        if let (Code::RecoveredWithoutMember, Relation::Descendant(origin)) = (code, relation) {
            refusal = refusal.hint(message!(
                "only if that recovery was a mistake, and you give up its writes: run {} on each node of that cluster, and then {} \
                 on each old node",
                runner!(Leave, format!("--give-up-recovery={}", quote_for_shell(&origin.run))).elsewhere(),
                runner!(Start, "--unfence")
            ));
        }
        let has_no_record = matches!(relation, Relation::SharesNode | Relation::Unrelated | Relation::Unknown);
        if has_no_record && list.cluster_id != self.identity.cluster_id && self.may_be_stranger(other, list) {
            let flags = format_ignored(ignored);
            refusal = refusal.hint(
                "runner cannot rule out that both clusters come from the same data, because replaced or restored members \
                 have new ids; find out which clients use that cluster",
            );
            refusal = refusal.hint(message!(
                "only if that address now belongs to an unrelated cluster with other clients, run {}, where NAME is {}",
                runner!(Start, "--ignore-member", "NAME").with_arguments(flags),
                other.argument()
            ));
        }
        Err(refusal)
    }

    /// A recovery keeps the member's name. After a restore by hand, no record tells what has become of the old nodes.
    fn may_be_stranger(&self, other: &Member, list: &MemberList) -> bool {
        let Some(answering) = find_at_address(list, other).filter(|its| its.voter()) else { return false };
        (has_name(other) && answering.name != other.name)
            || (self.left_behind.contains(other) && answering.id != other.id)
            || (!self.has_node_of(other) && (!has_name(other) || self.was_ignored(list)))
    }

    /// Whether the operator told this node's recovery to ignore one of these members.
    fn was_ignored(&self, list: &MemberList) -> bool {
        let mut ignored = self.recoveries.iter().map(|recovery| &recovery.request.ignored_members);
        ignored.any(|names| list.members.iter().any(|member| is_among(member, names)))
    }

    fn refuse(&self, code: Code, reason: &str) -> Failure {
        Failure::refusal(code, format!("{} was not started: {reason}", self.plan.name))
    }

    /// Names a command that compares the two clusters before this node's data is given up.
    fn describe_next_step(&self, list: &MemberList, endpoint: Option<&str>, code: Code) -> Message {
        match (list.using_peer_url(&self.plan.peer_urls), endpoint) {
            (None, Some(url)) if code == Code::RecoveredWithoutMember => {
                message!(
                    "clean this node for a new join with {}",
                    runner!(Leave, format!("--endpoints={}", quote_for_shell(url)))
                )
            }
            (None, Some(url)) => message!(
                "clean this node for a new join with {}",
                runner!(Leave, "--after-recovery", format!("--endpoints={}", quote_for_shell(url)))
            ),
            _ => message!("run {} to compare the two before you clean this node", runner!(Status)),
        }
    }

    fn has_node_of(&self, other: &Member) -> bool {
        self.members.iter().any(|member| member.has_peer_urls(&other.peer_urls) || serves_endpoint(member, other))
    }
}

/// Returns a voter's client URL, if possible on the node of `other`. A learner serves no reads.
fn choose_endpoint<'a>(list: &'a MemberList, other: &Member) -> Option<&'a String> {
    let answering = find_at_address(list, other).filter(|its| its.voter());
    answering.into_iter().chain(list.voters()).find_map(|voter| voter.client_urls.first())
}

async fn find_open_port<'a>(cluster: &dyn RecoveryClient, member: &'a Member) -> Option<&'a String> {
    let urls = if member.peer_urls.is_empty() { &member.client_urls } else { &member.peer_urls };
    let answers = join_all(urls.iter().map(|url| cluster.listens(url))).await;
    urls.iter().zip(answers).find_map(|(url, is_open)| is_open.then_some(url))
}

fn format_ignored(ignored: &[String]) -> Vec<String> {
    ignored.iter().map(|name| format!("--ignore-member={}", quote_for_shell(name))).collect()
}

pub(crate) fn is_among(member: &Member, names_or_ids: &[String]) -> bool {
    names_or_ids.contains(&member.label()) || names_or_ids.contains(&member.id.to_string())
}

/// Whether the member's name is known. A member without a peer URL is only called by its endpoint.
fn has_name(member: &Member) -> bool {
    member.started() && !member.peer_urls.is_empty()
}

fn find_at_address<'a>(list: &'a MemberList, other: &Member) -> Option<&'a Member> {
    list.using_peer_url(&other.peer_urls).or_else(|| list.members.iter().find(|member| serves_endpoint(member, other)))
}

/// Whether `other` is known only by an endpoint, and this member serves there.
fn serves_endpoint(member: &Member, other: &Member) -> bool {
    other.peer_urls.is_empty() && other.client_urls.iter().any(|url| member.client_urls.contains(url))
}
