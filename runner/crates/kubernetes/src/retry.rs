//! Repeats requests that a busy API server has turned away.
//!
//! kube's own retries are off. They know no deadline, so the server's message would be lost in a
//! timeout, and they repeat a write after a 504, although it may have been applied.

use std::time::Duration;

use bytes::Bytes;
use http::header::RETRY_AFTER;
use http::{Method, Request, Response};
use kube::Client;
use tokio::time::{Instant, sleep, timeout};

use super::request::{TransportError, exchange};

/// How long one attempt may take. A healthy API answers within milliseconds; a run can do without a
/// slow one.
pub(super) const REQUEST_TIMEOUT: Duration = Duration::from_secs(3);

/// How long a read may take with all its attempts.
const READ_TIMEOUT: Duration = Duration::from_secs(12);

/// The shortest pause, which is also what an API server asks for first.
const MIN_RETRY_DELAY: Duration = Duration::from_secs(1);

/// The time that must be left for another attempt.
const MIN_ATTEMPT_TIME: Duration = Duration::from_millis(500);

/// Returns the status and the body of the last answer, or `None` if an attempt timed out.
pub(super) async fn send(
    client: &Client,
    request: &Request<Vec<u8>>,
    max_size: usize,
) -> Option<Result<(u16, Bytes), TransportError>> {
    let deadline = Instant::now() + choose_timeout(request);
    let time_left = || deadline.saturating_duration_since(Instant::now());
    loop {
        let attempt = exchange(client, request.clone(), max_size);
        let answer = timeout(REQUEST_TIMEOUT.min(time_left()), attempt).await.ok()?;
        match answer.as_ref().ok().and_then(|answer| choose_delay(request.method(), answer)) {
            Some(delay) if delay.saturating_add(MIN_ATTEMPT_TIME) < time_left() => sleep(delay).await,
            _ => return Some(answer.map(|answer| (answer.status().as_u16(), answer.into_body()))),
        }
    }
}

/// Writes get no extra time: the end of a run counts on short requests.
fn choose_timeout(request: &Request<Vec<u8>>) -> Duration {
    if request.method() == Method::GET { READ_TIMEOUT } else { REQUEST_TIMEOUT }
}

/// Returns the pause before the next attempt, or `None` if the answer is final.
fn choose_delay(method: &Method, answer: &Response<Bytes>) -> Option<Duration> {
    let seconds = answer.headers().get(RETRY_AFTER).and_then(|value| value.to_str().ok()?.parse().ok());
    let seconds = match answer.status().as_u16() {
        429 => seconds.unwrap_or(0),
        500..=599 if method == Method::GET => seconds?,
        _ => return None,
    };
    Some(Duration::from_secs(seconds).max(MIN_RETRY_DELAY))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_write_that_may_have_been_applied_is_not_repeated() {
        let answer = |status: u16| Response::builder().status(status).header(RETRY_AFTER, 2).body(Bytes::new()).unwrap();
        assert_eq!(choose_delay(&Method::PUT, &answer(504)), None);
        assert_eq!(choose_delay(&Method::PUT, &answer(429)), Some(Duration::from_secs(2)));
        assert_eq!(choose_delay(&Method::GET, &answer(504)), Some(Duration::from_secs(2)));
    }
}
