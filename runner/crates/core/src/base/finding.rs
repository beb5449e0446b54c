//! What checks find.

use serde::{Deserialize, Serialize};

use crate::code::Code;
use crate::message::Message;
use crate::terms::Severity;

/// Something that one of runner's own checks has found.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// How severe it is.
    pub severity: Severity,
    /// What kind of finding it is.
    pub code: Code,
    /// The finding itself, in one sentence.
    pub message: Message,
    /// What the operator can do about it, if anything.
    pub remedy: Option<Message>,
    /// The member that it is about, if it is about one.
    pub member: Option<String>,
}

impl Finding {
    /// Creates a finding without a remedy, which is about no member.
    pub fn new(severity: Severity, code: Code, message: impl Into<Message>) -> Self {
        Self { severity, code, message: message.into(), remedy: None, member: None }
    }

    /// Does the same for an error.
    pub fn error(code: Code, message: impl Into<Message>) -> Self {
        Self::new(Severity::Error, code, message)
    }

    /// Does the same for a warning.
    pub fn warning(code: Code, message: impl Into<Message>) -> Self {
        Self::new(Severity::Warning, code, message)
    }

    /// Does the same for a note.
    pub fn info(code: Code, message: impl Into<Message>) -> Self {
        Self::new(Severity::Info, code, message)
    }

    /// Adds what the operator can do.
    #[must_use]
    pub fn with_remedy(self, remedy: impl Into<Message>) -> Self {
        Self { remedy: Some(remedy.into()), ..self }
    }
}

/// Something that a plugin's health check has found. The plugin chooses its code and its words.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PluginFinding {
    /// How severe it is.
    pub severity: Severity,
    /// A short stable identifier in kebab-case.
    pub code: String,
    /// The finding itself, in one sentence.
    pub message: String,
    /// What the operator can do about it, if anything.
    pub remedy: Option<String>,
    /// The member that it is about, if it is about one.
    pub member: Option<String>,
}
