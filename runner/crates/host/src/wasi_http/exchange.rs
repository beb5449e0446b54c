//! A request on its way. The request makes progress only while the guest polls it, so nothing outlives the call.

#![allow(unreachable_pub, reason = "the generated bindings re-export the resources, so they have to be `pub`")]

use std::sync::Arc;

use futures::future::{BoxFuture, FutureExt as _, MaybeDone, maybe_done};
use wasmtime::Result;
use wasmtime::component::Resource;
use wasmtime_wasi::p2::{DynPollable, IoError, Pollable, subscribe};

use super::bindings::wasi::http::outgoing_handler;
use super::bindings::wasi::http::types::{self, ErrorCode, HostFutureIncomingResponse};
use super::request::{Request, Timeouts};
use super::response::Response;
use crate::log::GuestLog;
use crate::requests::Requests;
use crate::state::Ctx;
use runner_config::capabilities::{HostError, HttpResponse};
use runner_core::terms::LogLevel;

/// Most requests that a call has open at once. Each may receive all the bytes that are left to the call.
const MAX_OPEN_REQUESTS: usize = 16;

/// The response to a request, once it has arrived.
pub struct FutureResponse(MaybeDone<BoxFuture<'static, Result<Result<HttpResponse, ErrorCode>>>>);

impl outgoing_handler::Host for Ctx {
    fn handle(
        &mut self,
        request: Resource<Request>,
        timeouts: Option<Resource<Timeouts>>,
    ) -> Result<Result<Resource<FutureResponse>, ErrorCode>> {
        let request = self.table.delete(request)?;
        let timeouts = match timeouts {
            Some(timeouts) => self.table.delete(timeouts)?,
            None => Timeouts::default(),
        };
        let Some(slot) = self.open_requests.take_slot() else { return Ok(Err(ErrorCode::ConnectionLimitReached)) };
        let exchange = send(request, timeouts, self.requests.clone(), self.log.clone(), slot);
        Ok(Ok(self.table.push(FutureResponse(maybe_done(exchange.boxed())))?))
    }
}

/// Counts the requests that are neither answered nor dropped.
#[derive(Default)]
pub(crate) struct OpenRequests(Arc<()>);

impl OpenRequests {
    /// Returns a slot that is free again when it is dropped, or `None` if all are taken.
    fn take_slot(&self) -> Option<Arc<()>> {
        (Arc::strong_count(&self.0) <= MAX_OPEN_REQUESTS).then(|| self.0.clone())
    }
}

async fn send(
    request: Request,
    timeouts: Timeouts,
    requests: Arc<Requests>,
    log: GuestLog,
    _slot: Arc<()>,
) -> Result<Result<HttpResponse, ErrorCode>> {
    let request = match request.complete(timeouts).await {
        Ok(request) => request,
        Err(code) => return Ok(Err(code)),
    };
    // The request's bytes were counted while the guest wrote them.
    let response = requests.send_http(request, 0).await?;
    Ok(response.map_err(|error| convert_error(&error, &log)))
}

/// The standard's codes have no room for a reason, so the reason goes to the plugin's log.
fn convert_error(error: &HostError, log: &GuestLog) -> ErrorCode {
    let reason = format!("{}: {}", error.kind, error.message);
    let code = match error.kind.as_str() {
        "denied" => ErrorCode::HttpRequestDenied,
        "timeout" => ErrorCode::HttpResponseTimeout,
        "too-large" => ErrorCode::HttpResponseBodySize(None),
        _ => return ErrorCode::InternalError(Some(reason)),
    };
    log.say(LogLevel::Warn, &reason);
    code
}

#[wasmtime_wasi::async_trait]
impl Pollable for FutureResponse {
    async fn ready(&mut self) {
        if matches!(self.0, MaybeDone::Future(_)) {
            (&mut self.0).await;
        }
    }
}

impl HostFutureIncomingResponse for Ctx {
    fn subscribe(&mut self, future: Resource<FutureResponse>) -> Result<Resource<DynPollable>> {
        subscribe(&mut self.table, future)
    }

    fn get(
        &mut self,
        future: Resource<FutureResponse>,
    ) -> Result<Option<Result<Result<Resource<Response>, ErrorCode>, ()>>> {
        let future = self.table.get_mut(&future)?;
        // A guest may ask in a loop, without ever waiting.
        if future.ready().now_or_never().is_none() {
            return Ok(None);
        }
        let Some(outcome) = std::pin::Pin::new(&mut future.0).take_output() else { return Ok(Some(Err(()))) };
        let response = match outcome? {
            Ok(response) => Ok(self.table.push(Response::from(response))?),
            Err(code) => Err(code),
        };
        Ok(Some(Ok(response)))
    }

    fn drop(&mut self, future: Resource<FutureResponse>) -> Result<()> {
        self.table.delete(future)?;
        Ok(())
    }
}

impl types::Host for Ctx {
    /// The streams of bodies are in memory, and have no errors.
    fn http_error_code(&mut self, _: Resource<IoError>) -> Result<Option<ErrorCode>> {
        Ok(None)
    }
}
