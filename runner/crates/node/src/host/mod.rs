//! What the workflows need of the program that runs them.

use std::sync::Arc;

use runner_core::cluster::oracle::Forecast;
use runner_core::event::run_log::RunLog;
use runner_core::message::{Message, Renderer};
use runner_core::terms::Outcome;
use runner_core::{Finding, Problem};
use runner_policy::defaults::Defaults;

pub use self::backend::{Announcer, Backend, LockHolder, RealBackend};
pub use self::operator::Operator;
pub use self::run_report::{RunOutline, RunReport};
pub use self::signals::{Interruptible, Signals};
use crate::connection::trust::Trust;
use crate::member::installer::Installer;
use crate::state::MemberState;

mod backend;
mod operator;
mod run_report;
mod signals;

/// The program's settings and its terminal.
pub trait Host: Operator + Signals + Sync {
    fn defaults(&self) -> &Defaults;

    fn get_backend(&self) -> &dyn Backend;

    /// Shows a message, with this invocation's flags in its commands.
    fn show(&self, tone: Tone, message: Message);

    /// Reports findings that belong to no run.
    fn report_findings(&self, findings: &[Finding]);

    /// Shows what is being fetched or compiled.
    fn report_progress(&self, text: &str);

    /// Shows which policy applies, to an operator who is about to confirm a change.
    fn report_policy_notes(&self, notes: &[Finding]);

    /// Shows whether etcd would accept a change.
    fn report_forecast(&self, forecast: Forecast);

    /// Reports the success of a command that needed no run.
    fn report_result(&self, outcome: Outcome, message: Message, is_changed: bool);

    /// Spells the commands in messages for this kind of node from now on. The first call counts.
    fn note_installer(&self, installer: Installer);

    /// Gives the commands in a problem the flags that lead to this cluster.
    fn bind_commands(&self, problem: &mut Problem, endpoints: &[String], trust: &Trust);

    /// Returns a function that says things from another task.
    fn announcer(&self) -> Announcer;

    /// Returns the renderer for the operator's terminal.
    fn get_renderer(&self) -> &dyn Renderer;

    /// Returns the renderer for readers outside this node, such as notifiers.
    fn get_outside_renderer(&self) -> Arc<dyn Renderer>;

    /// Writes the record of a run that does not go through the pipeline, and sends its spans. Neither changes the exit status.
    fn keep_record(&self, state: &MemberState, log: &RunLog);

    /// Opens the output and the record of a run that goes through the pipeline.
    fn open_report(&self, run: RunOutline<'_>) -> Arc<dyn RunReport>;
}

/// How a message is shown.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Tone {
    Plain,
    /// As one line without control characters, because it has other members' words in it.
    Cleaned,
    Warning,
}

impl dyn Host + '_ {
    pub(crate) fn say(&self, message: impl Into<Message>) {
        self.show(Tone::Plain, message.into());
    }

    pub(crate) fn say_cleaned(&self, message: impl Into<Message>) {
        self.show(Tone::Cleaned, message.into());
    }

    pub(crate) fn warn(&self, message: impl Into<Message>) {
        self.show(Tone::Warning, message.into());
    }
}
