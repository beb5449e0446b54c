//! The two sides of a recovery that another command meets: data that was restored by hand, and an
//! old member whose cluster was recovered on another node.

use runner_core::cluster::{Member, MemberList};
use runner_core::diagnosis::{Comparison, Fact, Holdings, Origin, OriginsError, RecoveryClient};
use runner_core::pipeline::{Failure, Identity, JoinPlan};
use runner_core::refusal::{CommandError, Refusal};
use runner_core::runner;
use runner_launch::Installation;
use runner_launch::recovery::{Staging, assign_identity};

use crate::installed::{identify, read_database};

mod refusals;

/// This node's member, in a cluster that may have been recovered without it.
pub struct FormerMember<'a> {
    /// Its ids.
    pub identity: Identity,
    /// Its name and URLs, and the endpoints that it was set up with.
    pub plan: &'a JoinPlan,
    /// The members that its database and its journal list.
    pub members: Vec<Member>,
    /// Its data, or `None` if that is lost.
    pub holdings: Option<Holdings>,
}

/// Accepts the data in the data directory as this node's member, whatever its ids. Returns them,
/// with the members that the data lists.
///
/// # Errors
///
/// Fails if the data is not that of a voter with this node's peer URLs.
pub fn adopt_restored(installation: &Installation, plan: &JoinPlan) -> Result<(Identity, MemberList), CommandError> {
    let (path, staging) = (installation.launcher().data_dir_name(), Staging::of(installation));
    let identity = identify(&staging.inspect_live().map_err(Failure::bad_input)?).ok_or_else(|| {
        Failure::bad_input(format!("{path} holds no member's data"))
            .hint(format!("restore the snapshot into that directory, or let {} do it", runner!("recover --snapshot FILE")))
    })?;
    let members = read_database(&staging.live_database()).map_err(Failure::bad_input)?.members;
    let list = MemberList { cluster_id: identity.cluster_id, members };
    if !list.get(identity.member_id).is_some_and(|member| member.voter() && member.has_peer_urls(&plan.peer_urls)) {
        return Err(refusals::refuse_other_url(&path, &plan.peer_urls.join(",")).into());
    }
    assign_identity(installation, &plan.name, Some(&identity)).map_err(Failure::bad_input)?;
    Ok((identity, list))
}

/// Checks that the cluster at `endpoints` has taken the place of this member's: it has a quorum, it does not list the
/// member, and it was recovered from the member's cluster or has a node in common with it. Unless `ignores_newer`, it must
/// also have all of the member's writes. Returns both sides in words.
///
/// The old members are not asked. They may be a second cluster that still counts this one.
pub async fn check_superseded(
    cluster: &dyn RecoveryClient,
    endpoints: &[String],
    member: &FormerMember<'_>,
    ignores_newer: bool,
) -> Result<Option<String>, CommandError> {
    let Some(first) = endpoints.first() else {
        return Err(Failure::bad_input("--after-recovery needs the client URL of the recovered member")
            .hint(format!("give the --endpoints that {} has printed", runner!("recover").mentioned()))
            .into());
    };
    let (mut is_removed, mut has_other_id) = (true, false);
    for endpoint in endpoints {
        let list = check_is_successor(cluster, endpoint, member).await?;
        is_removed &= is_unrecovered(&list, member);
        has_other_id |= list.cluster_id != member.identity.cluster_id;
    }

    let Some(comparison) = compare(cluster, first, member).await else { return Ok(None) };
    let has_parted = has_other_id || has_parted(&comparison, is_removed) == Fact::Yes;
    // A cluster keeps every acknowledged write of a member that it removes.
    if is_removed && !has_parted {
        return Ok(None);
    }
    Ok(Some(judge(member, comparison, has_parted, ignores_newer)?))
}

/// Checks that this member belongs to the cluster that the recovery `run` has made, so that it may be given up with that cluster.
pub fn check_is_recovered(member: &FormerMember<'_>, run: &str) -> Result<(), Refusal> {
    let is_recovered = member.holdings.as_ref().is_some_and(|holdings| holdings.has_come_through(run));
    if is_recovered { Ok(()) } else { Err(refusals::refuse_other_recovery(&member.plan.name, run)) }
}

/// Whether anything shows that the cluster's history has parted from the member's, which a removal alone never causes.
fn has_parted(comparison: &Comparison, is_unrecovered: bool) -> Fact {
    match (comparison.is_successor || comparison.has_more == Fact::Yes, is_unrecovered) {
        (true, _) => Fact::Yes,
        (false, true) => Fact::No,
        (false, false) => comparison.has_other_origin,
    }
}

