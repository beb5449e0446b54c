//! How a run has ended.

use std::ops::{Deref, DerefMut};

use crate::Problem;
use crate::terms::Outcome;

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
