//! A span for each run, step and plugin call. A thread of their own sends them, so that no run waits for the collector.

use std::collections::HashMap;
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use opentelemetry::propagation::TextMapPropagator as _;
use opentelemetry::trace::{Span as _, SpanBuilder, Status, TraceContextExt as _, TracerProvider as _};
use opentelemetry::{Context, Key, KeyValue};
use opentelemetry_sdk::Resource;
use opentelemetry_sdk::propagation::TraceContextPropagator;
use opentelemetry_sdk::trace::{SdkTracer, SdkTracerProvider};
use runner_core::event::EventSink;
use runner_core::human;

use crate::exporter::{Exporter, Settings, Warn};
use crate::timeline::{EndedStep, Observer, PluginCall, Timeline};

/// The memory for the whole queue is taken at the start, about 350 bytes for each span.
const MAX_QUEUED_SPANS: usize = 65_536;

/// How long the end of the program waits for the collector.
const FLUSH_TIMEOUT: Duration = Duration::from_millis(500);

/// How many calls of one plugin with one verdict get a span in a run. A plugin that waits for an approval is asked many
/// times a second, for hours.
const MAX_EQUAL_CALLS: u32 = 100;

/// The spans of this process.
pub struct Traces {
    provider: SdkTracerProvider,
    tracer: SdkTracer,
    /// The span of whoever has started the program, if it is known.
    caller: Context,
    warn: Warn,
}

/// The open spans of one run.
struct RunSpans {
    tracer: SdkTracer,
    caller: Context,
    cluster: Option<&'static str>,
    run: Option<Context>,
    step: Option<Context>,
    /// The number of calls, by plugin and verdict.
    calls: HashMap<(String, &'static str), u32>,
}

impl Traces {
    /// Starts the export if the `OTEL_*` variables ask for it. If they cannot be used, it warns and returns `None`.
    ///
    /// Must be called within a runtime that lasts until [`Self::finish`] has returned.
    pub fn from_environment(program: &'static str, version: &'static str, warn: Warn) -> Option<Self> {
        let settings = Settings::read(|name| std::env::var(name).ok()).transpose()?;
        let exporter = settings.and_then(|settings| Exporter::new(&settings, Arc::clone(&warn)));
        let exporter = exporter.inspect_err(|error| warn(&format!("no spans are sent: {error}"))).ok()?;

        let resource = describe_program(program, version);
        crate::exporter::list_ignored_variables(|name| std::env::var(name).ok()).iter().for_each(|warning| warn(warning));
        let mut batches = opentelemetry_sdk::trace::BatchConfigBuilder::default();
        if std::env::var("OTEL_BSP_MAX_QUEUE_SIZE")
            .is_ok_and(|size| size.parse().is_ok_and(|size: usize| size > MAX_QUEUED_SPANS))
        {
            warn(&format!("OTEL_BSP_MAX_QUEUE_SIZE is lowered to {MAX_QUEUED_SPANS}"));
            batches = batches.with_max_queue_size(MAX_QUEUED_SPANS);
        }
        let processor =
            opentelemetry_sdk::trace::BatchSpanProcessor::builder(exporter).with_batch_config(batches.build()).build();
        let provider = SdkTracerProvider::builder().with_resource(resource).with_span_processor(processor).build();
        Some(Self { tracer: provider.tracer("runner"), provider, caller: read_caller(), warn })
    }

    /// Returns a reader for the events of one run. `cluster` is the cluster's name in a watcher's list.
    pub fn create_sink(&self, cluster: Option<&'static str>) -> Arc<dyn EventSink> {
        let (tracer, caller) = (self.tracer.clone(), self.caller.clone());
        Arc::new(Timeline::new(RunSpans { tracer, caller, cluster, run: None, step: None, calls: HashMap::new() }))
    }

    /// Sends the last spans. Blocks for half a second at most.
    pub fn finish(&self) {
        if self.provider.shutdown_with_timeout(FLUSH_TIMEOUT).is_err() {
            (self.warn)(&format!(
                "spans may be lost: the collector has not answered within {}",
                human::duration(FLUSH_TIMEOUT)
            ));
        }
    }
}

/// Returns the resource of the variables, with the program's name and version where they give none.
fn describe_program(program: &'static str, version: &'static str) -> Resource {
    let given = Resource::builder().build();
    let mut resource = Resource::builder();
    if given.get(&Key::new("service.name")).is_none_or(|name| name.as_str().starts_with("unknown_service")) {
        resource = resource.with_service_name(program);
    }
    if given.get(&Key::new("service.version")).is_none() {
        resource = resource.with_attribute(KeyValue::new("service.version", version));
    }
    resource.build()
}

fn read_caller() -> Context {
    let read = |name: &str| Some((name.to_ascii_lowercase(), std::env::var(name).ok()?));
    let headers: HashMap<String, String> = ["TRACEPARENT", "TRACESTATE"].into_iter().filter_map(read).collect();
    TraceContextPropagator::new().extract_with_context(&Context::new(), &headers)
}

impl Observer for RunSpans {
    fn begin_run(&mut self, id: String, operation: &'static str, member: String, at: SystemTime) {
        let attributes = [
            KeyValue::new("runner.run.id", id),
            KeyValue::new("runner.operation", operation),
            KeyValue::new("runner.member", member),
        ];
        let cluster = self.cluster.map(|name| KeyValue::new("runner.cluster", name));
        let span = SpanBuilder::from_name(format!("run {operation}"))
            .with_start_time(at)
            .with_attributes(attributes.into_iter().chain(cluster))
            .start_with_context(&self.tracer, &self.caller);
        self.run = Some(self.caller.with_span(span));
    }

