//! A guard's refusal, which cannot be made without a code.
//!
//! [`Failure`] is released and has no room for a code. So a guard returns a [`Refusal`], and a function that can also fail in
//! other ways returns a [`CommandError`]. Neither converts to a `Failure` by itself, so `?` never drops a code.

use std::fmt;
use std::ops::{Deref, DerefMut};

pub use self::code::Code;
use crate::Problem;
use crate::pipeline::{Failure, Outcome};
use crate::printed_command::render_plainly;

mod code;

/// Why a guard does not let a command go on. The command exits with 10.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refusal {
    code: Code,
    /// The codes of further reasons that the message names.
    further_codes: Vec<Code>,
    problem: Problem,
}

/// Why a command has not done its work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum CommandError {
    /// A guard has refused.
    Refused(Refusal),
    /// Something else went wrong. The outcome serves as the code.
    Failed(Failure),
}

impl Refusal {
    /// Creates a refusal from a sentence, or from a problem with hints.
    pub fn new(code: Code, problem: impl Into<Problem>) -> Self {
        Self { code, further_codes: Vec::new(), problem: problem.into() }
    }

    /// Returns the code of the first reason.
    pub fn code(&self) -> Code {
        self.code
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.problem.hints.push(hint.into());
        self
    }

    /// Joins two refusals, so that an operator can deal with both before the next try.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.further_codes.extend([other.code].into_iter().chain(other.further_codes));
        self.and_problem(other.problem)
    }

    /// Adds a problem that would make the next try fail.
    #[must_use]
    pub fn and_problem(self, other: Problem) -> Self {
        Self { problem: self.problem.and(other), ..self }
    }

    /// Returns the message with the codes in square brackets.
    pub fn write_headline(&self) -> String {
        let codes = [&self.code].into_iter().chain(&self.further_codes);
        codes.fold(self.message.clone(), |text, code| format!("{text} [{}]", code.name()))
    }

    /// Returns the failure that a released function promises.
    pub fn without_code(self) -> Failure {
        self.problem.ends(Outcome::CheckRefused)
    }
}

impl CommandError {
    /// Returns the outcome, which decides the exit status.
    pub fn outcome(&self) -> Outcome {
        match self {
            Self::Refused(_) => Outcome::CheckRefused,
            Self::Failed(failure) => failure.outcome,
        }
    }

    /// Returns the word that scripts match on.
    pub fn code(&self) -> &'static str {
        match self {
            Self::Refused(refusal) => refusal.code.name(),
            Self::Failed(failure) => failure.outcome.name(),
        }
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<String>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Returns the message, with a refusal's codes in square brackets.
    pub fn write_headline(&self) -> String {
        match self {
            Self::Refused(refusal) => refusal.write_headline(),
            Self::Failed(failure) => failure.message.clone(),
        }
    }

    /// Returns the failure that a released function promises.
    pub fn without_code(self) -> Failure {
        match self {
            Self::Refused(refusal) => refusal.without_code(),
            Self::Failed(failure) => failure,
        }
    }
}

/// Writes the headline and a line for each hint, without an invocation's flags.
impl fmt::Display for Refusal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.hints.iter().fold(self.write_headline(), |text, hint| format!("{text}\nhint: {hint}"));
        f.write_str(&render_plainly(&text))
    }
}

impl From<Refusal> for CommandError {
    fn from(refusal: Refusal) -> Self {
        Self::Refused(refusal)
    }
}

impl From<Failure> for CommandError {
    fn from(failure: Failure) -> Self {
        Self::Failed(failure)
    }
}

impl Deref for Refusal {
    type Target = Problem;

    fn deref(&self) -> &Problem {
        &self.problem
    }
}

impl DerefMut for Refusal {
    fn deref_mut(&mut self) -> &mut Problem {
        &mut self.problem
    }
}

impl Deref for CommandError {
    type Target = Problem;

    fn deref(&self) -> &Problem {
        match self {
            Self::Refused(refusal) => refusal,
            Self::Failed(failure) => failure,
        }
    }
}

impl DerefMut for CommandError {
    fn deref_mut(&mut self) -> &mut Problem {
        match self {
            Self::Refused(refusal) => refusal,
            Self::Failed(failure) => failure,
        }
    }
}
