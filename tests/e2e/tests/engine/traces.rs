//! Spans of the real program, read back through OTLP by mock collectors on loopback.

use std::convert::Infallible;
use std::sync::{Arc, Mutex};

use http_body_util::{BodyExt as _, Full};
use hyper::body::{Bytes, Incoming};
use hyper::header::{HeaderMap, HeaderValue};
use hyper::server::conn::http2;
use hyper::service::service_fn;
use hyper_util::rt::{TokioExecutor, TokioIo};
use opentelemetry_proto::tonic::collector::trace::v1::ExportTraceServiceRequest;
use opentelemetry_proto::tonic::common::v1::{KeyValue, any_value};
use opentelemetry_proto::tonic::trace::v1::Span;
use opentelemetry_proto::tonic::trace::v1::status::StatusCode;
use prost::Message as _;
use runner_harness::{Finished, MockServer, Reply, SOON, Spawned, Stage, Tls, eventually, newest};
use serde_json::json;
use tokio::net::TcpListener;

/// The plugin's reason for its refusal. Like any text of a plugin, it must be in no span.
const REASON: &str = "hunter2";

const TRACE_ID: [u8; 16] = [0xab; 16];
const CALLER_ID: [u8; 8] = [0xcd; 8];

/// What comes before a gRPC message: a flag and its length.
const GRPC_PREFIX_LENGTH: usize = 5;

/// The header `authorization` and the message of each request.
type Received = Vec<(String, Vec<u8>)>;

/// Runs a check that a plugin refuses, with these variables.
async fn run_refused_check(stage: &Stage, variables: &[(&str, &str)]) -> Finished {
    let settings = json!({ "checks": [{ "code": "closed", "expression": "false", "message": REASON }] });
    let spec = json!({ "plugins": [{ "source": "builtin:cel-rules", "settings": settings }] });
    let policy =
        json!({ "apiVersion": "runner.dev/v1alpha1", "kind": "JoinPolicy", "metadata": { "name": "p" }, "spec": spec });
    let mut command = stage.node.check(&stage.cluster.endpoints());
    command.arg("--policy").arg(stage.cluster.scratch.write("policy.yaml", policy.to_string()));
    command.env("TRACEPARENT", format!("00-{}-{}-01", "ab".repeat(16), "cd".repeat(8)));
    command.env("OTEL_EXPORTER_OTLP_HEADERS", "authorization=Bearer%20token");
    command.env("OTEL_RESOURCE_ATTRIBUTES", "site=berlin");
    command.env("NO_PROXY", "127.0.0.1").envs(variables.iter().copied());
    Spawned::start(command).finish(SOON).await.expect_code(11)
}

/// Repeats the run until its spans arrive, as the program waits only briefly. Returns the requests of that run.
async fn collect(stage: &Stage, variables: &[(&str, &str)], read_received: impl Fn() -> Received) -> Received {
    eventually("the spans arrive", SOON, async || {
        let before = read_received().len();
        let said = run_refused_check(stage, variables).await.stderr;
        if said.contains("spans") { Err(said) } else { Ok(read_received().split_off(before)) }
    })
    .await
}

async fn serve_grpc(listener: TcpListener, received: Arc<Mutex<Received>>) {
    while let Ok((stream, _)) = listener.accept().await {
        let received = Arc::clone(&received);
        let service = service_fn(move |request: hyper::Request<Incoming>| {
            let received = Arc::clone(&received);
            async move {
                assert_eq!(request.uri().path(), "/opentelemetry.proto.collector.trace.v1.TraceService/Export");
                let authorization = request.headers()["authorization"].to_str().unwrap().to_owned();
                let body = request.into_body().collect().await?.to_bytes();
                received.lock().unwrap().push((authorization, body[GRPC_PREFIX_LENGTH..].to_vec()));

                let mut trailers = HeaderMap::new();
                trailers.insert("grpc-status", HeaderValue::from_static("0"));
                let empty_message = Full::new(Bytes::from_static(&[0; GRPC_PREFIX_LENGTH]));
                let body = empty_message.with_trailers(std::future::ready(Some(Ok::<_, Infallible>(trailers))));
                Ok::<_, hyper::Error>(
                    hyper::Response::builder().header("content-type", "application/grpc").body(body).unwrap(),
                )
            }
        });
        tokio::spawn(http2::Builder::new(TokioExecutor::new()).serve_connection(TokioIo::new(stream), service));
    }
}

fn read_text<'a>(attributes: &'a [KeyValue], key: &str) -> Option<&'a str> {
    match attributes.iter().find(|attribute| attribute.key == key)?.value.as_ref()?.value.as_ref()? {
        any_value::Value::StringValue(text) => Some(text),
        _ => None,
    }
}

