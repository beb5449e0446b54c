//! Events for PagerDuty's Events API v2.

use serde_json::{Value, json};

use crate::alerts::{Alert, Effect};
use crate::story::Story;
use crate::{Message, Webhook};

pub(crate) const DEFAULT_URL: &str = "https://events.pagerduty.com";
pub(crate) const ALERT_PATH: &str = "/v2/enqueue";
pub(crate) const CHANGE_PATH: &str = "/v2/change/enqueue";

/// PagerDuty's limits, in bytes.
const MAX_SUMMARY_LENGTH: usize = 1024;
const MAX_KEY_LENGTH: usize = 255;

/// The outcomes of a run that was turned down or called off, and did not break down.
const REFUSALS: [&str; 4] = ["bad-input", "check-refused", "plugin-refused", "interrupted"];

/// Returns the events without their routing key, the most urgent first.
pub(crate) fn build_events(settings: &Webhook, story: &Story) -> Vec<Message> {
    let Some((news, headline)) = story.news().zip(story.headline(settings.cluster.as_deref())) else { return Vec::new() };
    let effect = Effect::of(story, news);
    let source = story.name_cluster(settings.cluster.as_deref()).unwrap_or("runner");
    let details = json!({ "run": story.start.as_ref().map(|start| &start.run), "details": story.list_lines() });
    let mut messages = Vec::new();

    for alert in effect.raised.iter().copied().filter(|alert| alert.is_problem()) {
        let is_breakdown =
            alert == Alert::Failed && story.end().is_some_and(|end| !REFUSALS.contains(&end.outcome.as_str()));
        let payload = json!({
            "summary": truncate(Effect::summarize(alert, story, &headline), MAX_SUMMARY_LENGTH),
            "source": source,
            "severity": if is_breakdown { "error" } else { alert.severity() },
            "class": alert.name(),
            "component": story.member().unwrap_or("etcd"),
            "custom_details": details,
        });
        let mut event = build_alert_event("trigger", alert, source, story);
        event["payload"] = payload;
        messages.push(Message { path: ALERT_PATH, body: event });
    }
    for alert in effect.resolved.iter().copied().filter(|alert| alert.is_problem()) {
        messages.push(Message { path: ALERT_PATH, body: build_alert_event("resolve", alert, source, story) });
    }

    let is_progress = effect.raised.iter().any(|alert| !alert.is_problem());
    let is_success = story.end().is_some_and(|end| end.exit_status == 0);
    if is_progress || (is_success && settings.is_wanted(story)) {
        let summary = truncate(headline, MAX_SUMMARY_LENGTH);
        let body = json!({ "payload": { "summary": summary, "source": source, "custom_details": details } });
        messages.push(Message { path: CHANGE_PATH, body });
    }
    messages
}

fn build_alert_event(action: &str, alert: Alert, source: &str, story: &Story) -> Value {
    let subject = match (story.voter(), &story.start) {
        (Some(voter), _) => format!("{}/{}", voter.cluster, voter.id),
        // Each override is an incident of its own.
        (None, Some(start)) if alert == Alert::Overridden => start.run.clone(),
        (None, _) => format!("{source}/{}", story.member().unwrap_or_default()),
    };
    json!({ "event_action": action, "dedup_key": truncate(format!("{}/{subject}", alert.name()), MAX_KEY_LENGTH) })
}

fn truncate(mut text: String, most_bytes: usize) -> String {
    while text.len() > most_bytes {
        text.pop();
    }
    text
}
