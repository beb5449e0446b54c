//! Tells notifiers in the background while a run goes on, so that no receiver can delay it.

use std::sync::Arc;

use tokio_util::task::AbortOnDropHandle;

use super::run::Run;
use crate::policy::Answer;
use crate::policy::change::{Notice, Occasion};

/// The deliveries of a run. Dropping them ends the calls.
#[derive(Default)]
pub(super) struct Notices {
    sent: Vec<Occasion>,
    /// The last delivery. It waits for the one before, so that a receiver gets them in order.
    delivery: Option<AbortOnDropHandle<Vec<Answer<()>>>>,
}

/// Starts to tell the notifiers that have asked for this, once in a run.
pub(super) fn send(run: &mut Run, notice: Notice) {
    let occasion = notice.occasion();
    let is_quiet = run.checks.is_dry_run || run.checks.is_redundant;
    if is_quiet || !run.policy().notifies_on(occasion) || run.reports.notices.sent.contains(&occasion) {
        return;
    }

    let (policy, facts, events) = (Arc::clone(&run.services.policy), run.facts.clone(), run.reports.events.clone());
    let notices = &mut run.reports.notices;
    let earlier = notices.delivery.take();
    let deliver = async move {
        let mut answers = match earlier {
            Some(earlier) => earlier.await.unwrap_or_default(),
            None => Vec::new(),
        };
        answers.extend(policy.notify(&facts, &events, Some(&notice)).await);
        answers
    };
    notices.sent.push(occasion);
    notices.delivery = Some(AbortOnDropHandle::new(tokio::spawn(deliver)));
}

impl Notices {
    /// Waits for the deliveries, and returns the notifiers' answers.
    pub(super) async fn finish(self) -> Vec<Answer<()>> {
        match self.delivery {
            Some(delivery) => delivery.await.unwrap_or_default(),
            None => Vec::new(),
        }
    }
}
