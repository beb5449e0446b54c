//! HTTP requests whose answers rules judge.

use std::collections::BTreeMap;

use cel::Value;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use runner_plugin::prelude::*;
use runner_plugin::{http, secrets};
use serde::Deserialize;
use serde_json::json;

use crate::language::{convert_json, describe_value};
use crate::scope::{Scope, Unjudged};

/// Everything but the unreserved characters of RFC 3986.
const ENCODED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');

/// The time for all requests together, by default. A call may take 10 s, and one that takes longer undoes the join.
const TOTAL_TIMEOUT_MS: u32 = 8_000;

/// JSON takes about twenty times its size in memory, so a larger answer comes close to the default of `limits.memory`.
const LARGE_ANSWER_BYTES: usize = 4 << 20;

/// A longer answer is a page, and not a reason.
const MAX_REASON_BYTES: usize = 300;

/// A request, as the settings describe it.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Request {
    pub(crate) name: String,
    url: String,
    #[serde(default)]
    pub(crate) path: Vec<String>,
    #[serde(default)]
    pub(crate) query: BTreeMap<String, String>,
    method: Option<String>,
    pub(crate) body: Option<String>,
    #[serde(default)]
    headers: BTreeMap<String, String>,
    bearer_secret: Option<String>,
    #[serde(default)]
    secret_headers: BTreeMap<String, String>,
    timeout_ms: Option<u32>,
}

impl Request {
    /// Returns what is wrong with its fixed parts. `path` is its own.
    pub(crate) fn check(&self, path: &str) -> Vec<Problem> {
        let is_method = |method: &str| !method.is_empty() && method.bytes().all(|byte| byte.is_ascii_uppercase());
        let mistakes = [
            (!is_base_url(&self.url), "url", "write a URL like https://example.com/api, without spaces and `#`"),
            (self.url.contains(['{', '}']), "url", "is a fixed text: put expressions into `path` or `query`"),
            (!self.method.as_deref().is_none_or(is_method), "method", "write a method in capitals, such as GET or POST"),
            (
                self.bearer_secret.is_some() && self.count_headers("authorization") > 0,
                "bearerSecret",
                "sets the header Authorization, which `headers` or `secretHeaders` has, too",
            ),
            (self.bearer_secret.as_deref().is_some_and(is_denied), "bearerSecret", "no secret of this name is granted"),
            (
                self.secret_headers.values().any(|name| is_denied(name)),
                "secretHeaders",
                "names a secret that is not granted",
            ),
            (self.secret_headers.keys().any(|name| self.count_headers(name) > 1), "secretHeaders", "sets a header twice"),
            (self.timeout_ms == Some(0), "timeoutMs", "must be at least 1"),
        ];
        let found = mistakes.into_iter().filter(|(is_wrong, ..)| *is_wrong);
        found.map(|(_, key, message)| Problem::new(format!("{path}.{key}"), message)).collect()
    }

    /// Sends it, and returns the response as rules see it. `count` is the number of requests that share a call's time.
    pub(crate) fn fetch(&self, scope: &Scope<'_>, count: usize) -> Result<Value, Unjudged> {
        let method = self.method.as_deref().unwrap_or(if self.body.is_some() { "POST" } else { "GET" });
        let share_ms = TOTAL_TIMEOUT_MS / u32::try_from(count).unwrap_or(u32::MAX);
        let mut request = http::Request::new(method, self.build_url(scope)?).timeout_ms(self.timeout_ms.unwrap_or(share_ms));
        request.headers.extend(self.headers.clone());
        if let Some(expression) = &self.body {
            let value = scope.evaluate(expression)?;
            let body = value.json().map_err(|error| Unjudged::Failed(format!("{expression}: {error}")))?;
            request = request.body(body.to_string());
            if self.count_headers("content-type") == 0 {
                request = request.header("content-type", "application/json");
            }
        }
        if let Some(name) = &self.bearer_secret {
            request = request.header("authorization", format!("Bearer {}", secrets::get(name)?.reveal()));
        }
        for (header, name) in &self.secret_headers {
            request = request.header(header, secrets::get(name)?.reveal());
        }
        let response = request.send()?;
        if response.status == 429 || response.status >= 500 {
            return Err(Unjudged::Unanswered(format!("the server answered {}", response.status)));
        }
        if response.body.len() > LARGE_ANSWER_BYTES {
            let size = response.body.len() >> 20;
            log::warn(format!("the answer to `{}` has {size} MiB, and may be too large for `limits.memory`", self.name));
        }
        let mut fields = json!({ "status": response.status, "text": response.text() });
        if let Ok(json) = response.json() {
            fields["json"] = json;
        }
        if response.status >= 400 {
            scope.note_refusal(&self.name, describe_refusal(&fields));
        }
        Ok(convert_json(fields))
    }

