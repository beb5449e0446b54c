//! The new member's own status. etcd accepts connections long before it answers, so a question may stay open while the
//! run goes on.

use std::pin::Pin;
use std::sync::Arc;
use std::time::Duration;

use futures::future::{MaybeDone, maybe_done};
use tokio::time::timeout;
use tokio_util::task::AbortOnDropHandle;

use crate::cluster::{Cluster, MemberStatus, Result};

/// How long to wait for a member that has not answered yet. One that serves clients mostly needs less.
const PATIENCE: Duration = Duration::from_millis(25);

/// Asks the new member for its status.
#[derive(Default)]
pub(super) struct OwnStatus {
    /// The question that is still open.
    asked: Option<MaybeDone<AbortOnDropHandle<Result<MemberStatus>>>>,
    /// Whether the member has answered a question. Then its answers are waited for, even if one is slow.
    answers: bool,
}

impl OwnStatus {
    /// Returns the answer of the member at this endpoint, or `None` if it has not answered yet. The question stays open
    /// then, and the next call waits for its answer.
    pub(super) async fn ask(&mut self, cluster: &Arc<dyn Cluster>, endpoint: &str) -> Option<Result<MemberStatus>> {
        let asked = self.asked.get_or_insert_with(|| {
            let (cluster, endpoint) = (Arc::clone(cluster), endpoint.to_owned());
            maybe_done(AbortOnDropHandle::new(tokio::spawn(async move { cluster.status(&endpoint).await })))
        });
        timeout(if self.answers { Duration::MAX } else { PATIENCE }, &mut *asked).await.ok()?;
        let answer = Pin::new(asked).take_output()?;
        self.asked = None;
        let answer = answer.unwrap_or_else(|error| std::panic::resume_unwind(error.into_panic()));
        self.answers |= answer.is_ok();
        Some(answer)
    }

    /// Waits until the open question has its answer, which the next [`ask`](Self::ask) returns. Never ends if none is open.
    pub(super) async fn wait_for_answer(&mut self) {
        match &mut self.asked {
            Some(asked) => asked.await,
            None => std::future::pending().await,
        }
    }
}
