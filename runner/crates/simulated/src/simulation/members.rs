//! The member list and its changes. Refusals have etcd's own words and come in etcd's own order.
//!
//! runner-core's oracle decides what is refused, and with which error; the same code forecasts the answers of a real
//! cluster.

use std::time::Duration;

use super::answers::{TIMED_OUT_LEADER, words};
use super::node::Node;
use super::state::{Pending, State};
use super::{By, Mutation, MutationKind};
use runner_core::cluster::oracle::{Link, MemberChange, Peer, Prediction, Situation, judge};
use runner_core::cluster::{Member, MemberId, Reason};

/// An entry of the member list, with what the leader knows of the member.
#[derive(Clone, Debug)]
pub(super) struct Entry {
    pub(super) member: Member,
    /// The last index that the leader knows this member to hold (raft's `Progress.Match`). It outlives the member's
    /// process.
    pub(super) match_index: f64,
    /// The index of the member's promotion. Until the member has applied that entry, it sees itself as a learner.
    pub(super) voter_at: f64,
    /// Whether this is a voter that keeps up.
    pub(super) steady: bool,
}

/// A change of the member list, and who wants it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Proposal {
    pub(super) change: MemberChange,
    pub(super) by: By,
}

/// The result of a change: the id of the member that it concerns, or etcd's refusal.
pub(super) type Outcome = Result<MemberId, &'static str>;

/// The state of a request at the member that received it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Progress {
    Done(Outcome),
    /// The change is in the log of a leader without a quorum; its outcome is found by this number.
    Logged(u64),
    /// There is no leader that could take the proposal.
    Blocked,
    /// The leader refuses, but the follower that forwards the request hides that: it retries until its timeout.
    Hidden,
}

impl Entry {
    pub(super) fn voter(id: MemberId, node: &Node, index: f64) -> Self {
        let member = Member {
            id,
            name: node.name.clone(),
            peer_urls: node.peer_urls.clone(),
            client_urls: node.client_urls.clone(),
            learner: false,
        };
        Self { member, match_index: index, voter_at: 0.0, steady: true }
    }
}

impl State {
    pub(super) fn entry(&self, id: MemberId) -> Option<&Entry> {
        self.entries.iter().find(|e| e.member.id == id)
    }

    /// Whether the node's member sees itself as a learner.
    pub(super) fn sees_itself_learner(&self, node: usize) -> bool {
        let target = &self.nodes[node];
        let by_log = |e: &Entry| e.member.learner || target.applied < e.voter_at;
        target.mistaken || target.id().and_then(|id| self.entry(id)).is_some_and(by_log)
    }

    /// Handles a request for a change that arrives at a node whose etcd serves clients.
    pub(super) fn arrive(&mut self, node: usize, proposal: &Proposal) -> Progress {
        match self.judge(node, &proposal.change) {
            Ok(()) => {}
            Err(refusal) => return refusal,
        }
        if self.serves(node) {
            return Progress::Done(self.commit(proposal));
        }
        match self.leader.filter(|id| self.reaches(node, *id)) {
            Some(leader) => {
                self.tickets += 1;
                self.uncommitted.push((self.tickets, leader, proposal.clone()));
                Progress::Logged(self.tickets)
            }
            None => Progress::Blocked,
        }
    }

    /// Checks what the member that was asked refuses before anything goes into the log.
    fn judge(&self, node: usize, change: &MemberChange) -> Result<(), Progress> {
        judge::asked(&self.situation(Some(node)), change).map_err(|answer| match answer {
            Prediction::Accepted => Progress::Blocked,
            Prediction::Refused(reason) => Progress::Done(Err(words(reason))),
            // Only the leader knows the learner's progress, and the follower that forwards the request hides its
            // refusal.
            Prediction::Unanswered(Reason::NoLeader) => Progress::Blocked,
            Prediction::Unanswered(_) => Progress::Hidden,
        })
    }

