//! Reports what checks and plugins have found, and what plugins in monitor mode would have said.

use std::time::Duration;

use tokio::time::Instant;

use super::monitor::Answers;
use super::run::Run;
use crate::cluster::View;
use crate::code::Code;
use crate::message::Message;
use crate::policy::Answer;
use crate::policy::decision::Ruling;
use crate::terms::{Mode, Severity};
use crate::{Failure, Finding, PluginFinding, clock};

/// The number of findings of each kind.
#[derive(Default)]
pub(super) struct Counts {
    warnings: usize,
    others: usize,
    waived: usize,
}

impl Counts {
    fn take(&mut self, severity: Severity, waived: bool) {
        match severity {
            _ if waived => self.waived += 1,
            Severity::Warning => self.warnings += 1,
            Severity::Info | Severity::Error => self.others += 1,
        }
    }

    /// Returns the summary of a step that found these. The operator has seen `all_warnings` since the command began.
    pub(super) fn summary(&self, all_warnings: usize) -> String {
        let found = match (self.others, self.warnings.max(all_warnings)) {
            (0, 0) if self.waived == 0 => "nothing found".to_owned(),
            (_, 0) => "no warnings".to_owned(),
            (_, 1) => "1 warning".to_owned(),
            (_, n) => format!("{n} warnings"),
        };
        if self.waived == 0 { found } else { format!("{found}, {} waived", self.waived) }
    }
}

/// Reports a warning of runner itself.
pub(super) fn warn(run: &mut Run, code: Code, message: impl Into<Message>) {
    run.emit(Finding::warning(code, message).to_event());
}

/// Reports a refusal as a finding, which carries its code. Returns the failure that ends the step.
pub(super) fn report(run: &mut Run, failure: Failure) -> Failure {
    if let Some(code) = failure.code() {
        let finding = Finding { remedy: failure.hints.first().cloned(), ..Finding::error(code, &failure.message) };
        run.emit(finding.to_event());
    }
    Failure::new(failure.outcome, failure.problem)
}

/// Reports findings of runner itself, and counts them.
pub(super) fn tell_all(run: &mut Run, findings: &[Finding], counts: &mut Counts) {
    for finding in findings {
        counts.take(finding.severity, false);
        run.emit(finding.to_event());
    }
}

/// Judges a health check's answer, reports it, and counts its findings.
pub(super) fn take(
    run: &mut Run,
    view: &View,
    answer: Answer<Vec<PluginFinding>>,
    mode: Mode,
    counts: &mut Counts,
) -> Ruling {
    let ruling = Ruling::of_check(answer, mode, &view.list(), clock::now());
    ruling.findings.iter().for_each(|(finding, waived)| counts.take(finding.severity, waived.is_some()));
    tell_ruling(run, &ruling);
    ruling
}

/// Reports one plugin's answer.
pub(super) fn tell_ruling(run: &mut Run, ruling: &Ruling) {
    for event in ruling.list_events() {
        run.emit(event);
    }
}

/// Reports the answers of plugins in monitor mode that have arrived, or arrive within `timeout`. The other questions
/// stay open.
pub(super) async fn tell_monitored(run: &mut Run, timeout: Duration) {
    let until = Instant::now() + timeout;
    while let Some(answers) = run.reports.monitored.next(until).await {
        match answers {
            Answers::Checks(view, answers) => {
                for answer in answers {
                    take(run, &view, answer, Mode::Monitor, &mut Counts::default());
                }
            }
            Answers::Promotion(answers) => {
                answers.into_iter().for_each(|answer| tell_ruling(run, &Ruling::of_promotion(answer, Mode::Monitor)));
            }
        }
    }
}
