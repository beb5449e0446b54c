//! Explains a cluster in which no member has served a linearizable read.
//!
//! A recovery is offered only on the word of a member that runs: silence alone may be this machine's fault.

use futures::future::join_all;

use super::survey::{Survey, rank_data};
use super::{Cause, Diagnosis, Known, is_local, list_names};
use crate::clock;
use crate::cluster::{Class, Cluster, ClusterError, Member, MemberList, MemberView, Reason, View, advice};
use crate::terms::Severity;

/// What a member shows of itself.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Presence {
    /// It says that it has no leader.
    Leaderless,
    /// Its peer port answers, and its client port is open and silent: it has found no quorum since it started.
    Waiting,
    /// It runs, or may run, and may have a leader.
    Running,
    /// Nothing of it can be reached.
    Missing,
}

pub(super) async fn diagnose_stopped(
    cluster: &dyn Cluster,
    known: &Known,
    survey: &Survey,
    error: Option<&ClusterError>,
) -> Diagnosis {
    let Some(list) = find_newest_list(known, survey) else {
        let cause = explain_silence(cluster, known, survey, error).await;
        return Diagnosis { causes: vec![cause], ..Diagnosis::default() };
    };
    let view = build_view(list, survey);
    let presences = join_all(view.members.iter().map(|seen| find_presence(cluster, survey, list, seen))).await;
    let members: Vec<_> = view.members.iter().zip(presences).collect();

    let is_stopped = survey.find_working(known).is_none()
        && members.iter().any(|(_, presence)| matches!(presence, Presence::Leaderless | Presence::Waiting));
    let running = members.iter().filter(|(seen, presence)| seen.member.voter() && *presence != Presence::Missing).count();
    let newest = view.voters().filter_map(|seen| Some((seen, seen.status.as_ref().ok()?)));
    let newest = newest.max_by_key(|(seen, status)| (rank_data(status), Some(seen.member.id) == known.own));
    let newest = newest.map(|(seen, _)| seen);
    let cause = match (is_stopped, running >= view.quorum()) {
        (true, false) => explain_lost_quorum(&view, &members, newest),
        (true, true) => explain_missing_leader(&members),
        (false, _) => explain_unknown_quorum(&view),
    };
    let waiting = members.iter().filter(|(_, presence)| *presence == Presence::Waiting).map(|(seen, _)| seen.member.id);
    Diagnosis {
        has_quorum: is_stopped.then_some(false),
        waiting: waiting.collect(),
        newest: newest.filter(|_| is_stopped).map(|seen| seen.member.id),
        causes: vec![cause],
        view: Some(view),
        ..Diagnosis::default()
    }
}

/// Returns the list of the member with the newest data, or `None` if no member of the cluster can be read.
fn find_newest_list<'a>(known: &'a Known, survey: &'a Survey) -> Option<&'a MemberList> {
    let id = survey.find_meant(known)?.cluster_id;
    // A peer port that answers does not make up for a wrong certificate or password.
    let is_refused = survey.errors.values().any(|error| error.class() == Class::Fatal);
    if is_refused && survey.witnesses.iter().all(|witness| witness.status.is_none()) {
        return None;
    }
    // A member that this node's own has left behind in a recovery has the same cluster id.
    let stored = known.list.as_ref().filter(|list| known.own.is_some() && !list.members.is_empty());
    let witnesses = survey.witnesses.iter().filter(|witness| {
        let is_current = stored.is_none_or(|list| witness.id.is_some_and(|id| list.get(id).is_some()));
        is_current && witness.list.cluster_id == id && !witness.list.members.is_empty()
    });
    witnesses.max_by_key(|witness| witness.status.as_ref().map(|status| status.raft_index)).map(|witness| &witness.list)
}

fn build_view(list: &MemberList, survey: &Survey) -> View {
    let describe = |member: &Member| {
        let answer = survey.find_answers(list.cluster_id, member.id).find_map(|w| Some((w.url.clone(), w.status.clone()?)));
        let url = member.client_urls.first();
        let (endpoint, status) = match answer {
            Some((endpoint, status)) => (Some(endpoint), Ok(status)),
            None => {
                let error = url.and_then(|url| survey.errors.get(url)).cloned();
                let silent = || ClusterError::new(Reason::Unreachable, "no answer", url.cloned().unwrap_or_default());
                (url.cloned(), Err(error.unwrap_or_else(silent)))
            }
        };
        MemberView { member: member.clone(), endpoint, status }
    };
    let members: Vec<_> = list.members.iter().map(describe).collect();
    let mut alarms = Vec::new();
    for alarm in members.iter().filter_map(|seen| seen.status.as_ref().ok()).flat_map(|status| status.alarms()) {
        if !alarms.contains(&alarm) {
            alarms.push(alarm);
        }
    }
    View { cluster_id: list.cluster_id, members, leader: None, alarms, observed_at: clock::now(), silent: Vec::new() }
}

