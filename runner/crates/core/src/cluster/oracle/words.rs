//! The sentences of the oracle's forecasts.

use super::situation::{Link, Situation};
use super::{MemberChange, Peer, Prediction};
use crate::cluster::remedy::{NewNode, Remedy, list_steps_for_down_member};
use crate::cluster::{MemberId, Reason, advice, quorum};
use crate::message;
use crate::message::{Message, Only};

/// Describes the change in words that can follow "etcd accepts to …".
pub(super) fn change(situation: &Situation, change: &MemberChange) -> String {
    match change {
        MemberChange::AddLearner(urls) => format!("add a learner at {}", urls.join(", ")),
        MemberChange::AddVoter(urls) => format!("add a voter at {}", urls.join(", ")),
        MemberChange::Promote(id) => format!("promote {}", label(situation, *id)),
        MemberChange::Remove(id) => format!("remove {}", label(situation, *id)),
    }
}

/// Explains etcd's answer.
pub(super) fn why(situation: &Situation, change: &MemberChange, answer: Prediction) -> String {
    let voters = situation.voters().count();
    let reason = match answer {
        Prediction::Accepted => return accepted(situation, change),
        Prediction::Refused(reason) | Prediction::Unanswered(reason) => reason,
    };
    match (reason, change) {
        (Reason::UnhealthyCluster, MemberChange::AddLearner(_) | MemberChange::AddVoter(_)) => {
            let rule = match situation.version() {
                Some(version) if version.counts_quorum() => {
                    format!(
                        "etcd {version} adds a member only while at least {} of {voters} voters have been connected for 5 s",
                        quorum(voters + 1)
                    )
                }
                Some(version) => format!("etcd {version} adds a member only while all voters have been connected for 5 s"),
                None => "etcd adds a member only while its voters have been connected for 5 s".to_owned(),
            };
            format!("{rule}; {}", who_is_not(situation))
        }
        (Reason::UnhealthyCluster, _) => {
            format!("the remaining connected voters would not be a quorum; {}", who_is_not(situation))
        }
        (Reason::NotEnoughStarted, MemberChange::Remove(_)) if voters == 1 => "it is the last voter".to_owned(),
        (Reason::NotEnoughStarted, _) => {
            format!("only {} of {voters} voters have started, too few for a quorum after the change", situation.started())
        }
        (Reason::TooManyLearners, _) => {
            let learners: Vec<_> = situation.members.iter().filter(|m| m.member.learner).map(named).collect();
            format!("current learners: {}; the cluster allows at most {}", learners.join(", "), situation.max_learners)
        }
        (Reason::PeerUrlExists, _) => "a member with this peer URL already exists".to_owned(),
        (Reason::LearnerNotReady, _) => "it has less than 90 % of the leader's log".to_owned(),
        (Reason::MemberNotLearner, _) => "it is a voter".to_owned(),
        (Reason::MemberNotFound, _) => "no member has this id".to_owned(),
        (Reason::BadUrls, _) => "a peer URL must be http:// or https:// with a host and a port, and nothing else".to_owned(),
        (Reason::NoLeader | Reason::RequestTimedOut, _) if situation.alive() < quorum(voters) => {
            format!(
                "only {} of {voters} voters are connected, {} are needed for a quorum",
                situation.alive(),
                quorum(voters)
            )
        }
        (Reason::NoLeader | Reason::RequestTimedOut, _) if situation.leader.is_none() => {
            "the cluster has no leader".to_owned()
        }
        (reason, _) => format!("the leader's refusal ({reason:?}) is hidden by the member that forwards the request"),
    }
}

fn accepted(situation: &Situation, change: &MemberChange) -> String {
    let (voters, connected) = (situation.voters().count(), situation.connected());
    match change {
        MemberChange::AddLearner(_) | MemberChange::AddVoter(_) => format!("{connected} of {voters} voters are connected"),
        MemberChange::Promote(id) => match situation.get(*id).map(|m| m.link) {
            Some(Link::Down) => {
                "it does not answer, but may have caught up before; etcd does not check that it is running".to_owned()
            }
            _ => format!("it has caught up, and {} of {voters} voters have started", situation.started()),
        },
        MemberChange::Remove(id) => match situation.get(*id) {
            Some(peer) if peer.member.learner => {
                "a learner has no vote, so etcd removes it without checking the voters".to_owned()
            }
            Some(peer) if peer.link == Link::Down => {
                "it is down: removing it leaves the number of connected voters unchanged".to_owned()
            }
            _ => format!("{connected} of {voters} voters are connected"),
        },
    }
}

/// Returns what to do so that etcd accepts the change, or `None` if it does accept it, or if no fix is known.
pub(super) fn fix(situation: &Situation, change: &MemberChange, answer: Prediction) -> Option<Message> {
    let reason = match answer {
        Prediction::Accepted => return None,
        Prediction::Refused(reason) | Prediction::Unanswered(reason) => reason,
    };
    let down: Vec<&Peer> = situation.voters().filter(|m| m.link == Link::Down).collect();
    match (reason, change) {
        (Reason::UnhealthyCluster, _) if down.is_empty() => Some("wait until the voters have been connected for 5 s".into()),
        (Reason::UnhealthyCluster, _) => {
            let steps = down.iter().flat_map(|peer| list_steps_for_down_member(Some(&peer.member), NewNode::Other(None)));
            Some(Message::join(steps, "; "))
        }
        (Reason::TooManyLearners, _) => {
            let learner = situation.members.iter().find(|m| m.member.learner)?;
            let id = learner.member.id;
            Some(message!("wait until the learner has joined; {}", Remedy::remove(id, Only::NobodyJoins)))
        }
        (Reason::NotEnoughStarted, MemberChange::Remove(_)) if situation.voters().count() == 1 => {
            Some("join another node first".into())
        }
        (Reason::LearnerNotReady, _) => Some("wait until it has caught up".into()),
        (reason, _) => advice(reason),
    }
}

fn who_is_not(situation: &Situation) -> String {
    let with = |link: Link| -> Vec<String> { situation.voters().filter(|m| m.link == link).map(named).collect() };
    match (with(Link::Down), with(Link::Fresh)) {
        (down, fresh) if fresh.is_empty() => format!("not connected: {}", down.join(", ")),
        (down, fresh) if down.is_empty() => format!("connected for less than 5 s: {}", fresh.join(", ")),
        (down, fresh) => format!("not connected: {}; connected for less than 5 s: {}", down.join(", "), fresh.join(", ")),
    }
}

fn named(peer: &Peer) -> String {
    peer.member.label()
}

fn label(situation: &Situation, id: MemberId) -> String {
    situation.get(id).map_or_else(|| id.to_string(), named)
}
