//! Whether the Nodes still allow a promotion that a watcher has begun.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::cluster::{Member, View};
use runner_core::message::Message;
use runner_core::policy::Newcomer;
use runner_core::ports::{Platform, SuccessorNode};
use runner_core::{Finding, message};
use tokio::time::sleep;

use super::selection::{LeftAlone, MAX_NODE_AGE, Selection};

/// The consent of the learner's Node, and of that of the voter that makes way. As a run's [`Platform`], it reads them once
/// more right before the members change.
pub struct Consent {
    pub(super) selection: Arc<Selection>,
    pub(super) members: Vec<Member>,
}

impl Consent {
    /// Waits until a Node says no, and returns why. A Node that cannot be read says nothing: an API server often fails some
    /// requests just when a control-plane node is lost.
    pub(crate) async fn withdrawn(&self) -> Message {
        loop {
            sleep(MAX_NODE_AGE).await;
            if let Some(why) = self.refusal(|why| !matches!(why, LeftAlone::Unknown(_))).await {
                return why;
            }
        }
    }

    async fn refusal(&self, counts: fn(&LeftAlone) -> bool) -> Option<Message> {
        for member in &self.members {
            if let Some(why) = self.selection.node_allows(member, Duration::ZERO).await.err().filter(counts) {
                return Some(message!("{} is {}", member.label(), why.describe()));
            }
        }
        None
    }
}

#[async_trait]
impl Platform for Consent {
    async fn check(&self, _: &View, _: &Newcomer) -> Vec<Finding> {
        Vec::new()
    }

    async fn objection(&self) -> Option<Message> {
        self.refusal(|_| true).await
    }

    async fn joined(&self) -> Vec<Finding> {
        Vec::new()
    }

    async fn check_departure(&self, _view: &View, _leaving: &Member) -> Vec<Finding> {
        Vec::new()
    }

    fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
        None
    }
}
