//! The exit status of a command.

use runner_core::terms::Outcome;

/// How a command ended. A run of the pipeline has its own [`Outcome`]; most commands are not such a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum ExitStatus {
    /// The command did what it was asked to.
    Success,
    /// A plugin's test failed, or a replayed run came out differently.
    Differs,
    /// `status --check` found warnings, and no error.
    Warnings,
    /// `status --check` found errors.
    Errors,
    /// A run ended with this outcome, which its report has shown.
    Run(Outcome),
}

impl ExitStatus {
    /// The number that scripts see.
    pub(crate) fn code(self) -> u8 {
        match self {
            Self::Success => 0,
            Self::Differs => 3,
            Self::Warnings => 4,
            Self::Errors => 5,
            Self::Run(outcome) => outcome.exit_status(),
        }
    }
}

impl From<Outcome> for ExitStatus {
    fn from(outcome: Outcome) -> Self {
        Self::Run(outcome)
    }
}
