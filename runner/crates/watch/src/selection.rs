//! Decides which members a watcher may touch. A member is left alone while a Node that could forbid it cannot be read.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::clock::Moment;
use runner_core::cluster::{Member, NodeMetadata, NodeSource, Selector};
use runner_core::message::Message;
use runner_core::{Problem, message};

/// How old an answer about a Node may be when a promotion begins.
pub(super) const MAX_NODE_AGE: Duration = Duration::from_secs(1);
/// How old it may be when only a report depends on it.
pub(super) const MAX_REPORTED_NODE_AGE: Duration = Duration::from_secs(30);

/// Why a watcher does not touch a member.
#[derive(Clone, Debug)]
pub(super) enum LeftAlone {
    /// Its Node has none of the labels and annotations that are watched for.
    NotSelected,
    /// It is among the exceptions.
    Excepted(Selector),
    /// No Node has its name.
    NoNode,
    /// Its Node cannot be read.
    Unknown(Problem),
}

/// The members that a watcher was told of, and the latest answers about their Nodes.
pub(super) struct Selection {
    members: Vec<Selector>,
    except: Vec<Selector>,
    pub(super) nodes: Option<Arc<dyn NodeSource>>,
    answers: Mutex<BTreeMap<String, (Moment, Answer)>>,
}

type Answer = Result<NodeMetadata, LeftAlone>;

impl Selection {
    /// Selects these learners, or all if there are none.
    pub(super) fn new(members: Vec<Selector>, except: Vec<Selector>, nodes: Option<Arc<dyn NodeSource>>) -> Self {
        Self { members, except, nodes, answers: Mutex::default() }
    }

    /// Whether this member is an exception by its name or id.
    pub(super) fn excepts(&self, member: &Member) -> bool {
        self.except.iter().any(|selector| selector.names(member))
    }

    /// Whether this learner is selected whatever its Node says.
    pub(super) fn names(&self, learner: &Member) -> bool {
        self.members.is_empty() || self.members.iter().any(|selector| selector.names(learner))
    }

    /// Whether this learner may get a vote as far as the member list tells.
    pub(super) fn may_include(&self, learner: &Member) -> bool {
        !self.excepts(learner) && (self.names(learner) || self.members.iter().any(Selector::needs_node))
    }

    /// Checks that the member's Node lets a learner get a vote, or a voter lose its place. Reads the Node only if the
    /// result depends on it, and if the last answer is older than `max_age`.
    pub(super) async fn node_allows(&self, member: &Member, max_age: Duration) -> Result<(), LeftAlone> {
        let selected = member.voter() || self.names(member);
        if selected && !self.except.iter().any(Selector::needs_node) {
            return Ok(());
        }
        let node = self.node(&member.name, max_age).await?;
        match self.except.iter().find(|selector| selector.matches(&node)) {
            Some(selector) => Err(LeftAlone::Excepted(selector.clone())),
            None if selected || self.members.iter().any(|selector| selector.matches(&node)) => Ok(()),
            None => Err(LeftAlone::NotSelected),
        }
    }

    async fn node(&self, name: &str, max_age: Duration) -> Answer {
        let answers = || self.answers.lock();
        answers().retain(|_, (at, _)| at.elapsed() < MAX_REPORTED_NODE_AGE);
        if let Some((_, answer)) = answers().get(name).filter(|(at, _)| at.elapsed() < max_age) {
            return answer.clone();
        }
        let nodes = self.nodes.as_ref().ok_or(LeftAlone::NoNode)?;
        let answer = nodes.node(name).await.map_err(LeftAlone::Unknown).and_then(|node| node.ok_or(LeftAlone::NoNode));
        answers().insert(name.to_owned(), (Moment::present(), answer.clone()));
        answer
    }
}

impl LeftAlone {
    /// Returns the reason in words.
    pub(crate) fn describe(&self) -> Message {
        match self {
            Self::NotSelected => Message::from("left alone, as its Node has no label or annotation that is watched for"),
            Self::Excepted(selector) => message!("left alone, as its Node has {selector}"),
            Self::NoNode => Message::from("left alone until Kubernetes has a Node of this name"),
            Self::Unknown(problem) => {
                let parts = Message::join([&problem.message].into_iter().chain(&problem.hints), "; ");
                message!("left alone until its Node can be read: {}", parts)
            }
        }
    }
}
