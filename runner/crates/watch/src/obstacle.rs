//! Why a watcher does not replace a voter that is down.

use std::time::Duration;

use runner_core::cluster::Member;
use runner_core::message::Message;
use runner_core::pipeline::absent::SignOfLife;
use runner_core::pipeline::{Absent, makes_way};
use runner_core::terms::Outcome;
use runner_core::{human, message, runner};

use crate::{Look, WatchSettings, Watcher};

/// What keeps a voter in its place. It holds nothing that changes while the cause stays the same.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Obstacle {
    NobodyAnswers,
    NoQuorum,
    Unreadable,
    /// The watcher was not told to replace voters. Holds what a command calls the voter.
    NotEnabled(String),
    Excepted,
    Node,
    VoterCount {
        voters: usize,
        wanted: usize,
    },
    NoStandby,
    Unconfirmed,
    PeerPortListens,
    PeerPortsUnreachable,
    TooEarly(Duration),
    OtherVoterFirst,
    /// The last promotion of this learner ended so.
    PromotionFailed(String, Outcome),
    /// This member, which a recovery has left behind, runs.
    OldMemberRuns(String),
    /// The promotion of this learner is under way.
    Promoting(String),
    LearnerNotReady,
}

impl Watcher {
    /// Returns what would keep this voter in its place if it were down. `absent` is `None` if no voter is to be replaced,
    /// and `last` is what has stopped the last promotion.
    ///
    /// What an operator can mend comes before what only takes time.
    pub(crate) fn find_obstacle(
        &self,
        voter: &Member,
        look: &Look,
        absent: Option<&Absent>,
        settings: &WatchSettings,
        last: Option<&Obstacle>,
    ) -> Obstacle {
        let Some(absent) = absent else { return Obstacle::NotEnabled(voter.argument()) };
        if self.selection.excepts(voter) {
            return Obstacle::Excepted;
        }
        if matches!(look, Look::Unreachable | Look::OtherCluster(_)) {
            return Obstacle::Unreadable;
        }
        if self.left_alone.contains_key(&voter.id) {
            return if self.protected.contains(&voter.id) { Obstacle::Excepted } else { Obstacle::Node };
        }

        let voters = self.list.voters().count();
        let wanted = self.wanted.voters;
        if !makes_way(voters, wanted) {
            return Obstacle::VoterCount { voters, wanted };
        }
        let is_standby =
            |member: &&Member| self.learners.contains_key(&member.id) && !self.left_alone.contains_key(&member.id);
        let standbys: Vec<&Member> = self.list.learners().filter(is_standby).collect();
        if standbys.is_empty() {
            return Obstacle::NoStandby;
        }

        match absent.presence(voter.id) {
            None => return Obstacle::Unconfirmed,
            Some(SignOfLife::Listens) => return Obstacle::PeerPortListens,
            Some(SignOfLife::Unknown) => return Obstacle::PeerPortsUnreachable,
            Some(_) => {}
        }
        match &self.lost {
            Some((lost, _)) if lost.id == voter.id => {}
            Some(_) if absent.for_long(voter.id) => return Obstacle::OtherVoterFirst,
            _ => return Obstacle::TooEarly(settings.replace_lost.unwrap_or_default()),
        }

        let has_failed = standbys.iter().any(|member| self.learners[&member.id].failed.is_some());
        match (last, look) {
            (Some(last), _) if has_failed || matches!(last, Obstacle::OldMemberRuns(_)) => last.clone(),
            (_, Look::Ready { learner, .. }) => Obstacle::Promoting(learner.member.label()),
            _ => Obstacle::LearnerNotReady,
        }
    }
}

impl Obstacle {
    /// Returns the reason in words.
    pub(crate) fn describe(&self) -> Message {
        match self {
            Self::NobodyAnswers => Message::from("no voter answers this machine, so it may be this machine that is cut off"),
            Self::NoQuorum => {
                message!("no member can be changed without a quorum; {} shows the way on", runner!(Status))
            }
            Self::Unreadable => Message::from("the watcher cannot read the cluster"),
            Self::NotEnabled(voter) => message!(
                "the watcher runs without --replace-lost; if the voter is permanently lost, {} frees its place",
                runner!(Remove, voter)
            ),
            Self::Excepted => Message::from("it is among the exceptions"),
            Self::Node => Message::from("its Node is missing or cannot be read, and could make it an exception"),
            Self::VoterCount { voters, wanted } if voters > wanted => {
                message!("the cluster has {voters} voters, more than the {wanted} wanted")
            }
            Self::VoterCount { voters, wanted } => {
                message!("the cluster has {voters} of {wanted} voters, so the next learner gets a vote beside it")
            }
            Self::NoStandby => Message::from("no learner that may get a vote stands by; join a node with --standby"),
            Self::Unconfirmed => Message::from("the leader has not confirmed that it is down"),
            Self::PeerPortListens => Message::from("something listens at its peer port"),
            Self::PeerPortsUnreachable => Message::from("this machine does not reach most other peer ports either"),
            Self::TooEarly(time) => message!("it has not been down for {} yet", human::duration(*time)),
            Self::OtherVoterFirst => Message::from("another voter is replaced first"),
            Self::PromotionFailed(learner, Outcome::PluginRefused) => {
                message!("the policy refuses the promotion of {learner}")
            }
            Self::PromotionFailed(learner, outcome) => message!("the promotion of {learner} has failed ({outcome})"),
            Self::OldMemberRuns(name) => {
                message!("{name}, which a recovery has left behind, runs; see {}", runner!(Status))
            }
            Self::Promoting(learner) => message!("the promotion of {learner} is still under way"),
            Self::LearnerNotReady => Message::from("no learner is ready to take its place"),
        }
    }
}
