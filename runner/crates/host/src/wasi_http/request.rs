//! A request while the guest writes it. All that the host keeps of the request counts towards the call's bytes.

#![allow(unreachable_pub, reason = "the generated bindings re-export the resources, so they have to be `pub`")]

use std::sync::Arc;

use bytes::Bytes;
use http::uri::Authority;
use parking_lot::Mutex;
use tokio::sync::oneshot;
use wasmtime::Result;
use wasmtime::component::Resource;
use wasmtime_wasi::p2::{DynOutputStream, OutputStream, Pollable, StreamError, StreamResult};

use super::bindings::wasi::http::types::{
    ErrorCode, HostOutgoingBody, HostOutgoingRequest, HostRequestOptions, Method, Scheme,
};
use super::fields::Fields;
use crate::limits::Meter;
use crate::state::Ctx;
use runner_config::capabilities::{Header, HttpRequest};

/// Most bytes that one write to a body may contain.
const MAX_WRITE_BYTES: usize = 1 << 20;

const NANOS_PER_MILLI: u64 = 1_000_000;

/// A request that is not sent yet.
pub struct Request {
    method: Method,
    scheme: Option<Scheme>,
    authority: Option<String>,
    path: Option<String>,
    headers: Vec<Header>,
    /// Receives the body when the guest finishes it. `None` if the guest has not asked for a body.
    body: Option<oneshot::Receiver<Vec<u8>>>,
}

/// The body of a request.
pub struct RequestBody {
    written: Arc<Mutex<Vec<u8>>>,
    has_stream: bool,
    finished: oneshot::Sender<Vec<u8>>,
}

/// The timeouts of a request, in nanoseconds.
#[derive(Clone, Copy, Default)]
pub struct Timeouts {
    connect: Option<u64>,
    first_byte: Option<u64>,
    between_bytes: Option<u64>,
}

struct BodyStream {
    written: Arc<Mutex<Vec<u8>>>,
    meter: Arc<Meter>,
}

impl Request {
    /// Waits until the guest has finished the body, and returns the whole request.
    pub(super) async fn complete(self, timeouts: Timeouts) -> Result<HttpRequest, ErrorCode> {
        let Self { method, scheme, authority, path, mut headers, body } = self;
        let scheme = match &scheme {
            Some(Scheme::Http) => "http",
            Some(Scheme::Https) | None => "https",
            Some(Scheme::Other(other)) => other,
        };
        let authority = authority.ok_or(ErrorCode::HttpRequestUriInvalid)?;
        let url = format!("{scheme}://{authority}{}", path.unwrap_or_default());

        let unfinished = |_| ErrorCode::InternalError(Some("the body of the request was not finished".to_owned()));
        let body = match body {
            Some(finished) => finished.await.map_err(unfinished)?,
            None => Vec::new(),
        };
        // Clients set the length. runner sets it again, because a redirect may remove the body.
        let is_length = |header: &Header| header.name.eq_ignore_ascii_case("content-length");
        if headers.iter().any(|header| is_length(header) && header.value.parse() != Ok(body.len())) {
            return Err(ErrorCode::HttpRequestBodySize(Some(body.len() as u64)));
        }
        headers.retain(|header| !is_length(header));
        Ok(HttpRequest { method: print_method(method), url, headers, body, timeout_ms: timeouts.add_up_millis() })
    }
}

impl Timeouts {
    /// runner has one timeout for the whole exchange, which is the sum of those that are set.
    fn add_up_millis(self) -> Option<u32> {
        let nanos = [self.connect, self.first_byte, self.between_bytes].into_iter().flatten().reduce(u64::saturating_add)?;
        Some(u32::try_from(nanos.div_ceil(NANOS_PER_MILLI)).unwrap_or(u32::MAX))
    }
}

fn print_method(method: Method) -> String {
    let name = match method {
        Method::Get => "GET",
        Method::Head => "HEAD",
        Method::Post => "POST",
        Method::Put => "PUT",
        Method::Delete => "DELETE",
        Method::Connect => "CONNECT",
        Method::Options => "OPTIONS",
        Method::Trace => "TRACE",
        Method::Patch => "PATCH",
        Method::Other(other) => return other,
    };
    name.to_owned()
}

impl HostOutgoingRequest for Ctx {
    fn new(&mut self, headers: Resource<Fields>) -> Result<Resource<Request>> {
        let headers = self.table.delete(headers)?.headers;
        Ok(self.table.push(Request {
            method: Method::Get,
            scheme: None,
            authority: None,
            path: None,
            headers,
            body: None,
        })?)
    }

    fn body(&mut self, request: Resource<Request>) -> Result<Result<Resource<RequestBody>, ()>> {
        let request = self.table.get_mut(&request)?;
        if request.body.is_some() {
            return Ok(Err(()));
        }
        let (finished, receiver) = oneshot::channel();
        request.body = Some(receiver);
        Ok(Ok(self.table.push(RequestBody { written: Arc::default(), has_stream: false, finished })?))
    }

    fn method(&mut self, request: Resource<Request>) -> Result<Method> {
        Ok(self.table.get(&request)?.method.clone())
    }

    fn set_method(&mut self, request: Resource<Request>, method: Method) -> Result<Result<(), ()>> {
        if let Method::Other(name) = &method {
            self.meter.take(name.len())?;
        }
        self.table.get_mut(&request)?.method = method;
        Ok(Ok(()))
    }

    fn scheme(&mut self, request: Resource<Request>) -> Result<Option<Scheme>> {
        Ok(self.table.get(&request)?.scheme.clone())
    }

