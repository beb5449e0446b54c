//! Explains a cluster in which no member has served a linearizable read.
//!
//! A recovery is offered only on the word of a member that runs: silence alone may be this machine's fault.

use std::cmp::Reverse;

use futures::future::join_all;

use super::certificates::advise_renewal_on;
use super::survey::{Survey, Witness, rank_data};
use super::{Cause, Diagnosis, Known, Presence, RecoveryClient, is_local, list_names};
use crate::cluster::{Class, ClusterError, Member, MemberList, MemberView, Reason, View};
use crate::code::Code;
use crate::terms::Severity;
use crate::{clock, message, runner};

pub(super) async fn diagnose_stopped(
    cluster: &dyn RecoveryClient,
    known: &Known,
    survey: &Survey,
    error: Option<&ClusterError>,
) -> Diagnosis {
    let Some(list) = find_newest_list(known, survey) else {
        let cause = explain_silence(cluster, known, survey, error).await;
        return Diagnosis { causes: vec![add_own_position(cause, known)], ..Diagnosis::default() };
    };
    let view = build_view(list, survey);
    let presences = join_all(view.members.iter().map(|seen| find_presence(cluster, survey, list, seen))).await;
    let members: Vec<_> = view.members.iter().zip(presences).collect();

    let is_leaderless = |presence: &Presence| match presence {
        Presence::Answers(status) => status.leader.is_none(),
        Presence::Waiting | Presence::Recovering => true,
        Presence::Silent | Presence::Unaskable(_) | Presence::Serves(_) => false,
    };
    let running = select_voters(&members, |presence| !matches!(presence, Presence::Silent | Presence::Recovering));
    // A learner names its dead leader for ever, but shows that this machine reaches the cluster's network.
    let has_only_learners = running.is_empty() && members.iter().any(|(_, presence)| presence.status().is_some());
    let is_stopped = survey.find_working(known).is_none()
        && (has_only_learners || members.iter().any(|(_, presence)| is_leaderless(presence)));
    let newest = find_newest(&members);
    let mut uncompared = find_unlisted(known, survey, list);
    uncompared.extend(find_stopped_own(known, survey, &view, newest));
    let newest = newest.filter(|_| uncompared.is_empty());
    let recovering: Vec<_> = members.iter().filter(|(_, presence)| *presence == Presence::Recovering).collect();
    let cause = match (is_stopped, running.len() >= view.quorum()) {
        _ if !recovering.is_empty() => explain_recovery(recovering.iter().map(|(seen, _)| &seen.member)),
        (true, false) => explain_lost_quorum(known, &view, &members, &uncompared, newest),
        (true, true) => add_own_position(explain_missing_leader(&members), known),
        (false, _) => add_own_position(explain_unknown_quorum(&view), known),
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

/// Another node may have sent the operator here, to find out how new this node's data is.
fn add_own_position(cause: Cause, known: &Known) -> Cause {
    let Some(holdings) = &known.holdings else { return cause };
    if known.list.as_ref().is_some_and(|list| list.members.len() == 1) && known.stopped.is_some() {
        return cause;
    }
    cause.then(format!("if you are comparing survivors: this node has data up to {}", holdings.position))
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
    // A peer port does not tell how new its list is, but a list that lacks a survivor has probably missed a join.
    let rank = |witness: &&Witness| {
        (witness.status.as_ref().map(|status| status.raft_index), Reverse(find_unlisted(known, survey, &witness.list).len()))
    };
    witnesses.max_by_key(rank).map(|witness| &witness.list)
}

/// Returns the running members that this list lacks. They may have joined later, and then have newer data than its members.
fn find_unlisted<'a>(known: &Known, survey: &'a Survey, list: &MemberList) -> Vec<&'a Member> {
    let running = survey.witnesses.iter().filter_map(|witness| Some((witness.id?, &witness.list)));
    let origins = known.holdings.iter().flat_map(|holdings| &holdings.lineage.journaled);
    let is_left_behind =
        |id| Some(id) != known.own && origins.clone().any(|origin| origin.list_old_ids().any(|old| old == id));

    let survivors = running.filter(|(id, its)| its.cluster_id == list.cluster_id && !is_left_behind(*id));
    let mut unlisted: Vec<_> =
        survivors.filter(|(id, _)| list.get(*id).is_none()).filter_map(|(id, its)| its.get(id)).collect();
    unlisted.sort_by_key(|member| member.id);
    unlisted.dedup_by_key(|member| member.id);
    unlisted
}

