//! Prepares the record of a run that does not go through the pipeline.

use runner_core::Problem;

use crate::host::Host;

/// Returns a problem as the operator reads it.
pub(crate) fn complete_problem(problem: &Problem, host: &dyn Host) -> Problem {
    Problem {
        message: host.complete(&problem.message),
        hints: problem.hints.iter().map(|hint| host.complete(hint)).collect(),
    }
}
