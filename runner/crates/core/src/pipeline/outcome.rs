//! How a run can end, and why a step can fail.

use std::ops::{Deref, DerefMut};

use super::PluginFault;
use crate::Problem;
use crate::cluster::{Class, ClusterError};
use crate::terms::Outcome;

/// Why a step failed. Everything that can be undone is undone before this becomes the run's outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The run's outcome if the undo succeeds.
    pub outcome: Outcome,
    /// What is wrong, and what to do about it.
    pub problem: Problem,
}

/// The end of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conclusion {
    /// How it ended.
    pub outcome: Outcome,
    /// How it ended in a sentence, and what to do next.
    pub problem: Problem,
}

impl Failure {
    /// Creates a failure without hints.
    pub fn new(outcome: Outcome, message: impl Into<String>) -> Self {
        Problem::new(message).ends(outcome)
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.problem = self.problem.hint(hint);
        self
    }

    /// Creates the failure of an interrupted run (Ctrl-C or SIGTERM).
    pub fn interrupted() -> Self {
        Self::new(Outcome::Interrupted, "interrupted")
    }

    /// Creates the failure for input that cannot be used; nothing has been changed.
    pub fn bad_input(problem: impl Into<Problem>) -> Self {
        problem.into().ends(Outcome::BadInput)
    }

    /// Creates the failure for a problem of the launcher.
    pub fn launch(problem: Problem) -> Self {
        problem.ends(Outcome::RolledBack)
    }

    /// Creates the failure for a call to the cluster that failed while `doing`.
    pub fn cluster(doing: &str, error: &ClusterError) -> Self {
        let outcome = match error.reason.class() {
            Class::Fatal => Outcome::RolledBack,
            Class::Retry | Class::WaitForOther | Class::Ambiguous => Outcome::Unreachable,
        };
        let mut failure = Self::new(outcome, format!("{doing}: {error}"));
        failure.hints.extend(error.advise().map(str::to_owned));
        failure
    }

    /// Creates the failure for a member whose etcd has stopped by itself. The last lines of its log are the reason.
    pub fn stopped(log: &[String]) -> Self {
        let last = log.last().map_or("it logged nothing", String::as_str);
        let mut failure = Self::new(Outcome::RolledBack, format!("the member's etcd has stopped: {last}"));
        let before = log.len().saturating_sub(6);
        failure.hints.extend(log[before..log.len().saturating_sub(1)].iter().map(|line| format!("it logged: {line}")));
        failure
    }

    /// Makes this failure the end of the run, with nothing added.
    pub(super) fn conclude(self) -> Conclusion {
        Conclusion { outcome: self.outcome, problem: self.problem }
    }

    /// Creates the failure for a plugin that did not answer.
    pub(crate) fn plugin(plugin: &str, fault: &PluginFault) -> Self {
        let mut failure = Self::new(Outcome::PluginFailed, format!("{plugin}: {}", fault.message));
        failure.hints.extend(fault.log.iter().rev().take(5).rev().map(|line| format!("{plugin} logged: {line}")));
        failure
    }
}

impl Problem {
    /// Turns the problem into the failure of a step or a command, with this outcome.
    pub fn ends(self, outcome: Outcome) -> Failure {
        Failure { outcome, problem: self }
    }
}

impl Deref for Failure {
    type Target = Problem;

    fn deref(&self) -> &Problem {
        &self.problem
    }
}

impl DerefMut for Failure {
    fn deref_mut(&mut self) -> &mut Problem {
        &mut self.problem
    }
}

impl Deref for Conclusion {
    type Target = Problem;

    fn deref(&self) -> &Problem {
        &self.problem
    }
}

impl DerefMut for Conclusion {
    fn deref_mut(&mut self) -> &mut Problem {
        &mut self.problem
    }
}
