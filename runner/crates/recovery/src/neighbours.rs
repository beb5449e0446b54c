//! Looks for another cluster on the nodes that a member knows, before that member starts from its data.
//!
//! It asks the peer ports. They need neither a quorum nor a login, and every database has their URLs. A member that
//! a recovery has left behind is asked at its client port if its peer port is unknown or does not answer.

use futures::future::{join, join_all};
use runner_core::cluster::{Member, MemberId, MemberList, quorum};
use runner_core::diagnosis::{Lineage, OriginsError, RecoveryClient, Relation, Survey, Witness, relate};
use runner_core::pipeline::{Failure, Identity, JoinPlan};
use runner_core::refusal::Code;
use runner_core::runner;
use runner_core::text::quote_for_shell;

use crate::Recovery;
use crate::members::describe_own_cluster;

mod forgotten;
mod founders;
#[cfg(test)]
mod tests;

/// A member that is about to start, and the nodes that it knows.
pub struct Neighbourhood<'a> {
    /// The ids in its data.
    pub identity: Identity,
    /// Its name and URLs.
    pub plan: &'a JoinPlan,
    /// The members of its cluster.
    pub members: Vec<Member>,
    /// The members that its cluster has removed.
    pub removed: Vec<MemberId>,
    /// The recoveries on this node that have led to its ids.
    pub recoveries: Vec<Recovery>,
    /// The members that a restore by hand has left behind. Such a restore is none of the recoveries.
    pub left_behind: Vec<Member>,
}

/// An etcd at a known address that belongs to another cluster, or does not list this member.
struct Sighting {
    list: MemberList,
    lineage: Lineage,
    /// A client URL of one of its cluster's voters.
    endpoint: Option<String>,
    /// The list that a quorum has confirmed at that URL.
    confirmed: Option<MemberList>,
    /// Whether a majority of its cluster's voters runs.
    has_majority: bool,
}

