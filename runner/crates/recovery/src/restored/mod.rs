//! The two sides of a recovery that another command meets: data that was restored by hand, and an
//! old member whose cluster was recovered on another node.

use futures::future::join_all;
use runner_core::cluster::{Member, MemberList};
use runner_core::code::Code;
use runner_core::diagnosis::{
    ClusterRelation, Command, Comparison, Encounter, Fact, Lineage, OldMembers, OriginsError, RecoveryClient, Relation,
    decide, relate, suggest_recovery_above,
};
use runner_core::message::Message;
use runner_core::pipeline::RunPlan;
use runner_core::ports::Identity;
use runner_core::{Failure, message, runner};
use runner_launch::Installation;
use runner_launch::recovery::Staging;

use crate::StoredMember;
use crate::installed::read_database;

mod by_hand;
mod refusals;

pub use by_hand::EarlierCluster;

/// Data that was restored by hand, and has passed [`check_restored`].
pub struct RestoredData {
    /// Its ids.
    pub identity: Identity,
    /// The members that it lists.
    pub members: MemberList,
    /// The earlier cluster's members whose nodes it does not list.
    pub left_behind: Vec<Member>,
    /// What was not checked, or is left to the operator.
    pub warning: Option<String>,
}

/// Checks that the data in the data directory may become this node's member, whatever its ids. Changes nothing.
///
/// # Errors
///
/// Fails if the data is not that of a voter with this node's peer URLs, or if the earlier cluster still works.
pub async fn check_restored(
    installation: &Installation,
    plan: &RunPlan,
    earlier: &EarlierCluster<'_>,
) -> Result<RestoredData, Failure> {
    let (path, staging) = (installation.get_launcher().data_dir_name(), Staging::of(installation));
    let identity = staging.inspect_live().map_err(Failure::bad_input)?.identify().ok_or_else(|| {
        Failure::bad_input(format!("{path} holds no member's data")).hint(message!(
            "restore the snapshot into that directory, or let {} do it",
            runner!(Recover, "--snapshot", "FILE")
        ))
    })?;
    let members = read_database(&staging.live_database()).map_err(Failure::bad_input)?.members;
    let list = MemberList { cluster_id: identity.cluster_id, members };
    // This comes first, because the hint of the next refusal leads to a further restore.
    let (left_behind, warning) = earlier.check(plan, &list, &staging.live_database()).await?;
    if !list.get(identity.member_id).is_some_and(|member| member.voter() && member.has_peer_urls(&plan.peer_urls)) {
        return Err(refusals::refuse_other_url(&path, &plan.peer_urls.join(",")));
    }
    Ok(RestoredData { identity, members: list, left_behind, warning })
}

/// Checks that the cluster at `endpoints` has taken the place of this member's: it has a quorum, it does not list the
/// member, and it was recovered from the member's cluster or has a node in common with it. Unless `ignores_newer`, it must
/// also have all of the member's writes. Returns both sides in words.
///
/// The old members are not asked. They may be a second cluster that still counts this one.
pub async fn check_superseded(
    cluster: &dyn RecoveryClient,
    endpoints: &[String],
    member: &StoredMember<'_>,
    ignores_newer: bool,
) -> Result<Option<String>, Failure> {
    if endpoints.is_empty() {
        return Err(Failure::bad_input("--after-recovery needs the client URL of the recovered member")
            .hint(message!("pass the --endpoints that {} has printed", runner!(Recover).mentioned())));
    }
    let (ours, mut sides) = (member.describe(), None);
    for endpoint in endpoints {
        let encounter = Encounter::read(cluster, &ours, endpoint).await;
        let encounter = encounter.map_err(|error| Failure::cluster("cannot read the recovered cluster", &error))?;
        let mut client_urls = encounter.list.members.iter().flat_map(|other| &other.client_urls);
        let has_known_endpoint = client_urls.any(|url| member.plan.endpoints.contains(url));
        let verdict = decide(Command::LeaveAfterRecovery { has_known_endpoint }, &encounter);
        if let ClusterRelation::Refuse(code) = verdict {
            return Err(explain_refusal(code, endpoint, member, &encounter.theirs));
        }

        let Some(comparison) = compare(cluster, endpoint, member, &encounter.theirs).await else { continue };
        // A cluster keeps every acknowledged write of a member that it removes.
        if verdict != ClusterRelation::Own || comparison.has_more == Fact::Yes {
            check_no_loss(member, &comparison, &encounter.theirs, verdict, ignores_newer)?;
            sides.get_or_insert(match comparison.has_more {
                Fact::No => format!("the recovered cluster has all writes of {}", member.plan.name),
                Fact::Yes | Fact::Unknown => {
                    let writes = comparison.describe_writes();
                    format!("{} {writes} that the recovered cluster lacks: {}", member.plan.name, comparison.description)
                }
            });
        }
    }
    Ok(sides)
}

