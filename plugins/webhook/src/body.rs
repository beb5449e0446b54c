//! The request's body in the formats that report news as it is: JSON, Slack and Teams. Each is `None` if there is nothing
//! to report.

use runner_plugin::change::{Change, Participant};
use serde_json::{Value, json};

use crate::Webhook;
use crate::story::{News, Story};

pub(crate) fn json(settings: &Webhook, story: &Story) -> Option<Value> {
    let start = story.start.as_ref();
    let end = story.end();
    let news_kind = story.news.as_ref().map(|(kind, _)| kind);
    // `notifyOn` has asked for other news than the end, so `kinds` need not.
    let is_chosen = |kind: &String| settings.kinds.contains(kind) || (end.is_none() && Some(kind) == news_kind);
    let events: Vec<&Value> = story.events.iter().filter(|(kind, _)| is_chosen(kind)).map(|(_, event)| event).collect();
    if events.is_empty() && story.override_reason().is_none() {
        return None;
    }
    Some(json!({
        "source": "runner",
        "cluster": story.name_cluster(settings.cluster.as_deref()),
        "kind": news_kind,
        "summary": story.headline(settings.cluster.as_deref()),
        "run": start.map(|start| &start.run),
        "operation": start.map(|start| &start.operation),
        "member": story.member(),
        "outcome": end.map(|end| &end.outcome),
        "exitStatus": end.map(|end| end.exit_status),
        "message": end.map(|end| &end.message),
        "author": story.find_at_start("author"),
        "policies": story.find_at_start("policies"),
        "change": story.change.as_ref().map(describe_change),
        "events": events,
    }))
}

fn describe_change(change: &Change) -> Value {
    json!({
        "operation": change.operation,
        "initiator": change.initiator,
        "joining": change.joining.as_ref().map(Participant::describe),
        "leaving": change.leaving.as_ref().map(Participant::describe),
        "leavingIsLost": change.leaving_is_lost,
        "labels": change.labels,
        "overrideReason": change.override_reason,
    })
}

/// Returns a message for Slack, with its control characters `&`, `<` and `>` escaped.
pub(crate) fn slack(settings: &Webhook, story: &Story) -> Option<Value> {
    let escaped = |text: &str| text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let mut text = escaped(&story.headline(settings.cluster.as_deref())?);
    for line in &story.list_lines() {
        text.push_str("\n• ");
        text.push_str(&escaped(line));
    }
    Some(json!({ "text": text }))
}

pub(crate) fn teams(settings: &Webhook, story: &Story) -> Option<Value> {
    let headline = story.headline(settings.cluster.as_deref())?;
    let color = match story.news()? {
        News::Started | News::Waiting { .. } if story.override_reason().is_none() => "Default",
        News::VoterSettled(_) => "Good",
        _ if story.went_well() => "Good",
        _ => "Attention",
    };
    let title = json!({ "type": "TextBlock", "text": plain(&headline), "weight": "Bolder", "color": color, "wrap": true });
    let lines = story.list_lines();
    let lines =
        lines.iter().map(|line| json!({ "type": "TextBlock", "text": plain(line), "wrap": true, "spacing": "Small" }));
    let body: Vec<Value> = std::iter::once(title).chain(lines).collect();
    Some(json!({
        "type": "message",
        "attachments": [{
            "contentType": "application/vnd.microsoft.card.adaptive",
            "contentUrl": null,
            "content": {
                "$schema": "http://adaptivecards.io/schemas/adaptive-card.json",
                "type": "AdaptiveCard",
                "version": "1.4",
                "body": body,
            },
        }],
    }))
}

/// Escapes the characters that a card's text, which is a little Markdown, would read as markup.
fn plain(text: &str) -> String {
    text.chars().flat_map(|c| ['\\'].into_iter().filter(move |_| "\\`*_[]".contains(c)).chain([c])).collect()
}
