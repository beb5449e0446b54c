//! Posts one request, and tries again. A message for people is sent again only if it has not been taken. An alert is sent again after any
//! failure, because its receiver recognises it.

use std::time::UNIX_EPOCH;

use runner_plugin::prelude::*;
use runner_plugin::{clock, http};

use crate::{Format, Webhook};

/// The pause before the second attempt, unless the receiver names one.
const FIRST_PAUSE_MS: u64 = 200;

/// The status by which a gateway says that it has passed the request on, and got no answer.
const GATEWAY_TIMEOUT: u16 = 504;

impl Webhook {
    /// Returns the time that all attempts share. `attempts` must have been validated.
    pub(crate) fn total_ms(&self) -> u64 {
        u64::from(self.timeout_ms) * ((1 << self.attempts.min(5)) - 1)
    }

    /// Posts the request. `secret_url` is what no message may repeat.
    pub(crate) fn deliver(&self, request: &http::Request, secret_url: &str) -> Result<()> {
        if matches!(self.format, Format::Pagerduty | Format::Alertmanager) {
            return self.deliver_alert(request, secret_url);
        }
        // The clock stands still during a call, so only the pauses can be deducted. The call's limit bounds the rest.
        let mut left_ms = self.total_ms();
        let mut pause_ms = 0;
        let mut attempt = 1;
        loop {
            let mut request = request.clone().timeout_ms(u32::try_from(left_ms).unwrap_or(u32::MAX));
            if pause_ms > 0 {
                request = request.header("runner-delay-ms", pause_ms.to_string());
            }
            let (why, may_repeat, asked_ms) = match request.send() {
                Ok(response) if response.is_success() => return Ok(()),
                Ok(response) => {
                    let may_repeat = matches!(response.status, 429 | 500..) && response.status != GATEWAY_TIMEOUT;
                    (format!("it answered {}", response.status), may_repeat, read_retry_after_ms(&response))
                }
                Err(failure) if failure.kind == FailureKind::Timeout => {
                    let why = discreet(&failure, secret_url);
                    return Err(Error::new(format!("the message may have arrived, and is not sent again: {why}")));
                }
                Err(failure) => (discreet(&failure, secret_url), failure.kind == FailureKind::Unavailable, None),
            };

            let tried = if attempt == 1 { String::new() } else { format!(" in {attempt} attempts") };
            let give_up = |more: &str| Err(Error::new(format!("the webhook took no message{tried}: {why}{more}")));
            if !may_repeat || attempt >= self.attempts {
                return give_up("");
            }
            left_ms -= pause_ms;
            let longest_pause_ms = left_ms.saturating_sub(self.timeout_ms.into());
            pause_ms = asked_ms.unwrap_or((FIRST_PAUSE_MS << (attempt - 1).min(5)).min(longest_pause_ms));
            if pause_ms > longest_pause_ms {
                return give_up(&format!(" and asks to wait {} s, longer than timeoutMs allows", pause_ms.div_ceil(1000)));
            }
            log::info(format!("attempt {attempt} failed: {why}"));
            attempt += 1;
        }
    }

    /// Gives each attempt and each pause between two of them an equal share of the time.
    fn deliver_alert(&self, request: &http::Request, secret_url: &str) -> Result<()> {
        let share_ms = self.total_ms() / u64::from(2 * self.attempts - 1);
        let mut left_ms = self.total_ms();
        let mut pause_ms = 0;
        let mut why = String::new();
        for attempt in 1..=self.attempts {
            // The last attempt gets what the earlier ones have left.
            let limit_ms = if attempt == self.attempts { left_ms } else { left_ms.min(pause_ms + share_ms) };
            let mut request = request.clone().timeout_ms(u32::try_from(limit_ms).unwrap_or(u32::MAX));
            if pause_ms > 0 {
                request = request.header("runner-delay-ms", pause_ms.to_string());
            }
            let (mut used_ms, mut asked_ms) = (pause_ms, None);
            let may_repeat = match request.send() {
                Ok(response) if response.is_success() => return Ok(()),
                Ok(response) => {
                    (why, asked_ms) = (format!("it answered {}", response.status), read_retry_after_ms(&response));
                    matches!(response.status, 408 | 429 | 500..)
                }
                Err(failure) => {
                    why = discreet(&failure, secret_url);
                    used_ms = if failure.kind == FailureKind::Timeout { limit_ms } else { pause_ms };
                    failure.kind != FailureKind::Denied
                }
            };
            left_ms -= used_ms;
            if !may_repeat || attempt == self.attempts {
                let tried = if attempt == 1 { String::new() } else { format!(" in {attempt} attempts") };
                return Err(Error::new(format!("the webhook took no alert{tried}: {why}")));
            }
            pause_ms = asked_ms.unwrap_or(share_ms);
            if pause_ms + share_ms > left_ms {
                break;
            }
            log::info(format!("attempt {attempt} failed: {why}"));
        }
        Err(Error::new(format!("the webhook took no alert: {why} and asks to wait longer than timeoutMs allows")))
    }
}

/// Returns the pause that the receiver asks for, in seconds or until a date.
fn read_retry_after_ms(response: &http::Response) -> Option<u64> {
    let text = response.header("retry-after")?.trim();
    if let Ok(seconds) = text.parse::<u64>() {
        return Some(seconds.saturating_mul(1000));
    }
    // The receiver's own clock is the one that its date goes by.
    let now_ms = response.header("date").and_then(parse_date_ms).unwrap_or_else(clock::now_ms);
    Some(parse_date_ms(text)?.saturating_sub(now_ms))
}

fn parse_date_ms(text: &str) -> Option<u64> {
    Some(httpdate::parse_http_date(text).ok()?.duration_since(UNIX_EPOCH).ok()?.as_secs() * 1000)
}

/// Returns the failure's text without any secret part of the URL. Everything after the host is secret.
pub(crate) fn discreet(failure: &Failure, url: &str) -> String {
    let secret = url.split_once("://").and_then(|(_, rest)| rest.split_once(['/', '?'])).map_or("", |(_, path)| path);
    let told = secret.split(['/', '?', '&', '=']).any(|part| part.len() > 3 && failure.message.contains(part));
    let is_repeated = !secret.is_empty() && failure.message.contains(url);
    if told || is_repeated { failure.kind.to_string() } else { failure.to_string() }
}
