//! Asks a policy whether a dead voter could be replaced, while all voters are still there.
//!
//! The plugins see the cluster as a run would show it on that day: without the dead voter, and with a successor that has caught up.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jiff::Timestamp;
use serde::Serialize;

use crate::cluster::{Member, MemberId, MemberStatus, MemberView, Selector, View};
use crate::message::Message;
use crate::pipeline::describe::read_labels;
use crate::policy::call_facts::CallFacts;
use crate::policy::change::{Change, ChangeKind, InitiatorKind, Labels, Participant};
use crate::policy::decision::{Round, Ruling, conclude_checks, conclude_round};
use crate::policy::{Newcomer, Sample};
use crate::ports::PolicyEngine;
use crate::terms::Mode;

/// For how many seconds the successor has been caught up when the promotion rules are asked.
const STEADY_SECONDS: u32 = 60;

/// A policy's answer about the replacement of one voter.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Repair {
    /// The voter that is taken for dead.
    pub voter: String,
    /// Who replaces it. An operator gives no label.
    pub initiator: InitiatorKind,
    /// Why the policy would refuse the replacement or make it wait, if it would.
    pub objection: Option<String>,
}

/// Returns the answers for each voter: by hand, and by the watcher if a learner stands by. Also returns why the plugins have not
/// got the Nodes' labels. `now` is the time that the plugins see.
pub async fn rehearse(
    policy: &dyn PolicyEngine,
    facts: &CallFacts,
    view: &View,
    except: &[Selector],
    now: Timestamp,
) -> (Vec<Repair>, Option<Message>) {
    let Some((leader, Ok(status))) = view.leader_view().map(|seen| (seen, &seen.status)) else { return (Vec::new(), None) };
    // The cluster would have no quorum, and a recovery asks no policy.
    if view.voters().count() <= view.quorum() {
        return (Vec::new(), None);
    }
    let mut labels: BTreeMap<String, Labels> = view
        .members
        .iter()
        .filter(|seen| seen.member.started())
        .map(|seen| (seen.member.name.clone(), Labels::new()))
        .collect();
    let replacement = Change::of_kind(ChangeKind::Replace);
    let unread = match &policy.summary().input.nodes {
        Some(nodes) if policy.summary().asks(Mode::Enforce, &replacement) => {
            read_labels(&**nodes, &mut labels).await.err().map(|problem| problem.message)
        }
        _ => None,
    };

    let mut repairs = Vec::new();
    for dead in view.voters().map(|seen| &seen.member) {
        let scene = Scene { policy, facts, view, labels: &labels, dead, leader, status, now };
        let objection = scene.ask(None).await;
        repairs.push(Repair { voter: dead.label(), initiator: InitiatorKind::Operator, objection });
        // The watcher tries one standby after the other.
        let mut objections = Vec::new();
        for standby in view.members.iter().filter(|seen| seen.member.learner && seen.status.is_ok()) {
            objections.push(match except.iter().find(|it| it.names(dead) || it.names(&standby.member)) {
                Some(selector) => Some(format!("`watch.except` has {selector}")),
                None => scene.ask(Some(standby)).await,
            });
        }
        let best = objections.into_iter().min();
        repairs.extend(best.map(|objection| Repair { voter: dead.label(), initiator: InitiatorKind::Watcher, objection }));
    }
    (repairs, unread)
}

struct Scene<'a> {
    policy: &'a dyn PolicyEngine,
    facts: &'a CallFacts,
    view: &'a View,
    labels: &'a BTreeMap<String, Labels>,
    dead: &'a Member,
    /// The successor is made in the leader's image.
    leader: &'a MemberView,
    status: &'a MemberStatus,
    now: Timestamp,
}

impl Scene<'_> {
    /// Without a standby, a new machine takes the voter's name, addresses and labels.
    async fn ask(&self, standby: Option<&MemberView>) -> Option<String> {
        let mut view = View { observed_at: self.now, ..self.view.clone() };
        view.members.retain(|seen| seen.member.id != self.dead.id);
        if view.leader == Some(self.dead.id) {
            let next = view.voters().find(|seen| seen.healthy()).map(|seen| seen.member.id);
            view.leader = next;
            view.members.iter_mut().flat_map(|seen| &mut seen.status).for_each(|status| status.leader = next);
        }
        let successor = standby.cloned().unwrap_or_else(|| {
            // No member has this id.
            let member = Member { id: MemberId(!self.dead.id.0), learner: true, ..self.dead.clone() };
            let mut successor = MemberView { endpoint: member.client_urls.first().cloned(), member, ..self.leader.clone() };
            if let Ok(status) = &mut successor.status {
                (status.member_id, status.learner, status.leader) = (successor.member.id, true, view.leader);
            }
            successor
        });
        let Member { id, name, peer_urls, client_urls, .. } = successor.member.clone();
        let version = successor.status.as_ref().ok().map(|status| status.version.clone());

        let facts = self.describe(&view, &successor.member, standby.is_some());
        let newcomer = Newcomer { name, peer_urls, client_urls, version };
        let answers = self.policy.check(Mode::Enforce, &facts, &Arc::new(view.clone()), &newcomer).await;
        let judge = |answer| Ruling::of_check(answer, Mode::Enforce, &view.list(), self.now);
        if let Some(failure) = conclude_checks(&answers.into_iter().map(judge).collect::<Vec<_>>(), None) {
            return Some(failure.message.quote());
        }

        view.members.retain(|seen| seen.member.id != id);
        view.members.push(successor.clone());
        let facts = self.describe(&view, &successor.member, standby.is_some());
        let (status, now) = (self.status, self.now);
        let take_sample = |age: u32| Sample {
            at: now - Duration::from_secs(age.into()),
            leader_index: status.raft_index,
            applied_index: status.raft_index,
            leader: view.leader,
            term: status.raft_term,
            reachable: true,
        };
        let window = (0..=STEADY_SECONDS).rev().map(take_sample).collect();
        let answers = self.policy.evaluate(Mode::Enforce, &facts, &Arc::new(view), id, &window).await;
        match conclude_round(&answers.into_iter().map(|it| Ruling::of_promotion(it, Mode::Enforce)).collect::<Vec<_>>()) {
            Round::Approved => None,
            Round::Waiting { reasons, .. } => Some(format!("it would wait for {}", reasons.join("; "))),
            Round::Refused(failure) => Some(failure.message.quote()),
        }
    }

    fn describe(&self, view: &View, successor: &Member, is_standby: bool) -> CallFacts {
        let list = view.list();
        let labels_of = |member: &Member| self.labels.get(&member.name).cloned().unwrap_or_default();
        let mut change = Change {
            run: "rehearsal".to_owned(),
            operation: ChangeKind::Replace,
            initiator: if is_standby { InitiatorKind::Watcher } else { InitiatorKind::Operator },
            leaving_is_lost: true,
            is_urgent: true,
            member_labels: list.members.iter().chain([self.dead]).map(|it| (it.id.to_string(), labels_of(it))).collect(),
            ..Change::default()
        };
        let id = list.get(successor.id).map(|member| member.id);
        let joining = Participant { id, name: successor.name.clone(), labels: labels_of(successor) };
        change.set_participants(Some(&list), Some(self.dead), Some(joining), false);
        self.facts.with_change(change)
    }
}
