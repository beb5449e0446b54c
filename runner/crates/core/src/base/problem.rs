//! A problem in words, with hints.

use crate::message;
use crate::message::Message;

/// What is wrong, in one sentence, and what to do about it. Code that must tell problems apart uses an enum, which is
/// converted to this type in the end.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Problem {
    /// One sentence without a full stop.
    pub message: Message,
    /// What to do about the problem, one line each.
    pub hints: Vec<Message>,
}

impl Problem {
    /// Creates a problem without hints.
    pub fn new(message: impl Into<Message>) -> Self {
        Self { message: message.into(), hints: Vec::new() }
    }

    /// Adds a hint.
    #[must_use]
    pub fn hint(mut self, hint: impl Into<Message>) -> Self {
        self.hints.push(hint.into());
        self
    }

    /// Joins two problems, so that an operator can solve both before the next try.
    #[must_use]
    pub fn and(mut self, other: Self) -> Self {
        self.message = message!("{}; also, {}", self.message, other.message);
        self.hints.extend(other.hints);
        self
    }
}

impl From<String> for Problem {
    fn from(message: String) -> Self {
        Self::new(message)
    }
}

impl From<&str> for Problem {
    fn from(message: &str) -> Self {
        Self::new(message)
    }
}

impl From<Message> for Problem {
    fn from(message: Message) -> Self {
        Self::new(message)
    }
}
