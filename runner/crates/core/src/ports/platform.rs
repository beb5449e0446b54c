//! The platform that the members run on, as a trait: the nodes of a Kubernetes cluster, if there is one.

use std::sync::Arc;

use async_trait::async_trait;

use crate::Finding;
use crate::cluster::{Member, View};
use crate::message::Message;
use crate::policy::Newcomer;
use crate::ports::SuccessorNode;

/// The platform that the members run on. Its calls never fail: whatever goes wrong becomes a finding. Every answer
/// comes within seconds. So only a finding that is an error, or an objection, can refuse a join, and a rollback never
/// depends on the platform.
#[async_trait]
pub trait Platform: Send + Sync {
    /// Checks the machines of the members and of the new member. Changes nothing. If they cannot be checked, that is a
    /// finding, too.
    async fn check(&self, view: &View, newcomer: &Newcomer) -> Vec<Finding>;

    /// Returns why the learner must not get its vote now, or `None` if it may. Asked right before the first change that
    /// cannot be undone: the promotion, or the removal of the voter that makes way for it.
    async fn objection(&self) -> Option<Message>;

    /// Does what the platform was asked to do after the join, once the new member is a verified voter. May be called
    /// again for the same voter.
    async fn joined(&self) -> Vec<Finding>;

    /// Checks whether the platform can do without this working voter. Changes nothing.
    async fn check_departure(&self, view: &View, leaving: &Member) -> Vec<Finding>;

    /// Returns the new member's node if that node must work before the replaced voter leaves.
    fn successor(&self) -> Option<Arc<dyn SuccessorNode>>;
}
