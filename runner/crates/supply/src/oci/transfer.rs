//! Reads the bodies of answers, up to a size limit, and says why there is no answer.

use std::error::Error as _;
use std::time::{Duration, Instant};

use reqwest::{Response, Url};

use super::trust;
use crate::{Digest, ProgressFn, SupplyError};
use runner_core::human::bytes_of;
use runner_core::text::one_line;

/// How often a long transfer reports its progress.
const EVERY: Duration = Duration::from_secs(2);

/// The largest text of an error, in bytes.
const MAX_ERROR: u64 = 64 << 10;

/// Returns the text of an error answer as one harmless line.
pub(super) async fn read_error(answer: Response) -> String {
    let text = body(answer, "the error", MAX_ERROR, None).await.unwrap_or_default();
    one_line(String::from_utf8_lossy(&text).trim(), 300)
}

/// Reads the whole body. Fails as soon as it has more than `limit` bytes.
pub(super) async fn body(
    mut answer: Response,
    what: &str,
    limit: u64,
    progress: Option<ProgressFn<'_>>,
) -> Result<Vec<u8>, SupplyError> {
    let too_large = |size| SupplyError::TooLarge { what: what.to_owned(), size, limit };
    let whole = answer.content_length().unwrap_or(0);
    if whole > limit {
        return Err(too_large(whole));
    }
    let host = place(answer.url());
    let (mut content, mut said) = (Vec::with_capacity(whole as usize), Instant::now());
    while let Some(piece) = answer.chunk().await.map_err(|e| unreachable(&host, e))? {
        let size = content.len() as u64 + piece.len() as u64;
        if size > limit {
            return Err(too_large(size));
        }
        content.extend_from_slice(&piece);
        if let Some(progress) = progress.filter(|_| said.elapsed() >= EVERY) {
            progress(&format!("{what}: {}", bytes_of(size, whole.max(size))));
            said = Instant::now();
        }
    }
    Ok(content)
}

/// Reads the body of a blob whose size and digest are known. Fails if it is anything else.
pub(super) async fn blob(
    answer: Response,
    what: &str,
    (digest, size): (&Digest, u64),
    progress: Option<ProgressFn<'_>>,
) -> Result<Vec<u8>, SupplyError> {
    let content = body(answer, what, size, progress).await?;
    let found = Digest::of(&content);
    if found != *digest {
        return Err(SupplyError::WrongDigest { what: what.to_owned(), found, expected: *digest });
    }
    Ok(content)
}

/// The host and port of a URL, and nothing else of it.
pub(super) fn place(url: &Url) -> String {
    let host = url.host_str().unwrap_or_default();
    url.port().map_or_else(|| host.to_owned(), |port| format!("{host}:{port}"))
}

/// The error for a request that got no answer. URLs are omitted, as they may contain signatures.
pub(super) fn unreachable(host: &str, error: reqwest::Error) -> SupplyError {
    let error = error.without_url();
    let reason = if error.is_timeout() {
        "no answer in time".to_owned()
    } else {
        // The causes say more than the error itself.
        let (mut text, mut cause) = (String::new(), error.source());
        while let Some(error) = cause {
            text = trust::explain(error).map_or_else(|| error.to_string(), str::to_owned);
            cause = error.source();
        }
        if text.is_empty() { error.to_string() } else { text }
    };
    SupplyError::Unreachable { host: host.to_owned(), reason: one_line(&reason, 300) }
}