    fn build_url(&self, scope: &Scope<'_>) -> Result<String, Unjudged> {
        let (base, fixed_query) = self.url.split_once('?').map_or((&*self.url, None), |(base, query)| (base, Some(query)));
        let mut url = base.to_owned();
        for expression in &self.path {
            let segment = evaluate_text(scope, expression)?;
            // Encoding does not help: servers and URL parsers would still go to another path.
            if matches!(segment.as_str(), "" | "." | "..") {
                return Err(Unjudged::Failed(format!("{expression}: {segment:?} cannot be a segment of a path")));
            }
            if !url.ends_with('/') {
                url.push('/');
            }
            url.extend(utf8_percent_encode(&segment, ENCODED));
        }
        let mut pairs: Vec<String> = fixed_query.map(str::to_owned).into_iter().collect();
        for (name, expression) in &self.query {
            let value = evaluate_text(scope, expression)?;
            pairs.push(format!("{}={}", utf8_percent_encode(name, ENCODED), utf8_percent_encode(&value, ENCODED)));
        }
        Ok(if pairs.is_empty() { url } else { format!("{url}?{}", pairs.join("&")) })
    }

    fn count_headers(&self, name: &str) -> usize {
        self.headers.keys().chain(self.secret_headers.keys()).filter(|key| key.eq_ignore_ascii_case(name)).count()
    }
}

/// Quotes the whole reason or none of it: a secret that was cut in two would escape the redaction.
fn describe_refusal(response: &serde_json::Value) -> String {
    let reasons = [&response["json"]["error"], &response["json"]["message"], &response["text"]];
    match reasons.iter().find_map(|reason| reason.as_str()).map(str::trim) {
        Some(reason) if (1..=MAX_REASON_BYTES).contains(&reason.len()) => format!("status {}: {reason}", response["status"]),
        _ => format!("status {}", response["status"]),
    }
}

fn is_denied(secret: &str) -> bool {
    secrets::get(secret).is_err_and(|failure| failure.kind == FailureKind::Denied)
}

/// Whether the URL has a host, so that no appended segment can become one, and no fragment, which would swallow them.
fn is_base_url(url: &str) -> bool {
    let rest = url.strip_prefix("https://").or_else(|| url.strip_prefix("http://"));
    rest.is_some_and(|rest| rest.starts_with(|first: char| first.is_alphanumeric() || first == '['))
        && !url.contains(|c: char| c == '#' || c.is_whitespace() || c.is_control())
}

fn evaluate_text(scope: &Scope<'_>, expression: &str) -> Result<String, Unjudged> {
    match scope.evaluate(expression)? {
        Value::String(text) => Ok(text.to_string()),
        Value::Int(number) => Ok(number.to_string()),
        Value::UInt(number) => Ok(number.to_string()),
        Value::Float(number) => Ok(number.to_string()),
        Value::Bool(value) => Ok(value.to_string()),
        other => Err(Unjudged::Failed(format!("{expression}: gives {}, not a text", describe_value(&other)))),
    }
}
