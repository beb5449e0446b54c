//! The signals that interrupt a command.

use async_trait::async_trait;
use runner_core::Failure;
use runner_core::pipeline::Interrupt;

/// Ctrl-C and its like. Each signal is meant for one run, or for the pause between two.
#[async_trait(?Send)]
pub trait Signals {
    /// Returns the interrupt of a run that begins now.
    fn listen(&self, run: Interruptible) -> Interrupt;

    /// Ends a run that has changed nothing, before a question. Until the next run, a signal ends the program.
    fn exit_at_signal(&self);

    /// Ends a run within a command that goes on.
    fn end_run(&self);

    /// Ends a run, and fails if a signal came during it.
    fn end_undisturbed_run(&self) -> Result<(), Failure>;

    /// Fails if a signal came since the last run ended.
    fn check_interrupt(&self) -> Result<(), Failure>;

    /// Waits between two runs until a signal comes.
    async fn wait_for_interrupt(&self);
}

/// The kinds of run, which an interrupt ends in different ways.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Interruptible {
    Join,
    Promotion,
    Removal,
}