    fn set_scheme(&mut self, request: Resource<Request>, scheme: Option<Scheme>) -> Result<Result<(), ()>> {
        if let Some(Scheme::Other(name)) = &scheme {
            self.meter.take(name.len())?;
            if name.parse::<http::uri::Scheme>().is_err() {
                return Ok(Err(()));
            }
        }
        self.table.get_mut(&request)?.scheme = scheme;
        Ok(Ok(()))
    }

    fn authority(&mut self, request: Resource<Request>) -> Result<Option<String>> {
        Ok(self.table.get(&request)?.authority.clone())
    }

    fn set_authority(&mut self, request: Resource<Request>, authority: Option<String>) -> Result<Result<(), ()>> {
        if let Some(text) = &authority {
            self.meter.take(text.len())?;
            if text.parse::<Authority>().is_err() {
                return Ok(Err(()));
            }
        }
        self.table.get_mut(&request)?.authority = authority;
        Ok(Ok(()))
    }

    fn path_with_query(&mut self, request: Resource<Request>) -> Result<Option<String>> {
        Ok(self.table.get(&request)?.path.clone())
    }

    fn set_path_with_query(&mut self, request: Resource<Request>, path: Option<String>) -> Result<Result<(), ()>> {
        if let Some(text) = &path {
            self.meter.take(text.len())?;
            // Any other beginning would continue the host's name.
            if !text.is_empty() && !text.starts_with(['/', '?']) {
                return Ok(Err(()));
            }
        }
        self.table.get_mut(&request)?.path = path;
        Ok(Ok(()))
    }

    fn headers(&mut self, request: Resource<Request>) -> Result<Resource<Fields>> {
        let headers = self.table.get(&request)?.headers.clone();
        self.push_immutable_fields(headers)
    }

    fn drop(&mut self, request: Resource<Request>) -> Result<()> {
        self.table.delete(request)?;
        Ok(())
    }
}

impl HostOutgoingBody for Ctx {
    fn write(&mut self, handle: Resource<RequestBody>) -> Result<Result<Resource<DynOutputStream>, ()>> {
        let body = self.table.get_mut(&handle)?;
        if body.has_stream {
            return Ok(Err(()));
        }
        body.has_stream = true;
        let stream: DynOutputStream = Box::new(BodyStream { written: body.written.clone(), meter: self.meter.clone() });
        Ok(Ok(self.table.push_child(stream, &handle)?))
    }

    fn finish(&mut self, body: Resource<RequestBody>, trailers: Option<Resource<Fields>>) -> Result<Result<(), ErrorCode>> {
        let body = self.table.delete(body)?;
        if let Some(trailers) = trailers
            && !self.table.delete(trailers)?.headers.is_empty()
        {
            return Ok(Err(ErrorCode::InternalError(Some("runner sends no trailers".to_owned()))));
        }
        let written = std::mem::take(&mut *body.written.lock());
        // The guest may have dropped the request.
        let _ = body.finished.send(written);
        Ok(Ok(()))
    }

    fn drop(&mut self, body: Resource<RequestBody>) -> Result<()> {
        self.table.delete(body)?;
        Ok(())
    }
}

#[wasmtime_wasi::async_trait]
impl Pollable for BodyStream {
    async fn ready(&mut self) {}
}

impl OutputStream for BodyStream {
    fn write(&mut self, bytes: Bytes) -> StreamResult<()> {
        self.meter.take(bytes.len()).map_err(|hit| StreamError::Trap(hit.into()))?;
        self.written.lock().extend_from_slice(&bytes);
        Ok(())
    }

    fn flush(&mut self) -> StreamResult<()> {
        Ok(())
    }

    fn check_write(&mut self) -> StreamResult<usize> {
        Ok(MAX_WRITE_BYTES)
    }
}

impl HostRequestOptions for Ctx {
    fn new(&mut self) -> Result<Resource<Timeouts>> {
        Ok(self.table.push(Timeouts::default())?)
    }

    fn connect_timeout(&mut self, timeouts: Resource<Timeouts>) -> Result<Option<u64>> {
        Ok(self.table.get(&timeouts)?.connect)
    }

    fn set_connect_timeout(&mut self, timeouts: Resource<Timeouts>, nanos: Option<u64>) -> Result<Result<(), ()>> {
        self.table.get_mut(&timeouts)?.connect = nanos;
        Ok(Ok(()))
    }

    fn first_byte_timeout(&mut self, timeouts: Resource<Timeouts>) -> Result<Option<u64>> {
        Ok(self.table.get(&timeouts)?.first_byte)
    }

    fn set_first_byte_timeout(&mut self, timeouts: Resource<Timeouts>, nanos: Option<u64>) -> Result<Result<(), ()>> {
        self.table.get_mut(&timeouts)?.first_byte = nanos;
        Ok(Ok(()))
    }

    fn between_bytes_timeout(&mut self, timeouts: Resource<Timeouts>) -> Result<Option<u64>> {
        Ok(self.table.get(&timeouts)?.between_bytes)
    }

    fn set_between_bytes_timeout(&mut self, timeouts: Resource<Timeouts>, nanos: Option<u64>) -> Result<Result<(), ()>> {
        self.table.get_mut(&timeouts)?.between_bytes = nanos;
        Ok(Ok(()))
    }

    fn drop(&mut self, timeouts: Resource<Timeouts>) -> Result<()> {
        self.table.delete(timeouts)?;
        Ok(())
    }
}
