//! The requests that one call makes to the capabilities. Each request is counted, checked against the grants, and recorded.

use std::sync::Arc;

use parking_lot::{Mutex, MutexGuard};

use super::capabilities::expect_reply;
use super::credentials::Found;
use super::limits::Meter;
use super::record::Exchange;
use super::redact::Redactor;
use runner_config::capabilities::{CapabilityProvider, HostError, HostRequest, HostResponse, HttpRequest, HttpResponse};
use runner_config::grants::Grants;

/// The questions that a plugin may ask the world.
#[derive(Clone)]
pub(super) enum Permission {
    /// Those that the grants permit.
    Granted(Arc<Grants>),
    /// All questions: the capability provider decides.
    Everything,
}

/// The only way for a guest to get anything but facts. Several requests of `wasi:http` may use it at the same time.
pub(super) struct Requests {
    /// The plugin's name.
    pub(super) plugin: Arc<str>,
    pub(super) permission: Permission,
    pub(super) provider: Arc<dyn CapabilityProvider>,
    pub(super) redactor: Redactor,
    pub(super) meter: Arc<Meter>,
    /// What the plugin has asked, for the record.
    pub(super) exchanges: Mutex<Vec<Exchange>>,
}

impl Requests {
    /// Asks the capability provider, if the grants permit the question. `taken` is the size of the question in bytes.
    pub(super) async fn ask(&self, ask: HostRequest, taken: usize) -> wasmtime::Result<Result<HostResponse, HostError>> {
        self.meter.count_host_call();
        self.meter.question()?;
        self.meter.take(taken)?;
        self.redactor.learn_credentials(Found::in_request(&ask), true);
        // The question is recorded before it is answered, so that it is on record even if the call ends in between.
        let index = {
            let mut exchanges = self.lock_exchanges();
            exchanges.push(Exchange::unanswered(&ask));
            exchanges.len() - 1
        };
        let answer = self.ask_unrecorded(&ask).await;
        if let (HostRequest::Secret { name }, Ok(HostResponse::Secret(text))) = (&ask, &answer) {
            // The secret is learned here and not only when it is revealed, because other answers may contain it too,
            // and they are recorded.
            self.redactor.learn(name, text);
        }
        if let Ok(answer) = &answer {
            self.redactor.learn_credentials(Found::in_answer(&ask, answer), true);
        }
        if let Some(exchange) = self.lock_exchanges().get_mut(index) {
            *exchange = Exchange::new(&ask, &answer);
        }
        Ok(answer)
    }

    /// Sends a request of `runner:plugin/http` or of `wasi:http`, and counts the response.
    pub(super) async fn send_http(
        &self,
        request: HttpRequest,
        taken: usize,
    ) -> wasmtime::Result<Result<HttpResponse, HostError>> {
        let response = expect_reply!(self.ask(HostRequest::Http(request), taken).await?, Http);
        if let Ok(HttpResponse { headers, body, .. }) = &response {
            let header_bytes: usize = headers.iter().map(|header| header.name.len() + header.value.len()).sum();
            self.meter.give(header_bytes + body.len())?;
        }
        Ok(response)
    }

    /// Asks for random bytes. A refusal is not recorded, because the guest itself did not ask.
    pub(super) async fn draw_seed(&self, len: u32) -> Option<Vec<u8>> {
        let ask = HostRequest::Random { len };
        let answer = self.ask_unrecorded(&ask).await;
        let Ok(HostResponse::Bytes(seed)) = &answer else { return None };
        self.lock_exchanges().push(Exchange::new(&ask, &answer));
        Some(seed.clone())
    }

    /// Returns what the plugin has asked, in order.
    pub(super) fn take_exchanges(&self) -> Vec<Exchange> {
        std::mem::take(&mut *self.lock_exchanges())
    }

    async fn ask_unrecorded(&self, ask: &HostRequest) -> Result<HostResponse, HostError> {
        match &self.permission {
            Permission::Granted(grants) => {
                grants.permit(ask)?;
                self.provider.answer(&self.plugin, grants, ask, self.meter.left()).await
            }
            Permission::Everything => self.provider.answer(&self.plugin, &Grants::default(), ask, self.meter.left()).await,
        }
    }

    fn lock_exchanges(&self) -> MutexGuard<'_, Vec<Exchange>> {
        self.exchanges.lock()
    }
}