    fn end_run(&mut self, outcome: &'static str, exit_status: u8, at: SystemTime) {
        let Some(context) = self.run.take() else { return };
        let omitted: u32 = self.calls.values().map(|count| count.saturating_sub(MAX_EQUAL_CALLS)).sum();
        let span = context.span();
        span.set_attributes([
            KeyValue::new("runner.outcome", outcome),
            KeyValue::new("runner.exit_status", i64::from(exit_status)),
            KeyValue::new("runner.omitted_plugin_calls", i64::from(omitted)),
        ]);
        if exit_status != 0 {
            span.set_status(Status::error(outcome));
        }
        span.end_with_timestamp(at);
    }

    fn begin_step(&mut self, name: &str, at: SystemTime) {
        let Some(run) = &self.run else { return };
        let span = SpanBuilder::from_name(format!("step {name}")).with_start_time(at).start_with_context(&self.tracer, run);
        self.step = Some(run.with_span(span));
    }

    fn end_step(&mut self, step: &EndedStep) {
        let Some(context) = self.step.take() else { return };
        if step.has_failed {
            context.span().set_status(Status::error(""));
        }
        context.span().end_with_timestamp(step.at);
    }

    fn end_call(&mut self, call: &PluginCall) {
        let Some(parent) = self.step.as_ref().or(self.run.as_ref()) else { return };
        let count = self.calls.entry((call.plugin.clone(), call.would.unwrap_or(call.verdict).name())).or_default();
        *count += 1;
        if *count > MAX_EQUAL_CALLS {
            return;
        }

        let attributes = [
            KeyValue::new("runner.plugin.name", call.plugin.clone()),
            KeyValue::new("runner.plugin.verdict", call.verdict.name()),
            KeyValue::new("runner.plugin.cpu_seconds", call.usage.cpu.as_secs_f64()),
            KeyValue::new("runner.plugin.memory_bytes", call.usage.memory as i64),
        ];
        let would = call.would.map(|verdict| KeyValue::new("runner.plugin.would", verdict.name()));
        let mut span = SpanBuilder::from_name(format!("plugin {}", call.plugin))
            .with_start_time(call.at - call.usage.wall)
            .with_attributes(attributes.into_iter().chain(would))
            .start_with_context(&self.tracer, parent);
        if call.has_failed() {
            span.set_status(Status::error(""));
        }
        span.end_with_timestamp(call.at);
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Mutex;

    use opentelemetry_sdk::error::OTelSdkResult;
    use opentelemetry_sdk::trace::{SpanData, SpanExporter};
    use runner_core::event::{Event, EventKind, Usage};
    use runner_core::terms::{Outcome, RunKind, Step, VerdictKind};

    use super::*;

    #[derive(Clone, Debug, Default)]
    struct Exported(Arc<Mutex<Vec<SpanData>>>);

    impl SpanExporter for Exported {
        async fn export(&self, batch: Vec<SpanData>) -> OTelSdkResult {
            self.0.lock().unwrap().extend(batch);
            Ok(())
        }
    }

    #[test]
    fn interrupted_wait_has_few_spans_and_all_of_them_end() {
        let exported = Exported::default();
        let provider = SdkTracerProvider::builder().with_simple_exporter(exported.clone()).build();
        let traces = Traces { tracer: provider.tracer("test"), provider, caller: Context::new(), warn: Arc::new(|_| {}) };
        let sink = traces.create_sink(None);
        let emit = |kind| sink.emit(Event::now(kind));
        let secret = || "hunter2".to_owned();
        let make_call = |verdict| {
            let plugin = "ticket".to_owned();
            EventKind::PluginVerdict { plugin, verdict, would: None, reason: secret(), usage: Usage::default() }
        };

        emit(EventKind::RunStarted { run: "r".to_owned(), operation: RunKind::Join, member: "m".to_owned() });
        emit(EventKind::StepStarted { step: Step::Sync });
        (0..MAX_EQUAL_CALLS + 7).for_each(|_| emit(make_call(VerdictKind::Wait)));
        emit(make_call(VerdictKind::Ignored));
        emit(EventKind::Undoing { step: Step::StartMember });
        emit(EventKind::Undoing { step: Step::AddLearner });
        emit(EventKind::UndoFailed { step: Step::AddLearner, error: secret(), remedy: secret() });
        let outcome = Outcome::Stuck;
        emit(EventKind::RunFinished {
            outcome,
            exit_status: 16,
            message: secret(),
            hints: Vec::new(),
            duration: Duration::ZERO,
            details: Default::default(),
        });

        let spans = exported.0.lock().unwrap().clone();
        let rest = spans[MAX_EQUAL_CALLS as usize..].iter().map(|span| (&*span.name, span.status != Status::Unset));
        assert_eq!(
            rest.collect::<Vec<_>>(),
            [
                ("plugin ticket", true),
                ("step sync", true),
                ("step undo-start-member", false),
                ("step undo-add-learner", true),
                ("run join", true),
            ]
        );
        assert!(spans.last().unwrap().attributes.contains(&KeyValue::new("runner.omitted_plugin_calls", 7)));
        assert!(!format!("{spans:?}").contains(&secret()));
    }
}
