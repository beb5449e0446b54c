//! Decides what the plugins' answers mean for a change. Runs and tests of a policy share these rules.
//!
//! An error refuses unless a waiver covers it, a plugin that fails refuses unless its failure is ignored, a promotion
//! needs every approval, and a plugin in monitor mode has no say.

use std::time::Duration;

use jiff::Timestamp;

use crate::cluster::MemberList;
use crate::event::{EventKind, Usage};
use crate::message::Message;
use crate::policy::{Answer, PluginFault, Verdict, Waiver};
use crate::terms::{FailurePolicy, FaultKind, Mode, Outcome, Severity, VerdictKind};
use crate::{Failure, Finding, PluginFinding};

/// The code of the finding that one rule has failed while another one refuses. If waivers lift that refusal, the failure counts.
const FAILED_RULE_CODE: &str = "rule-failed";

/// One plugin's answer, with its waivers, its failure policy and its mode applied.
#[derive(Clone, Debug)]
pub struct Ruling {
    /// The plugin's name.
    pub plugin: String,
    /// Whether the answer counts.
    pub mode: Mode,
    /// The verdict, or in monitor mode what it would be.
    pub verdict: VerdictKind,
    /// Why, unless the plugin has no objection.
    pub reason: String,
    /// What a health check has found, each with the reason of the waiver that covers it.
    pub findings: Vec<(PluginFinding, Option<String>)>,
    /// The findings about waivers that have expired, or that cannot match.
    pub idle_waivers: Vec<Finding>,
    effect: Effect,
    usage: Usage,
}

/// What one answer does to the change.
#[derive(Clone, Debug)]
enum Effect {
    None,
    /// The plugin is to be asked again, after this time at the earliest.
    Wait(Duration),
    Stop(Failure),
}

/// The result of one round of questions to the promotion plugins.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Round {
    /// All approve.
    Approved,
    /// None refuses, but some do not approve yet.
    Waiting {
        /// The longest wait that a plugin asks for.
        pause: Duration,
        /// What each of them waits for.
        reasons: Vec<String>,
    },
    /// The first refusal or failure, in the plugins' order.
    Refused(Failure),
}

impl Ruling {
    /// Judges a health check's answer about the cluster with these members. Waivers expire by `now`.
    pub fn of_check(answer: Answer<Vec<PluginFinding>>, mode: Mode, list: &MemberList, now: Timestamp) -> Self {
        let ruling = Self::new(&answer, mode);
        match answer.result {
            Ok(findings) => {
                let failed_rule = findings.iter().find(|finding| finding.code == FAILED_RULE_CODE).cloned();
                let ruling = ruling.with_findings(findings, &answer.waivers, list, now);
                match failed_rule.filter(|_| ruling.verdict == VerdictKind::Pass) {
                    Some(PluginFinding { message, .. }) => {
                        let fault = PluginFault { kind: FaultKind::Error, message, log: Vec::new() };
                        ruling.with_fault(fault, answer.failure_policy)
                    }
                    None => ruling,
                }
            }
            Err(fault) => ruling.with_fault(fault, answer.failure_policy),
        }
    }

    /// Judges a promotion plugin's answer.
    pub fn of_promotion(answer: Answer<Verdict>, mode: Mode) -> Self {
        let ruling = Self::new(&answer, mode);
        match answer.result {
            Ok(verdict) => ruling.with_verdict(verdict),
            Err(fault) => ruling.with_fault(fault, answer.failure_policy),
        }
    }

    /// Returns the events that report this, in their order.
    pub fn list_events(&self) -> Vec<EventKind<Message>> {
        let is_monitored = self.mode == Mode::Monitor;
        let findings =
            self.findings.iter().map(|(finding, waived)| finding.to_event(&self.plugin, waived.clone(), is_monitored));
        let verdict = EventKind::PluginVerdict {
            plugin: self.plugin.clone(),
            verdict: if is_monitored { VerdictKind::Monitored } else { self.verdict },
            would: is_monitored.then_some(self.verdict),
            reason: self.reason.clone(),
            usage: self.usage,
        };
        findings.chain(self.idle_waivers.iter().map(Finding::to_event)).chain([verdict]).collect()
    }

    /// Whether the plugin's own remedies for its refusal name the override already.
    pub(crate) fn advises_override(&self) -> bool {
        let errors =
            self.findings.iter().filter(|(finding, waived)| finding.severity == Severity::Error && waived.is_none());
        errors.filter_map(|(finding, _)| finding.remedy.as_ref()).any(|remedy| remedy.contains("--override-policy"))
    }

    fn new<T>(answer: &Answer<T>, mode: Mode) -> Self {
        Self {
            plugin: answer.plugin.clone(),
            mode,
            verdict: VerdictKind::Pass,
            reason: String::new(),
            findings: Vec::new(),
            idle_waivers: Vec::new(),
            effect: Effect::None,
            usage: answer.usage,
        }
    }