    /// The situation as the member of this node sees it; without a node, only what the log says.
    fn situation(&self, node: Option<usize>) -> Situation {
        let settled: Vec<usize> = node.map(|n| self.connected_nodes(n).collect()).unwrap_or_default();
        let peer = |e: &Entry| {
            let at = self.node_of(e.member.id);
            Peer {
                member: e.member.clone(),
                version: at.map(|n| self.nodes[n].version),
                link: match node {
                    Some(_) if at.is_some_and(|n| settled.contains(&n)) => Link::Settled,
                    Some(node) if self.reaches(node, e.member.id) => Link::Fresh,
                    _ => Link::Down,
                },
                // etcd's whole readiness rule, on absolute raft indexes: Match(learner) / Match(leader) >= 0.9.
                caught_up: e.match_index.floor() >= self.index.floor() * 0.9,
            }
        };
        Situation {
            members: self.entries.iter().map(peer).collect(),
            asked: node.and_then(|n| self.nodes[n].id()),
            leader: self.leader.filter(|l| node.is_some_and(|n| self.reaches(n, *l))),
            max_learners: self.settings.max_learners,
        }
    }

    /// Applies the change, or refuses it by what the log says.
    pub(super) fn commit(&mut self, proposal: &Proposal) -> Outcome {
        self.index += 1.0;
        let refused = judge::log(&self.situation(None), &proposal.change).map_err(words);
        let outcome = refused.map(|()| self.apply(&proposal.change));
        if let Ok(id) = outcome {
            let kind = match proposal.change {
                MemberChange::AddLearner(_) | MemberChange::AddVoter(_) => MutationKind::Added,
                MemberChange::Promote(_) => MutationKind::Promoted,
                MemberChange::Remove(_) => MutationKind::Removed,
            };
            let (at, by) = (self.elapsed(), proposal.by);
            self.note(|| format!("{by:?}: {kind:?} {id}"));
            self.mutations.push(Mutation { at, kind, id, by });
            let voters: Vec<_> = self.entries.iter().filter(|e| !e.member.learner).map(|e| e.member.id).collect();
            if self.voters.last().is_some_and(|(_, last)| *last != voters) {
                self.voters.push((at, voters));
            }
            self.reconsider();
        }
        outcome
    }

    /// Changes the member list; the log has no objection.
    fn apply(&mut self, change: &MemberChange) -> MemberId {
        match change {
            MemberChange::AddLearner(urls) | MemberChange::AddVoter(urls) => {
                let id = self.fresh_id();
                let learner = matches!(change, MemberChange::AddLearner(_));
                let member = Member { id, name: String::new(), peer_urls: urls.clone(), client_urls: Vec::new(), learner };
                self.entries.push(Entry { member, match_index: 0.0, voter_at: 0.0, steady: false });
                id
            }
            MemberChange::Promote(id) => {
                let index = self.index.floor();
                for entry in self.entries.iter_mut().filter(|e| e.member.id == *id) {
                    entry.member.learner = false;
                    entry.voter_at = index;
                }
                *id
            }
            MemberChange::Remove(id) => {
                self.entries.retain(|e| e.member.id != *id);
                self.removed.push(*id);
                if let Some(node) = self.node_of(*id).filter(|n| self.nodes[*n].up_since.is_some()) {
                    let generation = self.nodes[node].generation;
                    self.schedule(Duration::from_millis(10), Pending::Exit { node, generation });
                }
                *id
            }
        }
    }

    /// Commits the waiting changes once there is a quorum again. Changes in the log of a leader that no longer leads
    /// are lost.
    pub(super) fn commit_waiting(&mut self) {
        for (ticket, holder, proposal) in std::mem::take(&mut self.uncommitted) {
            let outcome = if self.leader == Some(holder) { self.commit(&proposal) } else { Err(TIMED_OUT_LEADER) };
            self.committed.insert(ticket, outcome);
        }
    }
}
