//! Sends one request to the API, with a limit for the size of its answer, and explains the API's errors.

use kube::Client;

use runner_config::capabilities::HostError;
use runner_kubernetes::{TransportError, send_request, status_message};

/// The most bytes that all answers for one request of a plugin may have together: half of what a plugin may exchange
/// with runner in one call by default.
const LARGEST: usize = 8 << 20;

/// How many bytes the API's answers may still have, and how many they may have in all.
pub(super) struct ResponseBudget {
    left: usize,
    all: usize,
}

impl ResponseBudget {
    /// The budget for answers that the plugin gets: at most as much as it may still receive.
    pub(super) fn of_the_caller(limit: usize) -> Self {
        Self::of(LARGEST.min(limit))
    }

    /// The budget for what runner reads to find the answer.
    pub(super) fn of_our_own() -> Self {
        Self::of(LARGEST)
    }

    fn of(all: usize) -> Self {
        Self { left: all, all }
    }
}

/// Sends a request and returns the answer's body, or `None` if the API answers 404.
pub(super) async fn fetch(
    client: &Client,
    request: http::Request<Vec<u8>>,
    what: &str,
    budget: &mut ResponseBudget,
) -> Result<Option<Vec<u8>>, HostError> {
    let (status, body) = send_request(client, request, budget.left).await.map_err(|broken| match broken {
        TransportError::TooLarge => HostError::new("too-large", format!("{what} is larger than {} KiB", budget.all >> 10)),
        TransportError::BrokeOff(why) => {
            HostError::new("unavailable", format!("the response of the Kubernetes API broke off: {why}"))
        }
        TransportError::Credentials(why) => {
            let text = format!("the kubeconfig's credentials for the Kubernetes API cannot be used: {why}");
            HostError::new("unavailable", text)
        }
        TransportError::Unreachable(why) => {
            HostError::new("unavailable", format!("the Kubernetes API cannot be reached: {why}"))
        }
    })?;
    budget.left = budget.left.saturating_sub(body.len());
    match status {
        200..=299 => Ok(Some(body.into())),
        404 => Ok(None),
        code => Err(refused(code, &body, what)),
    }
}

/// Returns the error for an answer that does not have the form of this API's.
pub(super) fn garbage(what: &str) -> HostError {
    HostError::new("failed", format!("the Kubernetes API sent an unexpected response to a request for {what}"))
}

/// Returns the error for a request that the API does not fulfil.
fn refused(code: u16, body: &[u8], what: &str) -> HostError {
    let told = status_message(code, body);
    match code {
        // The API's message names the user and what it may not do.
        401 | 403 => HostError::new("failed", format!("the Kubernetes API denies runner access to {what}: {told}")),
        400 | 405 | 422 => HostError::invalid(format!("the Kubernetes API rejects the request for {what}: {told}")),
        408 | 429 | 500..=599 => HostError::new("unavailable", format!("the Kubernetes API cannot send {what} now: {told}")),
        _ => HostError::new("failed", format!("the Kubernetes API does not send {what}: {told}")),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_apis_refusals_keep_its_words() {
        let status = r#"{"kind":"Status","apiVersion":"v1","code":403,"message":"nodes \"x\" is forbidden: User \"y\""}"#;
        let of = |code, body: &str| refused(code, body.as_bytes(), "the Node \"x\"");
        let forbidden = of(403, status);
        assert_eq!(forbidden.kind, "failed");
        assert!(forbidden.message.contains("access to the Node \"x\"") && forbidden.message.contains("User \"y\""));
        assert_eq!(of(503, "no JSON").kind, "unavailable");
        assert!(of(503, "no JSON").message.ends_with("it answered with status 503"));
        assert_eq!(of(429, status).kind, "unavailable");
        assert_eq!(of(400, status).kind, "invalid");
        assert_eq!(of(410, status).kind, "failed");
        let endless = format!(r#"{{"message":"{}"}}"#, "x".repeat(10_000));
        assert!(of(410, &endless).message.len() < 500);
    }
}
