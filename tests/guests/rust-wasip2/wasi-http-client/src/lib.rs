//! A health check that is built with standard tools only. It does what its setting `asks` lists, and reports each result
//! as a finding.

use std::future::Future;

use futures_lite::future::zip;
use serde_json::Value;
use wasip2::http::outgoing_handler;
use wasip2::http::types::{Fields, OutgoingRequest};
use wasip2::random::random;
use wstd::future::FutureExt as _;
use wstd::http::{Client, Error, Request};
use wstd::time::Duration;

use bindings::exports::runner::plugin::configuration::{self, Problem};
use bindings::exports::runner::plugin::health_check::{self, Cluster, Finding, Newcomer, Severity};

mod bindings {
    wit_bindgen::generate!({ path: "../../../../wit", world: "health-check-plugin", generate_all });
}

struct Plugin;

impl configuration::Guest for Plugin {
    fn validate(_: String) -> Vec<Problem> {
        Vec::new()
    }
}

impl health_check::Guest for Plugin {
    fn check(_: Cluster, _: Newcomer) -> Result<Vec<Finding>, String> {
        let settings: Value = serde_json::from_str(&bindings::runner::plugin::settings::get()).map_err(|e| e.to_string())?;
        let mut findings = Vec::new();
        for ask in settings["asks"].as_array().cloned().unwrap_or_default() {
            let message = wstd::runtime::block_on(async move { act(&ask).await });
            findings.push(Finding {
                severity: Severity::Info,
                code: "said".to_owned(),
                message,
                remedy: None,
                member: None,
            });
        }
        Ok(findings)
    }
}

async fn act(ask: &Value) -> String {
    if let Some(both) = ask["both"].as_array() {
        let (first, second) = zip(describe(send(&both[0])), describe(send(&both[1]))).await;
        return format!("{first}, {second}");
    }
    if let Some(millis) = ask["ownTimerMs"].as_u64() {
        let timed = describe(send(ask)).timeout(Duration::from_millis(millis));
        return timed.await.unwrap_or_else(|_| "the guest's timer".to_owned());
    }
    match ask.as_str() {
        Some("identifier") => format!("{:02x?}", random::get_random_bytes(16)),
        Some("numbers") => format!("{:x}{:x}", random::get_random_u64(), random::get_random_u64()),
        Some("endlessBody") => write_endless_body(),
        Some("endlessHeaders") => copy_headers_forever(),
        Some("endlessRequests") => open_requests_until_refused(),
        _ => describe(send(ask)).await,
    }
}

async fn describe(response: impl Future<Output = Result<String, Error>>) -> String {
    response.await.unwrap_or_else(|error| format!("{error:#}"))
}

async fn send(ask: &Value) -> Result<String, Error> {
    let read = |key: &str| ask[key].as_str();
    let mut request = Request::builder().method(read("method").unwrap_or("GET")).uri(read("url").unwrap_or_default());
    for (name, value) in ask["headers"].as_object().into_iter().flatten() {
        request = request.header(name, value.as_str().unwrap_or_default());
    }
    let mut client = Client::new();
    if let Some(millis) = ask["timeoutMs"].as_u64() {
        client.set_first_byte_timeout(Duration::from_millis(millis));
    }
    let mut response = client.send(request.body(read("body").unwrap_or_default().to_owned())?).await?;
    Ok(format!("{} {}", response.status().as_u16(), response.body_mut().str_contents().await?))
}

fn write_endless_body() -> String {
    let request = OutgoingRequest::new(Fields::new());
    let body = request.body().expect("the first body");
    let stream = body.write().expect("the first stream");
    loop {
        stream.write(&[0; 4096]).expect("room");
    }
}

fn copy_headers_forever() -> String {
    let fields = Fields::from_list(&[("large".to_owned(), vec![b'x'; 60_000])]).expect("a valid header");
    loop {
        std::mem::forget(fields.clone());
    }
}

fn open_requests_until_refused() -> String {
    let mut open = Vec::new();
    loop {
        match outgoing_handler::handle(OutgoingRequest::new(Fields::new()), None) {
            Ok(future) => open.push(future),
            Err(code) => return format!("{code:?} after {}", open.len()),
        }
    }
}

bindings::export!(Plugin with_types_in bindings);