/// Whether this is still the member's own cluster. A recovery changes the cluster's id, or keeps only one of its voters.
fn is_unrecovered(list: &MemberList, member: &FormerMember<'_>) -> bool {
    let kept = list.voters().filter(|voter| member.members.iter().any(|known| known.id == voter.id && known.voter()));
    list.cluster_id == member.identity.cluster_id && kept.count() > 1
}

/// Checks a cluster that no longer lists the member, and has the same id. A recovery without a bump keeps that id, and drops
/// members without a removal. Returns a warning if only the lack of a record speaks against such a recovery.
pub async fn check_not_dropped(
    cluster: &dyn RecoveryClient,
    endpoint: &str,
    list: &MemberList,
    member: &FormerMember<'_>,
    ignores_newer: bool,
) -> Result<Option<String>, Refusal> {
    let Some(comparison) = compare(cluster, endpoint, member).await else { return Ok(None) };
    let is_unrecovered = is_unrecovered(list, member);
    match has_parted(&comparison, is_unrecovered) {
        Fact::No if is_unrecovered || comparison.has_more == Fact::No => Ok(None),
        // Ordinary removals can leave the same member list as `--force-new-cluster`.
        Fact::No => Ok(Some(format!(
            "not checked whether the cluster has all writes of {}: a removal loses none, but a recovery can; if the \
             cluster was recovered, keep this node's old data",
            member.plan.name
        ))),
        has_parted => judge(member, comparison, has_parted == Fact::Yes, ignores_newer).map(|_| None),
    }
}

async fn compare(cluster: &dyn RecoveryClient, endpoint: &str, member: &FormerMember<'_>) -> Option<Comparison> {
    let holdings = member.holdings.as_ref()?;
    let mut own_url = None;
    for url in &member.plan.client_urls {
        if cluster.status(url).await.is_ok_and(|status| status.member_id == member.identity.member_id) {
            own_url = Some(url.as_str());
        }
    }
    Some(holdings.compare(cluster, own_url, endpoint).await)
}

fn judge(
    member: &FormerMember<'_>,
    comparison: Comparison,
    has_parted: bool,
    ignores_newer: bool,
) -> Result<String, Refusal> {
    if ignores_newer || comparison.has_more == Fact::No {
        return Ok(comparison.description);
    }
    Err(match &comparison.later_key {
        Some(key) => key.refuse(),
        None => refusals::refuse_loss(&member.plan.name, &comparison, has_parted),
    })
}

async fn check_is_successor(
    cluster: &dyn RecoveryClient,
    endpoint: &str,
    member: &FormerMember<'_>,
) -> Result<MemberList, CommandError> {
    let id = member.identity.member_id;
    let list = cluster.member_list(endpoint).await;
    let list = list.map_err(|error| Failure::cluster("cannot read the recovered cluster", &error))?;
    if list.get(id).is_some() {
        return Err(refusals::refuse_listed(endpoint, id).into());
    }

    let mut others = member.members.iter().filter(|other| other.id != id);
    let has_common_node = others.any(|other| list.using_peer_url(&other.peer_urls).is_some())
        || list.members.iter().flat_map(|other| &other.client_urls).any(|url| member.plan.endpoints.contains(url));
    if has_common_node {
        return Ok(list);
    }

    let origins = cluster.read_origins(endpoint).await.map_err(|error| match error {
        OriginsError::Later(key) => key.refuse(),
        OriginsError::Unreadable(error) => refusals::refuse_unreadable_origins(&error.to_string()),
    })?;
    // The survivor may have missed this member's join, and then has recorded only members that came before.
    let ancestry = member.holdings.as_ref().and_then(|holdings| holdings.ancestry.as_ref());
    let is_related = |origin: &Origin| match origin.separation.is_copy {
        true => origin.separation.left_behind.iter().flat_map(|left| &left.members).any(|old| old.id == id),
        false => origin.members.contains(&id) || ancestry.is_some_and(|ancestry| ancestry.count_common_members(origin) > 0),
    };
    if origins.iter().any(is_related) {
        return Ok(list);
    }
    let ancestors = || ancestry.iter().flat_map(|ancestry| &ancestry.origins).flat_map(|own| &own.members);
    let refusal = if ancestors().any(|ancestor| list.get(*ancestor).is_some()) {
        refusals::refuse_ancestor(endpoint)
    } else if ancestors().any(|ancestor| origins.iter().any(|origin| origin.members.contains(ancestor))) {
        refusals::refuse_sibling(endpoint)
    } else {
        refusals::refuse_unrelated(endpoint)
    };
    Err(refusal.into())
}
