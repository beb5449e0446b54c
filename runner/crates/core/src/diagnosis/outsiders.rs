//! Finds what answers at a known address and is not part of the cluster: a second cluster, a former member, or a
//! wrong endpoint.

use std::collections::BTreeSet;

use super::survey::{Survey, Witness};
use super::{Cause, Fact, Known, Lineage, Origin, RecoveryClient, Relation, Separation, list_names, relate, second_cluster};
use crate::cluster::split::Reference;
use crate::cluster::{MemberId, MemberList, View};
use crate::code::Code;
use crate::message::PrintedCommand;
use crate::terms::Severity;
use crate::text::quote_for_shell;
use crate::{message, runner};

/// A member that the fence has stopped logs that its data directory must be removed.
const KEEP_DATA_STEP: &str =
    "do not delete this node's data directory, although etcd's log may say so: it may have the only copy of some writes";

/// What was found outside of the cluster.
#[derive(Default)]
pub(super) struct Outsiders {
    pub(super) causes: Vec<Cause>,
    /// The members of the list whose nodes belong to a second cluster.
    pub(super) departed: BTreeSet<MemberId>,
}

pub(super) async fn find(cluster: &dyn RecoveryClient, known: &Known, survey: &Survey, view: &View) -> Outsiders {
    let mut found = Outsiders::default();
    let Some(endpoint) = view.endpoints().into_iter().next() else { return found };
    let reference = Reference { list: view.list(), endpoint, leader: view.leader };

    found.causes.extend(find_writes_left_behind(cluster, known, survey, &reference).await);
    found.causes.extend(second_cluster::find_twins(cluster, survey, &reference).await);
    let (others, warnings) = second_cluster::find_all(cluster, known, survey, view, &reference).await;
    found.causes.extend(warnings);
    for other in &others {
        let departed = view.members.iter().filter(|seen| second_cluster::has_departed(seen, other));
        found.departed.extend(departed.map(|seen| seen.member.id));
        found.causes.push(second_cluster::explain(cluster, survey, view, other, known.own).await);
    }

    let is_unlisted = |list: &MemberList, witness: &Witness| {
        witness.id.is_some_and(|id| witness.list.cluster_id != list.cluster_id || list.get(id).is_none())
    };
    let mut strangers: Vec<_> = survey.witnesses.iter().filter(|witness| is_unlisted(&reference.list, witness)).collect();
    if !strangers.is_empty() {
        // A member may have joined since the list was read.
        let latest = cluster.member_list(&reference.endpoint).await;
        strangers.retain(|witness| latest.as_ref().is_ok_and(|latest| is_unlisted(latest, witness)));
    }
    let mut told: BTreeSet<_> = others.iter().flat_map(|other| &other.list.members).map(|member| member.id).collect();
    for witness in strangers {
        if !witness.is_related_to(&reference.list) {
            if known.endpoints.contains(&witness.url) && others.iter().all(|other| other.list != witness.list) {
                let fault = format!("it belongs to another cluster ({:x})", witness.list.cluster_id);
                found.causes.push(explain_endpoint(&witness.url, &fault));
            }
        } else if let Some(id) = witness.id.filter(|id| told.insert(*id)) {
            let message = format!("{} runs at {}, but is no member of this cluster", witness.label(), witness.url);
            found.causes.push(
                explain_former_member(cluster, &reference, &witness.describe(), id, message, known.own == Some(id)).await,
            );
        }
    }
    if let Some((id, label)) = find_unlisted_own(known, &reference.list).filter(|(id, _)| !told.contains(id)) {
        let message = format!("this node's member, {label}, is no longer in the cluster");
        let ours = known.holdings.as_ref().map(|holdings| holdings.lineage.clone()).unwrap_or_default();
        found.causes.push(explain_former_member(cluster, &reference, &ours, id, message, true).await);
    }

    let is_advertised = |url: &String| view.members.iter().any(|seen| seen.member.client_urls.contains(url));
    for url in known.endpoints.iter().filter(|url| !is_advertised(url)) {
        let Some(error) = survey.errors.get(url) else { continue };
        found.causes.push(if known.is_discovered { explain_old_pod(url) } else { explain_endpoint(url, &error.message) });
    }
    found
}

