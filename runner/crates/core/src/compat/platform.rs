//! The released trait [`Platform`].

use std::sync::Arc;

use async_trait::async_trait;

use crate::cluster::{Member, View};
use crate::pipeline::{self, Finding, Newcomer, SuccessorNode};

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
    async fn objection(&self) -> Option<String> {
        None
    }

    /// Does what the platform was asked to do after the join, once the new member is a verified voter. May be called
    /// again for the same voter.
    async fn joined(&self) -> Vec<Finding>;

    /// Returns the pipeline's own implementation, which has further methods, if this is one.
    #[doc(hidden)]
    fn as_builtin(&self) -> Option<&dyn pipeline::Platform> {
        None
    }
}

connect_traits! {
    Platform, pipeline::Platform;
    async {
        fn check(view: &View, newcomer: &Newcomer) -> Vec<Finding>;
        fn objection() -> Option<String>;
        fn joined() -> Vec<Finding>;
    }
    sync {}
    only_released {}
    only_private {
        async fn check_departure(&self, view: &View, leaving: &Member) -> Vec<Finding> {
            match self.0.as_builtin() {
                Some(platform) => platform.check_departure(view, leaving).await,
                None => Vec::new(),
            }
        }

        fn successor(&self) -> Option<Arc<dyn SuccessorNode>> {
            self.0.as_builtin()?.successor()
        }
    }
}
