//! The questions that a plugin may answer.

use serde::{Deserialize, Serialize};

/// A question that a plugin may answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, derive_more::Display)]
#[display("{}", self.name())]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    /// Is the cluster healthy enough for this node to join?
    HealthCheck,
    /// Has the learner caught up enough to become a voter?
    Promotion,
    /// Who is told what happened?
    Notifier,
}

impl Role {
    /// Every role.
    pub const ALL: [Self; 3] = [Self::HealthCheck, Self::Promotion, Self::Notifier];

    /// Returns the role's name, which is that of its interface in the contract.
    pub fn name(self) -> &'static str {
        match self {
            Self::HealthCheck => "health-check",
            Self::Promotion => "promotion",
            Self::Notifier => "notifier",
        }
    }

    /// Returns the role's question, as the operator reads it.
    pub fn question(self) -> &'static str {
        match self {
            Self::HealthCheck => "is the cluster healthy enough for this node to join?",
            Self::Promotion => "has the learner caught up enough to become a voter?",
            Self::Notifier => "who is told what happened?",
        }
    }
}
