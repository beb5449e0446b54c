//! What `runner plugin test` and `runner policy test` share: which scenarios they run, and how they report the results.

use std::path::{Path, PathBuf};
use std::time::Duration;

use runner_core::Failure;
use runner_devkit::scenario;
use runner_devkit::scenario::{Report, Scenario, Subject};

use crate::cli::invocation::context::{CommandResult, Context, Output};
use crate::cli::invocation::exit_status::ExitStatus;
use crate::cli::invocation::output_file;
use runner_core::human::count_noun;

/// Arguments about the scenarios of a test.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct ScenarioArgs {
    /// Only the scenarios with this text in their name
    #[arg(short = 'k', long, value_name = "TEXT")]
    only: Option<String>,
    /// Also write the results to this file as JUnit XML
    #[arg(long, value_name = "FILE")]
    junit: Option<PathBuf>,
}

impl ScenarioArgs {
    /// Reads the scenarios of the given files and folders, or else of the default folder. Returns each with its file,
    /// and never none.
    pub(crate) fn read(
        &self,
        subject: Subject,
        given: &[PathBuf],
        default: PathBuf,
    ) -> Result<Vec<(String, Scenario)>, Failure> {
        self.junit.iter().try_for_each(|path| output_file::JUNIT.check_replaceable(path))?;
        if given.is_empty() && !default.is_dir() {
            let after = if subject == Subject::Policy { "policy" } else { "plugin" };
            return Err(Failure::bad_input(format!("there are no scenarios: {} is not a directory", default.display()))
                .hint(format!("give scenario files as arguments after the {after}, or put them into that directory")));
        }
        let mut found = Vec::new();
        for path in given.iter().chain(given.is_empty().then_some(&default)) {
            for file in list_files(path)? {
                let scenarios = scenario::read_for(subject, &file).map_err(Failure::bad_input)?;
                found.extend(scenarios.into_iter().map(|scenario| (file.display().to_string(), scenario)));
            }
        }
        if let Some(text) = &self.only {
            found.retain(|(_, scenario)| scenario.name.contains(text.as_str()));
            if found.is_empty() {
                return Err(Failure::bad_input(format!("no scenario has {text:?} in its name")));
            }
        }
        Ok(found)
    }

    /// Reports the end of the test of `tested`. A test that could not run gets a JUnit file too, so that CI does not
    /// show that of an earlier one.
    pub(crate) fn finish(&self, tested: &Path, reports: Result<Vec<Report>, Failure>, context: &Context) -> CommandResult {
        let written = self.write_junit(&tested.display().to_string(), &reports, context);
        let reports = reports.map_err(|failure| written.clone().err().unwrap_or(failure))?;
        show_summary(&reports, context);
        written?;
        Ok(if reports.iter().all(|report| report.passed) { ExitStatus::Success } else { ExitStatus::Differs })
    }

    /// Returns the real path of the JUnit file, which need not exist yet.
    pub(crate) fn locate_junit(&self) -> Option<PathBuf> {
        let path = std::path::absolute(self.junit.as_ref()?).ok()?;
        path.ancestors().find_map(|above| Some(above.canonicalize().ok()?.join(path.strip_prefix(above).ok()?)))
    }

    fn write_junit(&self, name: &str, reports: &Result<Vec<Report>, Failure>, context: &Context) -> Result<(), Failure> {
        let Some(path) = &self.junit else { return Ok(()) };
        output_file::JUNIT.check_replaceable(path)?;
        let document = match reports {
            Ok(reports) => scenario::format_junit(name, reports),
            Err(failure) => scenario::format_junit_error(name, failure, &context.renderer),
        };
        let write = || {
            path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
            std::fs::write(path, document)
        };
        write().map_err(|error| Failure::bad_input(format!("--junit: cannot write {}: {error}", path.display())))
    }
}

/// Prints one scenario's result. Returns it without the log, unless that was asked for or explains a failure.
pub(crate) fn show_report(mut report: Report, context: &Context) -> Report {
    if context.global.verbose == 0 && report.passed {
        report.log.clear();
    }
    if context.global.output == Output::Text {
        let style = context.printer.stdout.style;
        for (n, line) in report.to_string().lines().enumerate() {
            // The line may contain the plugin's own text.
            let line = style.clean(line);
            let _ = context.printer.data(&match (n, report.passed) {
                (0, true) => style.green(&line),
                (0, false) => style.red(&line),
                _ => line,
            });
        }
        for line in report.log.iter().filter(|_| report.passed) {
            let _ = context.printer.data(&style.dim(&style.clean(&format!("      it logged {line}"))));
        }
    }
    report
}

fn show_summary(reports: &[Report], context: &Context) {
    let failed = reports.iter().filter(|r| !r.passed).count();
    let passed = reports.len() - failed;
    let _ = match context.global.output {
        Output::Json => {
            let all = serde_json::json!({ "passed": passed, "failed": failed, "scenarios": reports });
            context.printer.data(&format!("{all:#}"))
        }
        Output::Text => {
            let took: Duration = reports.iter().map(|r| r.took).sum();
            let ms = took.as_millis();
            context
                .printer
                .data(&format!("{}: {passed} passed, {failed} failed ({ms} ms)", count_noun(reports.len(), "scenario")))
        }
    };
}

/// Returns this file, or the scenario files of this folder, sorted.
fn list_files(path: &Path) -> Result<Vec<PathBuf>, Failure> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let entries = std::fs::read_dir(path).map_err(|e| Failure::bad_input(format!("cannot read {}: {e}", path.display())))?;
    let is_yaml = |path: &PathBuf| path.extension().is_some_and(|e| e == "yaml" || e == "yml");
    let mut inside: Vec<PathBuf> = entries.flatten().map(|entry| entry.path()).filter(is_yaml).collect();
    if inside.is_empty() {
        return Err(Failure::bad_input(format!("the directory {} has no scenario (*.yaml) in it", path.display())));
    }
    inside.sort();
    Ok(inside)
}
