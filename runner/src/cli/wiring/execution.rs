//! One run from the command line: readers, interrupts, the pipeline, the record.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use parking_lot::Mutex;
use runner_core::event::EventSink;
use runner_core::pipeline::{Failure, Interrupt, Operation, Outcome, Services, execute};
use runner_core::workflow::Workflow;
use runner_devkit::recording::FileRecorder;
use runner_host::{CallRecord, Recorder};
use runner_launch::blocking;
use runner_node::host::OpenRun;
use runner_policy::{builtins, large_settings};
use runner_report::history::EARLIER_PART_SUFFIX;
use runner_report::{Fanout, Printer};

use crate::cli::invocation::context::Context;
use crate::cli::invocation::stopwatch;
use crate::cli::print::output::Readers;

/// How long a slow disk may delay the end of the command.
const PATIENCE: Duration = Duration::from_secs(2);

/// Executes the run and shows how it ended. `begins` is called right before the run, returns its interrupt, and may add to its
/// services.
pub(crate) async fn execute_until(
    OpenRun { operation, plan, run_config, journal, state }: OpenRun<'_>,
    context: &Context,
    begins: impl FnOnce(&mut Services) -> Interrupt,
) -> Result<Outcome, Failure> {
    let mut commands = context.commands.for_run(&plan.endpoints, &run_config.trust);
    if let Some((_, setup)) = &journal.state().begun {
        commands.restore(setup, run_config.policy.has_rules());
    }
    let readers = Readers::new(context, &commands);
    let printer = context.printer;
    builtins::keep_copies(run_config.policy.plugins.iter().map(|plugin| &plugin.path), state.folder(), |text| {
        printer.print_warning(text)
    });
    let recording = state.recording_file(&plan.run);
    let (path, run) = (recording.clone(), plan.run.clone());
    let recorder = Arc::new(LateRecorder { path, run, printer, file: OnceLock::new(), sources: Mutex::default() });
    if !run_config.policy.plugins.is_empty() {
        recorder.start();
    }
    let to = Some(Arc::clone(&recorder) as Arc<dyn Recorder>);
    let session = run_config.session(&plan, operation != Operation::Join, readers.sink.clone());
    let sink: Arc<dyn EventSink> = match &session {
        Some(session) => Arc::new(Fanout(vec![readers.sink.clone(), commands.for_outside().before(session.reporter())])),
        None => readers.sink.clone(),
    };
    let mut services = run_config
        .services(&plan, &context.defaults, sink, to, session.as_ref(), move |text| printer.say_verbatim(&text))?;
    let for_notifiers = commands.for_outside();
    services.complete_event = Arc::new(move |event| for_notifiers.complete_event(event));
    services.shown_warnings = Arc::clone(&readers.warnings);
    services.first_seen_file = Some(state.locate_first_seen());
    let interrupt = begins(&mut services);
    let run = plan.run.clone();
    let mut kept = run_config.clone();
    if Workflow::parse(&plan).is_ok_and(|workflow| matches!(workflow, Workflow::Join { .. })) {
        large_settings::keep_apart(&mut kept.policy.plugins, state.folder());
    } else {
        // A promotion or a removal has its journal only in memory.
        kept.policy.plugins.clear();
    }
    let mut kept = serde_json::to_value(kept).unwrap_or_default();
    commands.store(&mut kept);
    let conclusion = execute(stopwatch::take_start(), operation, plan, kept, services, journal, interrupt).await;
    if let Some(session) = session {
        // A journal that cannot be read counts as unfinished, as the operator has to look at it.
        session.close(state.may_have_unfinished_run()).await;
    }
    let (record, folder) = (state.record_file(&run), state.folder().to_owned());
    // A slow disk must not hold up the runs of other clusters.
    blocking(move || {
        // The cluster's policies may have brought further built-in plugins.
        let sources = recorder.sources.lock().clone();
        builtins::keep_copies(sources.iter(), &folder, |text| printer.print_warning(text));
        keep_earlier_record(&record);
        if let Err(error) = readers.close(&record) {
            printer.print_warning(&format!("the run's record could not be written to {}: {error}", record.display()));
        }
        if let Some(why) = recorder.file.get().and_then(|file| file.as_ref()?.finish(PATIENCE)) {
            printer
                .print_warning(&format!("{} is incomplete: {why}; the run cannot be replayed from it", recording.display()));
        }
    })
    .await;
    Ok(conclusion.outcome)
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