/// Returns this node's member if it does not answer, unless its data is known to be no newer than that of `newest`.
fn find_stopped_own<'a>(known: &'a Known, survey: &Survey, view: &View, newest: Option<&MemberView>) -> Option<&'a Member> {
    let own = known.list.as_ref().filter(|list| list.cluster_id == view.cluster_id)?.get(known.own?)?;
    let own_index = known.holdings.as_ref()?.position.index?;
    let is_behind = newest.is_some_and(|seen| seen.status.as_ref().is_ok_and(|status| status.raft_index >= own_index));
    (!is_behind && survey.find_answers(view.cluster_id, own.id).next().is_none()).then_some(own)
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

/// A member is missing if another etcd has taken its address.
async fn find_presence(cluster: &dyn RecoveryClient, survey: &Survey, list: &MemberList, seen: &MemberView) -> Presence {
    if let Ok(status) = &seen.status {
        return Presence::Answers(status.clone());
    }
    let has_answered = survey.find_answers(list.cluster_id, seen.member.id).next().is_some();
    match survey.find_presence(cluster, &seen.member).await {
        _ if !has_answered && survey.find_witness(&seen.member).is_some() => Presence::Silent,
        Presence::Answers(_) | Presence::Serves(_) => {
            Presence::Unaskable("another member answers at its client URL".to_owned())
        }
        presence => presence,
    }
}

/// Returns the member with the newest data, or `None` if one that runs does not tell how new its data is.
fn find_newest<'a>(members: &[(&'a MemberView, Presence)]) -> Option<&'a MemberView> {
    let running = members.iter().filter(|(_, presence)| *presence != Presence::Silent);
    let ranked: Option<Vec<_>> = running.map(|(seen, presence)| Some((*seen, rank_data(presence.status()?)))).collect();
    ranked?.into_iter().max_by(|(_, one), (_, other)| one.cmp(other)).map(|(seen, _)| seen)
}

fn select_voters<'a>(members: &[(&'a MemberView, Presence)], wanted: impl Fn(&Presence) -> bool) -> Vec<&'a Member> {
    let selected = members.iter().filter(|(seen, presence)| seen.member.voter() && wanted(presence));
    selected.map(|(seen, _)| &seen.member).collect()
}

fn explain_recovery<'a>(members: impl Iterator<Item = &'a Member>) -> Cause {
    let message = format!("the quorum is lost, and a recovery is under way on the node of {}", list_names(members));
    Cause::new(Severity::Error, Code::QuorumLost, message)
        .then("wait for it, and start no other recovery: it prints the next steps")
}

fn explain_lost_quorum(
    known: &Known,
    view: &View,
    members: &[(&MemberView, Presence)],
    uncompared: &[&Member],
    newest: Option<&MemberView>,
) -> Cause {
    let missing = select_voters(members, |presence| *presence == Presence::Silent);
    let running = members.iter().filter(|(_, presence)| *presence != Presence::Silent).map(|(seen, _)| &seen.member);
    let running = running.filter(|member| uncompared.iter().all(|other| other.id != member.id));
    let survivors: Vec<_> = running.chain(uncompared.iter().copied()).collect();
    let names = list_names(missing.iter().copied());

    let mut message =
        format!("the quorum is lost: {} voters are needed, and there is no answer from {names}", view.quorum());
    if missing.len() >= view.quorum() {
        message.push_str("; check whether those nodes run, because a network fault looks the same");
    }
    if let Some(holdings) = &known.holdings {
        message.push_str(&format!("; this node has data up to {}", holdings.position));
    }
    let newest = newest.map(|seen| seen.member.label());
    let step = match (newest, survivors.as_slice()) {
        (Some(name), _) => {
            message!("{} on the node of {name}, which has the newest data", runner!(Recover).elsewhere())
        }
        (None, [only]) if only.voter() => {
            message!(
                "{} on the node of {}, the only voter that runs, unless others have joined while it was down",
                runner!(Recover).elsewhere(),
                only.label()
            )
        }
        (None, _) => message!(
            "{} on one node only. The data of {} cannot be compared from here: run {} \
             on each of their nodes, and choose the member with the highest revision, even if a node that sees fewer survivors names itself",
            runner!(Recover, "--survivor", "NAME").elsewhere(),
            list_names(survivors),
            runner!(Status).elsewhere()
        ),
    };
    // An etcd that has found no quorum since its start sends no snapshot.
    let saving = match members.iter().any(|(_, presence)| matches!(presence, Presence::Answers(_) | Presence::Serves(_))) {
        true => message!("run {}", runner!(Snapshot, "--without-quorum", "FILE")),
        false => "stop its etcd, and copy its data directory".into(),
    };
    Cause::new(Severity::Error, Code::QuorumLost, message)
        .then(message!(
            "bring back {names} if the data is still there, which loses nothing: run {} on each node",
            runner!(Start).elsewhere()
        ))
        .then(message!("only if they are permanently lost, and not just partitioned: run {}", step))
        .then(message!("to save a survivor's data first, {}", saving))
}

