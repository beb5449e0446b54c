//! The two sides of a recovery that another command meets: data that was restored by hand, and an
//! old member whose cluster was recovered on another node.

use runner_core::cluster::{Cluster, Member, MemberList};
use runner_core::pipeline::{Failure, Identity, Outcome};
use runner_launch::recovery::assign_identity;

use crate::LocalMember;

/// Accepts the data in the data directory as this node's member, whatever its ids. Returns them,
/// with the members that the data lists.
///
/// # Errors
///
/// Fails if the data is not that of a voter with this node's peer URLs.
pub async fn adopt_restored(local: &LocalMember) -> Result<(Identity, MemberList), Failure> {
    let path = local.installation.launcher().data_dir_name();
    let identity = local.read_identity().await.map_err(Failure::bad_input)?.ok_or_else(|| {
        Failure::bad_input(format!("{path} holds no member's data"))
            .hint("restore the snapshot into that directory, or let `runner recover --snapshot FILE` do it")
    })?;
    let members = local.read_data().map_err(Failure::bad_input)?.members;
    let list = MemberList { cluster_id: identity.cluster_id, members };
    let peer_urls = local.plan.peer_urls.join(",");
    if !list.get(identity.member_id).is_some_and(|member| member.voter() && local.is_at(member)) {
        let text = format!("the data in {path} is not that of a voter at {peer_urls}: not started");
        return Err(Failure::new(Outcome::CheckRefused, text).hint(format!(
            "restore it with --initial-advertise-peer-urls {peer_urls}, or let `runner recover --snapshot FILE` do it"
        )));
    }
    assign_identity(&local.installation, &local.plan.name, Some(&identity)).map_err(Failure::bad_input)?;
    Ok((identity, list))
}

/// Checks that the cluster at `endpoints` has taken the place of this member's: it has a quorum, it
/// does not list the member, and one of its members is on a node that `former` or `former_endpoints` names.
///
/// The old members are not asked. They may be a second cluster that still counts this one.
pub async fn check_superseded(
    cluster: &dyn Cluster,
    endpoints: &[String],
    member: Identity,
    former: &[Member],
    former_endpoints: &[String],
) -> Result<(), Failure> {
    let refuse = |text: String| {
        Err(Failure::new(Outcome::CheckRefused, text).hint("give only the --endpoints that `runner recover` has printed"))
    };
    if endpoints.is_empty() {
        return Err(Failure::bad_input("--after-recovery needs the client URL of the recovered member")
            .hint("give the --endpoints that `runner recover` has printed"));
    }
    for endpoint in endpoints {
        let list = cluster.member_list(endpoint).await;
        let list = list.map_err(|error| Failure::cluster("cannot read the recovered cluster", &error))?;
        if list.get(member.member_id).is_some() {
            return refuse(format!("{endpoint} still lists this node's member ({})", member.member_id));
        }
        let mut others = former.iter().filter(|other| other.id != member.member_id);
        let is_former = list.members.iter().flat_map(|other| &other.client_urls).any(|url| former_endpoints.contains(url));
        if !is_former && !others.any(|other| list.using_peer_url(&other.peer_urls).is_some()) {
            return refuse(format!("{endpoint} belongs to a cluster that has no node in common with this node's"));
        }
    }
    Ok(())
}
