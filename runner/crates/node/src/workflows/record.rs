//! Keeps the record of a run that does not go through the pipeline.

use std::io::Write as _;

use runner_core::Problem;
use runner_core::plain_record::PlainRecord;

use crate::host::Host;
use crate::state::MemberState;

/// Writes a finished record, and sends its spans. Neither changes the exit status.
pub(crate) fn keep_record(state: &MemberState, record: &PlainRecord, host: &dyn Host) {
    host.trace(record);

    let path = state.record_file(&record.run);
    let written = tempfile::NamedTempFile::new_in(state.folder()).and_then(|mut file| {
        writeln!(file, "{:#}", record.to_json())?;
        Ok(file.persist(&path)?)
    });
    if let Err(error) = written {
        host.warn(&format!("the run's record could not be written to {}: {error}", path.display()));
    }
}

/// Returns a problem as the operator reads it.
pub(crate) fn complete_problem(problem: &Problem, host: &dyn Host) -> Problem {
    Problem {
        message: host.complete(&problem.message),
        hints: problem.hints.iter().map(|hint| host.complete(hint)).collect(),
    }
}
