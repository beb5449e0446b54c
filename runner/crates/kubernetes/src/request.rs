//! Sends one request and reads its answer, up to a size limit. The caller decides what the status means.

use bytes::Bytes;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::Status;
use kube::Client;
use kube::client::{AuthError, Body};

/// How much of an error's text is shown, in characters.
const SHOWN: usize = 300;

/// Why a request has no complete answer.
#[derive(Debug)]
pub enum TransportError {
    /// The kubeconfig's credentials cannot be used.
    Credentials(String),
    /// No answer came.
    Unreachable(String),
    /// The answer broke off before its end.
    BrokeOff(String),
    /// The answer is longer than allowed.
    TooLarge,
}

/// Sends the request and returns the answer's status and body. The body may have at most `most` bytes.
pub async fn send_request(
    client: &Client,
    request: http::Request<Vec<u8>>,
    most: usize,
) -> Result<(u16, Bytes), TransportError> {
    let response = exchange(client, request, most).await?;
    Ok((response.status().as_u16(), response.into_body()))
}

/// Like [`send_request`], with the answer's headers.
pub(super) async fn exchange(
    client: &Client,
    request: http::Request<Vec<u8>>,
    most: usize,
) -> Result<http::Response<Bytes>, TransportError> {
    let response = client.send(request.map(Body::from)).await.map_err(|error| match find_auth_error(&error) {
        Some(_) => TransportError::Credentials(describe_error(&error)),
        None => TransportError::Unreachable(innermost(&error)),
    })?;
    let (head, body) = response.into_parts();
    let body = Limited::new(body, most).collect().await;
    let body = body.map_err(|e| match e.downcast_ref::<LengthLimitError>() {
        Some(_) => TransportError::TooLarge,
        None => TransportError::BrokeOff(innermost(&*e)),
    })?;
    Ok(http::Response::from_parts(head, body.to_bytes()))
}

/// Returns kube's message without a credential program's stdout, which may hold a token.
pub(super) fn describe_error(error: &kube::Error) -> String {
    match find_auth_error(error) {
        Some(AuthError::AuthExecParse(_)) => "the program's output is not an ExecCredential".to_owned(),
        Some(AuthError::AuthExecRun { out, .. }) => {
            let text = format!("the program failed ({}) {}", out.status, String::from_utf8_lossy(&out.stderr));
            runner_core::text::one_line(&text, SHOWN)
        }
        Some(other) => other.to_string(),
        None => error.to_string(),
    }
}

fn find_auth_error<'a>(error: &'a (dyn std::error::Error + 'static)) -> Option<&'a AuthError> {
    std::iter::successors(Some(error), |e| e.source()).find_map(|e| e.downcast_ref())
}

/// Returns the API's message from an error answer, or a sentence with the status if there is no message.
pub fn status_message(status: u16, body: &[u8]) -> String {
    let told = serde_json::from_slice::<Status>(body).ok().and_then(|status| status.message);
    told.map_or_else(|| format!("it answered with status {status}"), |text| text.chars().take(SHOWN).collect())
}

/// Returns the innermost cause: the outer errors only say where it came from.
pub(super) fn innermost(error: &(dyn std::error::Error + 'static)) -> String {
    let innermost = std::iter::successors(Some(error), |e| e.source()).last().unwrap_or(error);
    innermost.to_string().chars().take(SHOWN).collect()
}