fn explain_missing_leader(members: &[(&MemberView, Presence)]) -> Cause {
    let running = list_names(select_voters(members, |presence| *presence != Presence::Silent));
    let missing = select_voters(members, |presence| *presence == Presence::Silent);
    let message = format!("enough voters run for a quorum ({running}), but none is known to have a leader");
    let cause = Cause::new(Severity::Error, Code::NoLeader, message).then(
        "an election takes seconds; if this lasts, read etcd's logs on those nodes: a member may hang, or not reach the \
         others' peer URLs",
    );
    if missing.is_empty() {
        return cause;
    }
    cause.then(message!("bring back {}: {} on each node", list_names(missing), runner!(Start).elsewhere()))
}

fn explain_unknown_quorum(view: &View) -> Cause {
    let faults = view.voters().map(|seen| match &seen.status {
        Ok(_) => format!("{} names a leader, but serves no read", seen.member.label()),
        Err(error) => format!("{}: {error}", seen.member.label()),
    });
    let message = format!("this machine cannot tell whether the cluster works: {}", faults.collect::<Vec<_>>().join("; "));
    Cause::new(Severity::Error, Code::QuorumUnknown, message).then(message!(
        "try again after an election has had time, or run {} on a member's own node",
        runner!(Status).elsewhere()
    ))
}

async fn explain_silence(
    cluster: &dyn RecoveryClient,
    known: &Known,
    survey: &Survey,
    error: Option<&ClusterError>,
) -> Cause {
    let telling = survey.errors.values().min_by_key(|error| (error.class() != Class::Fatal, is_local(&error.endpoint)));
    let error = error.filter(|_| !known.endpoints.is_empty()).or(telling);
    if let Some(stopped) = &known.stopped
        && !known.has_fatal_fault()
        && error.is_none_or(|error| error.class() != Class::Fatal)
    {
        return stopped.explain_silence(known);
    }
    let Some(error) = error else {
        let message = "no member of the cluster answers at its addresses".to_owned();
        return Cause::new(Severity::Error, Code::ClusterUnreachable, message).then("give its members' URLs as --endpoints");
    };
    let mut cause = Cause::new(Severity::Error, Code::ClusterUnreachable, format!("no member can be read: {error}"));
    if error.reason == Reason::Tls && cluster.certificate_end(&error.endpoint).await.is_some_and(|end| end < clock::today())
    {
        cause = cause.then(advise_renewal_on("that member's node"));
    } else if error.class() == Class::Fatal {
        cause.next_steps.extend(error.advise());
    } else if known.has_fatal_fault() {
        cause = cause.then("if other members work, give their client URLs as --endpoints");
    } else if known.own.is_some() {
        cause = cause.then(message!("if this node's etcd is stopped, start it with {}, and look again", runner!(Start)));
        cause = cause.then("for other addresses or another cluster, pass --endpoints");
    } else if survey.errors.contains_key(&error.endpoint) && cluster.listens(&error.endpoint).await {
        cause = cause.then(message!("the port is open, so etcd may hang or wait for a quorum: {} on its node, without --endpoints and without the variable ETCDCTL_ENDPOINTS, tells more", runner!(Status).elsewhere()));
    } else {
        cause.next_steps.extend(error.advise());
    }
    cause
}
