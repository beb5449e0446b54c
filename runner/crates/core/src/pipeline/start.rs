//! Starts a member from its existing data, before any request that needs a quorum: the quorum may depend on this
//! member's vote. After a power cut of all nodes, nothing else brings the cluster back.

use super::{JournalState, RunPlan};
use crate::Failure;
use crate::cluster::{Cluster, Member, MemberList};
use crate::diagnosis::Survey;
use crate::ports::{DataDir, Identity, Launcher, MemberSpec, Running};
use crate::terms::Outcome;

/// The result of [`start_from_data`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum FromData {
    /// The member was handed over to the launcher.
    Started,
    /// The member was already running.
    Runs,
    /// The data directory holds no member's data. It holds this instead.
    NoData(DataDir),
    /// The data does not belong to the member in the journal. It was not started.
    Others(Identity),
    /// Another member has its peer URLs now, according to a member that could be reached. It was not started.
    Replaced(Member),
}

/// Starts the member of this plan and journal from its existing data, unless it is running. An empty journal state
/// stands for a member that runner has not worked on: any data then counts as its own.
///
/// Asks the other members on their peer ports, which answer without a quorum, and ignores those that do not answer.
/// Their answers may be out of date, so a member that they do not know yet is started all the same: etcd itself stops
/// if the member was removed.
///
/// # Errors
///
/// Fails if the data cannot be read or the member cannot be started.
pub async fn start_from_data(
    launcher: &dyn Launcher,
    cluster: &dyn Cluster,
    plan: &RunPlan,
    state: &JournalState,
) -> Result<FromData, Failure> {
    let found = launcher.data_dir().await.map_err(Failure::launch)?;
    let Some(identity) = found.identify() else { return Ok(FromData::NoData(found)) };
    let its = match state.identity() {
        Some(ours) => ours == identity,
        // A run that has added no member has no data of its own: this data came from elsewhere.
        None => state.begun.is_none() || matches!(state.finished, Some(Outcome::Joined | Outcome::StandingBy)),
    };
    if !its {
        return Ok(FromData::Others(identity));
    }
    if !launcher.is_orphaned().await && launcher.running().await == Running::Yes {
        return Ok(FromData::Runs);
    }
    if let Some(other) = replaced(cluster, plan, state, identity).await {
        return Ok(FromData::Replaced(other));
    }
    launcher.start(&spec(plan, state, identity)).await.map_err(Failure::launch)?;
    Ok(FromData::Started)
}

/// Returns the other member that now has our peer URLs, according to the members of our cluster that answer.
async fn replaced(cluster: &dyn Cluster, plan: &RunPlan, state: &JournalState, ours: Identity) -> Option<Member> {
    let others = state.members.iter().flat_map(|list| &list.members).filter(|m| m.id != ours.member_id);
    let urls = others.flat_map(|m| &m.peer_urls).filter(|url| !plan.peer_urls.contains(url));
    let lists = Survey::of(cluster, Vec::new(), urls.collect()).await.witnesses.into_iter().map(|witness| witness.list);
    let same: Vec<MemberList> = lists.filter(|list| list.cluster_id == ours.cluster_id).collect();
    // A member that was down for a long time may still list a removed member with our URLs. So if any list contains our
    // member, it was not replaced.
    if same.iter().any(|list| list.get(ours.member_id).is_some()) {
        return None;
    }
    same.iter().find_map(|list| list.using_peer_url(&plan.peer_urls)).cloned()
}

/// Returns the specification to start the member with. If there is a log already, etcd uses nothing but the URLs to
/// listen on.
fn spec(plan: &RunPlan, state: &JournalState, identity: Identity) -> MemberSpec {
    let mut list = state.members.clone().unwrap_or_default();
    list.members.retain(|m| m.id != identity.member_id);
    let own = plan.peer_urls.iter().map(|url| (plan.name.clone(), url.clone()));
    MemberSpec {
        identity: Some(identity),
        started: true,
        name: plan.name.clone(),
        peer_urls: plan.peer_urls.clone(),
        client_urls: plan.client_urls.clone(),
        initial_cluster: list.initial_cluster(identity.member_id, &plan.name).into_iter().chain(own).collect(),
        existing: true,
    }
}
