//! The gate, the timeouts and the choices about the learner that a run gets from its policy.

use runner_core::pipeline::{Gate, OnApprovalTimeout, SilentLearner, StaleLearner, Timeouts};

use crate::defaults::Defaults;

/// The limits of a run, merged from the command line, the policy and the defaults.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RunLimits {
    pub gate: Gate,
    pub timeouts: Timeouts,
    pub stale_learner: StaleLearner,
    pub on_approval_timeout: OnApprovalTimeout,
    pub silent_learner: SilentLearner,
}

impl RunLimits {
    /// Returns the limits of a run without flags and without a policy.
    pub fn of(defaults: &Defaults) -> Self {
        let Defaults { gate, timeouts, stale_learner, on_approval_timeout, silent_learner, .. } = *defaults;
        Self { gate, timeouts, stale_learner, on_approval_timeout, silent_learner }
    }
}

impl Default for RunLimits {
    fn default() -> Self {
        Self::of(&Defaults::built_in())
    }
}
