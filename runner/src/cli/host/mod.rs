//! Lets the node's workflows ask the operator, print, hear signals and show runs.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::cluster::oracle::Forecast;
use runner_core::code::Code;
use runner_core::event::run_log::RunLog;
use runner_core::message::{Message, Renderer};
use runner_core::pipeline::Interrupt;
use runner_core::terms::{Outcome, Severity};
use runner_core::{Failure, Finding, Problem};
use runner_node::connection::trust::Trust;
use runner_node::host::{Backend, Host, Interruptible, Operator, RealBackend, RunOutline, RunReport, Signals, Tone};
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

    fn show(&self, tone: Tone, message: Message) {
        match tone {
            Tone::Plain => self.say(message),
            Tone::Cleaned => self.say_cleaned(message),
            Tone::Warning => self.print_warning(message),
        }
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
                Severity::Info if note.code == Code::NoPolicy && self.global.verbose == 0 => {}
                Severity::Info => self.say_cleaned(&note.message),
                Severity::Warning | Severity::Error => self.printer.print_warning(&self.render(&note.message)),
            }
        }
    }

    fn report_forecast(&self, forecast: Forecast) {
        self.printer.say(&plan::text(&[forecast.render(&self.renderer)], self.printer.stderr.style));
    }

    fn report_result(&self, outcome: Outcome, message: Message, is_changed: bool) {
        print_result(outcome, message, is_changed, self);
    }

    fn note_installer(&self, installer: Installer) {
        self.renderer.defer_to(installer);
    }

    fn bind_commands(&self, problem: &mut Problem, endpoints: &[String], trust: &Trust) {
        self.renderer.for_run(endpoints, trust).bind(problem);
    }

    fn announcer(&self) -> Box<dyn Fn(String) + Send + Sync> {
        let printer = self.printer;
        Box::new(move |text| printer.say_verbatim(&text))
    }

    fn get_renderer(&self) -> &dyn Renderer {
        &self.renderer
    }

    fn get_outside_renderer(&self) -> Arc<dyn Renderer> {
        Arc::new(self.renderer.for_outside())
    }

    fn keep_record(&self, state: &MemberState, log: &RunLog) {
        if let Some(traces) = self.telemetry.start_traces(&self.defaults.distribution, self.printer) {
            let spans = traces.create_sink(None);
            for event in log.render(&self.renderer.for_outside()) {
                spans.emit(event);
            }
        }
        let path = state.record_file(&log.run);
        let document = RunRecord::of_events(&log.render(&self.renderer));
        if let Err(error) = document.write(&path) {
            self.print_warning(format!("the run's record could not be written to {}: {error}", path.display()));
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
