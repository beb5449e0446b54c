//! Alerts for Alertmanager's API v2.

use std::time::{Duration, UNIX_EPOCH};

use runner_plugin::clock;
use serde_json::{Value, json};

use crate::Webhook;
use crate::alerts::{Alert, Effect};
use crate::story::Story;

pub(crate) const PATH: &str = "/api/v2/alerts";

/// How far this node's clock may be ahead of Alertmanager's. A resolution that lies in its future does not shorten an
/// alert, so it is set back by this much.
const CLOCK_MARGIN_MS: u64 = 60_000;

/// The last time that RFC 3339 can write: the end of the year 9999.
const LATEST_MS: u64 = 253_402_300_799_000;

/// Returns the list of alerts, or `None` if there is no news.
pub(crate) fn build_alerts(settings: &Webhook, story: &Story) -> Option<Value> {
    let news = story.news()?;
    let headline = story.headline(settings.cluster.as_deref())?;
    let description = story.list_lines().join("\n");
    let now_ms = clock::now_ms();
    let set_back_ms = now_ms.saturating_sub(CLOCK_MARGIN_MS);
    let build = |alert: Alert, starts_ms: u64, ends_ms: u64| {
        let mut labels = json!({ "alertname": alert.name(), "severity": alert.severity() });
        for (name, value) in [("cluster", story.name_cluster(settings.cluster.as_deref())), ("member", story.member())] {
            if let Some(value) = value {
                labels[name] = value.into();
            }
        }
        json!({
            "labels": labels,
            "annotations": { "summary": Effect::summarize(alert, story, &headline), "description": description },
            "startsAt": format_time(starts_ms),
            "endsAt": format_time(ends_ms),
        })
    };

    let Effect { raised, resolved } = Effect::of(story, news);
    let raised = raised.into_iter().map(|alert| build(alert, now_ms, now_ms.saturating_add(alert.lifetime_ms(news))));
    // Alertmanager would report any other as resolved, too.
    let resolved = resolved.into_iter().filter(|alert| alert.may_be_firing(story));
    Some(raised.chain(resolved.map(|alert| build(alert, set_back_ms, set_back_ms))).collect())
}

fn format_time(ms: u64) -> String {
    humantime::format_rfc3339_millis(UNIX_EPOCH + Duration::from_millis(ms.min(LATEST_MS))).to_string()
}
