//! What the oracle knows about a cluster at one moment.

use super::MemberChange;
use crate::cluster::{Member, MemberId, Version, View};

/// The id of a member to which etcd has not given an id yet.
pub const NEWCOMER: MemberId = MemberId(0);

/// A cluster as the asked member sees it: the one to which the change is sent.
#[derive(Clone, Debug, PartialEq)]
pub struct Situation {
    /// Every member of the list.
    pub members: Vec<Peer>,
    /// The member that is asked, or `None` if no member can be asked.
    pub asked: Option<MemberId>,
    /// The leader, or `None` if there is none.
    pub leader: Option<MemberId>,
    /// How many learners the cluster may have: 1, unless `--max-learners` says otherwise (since 3.6).
    pub max_learners: usize,
}

/// One member of the cluster.
#[derive(Clone, Debug, PartialEq)]
pub struct Peer {
    /// The member's entry in the member list.
    pub member: Member,
    /// The member's etcd version, or `None` if it is not known.
    pub version: Option<Version>,
    /// How long the member has been connected to the asked member.
    pub link: Link,
    /// Whether the leader considers the member caught up: it has 90 % of the log, or had it when the leader last heard
    /// from it.
    pub caught_up: bool,
}

/// How long a member has been connected to the asked member.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    /// For 5 s (etcd's `HealthInterval`) or longer; or it is the asked member itself.
    Settled,
    /// For less than 5 s: after a start, a promotion or a partition.
    Fresh,
    /// Not connected.
    Down,
}

impl Situation {
    /// Creates the situation that an observation shows. The leader is the asked member, as in runner's own calls.
    ///
    /// An observation shows which members answer *the observer*: one that does not answer counts as down, although the
    /// other members may still reach it, and one that answers counts as connected for long enough. If a started learner
    /// does not answer, its progress is not known: it counts as caught up, which is the dangerous case, since etcd does
    /// not check that it is running. A voter that answers but is not healthy counts as down, too: etcd may
    /// see its connection, but no quorum can rely on it.
    pub fn of(view: &View) -> Self {
        let leader_index = view.get_leader_status().map_or(0, |status| status.raft_index);
        let peer = |m: &crate::cluster::MemberView| {
            let status = m.status.as_ref().ok();
            Peer {
                member: m.member.clone(),
                version: status.and_then(|s| Version::parse(&s.version)),
                link: if m.healthy() || (m.member.learner && status.is_some()) { Link::Settled } else { Link::Down },
                caught_up: match status {
                    Some(s) => s.raft_applied_index as f64 >= leader_index as f64 * 0.9,
                    None => m.member.started(),
                },
            }
        };
        let members = view.members.iter().map(peer).collect();
        Self { members, asked: view.leader, leader: view.leader, max_learners: 1 }
    }

    /// Returns the member with this id.
    pub fn get(&self, id: MemberId) -> Option<&Peer> {
        self.members.iter().find(|m| m.member.id == id)
    }

    /// Returns the situation with these members down. If the leader is among them, there is no leader; if the asked
    /// member is among them, no member is asked.
    #[must_use]
    pub fn without(mut self, down: &[MemberId]) -> Self {
        self.members.iter_mut().filter(|m| down.contains(&m.member.id)).for_each(|m| m.link = Link::Down);
        self.asked = self.asked.filter(|id| !down.contains(id));
        self.leader = self.leader.filter(|id| !down.contains(id));
        self
    }

    /// Returns the situation after the change. An added member has the id [`NEWCOMER`], is connected and has caught up.
    #[must_use]
    pub fn after(mut self, change: &MemberChange) -> Self {
        match change {
            MemberChange::AddLearner(urls) | MemberChange::AddVoter(urls) => {
                let (learner, version) = (matches!(change, MemberChange::AddLearner(_)), self.version());
                let (name, peer_urls) = ("the new member".to_owned(), urls.clone());
                let member = Member { id: NEWCOMER, name, peer_urls, client_urls: Vec::new(), learner };
                self.members.push(Peer { member, version, link: Link::Settled, caught_up: true });
            }
            MemberChange::Promote(id) => {
                self.members.iter_mut().filter(|m| m.member.id == *id).for_each(|m| m.member.learner = false);
            }
            MemberChange::Remove(id) => {
                self.members.retain(|m| m.member.id != *id);
                self = self.without(&[*id]);
            }
        }
        self
    }

    pub(super) fn voters(&self) -> impl Iterator<Item = &Peer> {
        self.members.iter().filter(|m| m.member.voter())
    }

    /// Returns the version whose rules apply: the asked member's.
    pub(super) fn version(&self) -> Option<Version> {
        self.asked.and_then(|id| self.get(id)).and_then(|m| m.version)
    }

    pub(super) fn connected(&self) -> usize {
        self.voters().filter(|m| m.link == Link::Settled).count()
    }

    pub(super) fn started(&self) -> usize {
        self.voters().filter(|m| m.member.started()).count()
    }

    /// Returns the number of voters that are not down.
    pub(super) fn alive(&self) -> usize {
        self.voters().filter(|m| m.link != Link::Down).count()
    }
}