/// Returns the first of these endpoints whose cluster has a record of a recovery that has left this member behind.
pub async fn find_successor(
    cluster: &dyn RecoveryClient,
    endpoints: &[String],
    member: &StoredMember<'_>,
) -> Option<String> {
    let ours = member.describe();
    let encounters = join_all(endpoints.iter().map(|endpoint| Encounter::read(cluster, &ours, endpoint))).await;
    let is_successor = |encounter: &Encounter| {
        let is_recovered =
            matches!(relate(&ours, &encounter.theirs), Relation::Descendant(origin) if !origin.separation.is_copy);
        is_recovered && encounter.list.get(member.identity.member_id).is_none()
    };
    let mut answers = endpoints.iter().zip(encounters);
    answers.find(|(_, encounter)| encounter.as_ref().is_ok_and(is_successor)).map(|(endpoint, _)| endpoint.clone())
}

/// Checks that this member may be given up with the cluster that the recovery `run` has made. Returns the step that follows.
pub async fn check_is_given_up(
    cluster: &dyn RecoveryClient,
    member: &StoredMember<'_>,
    run: &str,
    warn: impl Fn(&str),
) -> Result<Message, Failure> {
    let (name, lineage) = (&member.plan.name, member.describe());
    if !lineage.has_come_through(run) {
        return Err(refusals::refuse_other_recovery(name, run));
    }
    // The cluster may have lost its quorum to the same command on its other nodes.
    let endpoints: Vec<_> = lineage.list_members().flat_map(|member| member.client_urls.clone()).collect();
    match OldMembers::read_latest(cluster, &endpoints, None).await {
        Some(old) if old.has_cleaned_all(run) => return Err(refusals::refuse_cleaned_recovery(run)),
        Some(_) => {}
        None => warn(&format!("not checked whether an old node still has its data, because {name} has no working cluster")),
    }
    let revision = member.holdings.as_ref().and_then(|holdings| holdings.position.revision);
    let recover =
        suggest_recovery_above(lineage.find_highest_start().max(revision.unwrap_or_default()), lineage.list_members());
    Ok(message!(
        "when all nodes of this cluster have left, run {} on the old node with the highest revision; only if no client has used \
         this cluster, you can instead run {} on each old node",
        recover.elsewhere(),
        runner!(Start, "--unfence").elsewhere()
    ))
}

/// Checks a cluster that no longer lists the member, and has the same id. A recovery keeps that id, and drops members without a
/// removal. Returns a warning if only the lack of a record speaks against a recovery.
pub async fn check_not_dropped(
    cluster: &dyn RecoveryClient,
    endpoint: &str,
    member: &StoredMember<'_>,
    ignores_newer: bool,
) -> Result<Option<String>, Failure> {
    let encounter = Encounter::read(cluster, &member.describe(), endpoint).await;
    let encounter = encounter.map_err(|error| Failure::cluster("cannot read the cluster", &error))?;
    let Some(comparison) = compare(cluster, endpoint, member, &encounter.theirs).await else { return Ok(None) };
    match (decide(Command::Leave, &encounter), comparison.has_more) {
        (ClusterRelation::Own, Fact::Unknown) => Ok(None),
        (ClusterRelation::Unconfirmed, Fact::Unknown) => Ok(Some(format!(
            "not checked whether the cluster has all writes of {}: a removal loses none, but a recovery can; if the \
             cluster was recovered, keep this node's old data",
            member.plan.name
        ))),
        (verdict, _) => check_no_loss(member, &comparison, &encounter.theirs, verdict, ignores_newer).map(|()| None),
    }
}

async fn compare(
    cluster: &dyn RecoveryClient,
    endpoint: &str,
    member: &StoredMember<'_>,
    theirs: &Lineage,
) -> Option<Comparison> {
    let holdings = member.holdings.as_ref()?;
    let mut own_url = None;
    for url in &member.plan.client_urls {
        if cluster.status(url).await.is_ok_and(|status| status.member_id == member.identity.member_id) {
            own_url = Some(url.as_str());
        }
    }
    Some(holdings.compare(cluster, own_url, endpoint, theirs).await)
}

/// Refuses to give up writes unasked.
fn check_no_loss(
    member: &StoredMember<'_>,
    comparison: &Comparison,
    theirs: &Lineage,
    verdict: ClusterRelation,
    ignores_newer: bool,
) -> Result<(), Failure> {
    if ignores_newer || comparison.has_more == Fact::No {
        return Ok(());
    }
    if let Some(OriginsError::Later(key)) = &theirs.error {
        return Err(key.refuse());
    }
    // A removal alone never parts two histories.
    let has_parted = comparison.has_more == Fact::Yes || verdict == ClusterRelation::Second;
    Err(refusals::refuse_loss(&member.plan.name, comparison, has_parted))
}

fn explain_refusal(code: Code, endpoint: &str, member: &StoredMember<'_>, theirs: &Lineage) -> Failure {
    match (code, &theirs.error) {
        (Code::StillAMember, _) => refusals::refuse_listed(endpoint, member.identity.member_id),
        (Code::ClusterIsSibling, _) => refusals::refuse_sibling(endpoint),
        (Code::ClusterIsAncestor, _) => refusals::refuse_ancestor(endpoint),
        (_, Some(OriginsError::Later(key))) => key.refuse(),
        (_, Some(OriginsError::Unreadable(error))) => refusals::refuse_unreadable_origins(&error.to_string()),
        (_, None) => refusals::refuse_unrelated(endpoint),
    }
}