async fn find_presence(cluster: &dyn Cluster, survey: &Survey, list: &MemberList, seen: &MemberView) -> Presence {
    let error = match &seen.status {
        Ok(status) if status.leader.is_none() => return Presence::Leaderless,
        Ok(_) => return Presence::Running,
        Err(error) => error,
    };
    if survey.find_answers(list.cluster_id, seen.member.id).next().is_some() {
        let is_unanswered = error.class() != Class::Fatal && survey.errors.contains_key(&error.endpoint);
        let is_waiting = is_unanswered && cluster.listens(&error.endpoint).await;
        return if is_waiting { Presence::Waiting } else { Presence::Running };
    }
    // An etcd that is frozen, loads its data or refuses this machine's certificate accepts connections, too.
    let unanswered = seen.member.peer_urls.iter().filter(|url| survey.get(url).is_none());
    let listens = join_all(unanswered.map(|url| cluster.listens(url))).await.contains(&true);
    if listens || error.reason == Reason::Tls { Presence::Running } else { Presence::Missing }
}

fn select_voters<'a>(members: &[(&'a MemberView, Presence)], wanted: impl Fn(Presence) -> bool) -> Vec<&'a Member> {
    let selected = members.iter().filter(|(seen, presence)| seen.member.voter() && wanted(*presence));
    selected.map(|(seen, _)| &seen.member).collect()
}

fn explain_lost_quorum(view: &View, members: &[(&MemberView, Presence)], newest: Option<&MemberView>) -> Cause {
    let missing = select_voters(members, |presence| presence == Presence::Missing);
    let untold = select_voters(members, |presence| presence != Presence::Missing);
    let untold: Vec<_> = untold.into_iter().filter(|m| view.get(m.id).is_some_and(|seen| seen.status.is_err())).collect();
    let names = list_names(missing.iter().copied());

    let mut message = format!("the quorum is lost: it takes {} voters, and nothing answers for {names}", view.quorum());
    if missing.len() >= view.quorum() {
        message.push_str("; a network fault looks the same from here, so see on their machines whether they run");
    }
    let newest = newest.and_then(|seen| Some((seen.member.label(), seen.status.as_ref().ok()?.raft_index)));
    let place = match (newest, untold.as_slice()) {
        (Some((name, index)), []) => format!("the node of {name}, which has the newest data (raft index {index})"),
        (Some((name, index)), _) => format!(
            "the node of {name} (raft index {index}), unless the data of {} is newer, whose index cannot be read",
            list_names(untold.iter().copied())
        ),
        (None, [only]) => format!("the node of {}, the only voter that runs", only.label()),
        (None, []) => "one node that has a voter's data, or with --snapshot".to_owned(),
        (None, _) => format!("the node of only one of {}, whose indexes cannot be read", list_names(untold.iter().copied())),
    };
    Cause::new(Severity::Error, "quorum-lost", message)
        .then(format!("bring back {names} if the data is still there, which loses nothing: `runner start` on each node"))
        .then(format!("only if they are gone for good, not just cut off from here: `runner recover` on {place}"))
}

fn explain_missing_leader(members: &[(&MemberView, Presence)]) -> Cause {
    let running = list_names(select_voters(members, |presence| presence != Presence::Missing));
    let missing = select_voters(members, |presence| presence == Presence::Missing);
    let message = format!("enough voters run for a quorum ({running}), but none is known to have a leader");
    let cause = Cause::new(Severity::Error, "no-leader", message).then(
        "an election takes seconds; if this lasts, read etcd's logs on those nodes: a member may hang, or not reach the \
         others' peer URLs",
    );
    if missing.is_empty() {
        return cause;
    }
    cause.then(format!("bring back {}: `runner start` on each node", list_names(missing)))
}

fn explain_unknown_quorum(view: &View) -> Cause {
    let faults = view.voters().map(|seen| match &seen.status {
        Ok(_) => format!("{} names a leader, but serves no read", seen.member.label()),
        Err(error) => format!("{}: {error}", seen.member.label()),
    });
    let message = format!("this machine cannot tell whether the cluster works: {}", faults.collect::<Vec<_>>().join("; "));
    Cause::new(Severity::Error, "quorum-unknown", message)
        .then("try again after an election has had time, or run `runner status` on a member's own node")
}

async fn explain_silence(cluster: &dyn Cluster, known: &Known, survey: &Survey, error: Option<&ClusterError>) -> Cause {
    let telling = survey.errors.values().min_by_key(|error| (error.class() != Class::Fatal, is_local(&error.endpoint)));
    let Some(error) = error.filter(|_| !known.endpoints.is_empty()).or(telling) else {
        let message = "no member of the cluster answers at its addresses".to_owned();
        return Cause::new(Severity::Error, "cluster-unreachable", message).then("give its members' URLs as --endpoints");
    };
    let mut cause = Cause::new(Severity::Error, "cluster-unreachable", format!("no member can be read: {error}"));
    if error.class() == Class::Fatal {
        cause.next_steps.extend(advice(error.reason).map(str::to_owned));
    } else if known.own.is_some() {
        cause = cause.then("if this node's etcd is stopped, start it with `runner start`, and look again");
        cause = cause.then("for other addresses or another cluster, give --endpoints");
    } else if survey.errors.contains_key(&error.endpoint) && cluster.listens(&error.endpoint).await {
        cause = cause.then(
            "the port is open, so etcd may hang or wait for a quorum: `runner status` on its node, without --endpoints, tells more",
        );
    } else {
        cause.next_steps.extend(advice(error.reason).map(str::to_owned));
    }
    cause
}
