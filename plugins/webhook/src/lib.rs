#![doc = include_str!("../README.md")]

use runner_plugin::description::{Describe, Description};
use runner_plugin::prelude::*;
use runner_plugin::{change, http, secrets};
use serde::Deserialize;
use serde_json::Value;

use story::Story;

mod alertmanager;
mod alerts;
mod body;
mod delivery;
mod pagerduty;
mod story;

/// The most milliseconds that all attempts together may take.
const LONGEST_MS: u64 = 60_000;

const DEFAULT_URL_SECRET: &str = "url";

/// The notifier and its settings.
#[derive(Clone, Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Webhook {
    /// The format of the message.
    pub format: Format,
    /// The name of the secret that holds the URL.
    pub url_secret: String,
    /// The name of the secret for the header `authorization`, or `None` to send no such header.
    pub authorization_secret: Option<String>,
    /// The name of the secret that holds PagerDuty's integration key.
    pub routing_key_secret: String,
    /// Which runs are reported.
    pub when: When,
    /// The kinds of events that a JSON message includes.
    pub kinds: Vec<String>,
    /// The cluster's name in messages, or `None` to leave it out.
    pub cluster: Option<String>,
    /// How many times to try.
    pub attempts: u32,
    /// The time for the first attempt, in milliseconds. Each further one adds twice as much, and they share it all.
    pub timeout_ms: u32,
}

/// The format of the message.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Format {
    /// The run and its events, for a program.
    Json,
    /// A message for Slack's incoming webhooks.
    Slack,
    /// An Adaptive Card for a workflow of Microsoft Teams.
    Teams,
    /// Alerts and change events for PagerDuty's Events API v2.
    Pagerduty,
    /// Alerts for Alertmanager's API v2.
    Alertmanager,
}

/// Which runs are reported.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum When {
    /// All runs.
    Always,
    /// Runs that did not end well, or that overrode the policy.
    Trouble,
}

/// The body of one request, and its path in the receiver's API.
struct Message {
    path: &'static str,
    body: Value,
}

impl Default for Webhook {
    fn default() -> Self {
        let kinds = ["run-started", "finding", "step-failed", "undone", "undo-failed", "run-finished"];
        Self {
            format: Format::Json,
            url_secret: DEFAULT_URL_SECRET.to_owned(),
            authorization_secret: None,
            routing_key_secret: "routingKey".to_owned(),
            when: When::Always,
            kinds: kinds.map(str::to_owned).to_vec(),
            cluster: None,
            attempts: 3,
            timeout_ms: 1000,
        }
    }
}

impl Plugin for Webhook {
    fn validate(&self) -> Vec<Problem> {
        let mut problems = Vec::new();
        for (path, name) in [
            ("urlSecret", Some(&self.url_secret)),
            ("authorizationSecret", self.authorization_secret.as_ref()),
            ("routingKeySecret", Some(&self.routing_key_secret)),
        ] {
            if name.is_some_and(|name| name.is_empty()) {
                problems.push(Problem::new(path, "give the name of a granted secret"));
            } else if name.is_some_and(|name| name.contains("://")) {
                let text = "give the name of a granted secret, not the URL itself: settings are shown and kept with the run";
                problems.push(Problem::new(path, text));
            }
        }
        if !(1..=5).contains(&self.attempts) {
            problems.push(Problem::new("attempts", format!("{} is not in 1 to 5", self.attempts)));
        } else {
            let all = self.total_ms();
            if self.timeout_ms == 0 || all > LONGEST_MS {
                let text = format!(
                    "{} attempts from {} ms on come to {all} ms; give 1 to {LONGEST_MS} in all",
                    self.attempts, self.timeout_ms
                );
                problems.push(Problem::new("timeoutMs", text));
            }
        }
        if problems.is_empty() { self.find_ungranted_secrets() } else { problems }
    }
}

