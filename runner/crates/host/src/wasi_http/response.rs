//! A response while the guest reads it. The response has arrived whole, and its bytes are counted.

#![allow(unreachable_pub, reason = "the generated bindings re-export the resources, so they have to be `pub`")]

use wasmtime::Result;
use wasmtime::component::Resource;
use wasmtime_wasi::p2::pipe::MemoryInputPipe;
use wasmtime_wasi::p2::{DynInputStream, DynPollable, Pollable, subscribe};

use super::bindings::wasi::http::types::{ErrorCode, HostFutureTrailers, HostIncomingBody, HostIncomingResponse};
use super::fields::Fields;
use crate::state::Ctx;
use runner_config::capabilities::{Header, HttpResponse};

/// A response. The guest can take its body once.
pub struct Response {
    status: u16,
    headers: Vec<Header>,
    body: Option<Vec<u8>>,
}

/// The body of a response. The guest can take its bytes once, as a stream.
pub struct ResponseBody(Option<Vec<u8>>);

/// The trailers of a response, which runner never passes on.
pub struct NoTrailers {
    is_taken: bool,
}

impl From<HttpResponse> for Response {
    fn from(HttpResponse { status, headers, body }: HttpResponse) -> Self {
        Self { status, headers, body: Some(body) }
    }
}

impl HostIncomingResponse for Ctx {
    fn status(&mut self, response: Resource<Response>) -> Result<u16> {
        Ok(self.table.get(&response)?.status)
    }

    fn headers(&mut self, response: Resource<Response>) -> Result<Resource<Fields>> {
        let headers = self.table.get(&response)?.headers.clone();
        self.push_immutable_fields(headers)
    }

    fn consume(&mut self, response: Resource<Response>) -> Result<Result<Resource<ResponseBody>, ()>> {
        let Some(bytes) = self.table.get_mut(&response)?.body.take() else { return Ok(Err(())) };
        Ok(Ok(self.table.push(ResponseBody(Some(bytes)))?))
    }

    fn drop(&mut self, response: Resource<Response>) -> Result<()> {
        self.table.delete(response)?;
        Ok(())
    }
}

impl HostIncomingBody for Ctx {
    fn stream(&mut self, body: Resource<ResponseBody>) -> Result<Result<Resource<DynInputStream>, ()>> {
        let Some(bytes) = self.table.get_mut(&body)?.0.take() else { return Ok(Err(())) };
        let stream: DynInputStream = Box::new(MemoryInputPipe::new(bytes));
        Ok(Ok(self.table.push_child(stream, &body)?))
    }

    fn finish(&mut self, body: Resource<ResponseBody>) -> Result<Resource<NoTrailers>> {
        self.table.delete(body)?;
        Ok(self.table.push(NoTrailers { is_taken: false })?)
    }

    fn drop(&mut self, body: Resource<ResponseBody>) -> Result<()> {
        self.table.delete(body)?;
        Ok(())
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for NoTrailers {
    async fn ready(&mut self) {}
}

impl HostFutureTrailers for Ctx {
    fn subscribe(&mut self, trailers: Resource<NoTrailers>) -> Result<Resource<DynPollable>> {
        subscribe(&mut self.table, trailers)
    }

    fn get(
        &mut self,
        trailers: Resource<NoTrailers>,
    ) -> Result<Option<Result<Result<Option<Resource<Fields>>, ErrorCode>, ()>>> {
        let trailers = self.table.get_mut(&trailers)?;
        if trailers.is_taken {
            return Ok(Some(Err(())));
        }
        trailers.is_taken = true;
        Ok(Some(Ok(Ok(None))))
    }

    fn drop(&mut self, trailers: Resource<NoTrailers>) -> Result<()> {
        self.table.delete(trailers)?;
        Ok(())
    }
}
