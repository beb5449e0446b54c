//! The HTTP client of the exporter. It keeps the cause of a failure, which the library reports only as "network error".

use std::error::Error;
use std::time::Duration;

use async_trait::async_trait;
use opentelemetry_http::{Bytes, HttpClient, HttpError, Request, Response};
use parking_lot::Mutex;
use tokio_rustls::rustls::RootCertStore;

/// A blocking client, for the exporter's own thread.
#[derive(Debug)]
pub(crate) struct Client {
    inner: reqwest::blocking::Client,
    /// Why the last request got no answer, or `None` if it got one.
    cause: Mutex<Option<String>>,
}

impl Client {
    pub(crate) fn new(roots: RootCertStore, timeout: Duration) -> Result<Self, HttpError> {
        let tls = runner_tls::start_client_config().with_root_certificates(roots).with_no_client_auth();
        // A redirect could lead the headers, which often hold a token, to another host.
        let builder = reqwest::blocking::Client::builder()
            .redirect(reqwest::redirect::Policy::none())
            .timeout(timeout)
            .tls_backend_preconfigured(tls);
        // A blocking client must not be built on a thread of the runtime.
        let thread = std::thread::Builder::new().spawn(move || builder.build())?;
        let inner = thread.join().map_err(|_| "the HTTP client cannot be set up")??;
        Ok(Self { inner, cause: Mutex::default() })
    }

    /// Returns why the last request got no answer.
    pub(crate) fn take_cause(&self) -> Option<String> {
        self.cause.lock().take()
    }
}

#[async_trait]
impl HttpClient for Client {
    async fn send_bytes(&self, request: Request<Bytes>) -> Result<Response<Bytes>, HttpError> {
        let result = self.inner.send_bytes(request).await;
        *self.cause.lock() = result.as_ref().err().and_then(find_cause);
        result
    }
}

/// Returns the innermost cause. The outermost error has the URL, which may hold a token.
fn find_cause(error: &HttpError) -> Option<String> {
    std::iter::successors(error.source(), |cause: &&(dyn Error + 'static)| (*cause).source()).last().map(ToString::to_string)
}
