//! Decides whether a member that an operator wants to remove still takes part in the cluster.

use futures::future::join_all;

use crate::cluster::{Cluster, ClusterError, Member, MemberId, MemberView, Reason, Result as ClusterResult, View};
use crate::code::Code;
use crate::terms::Outcome;
use crate::{Failure, etcdctl, message, runner};

/// Whether a member takes part in the cluster, even if it does not answer this node: behind a firewall, with an expired
/// certificate, or while it is defragmented. The leader knows, and the other members may; if none of them tells, the
/// member's peer port is tried.
pub async fn takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> bool {
    match is_heard(cluster, view, seen).await {
        Ok(Some(connected)) => connected,
        Ok(None) | Err(_) => answers_peers(cluster, &seen.member).await,
    }
}

/// Like [`takes_part`], for a voter whose place a learner is to take. Nobody looks at it again before it leaves.
///
/// # Errors
///
/// Fails if the other members do not tell: it may run out of this node's sight then.
pub async fn surely_takes_part(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> Result<bool, Failure> {
    match is_heard(cluster, view, seen).await {
        Ok(Some(connected)) => Ok(connected),
        Ok(None) => Ok(answers_peers(cluster, &seen.member).await),
        Err(error) => {
            let label = seen.member.label();
            let text = format!("{label} does not answer, and the other members do not tell whether it runs: {error}");
            Err(Failure::new(Outcome::CheckRefused, text).hint(message!(
                "look at its machine; if that is lost, {} removes the member",
                runner!(Remove, seen.member.id)
            )))
        }
    }
}

pub(crate) fn refuse_out_of_reach(names: &str, leaving: MemberId) -> Failure {
    let text = format!(
        "runner cannot prove that the cluster works afterwards: {names} takes part in it, but does not answer this machine"
    );
    Failure::refusal(Code::VotersOutOfReach, text)
        .hint(format!("add a URL that leads to {names} to --endpoints, for example through `ssh -L`"))
        .hint(message!(
            "only if you accept a removal without the proof and the policy: {}",
            etcdctl!(MemberRemove, leaving).bare()
        ))
}

/// Whether another member hears from this one, or `None` if it never has. A stalled voter may send
/// messages, but no quorum can rely on it.
///
/// # Errors
///
/// Fails with the leader's error if no other member tells.
async fn is_heard(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> ClusterResult<Option<bool>> {
    if seen.healthy() || seen.is_stalled() {
        return Ok(Some(seen.healthy()));
    }
    let id = seen.member.id;
    let leader = view.membership_endpoint()?;
    let told = cluster.hears_from(leader, id).await;
    if let Ok(Some(_)) = told {
        return told;
    }
    let others = view.members.iter().filter(|other| other.member.id != id);
    let others = others.filter_map(|other| other.endpoint.as_deref()).filter(|endpoint| *endpoint != leader);
    let others = join_all(others.map(|other| cluster.hears_from(other, id))).await;
    if others.contains(&Ok(Some(true))) {
        return Ok(Some(true));
    }
    if others.iter().any(Result::is_ok) { Ok(None) } else { told }
}

async fn answers_peers(cluster: &dyn Cluster, member: &Member) -> bool {
    let absent = |error: &ClusterError| matches!(error.reason, Reason::Unreachable | Reason::DeadlineExceeded);
    let asked = member.peer_urls.iter().map(|url| cluster.peer_members(url));
    join_all(asked).await.iter().any(|answer| answer.as_ref().map_or_else(|error| !absent(error), |_| true))
}
