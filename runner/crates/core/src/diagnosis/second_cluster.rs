//! Finds a split brain beside a cluster that works, and says how to end either side.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use futures::future::{OptionFuture, join};

use super::outsiders::choose_leave;
use super::separation::WayBack;
use super::{
    Cause, ClusterRelation, Command, Encounter, Known, Lineage, Origin, OriginsError, RecoveryClient, Relation, Strength,
    Survey, decide, list_names, relate,
};
use crate::cluster::split::Reference;
use crate::cluster::{Cluster, Member, MemberId, MemberView, View};
use crate::code::Code;
use crate::message::Message;
use crate::terms::Severity;
use crate::{message, runner};

/// Finds clusters whose members have the same ids, as after a restore of one snapshot on each node.
pub(super) async fn find_twins(cluster: &dyn Cluster, survey: &Survey, reference: &Reference) -> Option<Cause> {
    let mut urls = vec![reference.endpoint.as_str()];
    for witness in survey.witnesses.iter().filter(|witness| witness.has_quorum && reference.has_same_ids(&witness.list)) {
        if let Some(status) = &witness.status
            && reference.detect_split(cluster, &witness.url, status).await.is_some()
        {
            urls.push(&witness.url);
        }
    }
    urls.sort_unstable();
    let message =
        format!("there are separate clusters with the same ids, whose clients see different data: {}", urls.join(", "));
    let cause = Cause::new(Severity::Error, Code::SecondCluster, message)
        .then(message!(
            "decide which one counts, and keep all clients away from the others; {} with --endpoints saves each",
            runner!(Snapshot, "--without-quorum")
        ))
        .then(
            "on the other nodes, stop etcd permanently and move its data aside; then join them to the cluster that counts",
        );
    (urls.len() > 1).then_some(cause)
}

/// Returns the other clusters that have a common past with this one, and a finding for each cluster whose past cannot be compared.
pub(super) async fn find_all(
    cluster: &dyn RecoveryClient,
    known: &Known,
    survey: &Survey,
    view: &View,
    reference: &Reference,
) -> (Vec<Encounter>, Vec<Cause>) {
    let witnesses: Vec<_> = survey.witnesses.iter().filter(|witness| !reference.has_same_ids(&witness.list)).collect();
    let stored_list = known.list.as_ref().filter(|list| !reference.has_same_ids(list));
    if witnesses.is_empty() && stored_list.is_none() {
        return (Vec::new(), Vec::new());
    }
    let missing = view.voters().filter(|seen| !seen.healthy() && view.leader != Some(seen.member.id));
    let missing = missing.map(|seen| seen.member.id).collect();
    let ours = Lineage { missing, left_behind: known.left_behind.clone(), ..Lineage::from(&reference.list) };
    let ours = ours.with_records(cluster, &reference.endpoint).await;
    let journaled = known.holdings.as_ref().map(|holdings| holdings.lineage.journaled.clone()).unwrap_or_default();
    let is_recovered = !known.left_behind.is_empty() || !journaled.is_empty();

    let mut found = Vec::new();
    let mut warnings = BTreeMap::new();
    for witness in witnesses {
        let encounter = survey.meet(cluster, Command::Status, &ours, witness).await;
        let (id, url) = (witness.list.cluster_id, &witness.url);
        let own_error = ours.error.as_ref().filter(|_| witness.has_quorum);
        match (decide(Command::Status, &encounter), &witness.status) {
            (ClusterRelation::Second, _) => found.push(encounter),
            (ClusterRelation::Unconfirmed, Some(status)) if reference.detect_split(cluster, url, status).await.is_some() => {
                found.push(encounter);
            }
            (ClusterRelation::Unrelated, _) if is_recovered && !known.endpoints.contains(url) => {
                warnings.entry(id).or_insert_with(|| explain_reused_address(url));
            }
            (ClusterRelation::Unknown, _) if let Some(error) = own_error.or(encounter.theirs.error.as_ref()) => {
                warnings.insert(id, explain_unknown_origin(url, error));
            }
            _ => {}
        }
    }
    if let Some(list) = stored_list
        && found.is_empty()
    {
        let theirs = Lineage { journaled, ..Lineage::from(list) };
        let encounter = Encounter { ours, theirs, list: list.clone(), strength: Strength::Stopped };
        if decide(Command::Status, &encounter) == ClusterRelation::Second {
            found.push(encounter);
        }
    }

    // Of the answers of one cluster, that with a quorum has the records.
    found.sort_by_key(|encounter| encounter.strength);
    let mut seen = BTreeSet::new();
    found.retain(|encounter| seen.insert((encounter.list.cluster_id, encounter.theirs.list_voter_ids())));
    warnings.retain(|id, _| found.iter().all(|encounter| encounter.list.cluster_id != *id));
    (found, warnings.into_values().collect())
}

/// Whether this member's node belongs to the other cluster, although the working one lists it.
pub(super) fn has_departed(seen: &MemberView, other: &Encounter) -> bool {
    // The old cluster still lists the nodes that the recovered one has taken over.
    let is_taken_over = seen.member.started() && matches!(relate(&other.ours, &other.theirs), Relation::Ancestor(_));
    !seen.healthy() && !is_taken_over && other.list.using_peer_url(&seen.member.peer_urls).is_some()
}

/// One of two clusters.
struct Side<'a> {
    /// The members that work in it. A node may be in the lists of both.
    members: Vec<&'a Member>,
    /// The client URL at which to ask it.
    url: Option<&'a String>,
    /// Its list, and its records if it works.
    lineage: &'a Lineage,
    /// Whether its list has nodes that work in the other cluster.
    lists_other: bool,
}

