//! Tests of `wasi:http` and of WASI's randomness, with a guest that was built without runner's SDK.

use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use runner_capabilities::SystemProvider;
use runner_config::capabilities::{CapabilityProvider, NoCapabilities};
use runner_core::event::{Event, EventKind, EventSink};
use runner_core::message::Message;
use runner_core::message::testing::{Plain as _, WithoutFlags};
use runner_core::policy::PluginFault;
use runner_core::policy::call_facts::CallFacts;
use runner_core::terms::{FaultKind, Mode};
use runner_devkit::recording::{self, FileRecorder, Recording};
use runner_harness::{SOON, Scratch, compiled_plugins, facts, guest};
use runner_host::{Limits, Loading, PluginConfig, PluginSource, Plugins, StandalonePlugin};
use serde_json::{Value, json};

use crate::capabilities::server;

const GUEST: &str = "wasi-http-client";

#[derive(Default)]
struct Log(Mutex<Vec<String>>);

impl EventSink<Message> for Log {
    fn emit(&self, event: Event<Message>) {
        let event = event.render(&WithoutFlags);
        if let EventKind::PluginLog { message, .. } = event.kind {
            self.0.lock().unwrap().push(message);
        }
    }
}

struct Outcome {
    said: Result<Vec<String>, PluginFault>,
    log: Vec<String>,
    recording: Recording,
}

fn configure(grants: Value, asks: Value) -> PluginConfig {
    PluginConfig {
        settings: json!({ "asks": asks }),
        limits: Limits { cpu: SOON, wall: SOON, ..Limits::default() },
        grants: serde_json::from_value(grants).unwrap(),
        ..PluginConfig::new(PluginSource { path: guest(GUEST), name: None })
    }
}

fn grant_loopback(port: u16) -> Value {
    json!({ "http": [{ "hosts": ["127.0.0.1"], "ports": [port], "plain": true, "privateNetworks": ["127.0.0.1/32"] }] })
}

async fn call(config: PluginConfig) -> Outcome {
    call_with(config, Arc::new(SystemProvider::default())).await
}

async fn call_with(config: PluginConfig, provider: Arc<dyn CapabilityProvider>) -> Outcome {
    let scratch = Scratch::new();
    let file = scratch.join("decisions.jsonl");
    let recorder = Arc::new(FileRecorder::start(&file, "a-run").unwrap());
    let log = Arc::new(Log::default());
    let loading = Loading { recorder: Some(recorder.clone()), ..Loading::new(compiled_plugins(), provider, log.clone()) };
    let plugins = Plugins::load(vec![config], loading);
    plugins.ready().await.unwrap();
    let result =
        plugins.check(Mode::Enforce, &CallFacts::default(), &facts::view(), &facts::newcomer()).await.remove(0).result;
    assert_eq!(recorder.finish(SOON), None);
    let said = result.map(|findings| findings.into_iter().map(|finding| finding.message).collect());
    let log = log.0.lock().unwrap().clone();
    Outcome { said, log, recording: recording::read(&file).unwrap() }
}

async fn assert_replays(component: &Path, recording: &Recording) {
    let plugin = StandalonePlugin::load(component, None, compiled_plugins().as_deref()).unwrap();
    for call in &recording.calls {
        assert_eq!(recording::replay(&plugin, call).await.unwrap().differences, Vec::<String>::new());
    }
}

#[tokio::test]
async fn the_import_needs_the_grant_for_http() {
    let log = Arc::new(Log::default());
    let plugins =
        Plugins::load(vec![configure(json!({}), json!([]))], Loading::new(None, Arc::new(SystemProvider::default()), log));
    let error = plugins.ready().await.unwrap_err();
    assert!(error.message.plain().contains("not granted: wasi:http/outgoing-handler@0.2"), "{error:?}");
    assert!(error.hints[0].plain().contains("for example: http: "), "{error:?}");
}

