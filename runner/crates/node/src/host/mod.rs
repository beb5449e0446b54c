//! What the workflows need of the program that runs them.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::pipeline::{Failure, Finding, Interrupt};
use runner_core::run_log::RunLog;
use runner_policy::defaults::Defaults;

pub use self::run_report::{RunOutline, RunReport};
use crate::setup::trust::Trust;
use crate::state::MemberState;

mod run_report;

/// The program's settings and its terminal.
#[async_trait(?Send)]
pub trait Host: Signals + Sync {
    fn defaults(&self) -> &Defaults;

    fn say(&self, text: &str);

    /// Says a line that has other members' words in it, without their control characters.
    fn say_cleaned(&self, text: &str);

    fn warn(&self, text: &str);

    /// Reports findings that belong to no run.
    fn report_findings(&self, findings: &[Finding]);

    /// Returns a function that says things from another task.
    fn announcer(&self) -> Box<dyn Fn(String) + Send + Sync>;

    /// Returns the text with this invocation's flags in its commands.
    fn complete(&self, text: &str) -> String;

    /// Does the same for a problem and its hints.
    fn complete_problem(&self, problem: &Problem) -> Problem;

    /// Writes the record of a run that does not go through the pipeline, and sends its spans. Neither changes the exit status.
    fn keep_record(&self, state: &MemberState, log: &RunLog);

    /// Tells the notifiers of this node's policy how such a run has ended.
    async fn notify(&self, log: &RunLog, trust: Trust, endpoints: Vec<String>);

    /// Opens the output and the record of a run that goes through the pipeline.
    fn open_report(&self, run: RunOutline<'_>) -> Arc<dyn RunReport>;
}

/// Ctrl-C and its like. Each signal is meant for one run, or for the pause between two.
#[async_trait(?Send)]
pub trait Signals {
    /// Returns the interrupt of a run that begins now.
    fn listen(&self) -> Interrupt;

    /// Ends a run within a command that goes on.
    fn end_run(&self);

    /// Ends a run, and fails if a signal came during it.
    fn end_undisturbed_run(&self) -> Result<(), Failure>;

    /// Fails if a signal came since the last run ended.
    fn check_interrupt(&self) -> Result<(), Failure>;

    /// Waits between two runs until a signal comes.
    async fn wait_for_interrupt(&self);
}