/// Finds writes that only this node has, because the cluster that works does not list its member.
async fn find_writes_left_behind(
    cluster: &dyn RecoveryClient,
    known: &Known,
    survey: &Survey,
    reference: &Reference,
) -> Option<Cause> {
    let own = known.own.filter(|own| reference.list.get(*own).is_none())?;
    let running = survey.witnesses.iter().find(|witness| witness.id == Some(own) && witness.status.is_some());
    let own_url = running.map(|witness| witness.url.as_str());
    let theirs = Lineage::from(&reference.list).with_records(cluster, &reference.endpoint).await;
    let mut holdings = known.holdings.clone()?;
    if let Some(log) = &known.log {
        holdings.last_write = log.find_last_write();
    }
    let comparison = holdings.compare(cluster, own_url, &reference.endpoint, &theirs).await;
    let names = list_names(&reference.list.members);
    // Without a recovery, the member was only removed, which loses no write.
    if comparison.has_more == Fact::No || (comparison.has_more == Fact::Unknown && comparison.steps_back.is_empty()) {
        return None;
    }
    let writes = comparison.describe_writes();
    let message = format!("this node {writes} that the cluster of {names} lacks: {}", comparison.description);
    let severity = if comparison.has_more == Fact::Yes { Severity::Error } else { Severity::Warning };
    let mut cause = Cause::new(severity, Code::WritesLeftBehind, message).about(own);
    if !comparison.steps_back.is_empty() {
        let url = quote_for_shell(&reference.endpoint);
        cause = cause.then(message!(
            "if the recovery was meant to give them up, as a restore of a snapshot is, run {}",
            runner!(Leave, "--ignore-newer", format!("--endpoints={url}"))
        ));
        cause.next_steps.extend(comparison.steps_back);
    } else {
        cause = cause.then(message!("to keep them, stop that cluster's etcd permanently and move its data aside, which gives up its own writes; then run \
             {} on each node of this member's cluster, and {} here", runner!(Start).elsewhere(), runner!(Status)));
    }
    cause.next_steps.insert(1, KEEP_DATA_STEP.into());
    Some(cause)
}

/// Returns the id and the label of this node's member, if the cluster has neither that member nor another one at its address.
fn find_unlisted_own(known: &Known, list: &MemberList) -> Option<(MemberId, String)> {
    let id = known.own.filter(|id| list.get(*id).is_none())?;
    if let Some(own) = known.list.as_ref()?.get(id) {
        return list
            .using_peer_url(&own.peer_urls)
            .is_none()
            .then(|| (id, if own.started() { own.label() } else { id.to_string() }));
    }
    // A member that has applied its own removal is missing from its own list, too.
    let removed = known.holdings.as_ref()?.lineage.removed.as_ref()?;
    removed.contains(&id).then(|| (id, id.to_string()))
}

async fn explain_former_member(
    cluster: &dyn RecoveryClient,
    reference: &Reference,
    former: &Lineage,
    id: MemberId,
    message: String,
    is_own: bool,
) -> Cause {
    let theirs = Lineage::from(&reference.list).with_records(cluster, &reference.endpoint).await;
    let leave = match relate(former, &theirs) {
        // An ordinary replacement in a small cluster leaves nothing else in common.
        Relation::SameId { .. } => describe_leave(&reference.endpoint),
        relation => choose_leave(&reference.endpoint, relation),
    };
    let names = list_names(reference.list.voters());
    let (leave, node) = if is_own { (leave.here(), "this node") } else { (leave, "the former member's node") };
    let step = message!("if the cluster of {names} has the data that counts, run {} on {node}", leave);
    Cause::new(Severity::Warning, Code::FormerMember, message).about(id).then(step)
}

/// Returns the command that ends a member which the cluster at this URL has removed, or has left behind in a recorded recovery.
pub(super) fn describe_leave(url: &str) -> PrintedCommand {
    runner!(Leave, format!("--endpoints={}", quote_for_shell(url))).elsewhere()
}

/// Returns the same for a member with this relation to that cluster. After a restore by hand there is no record, and only the flag
/// keeps the command from asking the member's old cluster.
pub(super) fn choose_leave(url: &str, relation: Relation<'_>) -> PrintedCommand {
    match relation {
        Relation::Same | Relation::Descendant(Origin { separation: Separation { is_copy: false, .. }, .. }) => {
            describe_leave(url)
        }
        _ => runner!(Leave, "--after-recovery", format!("--endpoints={}", quote_for_shell(url))).elsewhere(),
    }
}

fn explain_endpoint(url: &str, fault: &str) -> Cause {
    Cause::new(Severity::Warning, Code::EndpointNotMember, format!("the endpoint {url} leads to no member: {fault}"))
        .then("correct it or take it out of --endpoints, and out of the API servers' --etcd-servers")
}

fn explain_old_pod(url: &str) -> Cause {
    Cause::new(
        Severity::Info,
        Code::EndpointNotMember,
        format!("Kubernetes still has an etcd pod at {url}, which is no member"),
    )
    .then("if that node has left permanently, delete its Node; Kubernetes then deletes the pod within about a minute")
}
