//! Tells the notifiers of a trouble that belongs to no run, such as a policy that blocks the watcher, and when it is over.
//!
//! The news has the form of a check that was refused or has passed, so that every released notifier understands it.

use std::convert::Infallible;
use std::time::Duration;

use runner_core::event::{Event, EventKind};
use runner_core::message::Renderer;
use runner_core::terms::{Outcome, RunKind};
use runner_core::{Problem, message};
use tokio::sync::watch::Receiver;
use tokio::time::timeout;

use crate::news::{LoadNotifiers, Prepared, RETRY_DELAY, prepare_notifiers};
use crate::observers::Observer;

/// The way to the notifiers of one cluster.
pub(crate) struct Alerts<'a> {
    pub(crate) observer: &'a Observer<'a>,
    pub(crate) load: LoadNotifiers<'a>,
    pub(crate) renderer: &'a dyn Renderer,
    /// The cluster's name in a list.
    pub(crate) cluster: Option<&'a str>,
}

impl Alerts<'_> {
    /// Delivers each new trouble that `find` sees in the `source`. `subject` stands in the place of a member's name, and `relief` is
    /// the message for the trouble's end.
    pub(crate) async fn follow<T>(
        &self,
        subject: &str,
        relief: &str,
        mut source: Receiver<T>,
        find: fn(&T) -> Option<Problem>,
    ) -> Infallible {
        let subject = self.cluster.map_or_else(|| subject.to_owned(), |name| format!("{subject} of {name}"));
        let (mut trouble, mut is_due) = (None, false);
        loop {
            let has_changed = timeout(RETRY_DELAY, source.wait_for(|now| find(now) != trouble)).await.is_ok();
            if !has_changed && !is_due {
                continue;
            }
            trouble = find(&source.borrow());
            is_due = Box::pin(deliver(trouble.clone(), &subject, relief, self)).await.unwrap_or_else(|problem| {
                self.observer.say(message!("{}; trying again", problem.message));
                true
            });
        }
    }
}

/// Returns whether the news has to be repeated for some notifier.
async fn deliver(trouble: Option<Problem>, subject: &str, relief: &str, alerts: &Alerts<'_>) -> Result<bool, Problem> {
    let Prepared { notifiers, facts, repeats_alerts } = prepare_notifiers(alerts.load, alerts.observer).await?;
    let repeats = trouble.is_some() && repeats_alerts;

    let (outcome, Problem { message, hints }) = match trouble {
        Some(problem) => (Outcome::CheckRefused, problem),
        None => (Outcome::Accepted, Problem::new(relief)),
    };
    let events = [
        EventKind::RunStarted { run: "watch".to_owned(), operation: RunKind::Check, member: subject.to_owned() },
        EventKind::RunFinished {
            outcome,
            exit_status: outcome.exit_status(),
            message,
            hints,
            duration: Duration::ZERO,
            details: Default::default(),
        },
    ];
    let events = events.map(|kind| Event::now(kind.render(alerts.renderer)));
    for answer in notifiers.notify(&facts, &events, None).await {
        answer.result.map_err(|fault| Problem::new(format!("{} was not told: {}", answer.plugin, fault.message)))?;
    }
    Ok(repeats)
}
