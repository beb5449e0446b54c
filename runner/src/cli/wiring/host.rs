//! Lets the node's workflows print, hear signals and show runs.

use std::sync::Arc;
use std::time::Duration;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::cluster::Cluster as _;
use runner_core::pipeline::{Failure, Finding, Interrupt};
use runner_core::run_log::RunLog;
use runner_node::host::{Host, RunOutline, RunReport, Signals};
use runner_node::setup::trust::Trust;
use runner_node::state::MemberState;
use runner_policy::defaults::Defaults;
use runner_report::RunRecord;
use tokio::time::timeout;

use super::policy_status::OwnPolicy;
use super::run_report::TerminalReport;
use crate::cli::args::store::StoreArgs;
use crate::cli::invocation::context::Context;
use crate::cli::invocation::signals;
use crate::cli::print::output::print_findings;

/// How long the news of a recovery waits for the cluster's policies, which may have notifiers.
const POLICY_READ_TIMEOUT: Duration = Duration::from_secs(2);

#[async_trait(?Send)]
impl Host for Context {
    fn defaults(&self) -> &Defaults {
        &self.defaults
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

    async fn notify(&self, log: &RunLog, trust: Trust, endpoints: Vec<String>) {
        // A recovery that has failed leaves no member to ask, and has said so.
        let read_keys = async { trust.client_if_known().ok()?.read_policy_keys(endpoints.first()?).await.ok() };
        let answer = timeout(POLICY_READ_TIMEOUT, read_keys).await;
        if answer.is_err() {
            self.warn("the cluster's policies were not read in time, so their notifiers, if any, are not called");
        }
        let keys = answer.ok().flatten().unwrap_or_default();
        let own = OwnPolicy::read(&StoreArgs::of_variable(), &self.defaults);
        own.notify(&keys.list_stored(), log, None, trust, endpoints, self).await;
    }

    fn open_report(&self, run: RunOutline<'_>) -> Arc<dyn RunReport> {
        Arc::new(TerminalReport::open(run, self))
    }
}

#[async_trait(?Send)]
impl Signals for Context {
    fn listen(&self) -> Interrupt {
        signals::listen(self.printer)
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
