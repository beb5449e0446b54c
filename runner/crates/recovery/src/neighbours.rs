//! Looks for another cluster on the nodes that a member knows, before that member starts from its data.
//!
//! It asks the peer ports. They need neither a quorum nor a login, and every database has their URLs. A member that
//! a recovery has left behind is asked at its client port if its peer port is unknown or does not answer.

use futures::future::{join, join_all};
use runner_core::cluster::{ClusterError, Member, MemberId, MemberList, quorum};
use runner_core::diagnosis::{Fact, OriginsError, RecoveryClient};
use runner_core::pipeline::{Identity, JoinPlan};
use runner_core::refusal::{Code, Refusal};
use runner_core::runner;
use runner_core::stored_key::LaterKey;
use runner_core::text::quote_for_shell;

use crate::Recovery;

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
    /// The recoveries on this node that have led to its ids.
    pub recoveries: Vec<Recovery>,
}

/// An etcd at a known address that belongs to another cluster, or does not list this member.
struct Sighting {
    list: MemberList,
    /// A client URL of one of its cluster's voters.
    endpoint: Option<String>,
    /// Whether its cluster has the record of a recovery that left this member behind.
    is_recovered: bool,
    /// Whether its cluster has, or was recovered from, a member of the cluster that this node's data was recovered from.
    has_common_origin: Fact,
    /// Whether its cluster has the same id, and works without a majority of the voters that this member knows.
    has_gone_on: bool,
    /// Whether this node's recovery left it behind, and too few of its cluster's voters run for a quorum.
    is_old_minority: bool,
    /// A record of its cluster that may tell of a recovery without this member, and that only a later release can read.
    later_key: Option<LaterKey>,
}

