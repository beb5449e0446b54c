//! Explains the members that are not healthy in a cluster that has a quorum.

use futures::future::join_all;

use super::certificates::advise_renewal_on;
use super::{Cause, list_names};
use crate::cluster::liveness::refuse_out_of_reach;
use crate::cluster::remedy::{NewNode, Remedy, list_steps_for_down_member, suggest_replacement};
use crate::cluster::{Cluster, ClusterError, MemberId, MemberView, Reason, View, quorum, surely_takes_part};
use crate::code::Code;
use crate::message::Only;
use crate::terms::Severity;
use crate::{Failure, message};

/// A member that is not healthy.
pub(super) struct Fault {
    pub(super) member: MemberId,
    /// Whether it takes part in the cluster all the same.
    pub(super) works: bool,
    pub(super) cause: Cause,
}

pub(super) async fn find_faults(cluster: &dyn Cluster, view: &View) -> Vec<Fault> {
    let faults = view.members.iter().filter(|seen| !seen.healthy()).map(async |seen| {
        let (works, cause) = match &seen.status {
            Ok(status) if seen.is_stalled() => (false, explain_stall(view, seen, status.errors.last())),
            Ok(_) => (false, explain_isolation(seen)),
            Err(_) if seen.member.learner && !seen.member.started() => (false, explain_unstarted_learner(seen)),
            Err(error) => {
                let works = is_working(cluster, view, seen).await;
                (works == Some(true), explain_silence(view, seen, error, works))
            }
        };
        Fault { member: seen.member.id, works, cause: cause.about(seen.member.id) }
    });
    join_all(faults).await
}

/// Returns the voters that take part in the cluster, although they do not answer this machine.
pub async fn find_out_of_reach(cluster: &dyn Cluster, view: &View) -> Vec<MemberId> {
    let silent = view.voters().filter(|seen| seen.status.is_err());
    let working = silent.map(async |seen| (is_working(cluster, view, seen).await == Some(true)).then_some(seen.member.id));
    join_all(working).await.into_iter().flatten().collect()
}

/// Returns the refusal of a removal with its true cause, if it takes voters for down that only this machine cannot reach.
pub async fn explain_refused_removal(cluster: &dyn Cluster, view: &View, leaving: MemberId, refusal: Failure) -> Failure {
    let mut unreached = find_out_of_reach(cluster, view).await;
    unreached.retain(|id| *id != leaving);
    let staying = || view.voters().filter(|seen| seen.member.id != leaving);
    let (healthy, needed) = (staying().filter(|seen| seen.healthy()).count(), quorum(staying().count()));
    if healthy >= needed || healthy + unreached.len() < needed {
        return refusal;
    }
    let names = list_names(unreached.iter().filter_map(|id| view.get(*id)).map(|seen| &seen.member));
    refuse_out_of_reach(&names, leaving)
}

/// Whether a member that does not answer takes part in the cluster, or `None` if nobody tells.
async fn is_working(cluster: &dyn Cluster, view: &View, seen: &MemberView) -> Option<bool> {
    if view.leader == Some(seen.member.id) {
        // A leader has confirmed the member list, but one may have been elected since the voters named this one.
        let status = cluster.status(view.endpoints().first()?).await.ok()?;
        return (status.leader == view.leader).then_some(true);
    }
    let takes_part = surely_takes_part(cluster, view, seen).await.ok()?;
    // Only the leader hears from every member that works.
    (takes_part || view.get_leader_status().is_some()).then_some(takes_part)
}

fn explain_silence(view: &View, seen: &MemberView, error: &ClusterError, works: Option<bool>) -> Cause {
    let name = seen.member.label();
    let steps = list_steps_for_down_member(Some(&seen.member), NewNode::Other(Some(view)));
    let message = match works {
        Some(true) => format!("{name} takes part in the cluster, but this machine cannot reach it: {error}"),
        None => format!("this machine cannot reach {name}, and no member tells whether it runs: {error}"),
        Some(false) => {
            let message = format!("{name} is down, and the leader does not hear from it either: {error}");
            let mut cause = Cause::new(Severity::Warning, Code::MemberDown, message);
            if seen.member.voter() && seen.member.client_urls.is_empty() {
                cause = cause.then(
                    "if this cluster was restored by hand without that node, do not start its earlier data: remove the member instead",
                );
            }
            cause.next_steps.extend(steps);
            return cause;
        }
    };
    let cause = Cause::new(Severity::Warning, Code::MemberUnreachable, message).then(match error.reason {
        Reason::Tls if error.message.contains("expired") => advise_renewal_on("its node"),
        Reason::Tls => error.advise().unwrap_or_default(),
        _ => "open the way from this machine to its client port, or add a URL that leads to it to --endpoints".into(),
    });
    if works.is_some() {
        return cause;
    }
    Cause { next_steps: [cause.next_steps, steps].concat(), ..cause }
}

fn explain_stall(view: &View, seen: &MemberView, detail: Option<&String>) -> Cause {
    let detail = detail.cloned().unwrap_or_else(|| seen.describe_fault());
    Cause::new(Severity::Warning, Code::VoterStalled, format!("{} answers, but {detail}", seen.member.label()))
        .then("look at its disk, at its link to the leader and at etcd's log on its node")
        .then(message!(
            "if it does not catch up, run {} on a new node",
            suggest_replacement(&seen.member.argument(), Some(view))
        ))
}

fn explain_isolation(seen: &MemberView) -> Cause {
    let message = format!("{} answers, but has no leader, while the others have a quorum", seen.member.label());
    Cause::new(Severity::Warning, Code::MemberCutOff, message)
        .then("let it reach the other members' peer URLs; etcd's log on its node says why it does not")
}

fn explain_unstarted_learner(seen: &MemberView) -> Cause {
    let urls = seen.member.peer_urls.join(", ");
    let message = format!("the learner {} ({urls}) was added, and has not started yet", seen.member.id);
    Cause::new(Severity::Info, Code::LearnerNotStarted, message).then(Remedy::remove(seen.member.id, Only::NobodyJoins))
}
