//! Connects a command's runs to its metrics and spans.

use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use std::time::Instant;

use clap::{Arg, ArgMatches, Command, value_parser};
use runner_core::event::EventSink;
use runner_policy::distribution::Edition;
use runner_report::Printer;
use runner_telemetry::{FinishedCommand, Textfile, Traces, WatchMetrics};

use super::output_file;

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
pub(crate) struct Telemetry {
    textfile: Option<Arc<CommandFile>>,
    /// Set up for the first run, so that other commands start nothing.
    traces: Arc<OnceLock<Option<Traces>>>,
    pub(crate) watch: Option<Arc<WatchMetrics>>,
}

struct CommandFile {
    file: Textfile,
    command: String,
    began: Instant,
}

/// Adds `--metrics-file` to a command that is measured.
pub(crate) fn add_metrics_file(command: Command) -> Command {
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
    pub(crate) fn new(matches: &ArgMatches) -> Self {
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

    /// Starts the export of spans if it is wanted and has not started yet.
    pub(crate) fn start_traces(&self, program: &Edition, printer: Printer) -> Option<&Traces> {
        let printer = Printer { cluster: None, ..printer };
        let warn = Arc::new(move |text: &str| printer.print_warning(text));
        self.traces.get_or_init(|| Traces::from_environment(program.name(), program.version(), warn)).as_ref()
    }

    /// Returns the readers that measure one run.
    pub(crate) fn create_sinks(&self, program: &Edition, printer: Printer) -> impl Iterator<Item = Arc<dyn EventSink>> {
        let sinks = [
            self.textfile.as_ref().map(|textfile| textfile.file.create_sink()),
            self.watch.as_ref().map(|metrics| metrics.create_sink()),
            self.start_traces(program, printer).map(|traces| traces.create_sink(printer.cluster)),
        ];
        sinks.into_iter().flatten()
    }

    /// Writes the file and sends the last spans. Neither changes the exit status. The runtime must still be there.
    pub(crate) fn finish(&self, exit_status: u8, printer: Printer) {
        if let Some(CommandFile { file, command, began }) = self.textfile.as_deref() {
            let is_for_collector = file.path().extension().is_some_and(|extension| extension == "prom");
            let finished = FinishedCommand { name: command, exit_status, duration: began.elapsed() };
            let written = match output_file::METRICS.check_replaceable(file.path()) {
                Err(failure) if !is_for_collector => Err(std::io::Error::other(failure.message.quote())),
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
