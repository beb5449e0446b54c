//! Reports what checks and plugins have found, and decides whether that refuses a join: an error does, unless a waiver
//! covers it. Also reports what plugins in monitor mode would have said.

use std::time::Duration;

use tokio::time::Instant;

use super::monitor::Answers;
use super::run::Run;
use super::{Answer, Failure, Finding, Verdict, Waiver};
use crate::clock;
use crate::cluster::View;
use crate::event::{EventKind, Usage};
use crate::terms::{FailurePolicy, Outcome, Severity, VerdictKind};

/// The number of findings of each kind.
#[derive(Default)]
pub(super) struct Counts {
    warnings: usize,
    others: usize,
    waived: usize,
}

impl Counts {
    fn take(&mut self, finding: &Finding, waived: bool) {
        match finding.severity {
            _ if waived => self.waived += 1,
            Severity::Warning => self.warnings += 1,
            Severity::Info | Severity::Error => self.others += 1,
        }
    }

    /// Returns the summary of a step that found these.
    pub(super) fn summary(&self) -> String {
        let found = match (self.others, self.warnings) {
            (0, 0) if self.waived == 0 => "nothing found".to_owned(),
            (_, 0) => "no warnings".to_owned(),
            (_, 1) => "1 warning".to_owned(),
            (_, n) => format!("{n} warnings"),
        };
        if self.waived == 0 { found } else { format!("{found}, {} waived", self.waived) }
    }
}

/// Reports a warning of runner itself.
pub(super) fn warn(run: &mut Run, code: &str, message: &str) {
    let (code, message) = (code.to_owned(), message.to_owned());
    tell(run, "runner", &Finding { severity: Severity::Warning, code, message, remedy: None, member: None }, None, false);
}

/// Reports findings of runner itself, and counts them.
pub(super) fn tell_all(run: &mut Run, findings: &[Finding], counts: &mut Counts) {
    for finding in findings {
        counts.take(finding, false);
        tell(run, "runner", finding, None, false);
    }
}

fn tell(run: &mut Run, source: &str, finding: &Finding, waived: Option<String>, monitored: bool) {
    run.emit(EventKind::Finding {
        source: source.to_owned(),
        severity: finding.severity,
        code: finding.code.clone(),
        message: finding.message.clone(),
        remedy: finding.remedy.clone(),
        member: finding.member.clone(),
        waived,
        monitored,
    });
}

/// Returns the refusal for these findings: the first error's message, and every error's remedy. `None` if there is no
/// error.
pub(super) fn refusal(outcome: Outcome, plugin: &str, findings: &[Finding]) -> Option<Failure> {
    let errors: Vec<&Finding> = findings.iter().filter(|f| f.severity == Severity::Error).collect();
    let first = errors.first()?;
    let who = if plugin.is_empty() { String::new() } else { format!("{plugin}: ") };
    let more = if errors.len() > 1 { format!(" (and {} more)", errors.len() - 1) } else { String::new() };
    let mut failure = Failure::new(outcome, format!("{who}{}{more}", first.message));
    failure.hints = errors.iter().filter_map(|f| f.remedy.clone()).collect();
    Some(failure)
}

/// Reports one plugin's answer. Returns the refusal if the plugin refuses the join.
pub(super) fn take(
    run: &mut Run,
    view: &View,
    answer: Answer<Vec<Finding>>,
    counts: &mut Counts,
) -> Result<Option<Failure>, Failure> {
    let Answer { plugin, result, failure_policy, waivers, usage } = answer;
    match result {
        Ok(findings) => {
            let errors = with_waivers(run, view, &plugin, findings, &waivers, false, counts);
            let refused = refusal(Outcome::PluginRefused, &plugin, &errors);
            let verdict = if refused.is_some() { VerdictKind::Reject } else { VerdictKind::Pass };
            let reason = refused.as_ref().map(|f| f.message.clone()).unwrap_or_default();
            run.emit(EventKind::PluginVerdict { plugin, verdict, would: None, reason, usage });
            Ok(refused)
        }
        Err(fault) => {
            let ignored = failure_policy == FailurePolicy::Ignore;
            let verdict = if ignored { VerdictKind::Ignored } else { VerdictKind::Failed };
            let reason = fault.message.clone();
            run.emit(EventKind::PluginVerdict { plugin: plugin.clone(), verdict, would: None, reason, usage });
            if ignored { Ok(None) } else { Err(Failure::plugin(&plugin, &fault)) }
        }
    }
}

/// Reports the answers of plugins in monitor mode that have arrived, or arrive within `timeout`. The other questions
/// stay open.
pub(super) async fn tell_monitored(run: &mut Run, timeout: Duration) {
    let until = Instant::now() + timeout;
    while let Some(answers) = run.reports.monitored.next(until).await {
        match answers {
            Answers::Checks(view, answers) => {
                answers.into_iter().for_each(|answer| would_refuse(run, &view, answer));
            }
            Answers::Promotion(answers) => answers.into_iter().for_each(|answer| would_promote(run, answer)),
        }
    }
}

fn would_refuse(run: &mut Run, view: &View, answer: Answer<Vec<Finding>>) {
    let Answer { plugin, result, waivers, usage, .. } = answer;
    let (would, reason) = match result {
        Ok(findings) => {
            let errors = with_waivers(run, view, &plugin, findings, &waivers, true, &mut Counts::default());
            match errors.first() {
                Some(first) => (VerdictKind::Reject, first.message.clone()),
                None => (VerdictKind::Pass, String::new()),
            }
        }
        Err(fault) => (VerdictKind::Failed, fault.message),
    };
    tell_would(run, plugin, would, reason, usage);
}

fn would_promote(run: &mut Run, answer: Answer<Verdict>) {
    let (would, reason) = match answer.result {
        Ok(verdict) => verdict.word(),
        Err(fault) => (VerdictKind::Failed, fault.message),
    };
    tell_would(run, answer.plugin, would, reason, answer.usage);
}

fn tell_would(run: &mut Run, plugin: String, would: VerdictKind, reason: String, usage: Usage) {
    run.emit(EventKind::PluginVerdict { plugin, verdict: VerdictKind::Monitored, would: Some(would), reason, usage });
}

/// Reports the findings and the waivers that apply to them. Returns the errors that are not waived.
fn with_waivers(
    run: &mut Run,
    view: &View,
    plugin: &str,
    findings: Vec<Finding>,
    waivers: &[Waiver],
    monitored: bool,
    counts: &mut Counts,
) -> Vec<Finding> {
    let (now, list) = (clock::now(), view.list());
    let (over, valid): (Vec<&Waiver>, Vec<&Waiver>) = waivers.iter().partition(|w| w.expired(now));
    let mut errors = Vec::new();
    for finding in findings {
        let error = finding.severity == Severity::Error;
        let waived = valid.iter().find(|w| error && w.covers(&finding, &list)).map(|w| w.reason.clone());
        counts.take(&finding, waived.is_some());
        tell(run, plugin, &finding, waived.clone(), monitored);
        if error && waived.is_none() {
            errors.push(finding);
        }
    }
    for waiver in over {
        let needed = errors.iter().any(|finding| waiver.covers(finding, &list));
        run.emit(waiver.expiry(plugin, needed));
    }
    errors
}