fn assert_trace(received: &Received, service: &str) {
    let mut spans: Vec<Span> = Vec::new();
    for (authorization, message) in received {
        assert_eq!(authorization, "Bearer token");
        assert!(!String::from_utf8_lossy(message).contains(REASON));
        for batch in ExportTraceServiceRequest::decode(&message[..]).expect("it is OTLP").resource_spans {
            let resource = batch.resource.expect("it has one").attributes;
            assert_eq!(read_text(&resource, "service.name"), Some(service));
            assert_eq!(read_text(&resource, "site"), Some("berlin"));
            spans.extend(batch.scope_spans.into_iter().flat_map(|scope| scope.spans));
        }
    }

    let find = |name: &str| spans.iter().rfind(|span| span.name == name).unwrap_or_else(|| panic!("{name}: {spans:#?}"));
    let has_failed = |span: &Span| span.status.as_ref().is_some_and(|status| status.code() == StatusCode::Error);
    let [run, discover, check, call] = ["run check", "step discover", "step check", "plugin cel-rules"].map(find);
    assert!(spans.iter().all(|span| span.trace_id == TRACE_ID), "{spans:#?}");
    assert_eq!(run.parent_span_id, CALLER_ID);
    for (child, parent) in [(discover, run), (check, run), (call, check)] {
        assert_eq!(child.parent_span_id, parent.span_id, "{}", child.name);
        assert!(child.start_time_unix_nano < child.end_time_unix_nano, "{child:#?}");
        assert!(child.end_time_unix_nano <= parent.end_time_unix_nano, "{child:#?} {parent:#?}");
    }
    assert_eq!([run, discover, check, call].map(has_failed), [true, false, true, false]);
    assert_eq!(read_text(&run.attributes, "runner.outcome"), Some("plugin-refused"));
    assert_eq!(read_text(&call.attributes, "runner.plugin.verdict"), Some("reject"));
}

#[tokio::test]
async fn spans_arrive_by_both_protocols_and_no_collector_changes_a_run() {
    let stage = Stage::set(1, &newest(), Tls::On).await;

    let folder = stage.cluster.scratch.join("collector");
    let server = MockServer::start(&folder, Reply::new(200, "")).await;
    let url = format!("https://127.0.0.1:{}", server.port);
    let ca = folder.join("ca.crt");
    let https = [("OTEL_EXPORTER_OTLP_ENDPOINT", &*url), ("OTEL_EXPORTER_OTLP_CERTIFICATE", ca.to_str().unwrap())];
    let read_received = || {
        let requests = server.requests(200).into_iter().filter(|request| request.path() == "/v1/traces");
        requests.map(|request| (request.header("authorization").to_owned(), request.body)).collect()
    };
    assert_trace(&collect(&stage, &https, read_received).await, "runner");
    let other_ca = stage.cluster.client_files().expect("it has TLS").ca;
    let distrusting = [https[0], (https[1].0, other_ca.to_str().unwrap())];
    eventually("the warning names the cause", SOON, async || {
        let said = run_refused_check(&stage, &distrusting).await.stderr;
        if said.contains("not delivered to the collector: invalid peer certificate") { Ok(()) } else { Err(said) }
    })
    .await;

    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let received = Arc::default();
    tokio::spawn(serve_grpc(listener, Arc::clone(&received)));
    let grpc = [
        ("OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", &*url),
        ("OTEL_EXPORTER_OTLP_PROTOCOL", "grpc"),
        ("OTEL_SERVICE_NAME", "members"),
    ];
    assert_trace(&collect(&stage, &grpc, || received.lock().unwrap().clone()).await, "members");

    // The exports themselves would wait for a day.
    let hanging = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    hanging.set_nonblocking(true).unwrap();
    let url = format!("http://{}", hanging.local_addr().unwrap());
    let with = |variable| [("OTEL_EXPORTER_OTLP_ENDPOINT", &*url), ("OTEL_EXPORTER_OTLP_TIMEOUT", "86400000"), variable];
    let said = run_refused_check(&stage, &with(("OTEL_SDK_DISABLED", "true"))).await.stderr;
    assert!(hanging.accept().is_err() && !said.contains("spans"), "{said}");
    for protocol in ["http/protobuf", "grpc"] {
        let said = run_refused_check(&stage, &with(("OTEL_EXPORTER_OTLP_PROTOCOL", protocol))).await.stderr;
        assert!(said.contains("the collector has not answered within 500 ms"), "{protocol}: {said}");
    }
}
