//! How a run has ended.

use std::ops::{Deref, DerefMut};

use crate::terms::Outcome;
use crate::{Failure, Problem};

/// The end of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Conclusion {
    /// How it ended.
    pub outcome: Outcome,
    /// How it ended in a sentence, and what to do next.
    pub problem: Problem,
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

impl Failure {
    /// Makes this failure the end of the run, with nothing added.
    pub(super) fn conclude(self) -> Conclusion {
        Conclusion { outcome: self.outcome, problem: self.problem }
    }
}