    fn with_findings(mut self, findings: Vec<PluginFinding>, waivers: &[Waiver], list: &MemberList, now: Timestamp) -> Self {
        let (expired, valid): (Vec<&Waiver>, Vec<&Waiver>) = waivers.iter().partition(|waiver| waiver.expired(now));
        let mut errors = Vec::new();
        for finding in findings {
            let is_error = finding.severity == Severity::Error;
            let waiver = valid.iter().find(|waiver| is_error && waiver.covers(&finding, list));
            if is_error && waiver.is_none() {
                errors.push(finding.clone());
            }
            self.findings.push((finding, waiver.map(|waiver| waiver.reason.clone())));
        }
        for waiver in expired {
            let is_needed = errors.iter().any(|finding| waiver.covers(finding, list));
            self.idle_waivers.push(waiver.expiry(&self.plugin, is_needed));
        }
        self.idle_waivers.extend(valid.iter().filter_map(|waiver| waiver.explain_miss(&self.plugin, &errors)));

        let Some(first) = errors.first() else { return self };
        let headline = format!("{}: {}{}", self.plugin, first.message, count_further(errors.len()));
        let mut refusal = Failure::new(Outcome::PluginRefused, headline.clone());
        refusal.hints.extend(errors.iter().filter_map(|error| error.remedy.as_ref()).map(Message::from));
        let reason = if self.mode == Mode::Monitor { first.message.clone() } else { headline };
        Self { verdict: VerdictKind::Reject, reason, effect: Effect::Stop(refusal), ..self }
    }

    fn with_verdict(self, verdict: Verdict) -> Self {
        let plugin = &self.plugin;
        let effect = match &verdict {
            Verdict::Approve => Effect::None,
            Verdict::Wait { retry_after, .. } => Effect::Wait(retry_after.unwrap_or_default()),
            Verdict::Reject { reason } => {
                let hint = format!(
                    "fix that cause and run the command again; the settings of {plugin} say what the plugin requires"
                );
                Effect::Stop(Failure::new(Outcome::PluginRefused, format!("{plugin}: {reason}")).hint(hint))
            }
        };
        let (verdict, reason) = verdict.word();
        Self { verdict, reason, effect, ..self }
    }

    fn with_fault(self, fault: PluginFault, policy: FailurePolicy) -> Self {
        if policy == FailurePolicy::Ignore && self.mode == Mode::Enforce {
            return Self { verdict: VerdictKind::Ignored, reason: fault.message, ..self };
        }
        let effect = Effect::Stop(Failure::plugin(&self.plugin, &fault));
        Self { verdict: VerdictKind::Failed, reason: fault.message, effect, ..self }
    }
}

/// Returns why the health checks stop the change: the first plugin's failure, or else the first refusal. runner's own
/// refusal comes before those of the plugins.
pub fn conclude_checks(rulings: &[Ruling], own_refusal: Option<Failure>) -> Option<Failure> {
    let find = |verdict: VerdictKind| {
        select_enforced(rulings).find_map(|ruling| match &ruling.effect {
            Effect::Stop(failure) if ruling.verdict == verdict => Some(failure.clone()),
            _ => None,
        })
    };
    find(VerdictKind::Failed).or(own_refusal).or_else(|| find(VerdictKind::Reject))
}

/// Returns what the promotion plugins have decided together.
pub fn conclude_round(rulings: &[Ruling]) -> Round {
    let mut pause = None;
    let mut reasons = Vec::new();
    for ruling in select_enforced(rulings) {
        match &ruling.effect {
            Effect::None => {}
            Effect::Wait(asked) => {
                pause = pause.max(Some(*asked));
                reasons.push(format!("{}: {}", ruling.plugin, ruling.reason));
            }
            Effect::Stop(failure) => return Round::Refused(failure.clone()),
        }
    }
    pause.map_or(Round::Approved, |pause| Round::Waiting { pause, reasons })
}

/// Returns the refusal for runner's own findings: the first error's message, and every error's remedy. `None` if there is no error.
pub(crate) fn find_refusal(outcome: Outcome, findings: &[Finding]) -> Option<Failure> {
    let errors: Vec<&Finding> = findings.iter().filter(|finding| finding.severity == Severity::Error).collect();
    let mut failure = Failure::new(outcome, errors.first()?.message.clone());
    failure.message.push(count_further(errors.len()));
    failure.hints = errors.iter().filter_map(|error| error.remedy.clone()).collect();
    Some(failure)
}

/// Returns what follows the first of this many errors.
fn count_further(errors: usize) -> String {
    if errors > 1 { format!(" (and {} more)", errors - 1) } else { String::new() }
}

fn select_enforced(rulings: &[Ruling]) -> impl Iterator<Item = &Ruling> {
    rulings.iter().filter(|ruling| ruling.mode == Mode::Enforce)
}
