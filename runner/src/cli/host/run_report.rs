//! Shows a run on the terminal, and writes its record and the recording of its plugins' calls.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicUsize;
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::event::EventSink;
use runner_core::message::{Message, Renderer};
use runner_devkit::recording::FileRecorder;
use runner_host::{CallRecord, Recorder};
use runner_node::host::{RunOutline, RunReport};
use runner_policy::builtins;
use runner_report::history::EARLIER_PART_SUFFIX;
use runner_report::{Fanout, Printer};
use serde_json::Value;
use tokio::time::Instant;

use crate::cli::invocation::context::Context;
use crate::cli::invocation::renderer::CommandRenderer;
use crate::cli::invocation::stopwatch;
use crate::cli::print::output::Readers;

/// How long a slow disk may delay the end of the command.
const PATIENCE: Duration = Duration::from_secs(2);

/// The output and the files of one run.
pub(super) struct TerminalReport {
    printer: Printer,
    renderer: CommandRenderer,
    /// The same renderer for readers outside this node.
    outside_renderer: CommandRenderer,
    readers: Readers,
    recorder: Arc<LateRecorder>,
    folder: PathBuf,
    record: PathBuf,
}

impl TerminalReport {
    pub(super) fn open(
        RunOutline { plan, trust, state, earlier_setup, has_policy }: RunOutline<'_>,
        context: &Context,
    ) -> Self {
        let mut renderer = context.renderer.for_run(&plan.endpoints, trust);
        if let Some(setup) = earlier_setup {
            renderer.restore(setup, has_policy);
        }
        let recorder = LateRecorder {
            path: state.recording_file(&plan.run),
            run: plan.run.clone(),
            printer: context.printer,
            file: OnceLock::new(),
            sources: Mutex::default(),
        };
        Self {
            printer: context.printer,
            readers: Readers::new(context, &renderer),
            outside_renderer: renderer.for_outside(),
            renderer,
            recorder: Arc::new(recorder),
            folder: state.folder().to_owned(),
            record: state.record_file(&plan.run),
        }
    }
}

impl RunReport for TerminalReport {
    fn get_sink(&self) -> Arc<dyn EventSink<Message>> {
        Arc::clone(&self.readers.sink)
    }

    fn add_outside_reader(&self, reader: Arc<dyn EventSink>) -> Arc<dyn EventSink<Message>> {
        Arc::new(Fanout(vec![self.get_sink(), self.outside_renderer.before(reader)]))
    }

    fn get_outside_renderer(&self) -> Arc<dyn Renderer> {
        Arc::new(self.outside_renderer.clone())
    }

    fn get_warning_count(&self) -> Arc<AtomicUsize> {
        Arc::clone(&self.readers.warnings)
    }

    fn take_start_time(&self) -> Instant {
        stopwatch::take_start()
    }

    fn warn(&self, text: &str) {
        self.printer.print_warning(text);
    }

    fn start_recording(&self, has_plugins: bool) -> Arc<dyn Recorder> {
        if has_plugins {
            self.recorder.start();
        }
        self.recorder.clone()
    }

    fn store_flags(&self, setup: &mut Value) {
        self.renderer.store(setup);
    }

    fn flush(&self) {
        self.readers.flush();
    }

    fn close(&self) {
        // The cluster's policies may have brought further built-in plugins.
        let sources = self.recorder.sources.lock().clone();
        builtins::keep_copies(sources.iter(), &self.folder, |text| self.warn(text));

        keep_earlier_record(&self.record);
        if let Err(error) = self.readers.close(&self.record) {
            self.warn(&format!("the run's record could not be written to {}: {error}", self.record.display()));
        }
        if let Some(why) = self.recorder.file.get().and_then(|file| file.as_ref()?.finish(PATIENCE)) {
            self.warn(&format!("{} is incomplete: {why}; the run cannot be replayed from it", self.recorder.path.display()));
        }
    }
}

/// Renames the record of the run's earlier process, which may be the only evidence of an override.
fn keep_earlier_record(record: &Path) {
    let mut names = (1..).map(|part: u32| record.with_extension(format!("{part}{EARLIER_PART_SUFFIX}")));
    if let Some(free) = names.find(|name| !name.exists()) {
        let _ = std::fs::rename(record, free);
    }
}

/// Makes its file when it is needed, because a run learns of the cluster's policies only after it has begun.
struct LateRecorder {
    path: PathBuf,
    run: String,
    printer: Printer,
    file: OnceLock<Option<FileRecorder>>,
    /// Where the recorded plugins come from.
    sources: Mutex<BTreeSet<PathBuf>>,
}

impl LateRecorder {
    /// Returns `None` if the recording cannot start: the run does not depend on it.
    fn start(&self) -> Option<&FileRecorder> {
        let warn = |error| {
            self.printer.print_warning(&format!("cannot record the plugins' calls in {}: {error}", self.path.display()))
        };
        self.file.get_or_init(|| FileRecorder::start(&self.path, &self.run).map_err(warn).ok()).as_ref()
    }
}

impl Recorder for LateRecorder {
    fn call(&self, call: CallRecord) {
        if let Some(file) = self.start() {
            self.sources.lock().insert(call.plugin.path.clone());
            file.call(call);
        }
    }
}
