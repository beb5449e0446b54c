//! The released type of failures, which has no room for a code.

use std::ops::{Deref, DerefMut};

use crate::cluster::ClusterError;
use crate::terms::Outcome;
use crate::{Problem, pipeline};

/// Why a step failed. Everything that can be undone is undone before this becomes the run's outcome.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The run's outcome if the undo succeeds.
    pub outcome: Outcome,
    /// What is wrong, and what to do about it.
    pub problem: Problem,
}

impl Failure {
    /// Creates a failure without hints.
    pub fn new(outcome: Outcome, message: impl Into<String>) -> Self {
        Problem::new(message).ends(outcome)
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(self, hint: impl Into<String>) -> Self {
        self.problem.hint(hint).ends(self.outcome)
    }

    /// Creates the failure of an interrupted run (Ctrl-C or SIGTERM).
    pub fn interrupted() -> Self {
        pipeline::Failure::interrupted().into()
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
        pipeline::Failure::cluster(doing, error).into()
    }

    /// Creates the failure for a member whose etcd has stopped by itself. The last lines of its log are the reason.
    pub fn stopped(log: &[String]) -> Self {
        pipeline::Failure::stopped(log).into()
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

impl From<pipeline::Failure> for Failure {
    fn from(failure: pipeline::Failure) -> Self {
        failure.problem.ends(failure.outcome)
    }
}