impl Side<'_> {
    fn list_names(&self) -> String {
        list_names(self.members.iter().copied())
    }

    /// Names the members with the number of their keys, which tells a cluster that was founded by mistake.
    async fn describe(&self, cluster: &dyn RecoveryClient) -> String {
        match OptionFuture::from(self.url.map(|url| cluster.count_keys(url))).await.flatten() {
            Some(keys) => format!("{} (keys: {keys})", self.list_names()),
            None => self.list_names(),
        }
    }

    /// Says how to end the other cluster.
    async fn describe_choice(&self, cluster: &dyn RecoveryClient, other: &Self) -> Vec<Message> {
        if let Some(url) = other.url
            && other.lineage.origins.is_some()
            && matches!(relate(self.lineage, other.lineage), Relation::Descendant(_))
            && let Some(way) = WayBack::find(cluster, url, self.lineage, other.lineage).await
        {
            return way.list_steps(false);
        }
        let action = match self.url {
            Some(url) if !self.lists_other => message!("run {}", choose_leave(url, relate(other.lineage, self.lineage))),
            _ => "stop etcd permanently and move its data aside".into(),
        };
        let rejoin = if self.lists_other { "remove those members from it, and join them again" } else { "join them again" };
        vec![message!(
            "if that of {} counts, {} on each node of {}; then {rejoin}",
            self.list_names(),
            action,
            other.list_names()
        )]
    }
}

/// Returns the client URL of a member that has served a read, or else of one that has answered at all.
fn choose_url<'a>(survey: &Survey, cluster_id: u64, members: &[&'a Member]) -> Option<&'a String> {
    let rank = |member: &Member| survey.find_answers(cluster_id, member.id).map(|witness| witness.has_quorum).max();
    let started = members.iter().filter(|member| !member.client_urls.is_empty());
    started.min_by_key(|member| Reverse(rank(member)))?.client_urls.first()
}

/// Describes both clusters, and how to keep either one.
pub(super) async fn explain(
    cluster: &dyn RecoveryClient,
    survey: &Survey,
    view: &View,
    other: &Encounter,
    own: Option<MemberId>,
) -> Cause {
    // This node's data tells its side even while its member is stopped.
    let own = own.filter(|own| other.list.get(*own).is_none());
    let is_ours = |seen: &&MemberView| Some(seen.member.id) == own || !has_departed(seen, other);
    let ours: Vec<_> = view.members.iter().filter(is_ours).map(|seen| &seen.member).collect();
    let is_theirs = |member: &&Member| ours.iter().all(|our| !our.has_peer_urls(&member.peer_urls));
    let theirs: Vec<_> = other.list.members.iter().filter(is_theirs).collect();
    let ours = Side {
        url: choose_url(survey, view.cluster_id, &ours),
        lists_other: ours.len() < view.members.len(),
        members: ours,
        lineage: &other.ours,
    };
    let theirs = Side {
        url: choose_url(survey, other.list.cluster_id, &theirs),
        lists_other: theirs.len() < other.list.members.len(),
        members: theirs,
        lineage: &other.theirs,
    };

    let (first, second, is_first_newer) = match relate(&other.ours, &other.theirs) {
        Relation::Ancestor(origin) if !origin.separation.is_copy => (ours, theirs, true),
        Relation::Descendant(origin) if !origin.separation.is_copy => (theirs, ours, true),
        // Without a record, the old cluster is the one that still lists a node of the other.
        _ if ours.lists_other == theirs.lists_other => (ours, theirs, false),
        _ if ours.lists_other => (theirs, ours, true),
        _ => (ours, theirs, true),
    };
    let (first_text, second_text) = join(first.describe(cluster), second.describe(cluster)).await;
    let mut message =
        format!("split brain: there are two clusters with different data: that of {first_text}, and that of {second_text}");
    if is_first_newer {
        message.push_str("; the first was recovered or bootstrapped again, and the second is what remains of the old one");
    }
    let mut cause = Cause::new(Severity::Error, Code::SecondCluster, message)
        .then(message!(
            "decide which one counts, and keep all clients away from the other; {} with --endpoints saves either",
            runner!(Snapshot, "--without-quorum")
        ))
        .then("if one is a deliberate copy with clients of its own, stop neither; keep the copy in a separate network");
    cause.next_steps.extend(first.describe_choice(cluster, &second).await);
    cause.next_steps.extend(second.describe_choice(cluster, &first).await);
    cause
}

fn explain_unknown_origin(url: &str, error: &OriginsError) -> Cause {
    let message = format!(
        "another cluster answers at {url}, and runner cannot tell whether a recovery has split it from this one: {error}"
    );
    let cause = Cause::new(Severity::Warning, Code::OriginUnknown, message)
        .then("check that no client, such as an API server, has endpoints of both clusters");
    if matches!(error, OriginsError::Later(_)) {
        return cause.then("upgrade runner on this node, and run the same command again");
    }
    cause
        .then(format!(
            "let this user read the keys below {} in both clusters, and move only other programs' keys away from there; \
             then run the same command again",
            Origin::KEY_PREFIX
        ))
        .then("keep each key that runner has written there, even a damaged one, because nothing else shows the split")
}

/// This is no warning, because an unrelated cluster may keep the address for years.
fn explain_reused_address(url: &str) -> Cause {
    let message = format!(
        "another cluster works at {url}, the address of a former member; runner cannot rule out that it is the old \
         cluster, because replaced or restored members have new ids"
    );
    Cause::new(Severity::Info, Code::OriginUnknown, message)
        .then("check that no client of this cluster, such as an API server, uses that cluster")
}
