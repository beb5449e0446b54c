//! Lets the node's workflows print, hear signals and execute runs.

use async_trait::async_trait;
use runner_core::plain_record::PlainRecord;
use runner_node::defaults::Defaults;
use runner_node::host::{Host, OpenRun, Signals};

use super::execution::execute_until;
use crate::cli::invocation::context::Context;
use crate::cli::invocation::signals;
use crate::pipeline::{Failure, Interrupt, Outcome};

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

    fn announcer(&self) -> Box<dyn Fn(String) + Send + Sync> {
        let printer = self.printer;
        Box::new(move |text| printer.say(&text))
    }

    fn complete(&self, text: &str) -> String {
        self.commands.complete(text)
    }

    fn trace(&self, record: &PlainRecord) {
        if let Some(traces) = self.telemetry.start_traces(&self.defaults.distribution, self.printer) {
            traces.add_run(record);
        }
    }

    async fn execute(&self, run: OpenRun<'_>) -> Result<Outcome, Failure> {
        execute_until(run, self, |_| self.listen()).await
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
