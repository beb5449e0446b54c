//! The step announce: tells the notifiers how the run ended. It never takes longer than its time limit, and never
//! changes the run's outcome.

use tokio::time::Instant;

use crate::event::{Event, EventKind};
use crate::message::Message;
use crate::pipeline::describe::describe_end;
use crate::pipeline::findings;
use crate::pipeline::run::Run;
use crate::terms::{FailurePolicy, VerdictKind};

/// Passes all events of the run to every notifier. `finished` is the last event, which the event sink has not received
/// yet.
pub(in crate::pipeline) async fn announce(run: &mut Run, finished: &Event<Message>) {
    let limit = run.plan.limits.timeouts.announce;
    let cancel = run.cancel.clone();
    let until = Instant::now() + limit;
    // Plugins in monitor mode may still be working. Nothing else waits for the run any more, so wait for them now.
    // Earlier notices that are still under way then are given up: the end matters more.
    let earlier = tokio::time::timeout(limit / 3, std::mem::take(&mut run.reports.notices).finish());
    let waits = async { tokio::join!(earlier, findings::tell_monitored(run, limit / 2)).0 };
    let earlier = cancel.run_until_cancelled(waits).await.and_then(Result::ok);
    // Without the facts, a notifier still gets the news.
    let _ = cancel.run_until_cancelled(tokio::time::timeout(limit / 3, describe_end(run))).await;
    let mut events = run.reports.events.clone();
    events.push(finished.clone().render(&*run.services.outside_renderer));
    let told = run.services.policy.notify(&run.facts, &events, None);
    let answers = tokio::select! {
        biased;
        () = cancel.cancelled() => None,
        answers = tokio::time::timeout_at(until, told) => answers.ok(),
    };
    for answer in earlier.into_iter().chain(answers).flatten() {
        let (verdict, reason) = match (&answer.result, answer.failure_policy) {
            (Ok(()), _) => (VerdictKind::Told, String::new()),
            (Err(fault), FailurePolicy::Ignore) => (VerdictKind::Ignored, fault.message.clone()),
            (Err(fault), FailurePolicy::Fail) => (VerdictKind::Failed, fault.message.clone()),
        };
        run.emit(EventKind::PluginVerdict { plugin: answer.plugin, verdict, would: None, reason, usage: answer.usage });
    }
}
