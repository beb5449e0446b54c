//! Lets the node's workflows ask the operator, print, hear signals and show runs.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::oracle::Forecast;
use runner_core::pipeline::{Failure, Finding, Interrupt, Outcome, Severity};
use runner_core::run_log::RunLog;
use runner_node::connection::trust::Trust;
use runner_node::host::{Backend, Host, Interruptible, Operator, RealBackend, RunOutline, RunReport, Signals};
use runner_node::member::installer::Installer;
use runner_node::state::MemberState;
use runner_policy::defaults::Defaults;
use runner_report::{RunRecord, plan};

use self::run_report::TerminalReport;
use crate::cli::args::store::progress;
use crate::cli::invocation::context::{Context, Output};
use crate::cli::invocation::signals;
use crate::cli::print::confirm::{can_ask, confirmed};
use crate::cli::print::output::{print_findings, print_result};

mod run_report;

impl Host for Context {
    fn defaults(&self) -> &Defaults {
        &self.defaults
    }

    fn get_backend(&self) -> &dyn Backend {
        &RealBackend
    }

    fn say(&self, text: &str) {
        self.printer.say(&self.commands.complete(text));
    }

    fn say_cleaned(&self, text: &str) {
        self.printer.say(&self.printer.stderr.style.clean(&self.commands.complete(text)));
    }

    fn warn(&self, text: &str) {
        self.print_warning(text);
    }

    fn report_findings(&self, findings: &[Finding]) {
        print_findings(findings, self);
    }

    fn report_progress(&self, text: &str) {
        progress(self)(text);
    }

    fn report_policy_notes(&self, notes: &[Finding]) {
        for note in notes {
            match note.severity {
                Severity::Info if note.code == "no-policy" && self.global.verbose == 0 => {}
                Severity::Info => self.printer.say(&self.printer.stderr.style.clean(&note.message)),
                Severity::Warning | Severity::Error => self.printer.print_warning(&note.message),
            }
        }
    }

    fn report_forecast(&self, forecast: Forecast) {
        self.printer.say(&plan::text(&[forecast], self.printer.stderr.style));
    }

    fn report_result(&self, outcome: Outcome, message: String, is_changed: bool) {
        print_result(outcome, message, is_changed, self);
    }

    fn note_installer(&self, installer: Installer) {
        self.commands.defer_to(installer);
    }

    fn bind_commands(&self, problem: &mut Problem, endpoints: &[String], trust: &Trust) {
        self.commands.for_run(endpoints, trust).bind(problem);
    }

    fn announcer(&self) -> Box<dyn Fn(String) + Send + Sync> {
        let printer = self.printer;
        Box::new(move |text| printer.say_verbatim(&text))
    }

    fn complete(&self, text: &str) -> String {
        self.commands.complete(text)
    }

    fn complete_problem(&self, problem: &Problem) -> Problem {
        self.commands.complete_problem(problem)
    }

    fn keep_record(&self, state: &MemberState, log: &RunLog) {
        if let Some(traces) = self.telemetry.start_traces(&self.defaults.distribution, self.printer) {
            let spans = traces.create_sink(None);
            for event in &log.events {
                spans.emit(event.clone());
            }
        }
        let path = state.record_file(&log.run);
        let document = RunRecord::of_events(&log.events);
        if let Err(error) = document.write(&path) {
            self.warn(&format!("the run's record could not be written to {}: {error}", path.display()));
        }
    }

    fn open_report(&self, run: RunOutline<'_>) -> Arc<dyn RunReport> {
        Arc::new(TerminalReport::open(run, self))
    }
}

impl Operator for Context {
    fn is_present(&self) -> bool {
        can_ask() && self.global.output == Output::Text
    }

    fn ask(&self, question: &str) -> Option<bool> {
        confirmed(question)
    }
}

#[async_trait(?Send)]
impl Signals for Context {
    fn listen(&self, run: Interruptible) -> Interrupt {
        match run {
            Interruptible::Join => signals::listen(self.printer),
            Interruptible::Promotion => signals::listen_for_promotion(self.printer),
            Interruptible::Removal => signals::listen_for_removal(self.printer),
        }
    }

    fn exit_at_signal(&self) {
        signals::exit_at_signal();
    }

    fn end_run(&self) {
        signals::over();
    }

    fn end_undisturbed_run(&self) -> Result<(), Failure> {
        signals::over_undisturbed()
    }

    fn check_interrupt(&self) -> Result<(), Failure> {
        signals::between()
    }

    async fn wait_for_interrupt(&self) {
        signals::stop_requested().await;
    }
}
