//! Tells the notifiers of a trouble that belongs to no run, such as a policy that blocks the watcher, and when it is over.
//!
//! The news has the form of a check that was refused or has passed, so that every released notifier understands it.

use std::time::Duration;

use tokio::sync::watch::Receiver;
use tokio::time::timeout;

use super::news::{LoadNotifiers, RETRY_DELAY};
use crate::Problem;
use crate::event::{Event, EventKind};
use crate::terms::{Outcome, RunKind};

/// Delivers each new value of `trouble`, until its sender is dropped. `subject` stands in the place of a member's name, and
/// `relief` is the message for the trouble's end.
pub async fn deliver_alerts(
    mut trouble: Receiver<Option<Problem>>,
    subject: &str,
    relief: &str,
    load: LoadNotifiers,
    say: &(dyn Fn(String) + Sync),
) {
    let mut is_due = false;
    loop {
        match timeout(RETRY_DELAY, trouble.changed()).await {
            Ok(Err(_)) => return,
            Err(_) if !is_due => continue,
            _ => {}
        }
        let problem = trouble.borrow_and_update().clone();
        is_due = match deliver(problem, subject, relief, &load).await {
            Ok(repeats) => repeats,
            Err(problem) => {
                say(format!("{}; trying again", problem.message));
                true
            }
        };
    }
}

/// Returns whether the news has to be repeated for some notifier.
async fn deliver(trouble: Option<Problem>, subject: &str, relief: &str, load: &LoadNotifiers) -> Result<bool, Problem> {
    let notifiers = load()?;
    let repeats = trouble.is_some() && notifiers.summarize().repeats_alerts;

    let (outcome, Problem { message, hints }) = match trouble {
        Some(problem) => (Outcome::CheckRefused, problem),
        None => (Outcome::Accepted, Problem::new(relief)),
    };
    let events = [
        EventKind::RunStarted { run: "watch".to_owned(), operation: RunKind::Check, member: subject.to_owned() },
        EventKind::RunFinished { outcome, exit_status: outcome.exit_status(), message, hints, duration: Duration::ZERO },
    ];
    for answer in notifiers.notify(&events.map(Event::now)).await {
        answer.result.map_err(|fault| Problem::new(format!("{} was not told: {}", answer.plugin, fault.message)))?;
    }
    Ok(repeats)
}
