//! Connects a command's runs to its metrics and spans.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use clap::{Arg, ArgMatches, Command, value_parser};
use runner_telemetry::{FinishedCommand, Textfile, Traces, WatchMetrics};

use super::context::Context;
use super::output_file;
use crate::event::EventSink;
use crate::report::Printer;

const METRICS_FILE_FLAG: &str = "metrics-file";

/// The commands that have that flag. Those that only show something must not replace the file of a change.
const MEASURED_COMMANDS: [&str; 12] = [
    "init",
    "check",
    "join",
    "kubeadm-join",
    "promote",
    "replace",
    "remove",
    "leave",
    "snapshot",
    "resume",
    "rollback",
    "recover",
];

/// Where the runs of this process are measured.
#[derive(Clone, Default)]
pub(super) struct Telemetry {
    textfile: Option<Arc<CommandFile>>,
    /// Set up for the first run, so that other commands start nothing.
    traces: Arc<OnceLock<Option<Traces>>>,
    pub(super) watch: Option<Arc<WatchMetrics>>,
}

struct CommandFile {
    file: Textfile,
    command: String,
    began: Instant,
}

/// Adds `--metrics-file` to a command that is measured.
pub(super) fn add_metrics_file(command: Command) -> Command {
    if !MEASURED_COMMANDS.contains(&command.get_name()) {
        return command;
    }
    command.arg(
        Arg::new(METRICS_FILE_FLAG)
            .long(METRICS_FILE_FLAG)
            .value_name("FILE")
            .value_parser(value_parser!(PathBuf))
            .env("RUNNER_METRICS_FILE")
            .help_heading("Monitoring")
            .help("Write how the command ended to this file, for node_exporter's textfile collector; its name must end in .prom"),
    )
}

impl Telemetry {
    /// Reads the program's arguments. Touches no file.
    pub(super) fn new(matches: &ArgMatches) -> Self {
        let textfile = matches.subcommand().and_then(|(command, matches)| {
            let path = matches.try_get_one::<PathBuf>(METRICS_FILE_FLAG).ok()??;
            Some(Arc::new(CommandFile {
                file: Textfile::new(path.clone()),
                command: command.to_owned(),
                began: Instant::now(),
            }))
        });
        Self { textfile, ..Self::default() }
    }

    /// Writes the file and sends the last spans. Neither changes the exit status. The runtime must still be there.
    pub(super) fn finish(&self, exit_status: u8, printer: Printer) {
        if let Some(CommandFile { file, command, began }) = self.textfile.as_deref() {
            let is_for_collector = file.path().extension().is_some_and(|extension| extension == "prom");
            let finished = FinishedCommand { name: command, exit_status, duration: began.elapsed() };
            let written = match output_file::METRICS.check_replaceable(file.path()) {
                Err(failure) if !is_for_collector => Err(std::io::Error::other(failure.problem.message)),
                _ => file.write(&finished),
            };
            if let Err(error) = written {
                printer.print_warning(&format!("the metrics could not be written to {}: {error}", file.path().display()));
            }
        }
        if let Some(Some(traces)) = self.traces.get() {
            traces.finish();
        }
    }
}

/// Starts the export of spans if it is wanted and has not started yet.
pub(super) fn start_traces(context: &Context) -> Option<&Traces> {
    let program = &context.defaults.distribution;
    let printer = Printer { cluster: None, ..context.printer };
    let warn = Arc::new(move |text: &str| printer.print_warning(text));
    context.telemetry.traces.get_or_init(|| Traces::from_environment(program.name(), program.version(), warn)).as_ref()
}

/// Returns the readers that measure one run.
pub(super) fn create_sinks(context: &Context) -> impl Iterator<Item = Arc<dyn EventSink>> {
    let Telemetry { textfile, watch, .. } = &context.telemetry;
    let sinks = [
        textfile.as_ref().map(|textfile| textfile.file.create_sink()),
        watch.as_ref().map(|metrics| metrics.create_sink()),
        start_traces(context).map(|traces| traces.create_sink(context.printer.cluster)),
    ];
    sinks.into_iter().flatten()
}