#[tokio::test]
async fn requests_go_where_they_are_granted_and_nowhere_else() {
    let (port, seen) = server();
    let url = |path: &str| format!("http://127.0.0.1:{port}{path}");
    let asks = json!([
        { "url": url("/") },
        { "url": url("/in") },
        { "url": url("/out") },
        { "url": format!("http://localhost:{port}/") },
        { "url": url("/"), "method": "POST", "body": "text" },
        { "url": format!("https://127.0.0.1@localhost:{port}/") },
        { "url": url("/"), "headers": { "host": "inside" } },
        { "url": url("/silent"), "timeoutMs": 300 },
    ]);
    let outcome = call(configure(grant_loopback(port), asks)).await;
    let said = outcome.said.unwrap();
    assert_eq!(said[..2], ["200 hello", "200 hello"]);
    assert!(said[2..5].iter().all(|text| text.contains("HttpRequestDenied")), "{said:?}");
    assert!(said[5].contains("invalid: the URL contains a user"), "{said:?}");
    assert!(said[6].contains("invalid: the header host"), "{said:?}");
    assert!(said[7].contains("HttpResponseTimeout"), "{said:?}");
    assert_eq!(seen.lock().unwrap().len(), 5);
    assert!(outcome.log[0].starts_with("denied: redirected to "), "{:?}", outcome.log);
    assert!(outcome.log[2].contains("methods: [POST]"), "{:?}", outcome.log);
    assert_replays(&guest(GUEST), &outcome.recording).await;
}

#[tokio::test]
async fn a_name_that_leads_to_loopback_is_denied() {
    let (port, seen) = server();
    let grants = json!({ "http": [{ "hosts": ["localhost", "127.0.0.1"], "ports": [port], "plain": true }] });
    let asks = ["localhost", "127.0.0.1", "2130706433"].map(|host| json!({ "url": format!("http://{host}:{port}/") }));
    let outcome = call(configure(grants, json!(asks))).await;
    assert!(outcome.said.unwrap().iter().all(|text| text.contains("HttpRequestDenied")));
    assert_eq!(outcome.log.iter().filter(|line| line.contains("a loopback address")).count(), 3, "{:?}", outcome.log);
    assert!(seen.lock().unwrap().is_empty());
}

#[tokio::test]
async fn what_the_host_keeps_is_bounded_by_the_calls_bytes() {
    let (port, _) = server();
    let run = async |ask: Value| {
        let mut config = configure(grant_loopback(port), json!([ask]));
        config.limits.bytes = 1 << 20;
        call(config).await.said
    };
    let large = run(json!({ "url": format!("http://127.0.0.1:{port}/large") })).await.unwrap();
    assert!(large[0].contains("HttpResponseBodySize"), "{large:?}");
    for hoard in ["endlessBody", "endlessHeaders"] {
        assert_eq!(run(json!(hoard)).await.unwrap_err().kind, FaultKind::Bytes, "{hoard}");
    }
    assert_eq!(run(json!("endlessRequests")).await.unwrap(), ["ErrorCode::ConnectionLimitReached after 16"]);
}

#[tokio::test]
async fn a_silent_server_ends_the_call_at_its_limit() {
    let (port, _) = server();
    let mut config = configure(grant_loopback(port), json!([{ "url": format!("http://127.0.0.1:{port}/silent") }]));
    config.limits.wall = Duration::from_secs(2);
    assert_eq!(call(config).await.said.unwrap_err().kind, FaultKind::Timeout);
}

#[tokio::test]
async fn a_guest_can_do_other_things_while_it_waits() {
    let (port, _) = server();
    let url = |path: &str| format!("http://127.0.0.1:{port}{path}");
    let asks =
        json!([{ "url": url("/silent"), "ownTimerMs": 200 }, { "both": [{ "url": url("/in") }, { "url": url("/") }] }]);
    let outcome = call(configure(grant_loopback(port), asks)).await;
    assert_eq!(outcome.said.unwrap(), ["the guest's timer", "200 hello, 200 hello"]);
    assert_replays(&guest(GUEST), &outcome.recording).await;
}

#[tokio::test]
async fn identifiers_are_fresh_without_a_grant() {
    let draw = async || call(configure(grant_loopback(1), json!(["identifier", "identifier"]))).await;
    let (first, second) = (draw().await, draw().await);
    let identifiers = first.said.unwrap();
    assert!(identifiers[0] != identifiers[1] && identifiers != second.said.unwrap(), "{identifiers:?}");
    assert_eq!(first.log, Vec::<String>::new());
    assert_replays(&guest(GUEST), &first.recording).await;
}

/// Without the grant `random`, earlier releases gave repeating bytes, and recorded no seed.
#[tokio::test]
async fn a_recording_without_a_seed_replays() {
    let seedless = call_with(configure(grant_loopback(1), json!(["identifier"])), Arc::new(NoCapabilities)).await;
    assert_eq!(seedless.said.unwrap().len(), 1);
    assert!(seedless.recording.calls.iter().all(|call| call.asked.is_empty()));
    assert_replays(&guest(GUEST), &seedless.recording).await;
}
