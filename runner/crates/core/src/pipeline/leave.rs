//! Finds out whether a node's member is still in its cluster, before its etcd is stopped for good.
//!
//! One list without the member proves nothing: a cluster that was founded a second time has the
//! same id. So every known endpoint is asked, and those that answer must agree.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::cluster::{Class, Cluster, ClusterError, MemberList, Reason};
use crate::code::Code;
use crate::diagnosis::Survey;
use crate::ports::Identity;
use crate::terms::Outcome;
use crate::{Failure, message, runner};

/// How long to wait for a cluster that answers but has no leader: several elections.
const LEADER_TIMEOUT: Duration = Duration::from_secs(10);

const RETRY_DELAY: Duration = Duration::from_millis(200);

/// The current members of a cluster.
#[derive(Clone, Debug)]
pub struct Membership {
    /// The member list, read with a quorum.
    pub list: MemberList,
    /// The endpoints that have answered.
    pub endpoints: Vec<String>,
}

/// Reads the member list of the cluster that `member` belongs or belonged to.
///
/// `given` are the operator's endpoints: unless there are none, one of them must answer. `known`
/// are remembered ones, which may be outdated. `is_founder` says that the member was its cluster's
/// first one.
///
/// # Errors
///
/// Fails if the cluster cannot be read, if a given endpoint belongs to another cluster, or if the
/// answers disagree about the member.
pub async fn check_membership(
    cluster: &dyn Cluster,
    member: Identity,
    is_founder: bool,
    given: &[String],
    known: &[String],
) -> Result<Membership, Failure> {
    let deadline = Instant::now() + LEADER_TIMEOUT;
    let endpoints: Vec<&String> = given.iter().chain(known.iter().filter(|url| !given.contains(url))).collect();
    let is_sufficient = |url: &String| given.is_empty() || given.contains(url);
    loop {
        let survey = Survey::of(cluster, endpoints.clone(), Vec::new()).await;
        let mut lists = Vec::new();
        let mut errors = Vec::new();
        for &url in &endpoints {
            match survey.get_confirmed(url).map(|witness| witness.list.clone()) {
                Ok(list) if list.cluster_id == member.cluster_id => lists.push((url.clone(), list)),
                Ok(list) if given.contains(url) => return Err(refuse_other_cluster(url, list.cluster_id, member)),
                Err(error) if is_sufficient(url) => errors.push(error),
                Ok(_) | Err(_) => {}
            }
        }
        if lists.iter().any(|(url, _)| is_sufficient(url)) {
            return reconcile(lists, member, is_founder);
        }

        let may_pass = |error: &ClusterError| error.class() != Class::Fatal && error.reason != Reason::Unreachable;
        if !errors.iter().any(may_pass) || Instant::now() >= deadline {
            return Err(explain_silence(&errors));
        }
        sleep(RETRY_DELAY).await;
    }
}

/// Combines the endpoints' lists, of which there is at least one.
fn reconcile(lists: Vec<(String, MemberList)>, member: Identity, is_founder: bool) -> Result<Membership, Failure> {
    let id = member.member_id;
    // A founder that was started without its data is the only member of a second cluster.
    let is_refounded = |list: &MemberList| is_founder && list.members.iter().all(|other| other.id == id);
    let (alone, others): (Vec<_>, Vec<_>) = lists.into_iter().partition(|(_, list)| is_refounded(list));
    let lists = if others.is_empty() { alone } else { others };

    let find = |is_listed: bool| lists.iter().find(|(_, list)| list.get(id).is_some() == is_listed);
    if let (Some((with, _)), Some((without, _))) = (find(true), find(false)) {
        let text = format!("{with} lists member {id} and {without} does not: they may be two clusters with one id");
        return Err(Failure::refusal(Code::MemberListsDiffer, text)
            .hint(message!(
                "{} compares the two; if a removed member runs again, stop it permanently first",
                runner!(Status)
            ))
            .hint(message!(
                "if {} has made one of them, give that one alone as --endpoints, with --after-recovery",
                runner!(Recover).mentioned()
            )));
    }
    let (endpoints, mut lists): (Vec<_>, Vec<_>) = lists.into_iter().unzip();
    Ok(Membership { list: lists.swap_remove(0), endpoints })
}

fn refuse_other_cluster(url: &str, cluster_id: u64, member: Identity) -> Failure {
    let text = format!("{url} belongs to cluster {cluster_id:x}, but this node's member to cluster {:x}", member.cluster_id);
    Failure::refusal(Code::EndpointOfOtherCluster, text)
        .hint("correct --endpoints; if that cluster was recovered from this one, add --after-recovery")
}

fn explain_silence(errors: &[ClusterError]) -> Failure {
    let telling = errors.iter().max_by_key(|error| (error.class() == Class::Fatal, error.reason != Reason::Unreachable));
    let failure = match telling {
        Some(error) => Failure::cluster("cannot read the cluster", error),
        None => Failure::new(Outcome::Unreachable, "no known endpoint belongs to the member's cluster"),
    };
    failure.with_outcome(Outcome::Unreachable).hint("give the client URLs of the other voters as --endpoints")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::{Member, MemberId};
    use crate::message::testing::Plain as _;

    const OURS: Identity = Identity { cluster_id: 7, member_id: MemberId(1) };

    fn answer(url: &str, ids: &[u64]) -> (String, MemberList) {
        let member = |id: &u64| Member {
            id: MemberId(*id),
            name: String::new(),
            peer_urls: Vec::new(),
            client_urls: Vec::new(),
            learner: false,
        };
        (url.to_owned(), MemberList { cluster_id: 7, members: ids.iter().map(member).collect() })
    }

    #[test]
    fn a_second_cluster_on_another_node_does_not_prove_a_removal() {
        for real in [&[1, 2][..], &[1]] {
            let lists = vec![answer("second", &[9]), answer("real", real)];
            assert_eq!(reconcile(lists, OURS, false).unwrap_err().code(), Some(Code::MemberListsDiffer));
        }
    }

    #[test]
    fn the_words_are_pinned() {
        let differing = reconcile(vec![answer("a", &[9]), answer("b", &[1, 2])], OURS, false).unwrap_err();
        insta::assert_snapshot!(format!("{}\n\n{}", differing.plain(), refuse_other_cluster("a", 8, OURS).plain()), @r"
        b lists member 1 and a does not: they may be two clusters with one id [member-lists-differ]
        hint: `runner status` compares the two; if a removed member runs again, stop it permanently first
        hint: if `runner recover` has made one of them, give that one alone as --endpoints, with --after-recovery

        a belongs to cluster 8, but this node's member to cluster 7 [endpoint-of-other-cluster]
        hint: correct --endpoints; if that cluster was recovered from this one, add --after-recovery
        ");
    }

    #[test]
    fn a_founder_that_lists_only_itself_yields_to_the_other_members() {
        let lists = vec![answer("own", &[1]), answer("real", &[2, 3])];
        assert_eq!(reconcile(lists, OURS, true).unwrap().endpoints, ["real"]);
        assert_eq!(reconcile(vec![answer("own", &[1])], OURS, true).unwrap().endpoints, ["own"]);
    }
}
