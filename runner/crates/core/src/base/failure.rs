//! The one error type of steps and commands.

use std::ops::{Deref, DerefMut};

use crate::code::Code;
use crate::message::Message;
use crate::message::testing::Plain;
use crate::terms::Outcome;
use crate::{Problem, message};

/// Why a step or a command has not done its work.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// Decides the exit status. In a run, it is the outcome if the undo succeeds.
    pub outcome: Outcome,
    /// What is wrong, and what to do about it.
    pub problem: Problem,
    /// The code of each guard that has refused, in the order of the message.
    codes: Vec<Code>,
}

impl Failure {
    /// Creates a failure from a sentence, or from a problem with hints.
    pub fn new(outcome: Outcome, problem: impl Into<Problem>) -> Self {
        Self { outcome, problem: problem.into(), codes: Vec::new() }
    }

    /// Creates a guard's refusal, with which the command exits with 10.
    pub fn refusal(code: Code, problem: impl Into<Problem>) -> Self {
        Self { outcome: Outcome::CheckRefused, problem: problem.into(), codes: vec![code] }
    }

    /// Returns the code of the first guard that has refused, or `None` if this is no refusal.
    pub fn code(&self) -> Option<Code> {
        self.codes.first().copied()
    }

    /// Returns the word that scripts match on: a refusal's code, or else the outcome.
    pub fn name_code(&self) -> &'static str {
        self.code().map_or(self.outcome.name(), Code::name)
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<Message>) -> Self {
        self.problem.hints.push(hint.into());
        self
    }

    /// Joins two refusals, so that an operator can deal with both before the next try.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.codes.extend(other.codes);
        self.and_problem(other.problem)
    }

    /// Adds a problem that would make the next try fail.
    #[must_use]
    pub fn and_problem(self, other: Problem) -> Self {
        Self { problem: self.problem.and(other), ..self }
    }

    /// Returns the failure with another outcome, which then also serves as its code.
    #[must_use]
    pub fn with_outcome(self, outcome: Outcome) -> Self {
        Self::new(outcome, self.problem)
    }

    /// Returns the message, with a refusal's codes in square brackets.
    pub fn write_headline(&self) -> Message {
        self.codes.iter().fold(self.message.clone(), |text, code| message!("{} [{code}]", text))
    }

    /// Creates the failure of an interrupted run (Ctrl-C or SIGTERM).
    pub fn interrupted() -> Self {
        Self::new(Outcome::Interrupted, "interrupted")
    }

    /// Creates the failure for input that cannot be used; nothing has been changed.
    pub fn bad_input(problem: impl Into<Problem>) -> Self {
        Self::new(Outcome::BadInput, problem)
    }

    /// Creates the failure for a problem of the launcher.
    pub fn launch(problem: Problem) -> Self {
        Self::new(Outcome::RolledBack, problem)
    }

    /// Creates the failure for a member whose etcd has stopped by itself. The last lines of its log are the reason.
    pub fn stopped(log: &[String]) -> Self {
        let last = log.last().map_or("it logged nothing", String::as_str);
        let mut failure = Self::new(Outcome::RolledBack, format!("the member's etcd has stopped: {last}"));
        let earlier = &log[log.len().saturating_sub(6)..log.len().saturating_sub(1)];
        // Routine lines only hide a last line that has the cause.
        let is_routine = |line: &str| line.starts_with("info: ");
        let telling = earlier.iter().filter(|line| is_routine(last) || !is_routine(line));
        failure.hints.extend(telling.map(|line| message!("it logged: {line}")));
        failure
    }
}

/// Writes the headline and a line for each hint.
impl Plain for Failure {
    type Text = String;

    fn plain(&self) -> String {
        self.hints.iter().fold(self.write_headline(), |text, hint| message!("{}\nhint: {}", text, hint)).plain()
    }
}

impl Problem {
    /// Turns the problem into a failure with this outcome.
    pub fn into_failure(self, outcome: Outcome) -> Failure {
        Failure::new(outcome, self)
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