impl Neighbourhood<'_> {
    /// Refuses the start if it may lead to two clusters. Returns a warning for each answer that leaves this open.
    /// The members whose names or ids are `ignored` are not asked.
    ///
    /// Silence passes: after a power cut of all nodes, nobody answers before the members have started.
    pub async fn check(&self, cluster: &dyn RecoveryClient, ignored: &[String]) -> Result<Vec<String>, Refusal> {
        let former = self.list_former_members().filter(|former| !self.has_node_of(former));
        let others = self.members.iter().chain(former);
        let others = others.filter(|other| other.id != self.identity.member_id && !is_among(other, ignored));
        let asked = others.flat_map(|other| {
            let urls = if other.peer_urls.is_empty() { &other.client_urls } else { &other.peer_urls };
            urls.iter().map(move |url| self.check_address(cluster, other, url, ignored))
        });
        join_all(asked).await.into_iter().filter_map(Result::transpose).collect()
    }

    async fn check_address(
        &self,
        cluster: &dyn RecoveryClient,
        other: &Member,
        url: &str,
        ignored: &[String],
    ) -> Result<Option<String>, Refusal> {
        // An old database lacks names, so the operator knows only the name in the answer.
        let is_ignored = |its: &Member| !has_name(other) && ignored.contains(&its.label());
        match join(self.read_members(cluster, other, url), cluster.listens(url)).await {
            (Ok(list), _) if find_at_address(&list, other).is_some_and(is_ignored) => Ok(None),
            (Ok(list), _) if !self.is_foreign(&list) && list.get(self.identity.member_id).is_some() => Ok(None),
            (Ok(list), _) => self.judge(other, url, &self.observe(cluster, other, list).await, ignored).map(Some),
            (Err(error), true) => {
                Ok(Some(format!("not checked whether the node of {} runs another cluster: {error}", other.label())))
            }
            (Err(_), false) => Ok(None),
        }
    }

    async fn read_members(
        &self,
        cluster: &dyn RecoveryClient,
        other: &Member,
        url: &str,
    ) -> Result<MemberList, ClusterError> {
        if other.peer_urls.is_empty() {
            return cluster.member_list(url).await;
        }
        match (cluster.peer_members(url).await, other.client_urls.first()) {
            // A firewall may open the old peer ports only to the old nodes.
            (Err(error), Some(endpoint)) if !self.has_node_of(other) => cluster.member_list(endpoint).await.or(Err(error)),
            (answer, _) => answer,
        }
    }

    /// Asks what the list alone does not tell.
    async fn observe(&self, cluster: &dyn RecoveryClient, other: &Member, list: MemberList) -> Sighting {
        let (own_id, is_foreign) = (self.identity.member_id, self.is_foreign(&list));
        // A learner serves no reads.
        let answering = find_at_address(&list, other).filter(|its| its.voter());
        let endpoint = answering.into_iter().chain(list.voters()).find_map(|voter| voter.client_urls.first()).cloned();

        let (mut ancestors, mut confirmed, mut later_key) = (None, None, None);
        if let Some(endpoint) = endpoint.as_ref().filter(|_| is_foreign || list.get(own_id).is_none()) {
            let (origins, members) = join(cluster.read_origins(endpoint), cluster.member_list(endpoint)).await;
            match origins {
                _ if list.get(own_id).is_some() => {}
                Ok(origins) => ancestors = Some(origins.into_iter().flat_map(|origin| origin.members).collect::<Vec<_>>()),
                Err(OriginsError::Later(key)) => later_key = Some(key),
                Err(OriginsError::Unreadable(_)) => {}
            }
            confirmed = members.ok();
        }
        // A restore by hand can give the same id. The peer port's list may be outdated, so only a quorum's list counts.
        let has_gone_on = !is_foreign
            && self.lacks_own_majority(&list)
            && confirmed.as_ref().is_some_and(|list| self.lacks_own_majority(list));
        let is_recovered = ancestors.as_ref().is_some_and(|ids| ids.contains(&own_id));
        let mut ids = list.members.iter().map(|member| &member.id).chain(ancestors.iter().flatten());
        let has_common_origin = match (ids.any(|id| self.is_ancestor(*id)), &ancestors) {
            (true, _) => Fact::Yes,
            (false, Some(_)) => Fact::No,
            (false, None) => Fact::Unknown,
        };
        // Only a cluster with a quorum answers at a client port.
        let has_quorum = other.peer_urls.is_empty() || confirmed.is_some_and(|list| self.is_foreign(&list));
        let is_old_minority =
            is_foreign && !self.has_node_of(other) && !has_quorum && !self.has_majority(cluster, &list).await;
        Sighting { list, endpoint, is_recovered, has_common_origin, has_gone_on, is_old_minority, later_key }
    }

    /// Refuses the start, or returns a warning.
    fn judge(&self, other: &Member, url: &str, sighting: &Sighting, ignored: &[String]) -> Result<String, Refusal> {
        let (name, list, endpoint) = (&self.plan.name, &sighting.list, sighting.endpoint.as_deref());
        let (place, label) = (endpoint.unwrap_or(url), other.label());
        let (code, reason) = if let Some(key) = &sighting.later_key {
            let mut refusal = key.refuse();
            refusal.message = format!("{name} was not started: the cluster at {place} does not list this member, and {key}");
            return Err(refusal);
        } else if sighting.is_recovered {
            (Code::RecoveredWithoutMember, format!("the cluster at {place} was recovered without this member"))
        } else if sighting.has_gone_on {
            return Err(self
                .refuse(Code::ClusterWithoutMember, &format!("the cluster at {place} works without this member"))
                .hint(format!("if this member was removed or replaced, clean this node with {}", runner!("leave")))
                .hint(format!("if that cluster was restored by hand, {}", self.describe_next_step(list, endpoint))));
        } else if !self.is_foreign(list) {
            let text = format!("{label} does not list {name}: either its list is outdated, or {name} is no member any more");
            return Ok(format!("{text}; run {} before you start another member", runner!("status")));
        } else if sighting.is_old_minority {
            // One old member that came back must not keep the recovered cluster down.
            let text = format!("the node of {label} runs a member of another cluster, which has no majority");
            return Ok(format!("{text}; start no more of that cluster's members, and run {}", runner!("status")));
        } else if self.has_former_voter(list) {
            (Code::OldClusterRuns, format!("this node was recovered, but the old cluster runs again at {place}"))
        } else {
            let text =
                format!("the node of {label} runs another cluster at {place}, so there could be two with different data");
            (Code::OtherClusterRuns, text)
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
        refusal = refusal.hint(format!("if that cluster's data counts, {}", self.describe_next_step(list, endpoint)));
        refusal = refusal.hint(match sighting.is_recovered {
            true => format!("if this node has newer writes, {} shows them, and the way back to them", runner!("status")),
            false => {
                "only if this node's data counts more than all in that cluster: first stop etcd on that cluster's nodes \
                      for good, and move their data aside"
                    .to_owned()
            }
        });
        if self.may_be_unrelated(other, sighting) {
            let flags = ignored.iter().map(|name| format!(" --ignore-member={}", quote_for_shell(name)));
            let flags = flags.collect::<Vec<_>>().concat();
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

    fn may_be_unrelated(&self, other: &Member, sighting: &Sighting) -> bool {
        let list = &sighting.list;
        let Some(answering) = find_at_address(list, other).filter(|its| its.voter()) else { return false };
        // A recovery keeps the member's name.
        let has_other_name = has_name(other) && answering.name != other.name;
        let is_unknown = !has_name(other) && !self.has_former_voter(list);
        match sighting.has_common_origin {
            _ if sighting.is_recovered => false,
            Fact::Yes => false,
            Fact::No if !self.has_node_of(other) => has_other_name || is_unknown || self.was_ignored(list),
            Fact::No | Fact::Unknown => has_other_name,
        }
    }

    /// Lists the members that were left behind when this node's data was recovered.
    fn list_former_members(&self) -> impl Iterator<Item = &Member> {
        self.recoveries.iter().flat_map(|recovery| &recovery.former_members)
    }

    fn is_ancestor(&self, id: MemberId) -> bool {
        self.recoveries.iter().flat_map(|recovery| &recovery.origin).any(|origin| origin.members.contains(&id))
    }

    /// Whether the operator told this node's recovery to ignore one of these members.
    fn was_ignored(&self, list: &MemberList) -> bool {
        let mut ignored = self.recoveries.iter().map(|recovery| &recovery.request.ignored_members);
        ignored.any(|names| list.members.iter().any(|member| is_among(member, names)))
    }

    fn refuse(&self, code: Code, reason: &str) -> Refusal {
        Refusal::new(code, format!("{} was not started: {reason}", self.plan.name))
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

    /// Whether this is another cluster's list. A recovery without a bump keeps the cluster's id, but none of the other voters.
    fn is_foreign(&self, list: &MemberList) -> bool {
        list.cluster_id != self.identity.cluster_id || self.has_former_voter(list)
    }

    fn has_former_voter(&self, list: &MemberList) -> bool {
        let is_former = |voter: &Member| self.list_former_members().any(|former| former.id == voter.id);
        list.voters().any(|voter| voter.id != self.identity.member_id && is_former(voter))
    }

    /// Whether the voters that this list lacks could form a cluster of their own.
    fn lacks_own_majority(&self, list: &MemberList) -> bool {
        let voters = || self.members.iter().filter(|member| member.voter());
        voters().filter(|voter| list.get(voter.id).is_none()).count() >= quorum(voters().count())
    }

    /// Whether a majority of another cluster's voters runs.
    async fn has_majority(&self, cluster: &dyn RecoveryClient, list: &MemberList) -> bool {
        let asked = list.voters().filter_map(|voter| voter.peer_urls.first()).map(|url| cluster.peer_members(url));
        let answers = join_all(asked).await.into_iter().flatten();
        let running = answers.filter(|its| its.cluster_id == list.cluster_id && self.is_foreign(its));
        running.count() >= quorum(list.voters().count())
    }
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
