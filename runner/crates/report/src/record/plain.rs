//! Fills in the record of a run that has no events, such as `init` and `recover`.

use std::sync::Mutex;

use runner_core::plain_record::{PlainRecord, PlainStep};
use runner_core::summary::Author;
use runner_core::terms::Severity;

use super::summary::Summary;
use super::{Finding, RECORD_VERSION, Record, RunRecord, Step};

impl From<&PlainRecord> for RunRecord {
    fn from(run: &PlainRecord) -> Self {
        let describe_step = |step: &PlainStep| Step {
            name: step.name,
            started: step.started,
            state: if step.error.is_some() { "failed" } else { "done" },
            duration_ms: Some(step.duration_ms),
            summary: Some(step.summary.clone()),
            error: step.error.clone(),
        };
        let describe_warning = |message: &String| Finding {
            source: "runner".to_owned(),
            severity: Severity::Warning,
            code: run.operation.to_owned(),
            message: message.clone(),
            remedy: None,
            member: None,
            waived: None,
            monitored: false,
        };
        let record = Record {
            record_version: RECORD_VERSION,
            run: run.run.clone(),
            operation: Some(run.operation),
            member: run.member.clone(),
            started: Some(run.started),
            finished: Some(run.finished),
            duration_ms: Some(run.measure_millis()),
            outcome: Some(run.outcome),
            exit_status: Some(run.exit_status),
            changed: run.is_changed,
            message: Some(run.problem.message.clone()),
            hints: run.problem.hints.clone(),
            summary: Summary { author: Some(Author::current()), ..Summary::default() },
            steps: run.steps.iter().map(describe_step).collect(),
            findings: run.warnings.iter().map(describe_warning).collect(),
            ..Record::default()
        };
        Self { record: Mutex::new(record) }
    }
}
