//! `http`: outgoing requests.

use crate::bindings::runner::plugin::failures::Failure;
use crate::bindings::runner::plugin::http::{Header, Host, Request, Response};
use crate::state::Ctx;
use runner_config::capabilities::{self, HttpRequest};

impl Host for Ctx {
    async fn send(&mut self, request: Request) -> wasmtime::Result<Result<Response, Failure>> {
        let Request { method, url, headers, body, timeout_ms } = request;
        let size =
            method.len() + url.len() + body.len() + headers.iter().map(|h| h.name.len() + h.value.len()).sum::<usize>();
        let headers = headers.into_iter().map(|Header { name, value }| capabilities::Header { name, value }).collect();
        let response = match self.requests.send_http(HttpRequest { method, url, headers, body, timeout_ms }, size).await? {
            Ok(response) => response,
            Err(refused) => return Ok(Err(refused.into())),
        };
        let headers = response.headers.into_iter().map(|h| Header { name: h.name, value: h.value }).collect();
        Ok(Ok(Response { status: response.status, headers, body: response.body }))
    }
}
