//! Repeats requests that a registry or its token service cannot serve at the moment. That is safe
//! for uploads too, as their content is named by its digest.

use std::time::Duration;

use http::header::RETRY_AFTER;
use jiff::fmt::rfc2822::DateTimeParser;
use reqwest::{RequestBuilder, Response};

use super::transfer::{self, unreachable};
use crate::SupplyError;
use crate::error::BUSY_PREFIX;

const MAX_RETRIES: u32 = 4;

/// The first pause if the server names none. It doubles each time.
const INITIAL_RETRY_DELAY: Duration = Duration::from_millis(200);

/// The longest time that one request pauses in all. A used-up quota may last for hours.
const MAX_TOTAL_DELAY: Duration = Duration::from_secs(60);

/// Sends a request to `host`. Fails with [`SupplyError::Unreachable`] if the server stays busy.
pub(super) async fn send(mut request: RequestBuilder, host: &str) -> Result<Response, SupplyError> {
    let mut retries = 0;
    let mut time_left = MAX_TOTAL_DELAY;
    loop {
        let copy = request.try_clone();
        let answer = request.send().await.map_err(|error| unreachable(host, error))?;
        let status = answer.status();
        if !matches!(status.as_u16(), 408 | 429 | 500 | 502..=504) {
            return Ok(answer);
        }

        let asked = parse_retry_after(&answer);
        let delay = asked.unwrap_or(INITIAL_RETRY_DELAY * 2u32.pow(retries));
        let Some(copy) = copy.filter(|_| retries < MAX_RETRIES && delay <= time_left) else {
            let wait = asked.map(|delay| format!(" and asks to wait {} s", delay.as_secs())).unwrap_or_default();
            let reason = format!("{BUSY_PREFIX}{status}{wait}: {}", transfer::read_error(answer).await);
            return Err(SupplyError::Unreachable {
                host: host.to_owned(),
                reason: reason.trim_end_matches(": ").to_owned(),
            });
        };
        tracing::info!("{host} answers {status}; trying again in {delay:?}");
        tokio::time::sleep(delay).await;
        request = copy;
        retries += 1;
        time_left -= delay;
    }
}

/// Reads `Retry-After`, which is a number of seconds or a date.
fn parse_retry_after(answer: &Response) -> Option<Duration> {
    let text = answer.headers().get(RETRY_AFTER)?.to_str().ok()?;
    if let Ok(seconds) = text.parse() {
        return Some(Duration::from_secs(seconds));
    }
    let date = DateTimeParser::new().parse_timestamp(text).ok()?;
    date.duration_since(runner_core::clock::now()).try_into().ok()
}