impl Notifier for Webhook {
    fn notify(&self, events: &[Event]) -> Result<()> {
        let messages = self.compose(&Story::of(events, change::current())?);
        if messages.is_empty() {
            return Ok(());
        }
        let url = self.read_url()?;
        let read_secret = |name: &str| -> Result<String> { Ok(secrets::get(name)?.reveal().trim().to_owned()) };
        let authorization = self.authorization_secret.as_deref().map(read_secret).transpose()?;
        let routing_key = (self.format == Format::Pagerduty).then(|| read_secret(&self.routing_key_secret)).transpose()?;

        for Message { path, mut body } in messages {
            if let Some(key) = &routing_key {
                body["routing_key"] = key.as_str().into();
            }
            let mut request = http::post(locate(&url, path)).json(&body);
            if let Some(authorization) = &authorization {
                request = request.header("authorization", authorization);
            }
            self.deliver(&request, &url)?;
        }
        Ok(())
    }
}

impl Webhook {
    /// Returns what is to be posted; nothing if there is nothing to report.
    fn compose(&self, story: &Story) -> Vec<Message> {
        let (path, body) = match self.format {
            // These two hear of every success, because it resolves alerts.
            Format::Pagerduty => return pagerduty::build_events(self, story),
            Format::Alertmanager => (alertmanager::PATH, alertmanager::build_alerts(self, story)),
            _ if !self.is_wanted(story) => return Vec::new(),
            Format::Json => ("", body::json(self, story)),
            Format::Slack => ("", body::slack(self, story)),
            Format::Teams => ("", body::teams(self, story)),
        };
        body.into_iter().map(|body| Message { path, body }).collect()
    }

    /// Finds the secrets that a delivery would be denied. A notifier that fails stops nothing, so nobody might notice.
    fn find_ungranted_secrets(&self) -> Vec<Problem> {
        let needed = [
            ("urlSecret", (!self.has_default_url()).then_some(&self.url_secret)),
            ("authorizationSecret", self.authorization_secret.as_ref()),
            ("routingKeySecret", (self.format == Format::Pagerduty).then_some(&self.routing_key_secret)),
        ];
        let find = |(path, name): (&str, Option<&String>)| {
            let name = name.filter(|name| secrets::get(name).is_err_and(|failure| failure.kind == FailureKind::Denied))?;
            Some(Problem::new(path, format!("the secret {name:?} is not granted; add it to the plugin's `grants.secrets`")))
        };
        needed.into_iter().filter_map(find).collect()
    }

    fn has_default_url(&self) -> bool {
        self.format == Format::Pagerduty && self.url_secret == DEFAULT_URL_SECRET
    }

    fn is_wanted(&self, story: &Story) -> bool {
        self.when == When::Always || !story.went_well()
    }

    fn read_url(&self) -> Result<String> {
        let url = match secrets::get(&self.url_secret) {
            Err(failure) if self.has_default_url() && failure.kind == FailureKind::Denied => {
                pagerduty::DEFAULT_URL.to_owned()
            }
            secret => secret?.reveal().trim().to_owned(),
        };
        if !url.starts_with("https://") && !url.starts_with("http://") {
            return Err(Error::new(format!("the secret {:?} is not a URL", self.url_secret)));
        }
        Ok(url)
    }
}

/// Returns the URL for a path of an API. A URL that has a path is the one for alerts, and is used for them as it is: a
/// replay knows only a stand-in for the secret, and could not repeat a change to it.
fn locate(url: &str, path: &str) -> String {
    let (server, query) = url.split_at(url.find('?').unwrap_or(url.len()));
    let server = server.trim_end_matches('/');
    let has_path = server.split_once("://").is_some_and(|(_, rest)| rest.contains('/'));
    if path.is_empty() || (has_path && path != pagerduty::CHANGE_PATH) {
        return url.to_owned();
    }
    format!("{}{path}{query}", server.strip_suffix(pagerduty::ALERT_PATH).unwrap_or(server))
}

impl Describe for Webhook {
    fn describe(&self) -> Result<Description> {
        // Alertmanager forgets its alerts when it restarts.
        Ok(Description { repeats_alerts: self.format == Format::Alertmanager, ..Description::default() })
    }
}

runner_plugin::export!(Webhook: Notifier, Describe);

#[cfg(test)]
mod tests;
