//! A proposed membership change, and the forecast for it.

use serde::Serialize;

use super::situation::Situation;
use super::{Tolerance, judge, words};
use crate::cluster::{MemberId, Reason};
use crate::message::{Message, Renderer};

/// A membership change.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum MemberChange {
    /// Add a member with these peer URLs as a learner.
    AddLearner(Vec<String>),
    /// Add a member with these peer URLs as a voter. Runner never does this; the oracle can explain why.
    AddVoter(Vec<String>),
    /// Make this learner a voter.
    Promote(MemberId),
    /// Remove this member.
    Remove(MemberId),
}

/// etcd's answer to a change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(tag = "is", content = "reason", rename_all = "kebab-case")]
pub enum Prediction {
    /// etcd makes the change.
    Accepted,
    /// etcd refuses at once, with this error.
    Refused(Reason),
    /// etcd cannot decide yet, and gives up with this error after its request timeout (5 s and two election timeouts).
    /// The change may take effect later.
    Unanswered(Reason),
}

/// The forecast for a change.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "camelCase")]
pub struct Forecast<Text = Message> {
    /// The change in words.
    pub change: String,
    /// etcd's answer.
    pub answer: Prediction,
    /// The reason for the answer, in one sentence.
    pub why: String,
    /// What to do so that etcd accepts the change. `None` if it does accept it, or if no fix is known.
    pub fix: Option<Text>,
    /// How many losses the cluster survives.
    pub tolerance: Tolerance,
}

impl Forecast {
    /// Creates the forecast for a change in this situation.
    pub fn of(situation: &Situation, change: &MemberChange) -> Self {
        let answer = judge::answer(situation, change);
        Self {
            change: words::change(situation, change),
            answer,
            why: words::why(situation, change, answer),
            fix: words::fix(situation, change, answer),
            tolerance: Tolerance::of(situation, change),
        }
    }

    /// Returns the forecast as this renderer's reader gets it.
    pub fn render(self, renderer: &dyn Renderer) -> Forecast<String> {
        let Self { change, answer, why, fix, tolerance } = self;
        Forecast { change, answer, why: renderer.conceal(why), fix: fix.map(|fix| renderer.render(&fix)), tolerance }
    }
}

impl<Text> Forecast<Text> {
    /// Whether etcd makes the change.
    pub fn accepted(&self) -> bool {
        self.answer == Prediction::Accepted
    }
}