impl Neighbourhood<'_> {
    /// Refuses the start if it may lead to two clusters. Returns a warning for each answer that leaves this open.
    /// The members whose names or ids are `ignored` are not asked.
    ///
    /// Silence passes: after a power cut of all nodes, nobody answers before the members have started.
    pub async fn check(&self, cluster: &dyn RecoveryClient, ignored: &[String]) -> Result<Vec<String>, Failure> {
        let former = self.recoveries.iter().flat_map(|recovery| &recovery.former_members).chain(&self.left_behind);
        let others = self.members.iter().chain(former.filter(|former| !self.has_node_of(former)));
        let others: Vec<_> =
            others.filter(|other| other.id != self.identity.member_id && !is_among(other, ignored)).collect();

        let mut survey = Survey::default();
        let peer_urls = others.iter().flat_map(|other| &other.peer_urls).collect();
        let open_ports = join_all(others.iter().map(|other| find_open_port(cluster, other)));
        let ((), open_ports) = join(survey.ask(cluster, Vec::new(), peer_urls), open_ports).await;
        // A firewall may open the old peer ports only to the old nodes.
        let silent = others.iter().filter(|other| !self.has_node_of(other) && survey.find_witness(other).is_none());
        survey.ask(cluster, silent.flat_map(|other| &other.client_urls).collect(), Vec::new()).await;

        let mut warnings = Vec::from_iter(self.check_is_remembered(cluster, &mut survey, ignored).await?);

        let ours = self.describe();
        for (other, open_port) in others.into_iter().zip(open_ports) {
            let Some(witness) = other.peer_urls.iter().find_map(|url| survey.get(url)).or(survey.find_witness(other)) else {
                let error = open_port.and_then(|url| survey.find_error(url));
                let text = format!("not checked whether the node of {} runs another cluster", other.label());
                warnings.extend(error.map(|error| format!("{text}: {error}")));
                continue;
            };
            // An old database lacks names, so the operator knows only the name in the answer.
            let is_ignored = |its: &Member| !has_name(other) && ignored.contains(&its.label());
            if !self.is_own(&ours, witness) && !find_at_address(&witness.list, other).is_some_and(is_ignored) {
                let (url, list) = (witness.url.clone(), witness.list.clone());
                let sighting = self.observe(cluster, &mut survey, other, list).await;
                warnings.push(self.judge(other, &url, &sighting, ignored)?);
            }
        }
        Ok(warnings)
    }

    /// The records in the database are not read: that would delay each start by seconds.
    fn describe(&self) -> Lineage {
        let journaled = self.recoveries.iter().map(Recovery::describe_origin).collect();
        describe_own_cluster(self.plan, self.identity, &self.members, Lineage { journaled, ..Lineage::default() })
    }

    /// Whether this answer is from the member's own cluster, and lists the member.
    fn is_own(&self, ours: &Lineage, witness: &Witness) -> bool {
        witness.list.get(self.identity.member_id).is_some()
            && matches!(relate(ours, &witness.describe()), Relation::Same | Relation::SameId { .. })
            && !self.is_before_restore(&witness.list)
    }

    /// Whether this is the cluster that a restore by hand has left behind. A restore can repeat the ids, so they do not tell.
    fn is_before_restore(&self, list: &MemberList) -> bool {
        let voters = self.members.iter().filter(|member| member.voter()).count();
        // Such a cluster cannot have gained a voter while this member was stopped.
        let needs_every_voter = quorum(voters) >= voters;
        self.left_behind.iter().filter(|old| !self.has_node_of(old)).any(|old| {
            list.using_peer_url(&old.peer_urls).is_some_and(|its| its.id == old.id || (needs_every_voter && its.voter()))
        })
    }

    /// Asks what the list alone does not tell.
    async fn observe(
        &self,
        cluster: &dyn RecoveryClient,
        survey: &mut Survey,
        other: &Member,
        list: MemberList,
    ) -> Sighting {
        // A learner serves no reads.
        let answering = find_at_address(&list, other).filter(|its| its.voter());
        let endpoint = answering.into_iter().chain(list.voters()).find_map(|voter| voter.client_urls.first()).cloned();
        let peer_urls: Vec<_> = list.voters().filter_map(|voter| voter.peer_urls.first()).collect();
        survey.ask(cluster, Vec::from_iter(&endpoint), peer_urls.clone()).await;

        let ours = self.describe();
        let is_theirs = |its: &&Witness| its.list.cluster_id == list.cluster_id && !self.is_own(&ours, its);
        let working = endpoint.as_ref().and_then(|url| survey.get(url)).filter(|its| its.has_quorum).filter(is_theirs);
        let running = peer_urls.iter().filter_map(|url| survey.get(url)).filter(is_theirs).count();
        let mut lineage = Lineage::from(&list);
        if let Some(witness) = working {
            lineage = lineage.with_records(cluster, &witness.url).await;
        }
        // Where a restore by hand has repeated the ids, the starting member votes in the old cluster, too.
        let has_own_vote = self.left_behind.contains(other)
            && list.cluster_id == self.identity.cluster_id
            && list.get(self.identity.member_id).is_some_and(Member::voter);
        let has_majority = working.is_some() || running + usize::from(has_own_vote) >= quorum(list.voters().count());
        Sighting { list, lineage, endpoint, confirmed: working.map(|witness| witness.list.clone()), has_majority }
    }

    /// Refuses the start, or returns a warning.
    fn judge(&self, other: &Member, url: &str, sighting: &Sighting, ignored: &[String]) -> Result<String, Failure> {
        let (name, list, endpoint) = (&self.plan.name, &sighting.list, sighting.endpoint.as_deref());
        let (place, label) = (endpoint.unwrap_or(url), other.label());
        if let (Some(OriginsError::Later(key)), None) = (&sighting.lineage.error, list.get(self.identity.member_id)) {
            let mut refusal = key.refuse();
            refusal.message = format!("{name} was not started: the cluster at {place} does not list this member, and {key}");
            return Err(refusal);
        }

        let (ours, is_left_behind) = (self.describe(), !self.has_node_of(other));
        let relation = relate(&ours, &sighting.lineage);
        // The peer port's list may be outdated, so only a quorum's list counts.
        let has_gone_on = sighting.confirmed.as_ref().is_some_and(|list| self.lacks_own_majority(list));
        let (code, reason) = match relation {
            // One old member that came back must not keep the recovered cluster down.
            _ if is_left_behind && !sighting.has_majority => {
                let text = format!("the node of {label} runs a member of another cluster, which has no majority");
                return Ok(format!("{text}; start no more of that cluster's members, and run {}", runner!("status")));
            }
            Relation::Same | Relation::SameId { .. } if !is_left_behind && has_gone_on => {
                return Err(self
                    .refuse(Code::ClusterWithoutMember, &format!("the cluster at {place} works without this member"))
                    .hint(format!("if this member was removed or replaced, clean this node with {}", runner!("leave")))
                    .hint(format!("if that cluster was restored by hand, {}", self.describe_next_step(list, endpoint))));
            }
            Relation::Same | Relation::SameId { .. }
                if ours.shares_member(&sighting.lineage) && !self.is_before_restore(list) =>
            {
                let text =
                    format!("{label} does not list {name}: either its list is outdated, or {name} is no member any more");
                return Ok(format!("{text}; run {} before you start another member", runner!("status")));
            }
            Relation::Descendant(origin) if !origin.separation.is_copy => {
                (Code::RecoveredWithoutMember, format!("the cluster at {place} was recovered without this member"))
            }
            Relation::Ancestor(_) => {
                (Code::OldClusterRuns, format!("this node was recovered, but the old cluster runs again at {place}"))
            }
            Relation::Same
            | Relation::SameId { .. }
            | Relation::Descendant(_)
            | Relation::Sibling(_)
            | Relation::SharesNode
            | Relation::Unrelated
            | Relation::Unknown => (
                Code::OtherClusterRuns,
                format!("the node of {label} runs another cluster at {place}, so there could be two with different data"),
            ),
        };

        let mut refusal = self.refuse(code, &reason);
        if is_left_behind && self.members.len() > 1 {
            refusal = refusal.hint(
                "start no other member of this node's cluster until you have decided: the other nodes do not check that address",
            );
        }
        if self.was_ignored(list) {
            refusal = refusal.hint(
                "if the two clusters are meant for different clients, stop neither; keep a copy in a separate network",
            );
        }
        refusal = refusal.hint(format!("if that cluster's data counts, {}", self.describe_next_step(list, endpoint)));
        refusal = refusal.hint(match code == Code::RecoveredWithoutMember {
            true => format!("if this node has newer writes, {} shows them, and the way back to them", runner!("status")),
            false => {
                "only if this node's data counts more than all in that cluster: first stop etcd on that cluster's nodes \
                      for good, and move their data aside"
                    .to_owned()
            }
        });
        if matches!(relation, Relation::SharesNode | Relation::Unrelated | Relation::Unknown)
            && self.may_be_stranger(other, list)
        {
            let flags = format_ignored(ignored);
            refusal = refusal.hint(
                "runner cannot rule out that both clusters come from the same data, because replaced or restored members \
                 have new ids; find out which clients use that cluster",
            );
            refusal = refusal.hint(format!(
                "only if that address now belongs to an unrelated cluster with other clients, run {}, where NAME is {}",
                runner!("start --ignore-member NAME{flags}"),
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
    fn describe_next_step(&self, list: &MemberList, endpoint: Option<&str>) -> String {
        match (list.using_peer_url(&self.plan.peer_urls), endpoint) {
            (None, Some(url)) => format!(
                "clean this node for a new join with {}",
                runner!("leave --after-recovery --endpoints={}", quote_for_shell(url))
            ),
            _ => format!("run {} to compare the two before you clean this node", runner!("status")),
        }
    }

    fn has_node_of(&self, other: &Member) -> bool {
        self.members.iter().any(|member| member.has_peer_urls(&other.peer_urls) || serves_endpoint(member, other))
    }

    /// Whether the voters that this list lacks could form a cluster of their own.
    fn lacks_own_majority(&self, list: &MemberList) -> bool {
        let voters = || self.members.iter().filter(|member| member.voter());
        voters().filter(|voter| list.get(voter.id).is_none()).count() >= quorum(voters().count())
    }
}

async fn find_open_port<'a>(cluster: &dyn RecoveryClient, member: &'a Member) -> Option<&'a String> {
    let urls = if member.peer_urls.is_empty() { &member.client_urls } else { &member.peer_urls };
    let answers = join_all(urls.iter().map(|url| cluster.listens(url))).await;
    urls.iter().zip(answers).find_map(|(url, is_open)| is_open.then_some(url))
}

fn format_ignored(ignored: &[String]) -> String {
    Vec::from_iter(ignored.iter().map(|name| format!(" --ignore-member={}", quote_for_shell(name)))).concat()
}

fn is_among(member: &Member, names_or_ids: &[String]) -> bool {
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
