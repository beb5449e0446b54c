//! What the workflows need of the program that runs them.

use std::sync::Arc;

use async_trait::async_trait;
use runner_core::Problem;
use runner_core::pipeline::{Failure, Finding, Interrupt, JoinPlan, Journal, Operation, Outcome};
use runner_core::run_log::RunLog;
use runner_policy::defaults::Defaults;

use crate::setup::run_config::RunConfig;
use crate::setup::trust::Trust;
use crate::state::MemberState;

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

    /// Executes a run through the pipeline, and shows how it ended.
    async fn execute(&self, run: OpenRun<'_>) -> Result<Outcome, Failure>;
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

/// A run of the pipeline whose journal is open.
pub struct OpenRun<'a> {
    pub operation: Operation,
    pub plan: JoinPlan,
    pub run_config: &'a RunConfig,
    pub journal: Journal,
    /// The folder for its record.
    pub state: &'a MemberState,
}

impl<'a> OpenRun<'a> {
    /// Opens a promotion or a removal. It keeps no journal, as it can simply be tried again after an interruption.
    pub fn without_journal(plan: JoinPlan, run_config: &'a RunConfig, state: &'a MemberState) -> Result<Self, Failure> {
        let journal = Journal::in_memory(&Arc::default()).map_err(|error| Failure::bad_input(error.to_string()))?;
        Ok(Self { operation: Operation::Join, plan, run_config, journal, state })
    }
}
