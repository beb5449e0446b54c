#![doc = include_str!("../README.md")]
#![cfg(target_family = "wasm")]

use std::ops::Range;

use rule_facts::Facts;
use runner_plugin::change;
use runner_plugin::description::{Describe, Description};
use runner_plugin::prelude::*;
use serde::Deserialize;
use serde_json::{Map, Value};

use policy::Policy;
use rules::RuleKind;

mod check;
mod description;
mod functions;
mod history;
mod metrics;
mod negations;
mod objection;
mod policy;
mod rules;
mod syntax;

/// The rules.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Rego {
    modules: Vec<Module>,
    package: Option<String>,
    rego_version: RegoVersion,
    data: Map<String, Value>,
    skip_newcomer_rules: bool,
}

#[derive(Clone, Debug, Deserialize)]
#[serde(untagged, expecting = "the text of a module")]
enum Module {
    Text(String),
    /// What runner makes of a file that the policy names.
    File {
        name: String,
        text: String,
    },
}

impl Module {
    /// Returns what messages call the module at this place in the list.
    fn name(&self, index: usize) -> String {
        match self {
            Self::Text(_) => format!("modules[{index}]"),
            Self::File { name, .. } => name.clone(),
        }
    }

    fn text(&self) -> &str {
        let (Self::Text(text) | Self::File { text, .. }) = self;
        text
    }

    /// Overwrites these bytes with spaces, so that everything else keeps its place.
    fn blank(&mut self, place: Range<usize>) {
        let (Self::Text(text) | Self::File { text, .. }) = self;
        let spaces: String = text[place.clone()].bytes().map(|byte| if byte == b'\n' { '\n' } else { ' ' }).collect();
        text.replace_range(place, &spaces);
    }
}

/// The syntax of the modules.
#[derive(Clone, Debug, Default, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "camelCase")]
enum RegoVersion {
    V0,
    #[default]
    V1,
}

impl Plugin for Rego {
    fn validate(&self) -> Vec<Problem> {
        let mistakes = Policy::load(self).and_then(|mut policy| policy.check().map(|()| policy.find_mistakes()));
        mistakes.unwrap_or_else(|problem| vec![problem])
    }
}

impl HealthCheck for Rego {
    fn check(&self, cluster: &Cluster, newcomer: &Newcomer) -> Result<Vec<Finding>> {
        let is_removal = change::current().is_some_and(|change| change.operation == "remove");
        negations::skip_newcomer_rules(self.skip_newcomer_rules && is_removal);
        let facts = Facts::for_check(cluster, newcomer)?;
        let mut policy = self.prepare(&facts)?;
        let (mut findings, mut failure) = (Vec::new(), None);
        for (kind, severity) in
            [(RuleKind::Deny, Severity::Error), (RuleKind::Violation, Severity::Error), (RuleKind::Warn, Severity::Warning)]
        {
            let objections = match (policy.evaluate(kind).map_err(|error| error.to_string()), metrics::take_unknown()) {
                (_, Some(why)) if kind == RuleKind::Warn => {
                    log::warn(why);
                    Vec::new()
                }
                (_, Some(why)) | (Err(why), None) => {
                    failure = failure.or(Some(why));
                    policy.salvage(kind, &facts)
                }
                (Ok(objections), None) => objections,
            };
            findings.extend(objections.into_iter().map(|objection| objection.into_finding(severity)));
        }
        if negations::has_skipped_rule() {
            findings.push(Finding::info("not-judged", "no member joins, so the rules that need the newcomer do not apply"));
        }
        rule_facts::conclude_check(findings, failure)
    }
}

impl Promotion for Rego {
    fn evaluate(&self, cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict> {
        let facts = Facts::for_promotion(cluster, candidate, window)?;
        let mut policy = self.prepare(&facts)?;
        let mut failure = None;
        for kind in [RuleKind::Reject, RuleKind::Wait] {
            let objections = match (policy.evaluate(kind), metrics::take_unknown()) {
                // The next reading may have the metric, so the learner waits, whatever the rules have made of its absence.
                (_, Some(why)) => return Ok(Verdict::wait(why)),
                (Ok(objections), None) => objections,
                (Err(error), None) => {
                    failure = failure.or(Some(error));
                    policy.salvage(kind, &facts)
                }
            };
            let Some(reason) = objection::join_messages(&objections) else { continue };
            let retry_after_ms = objections.iter().filter_map(|objection| objection.retry_after_ms).max();
            return Ok(if kind == RuleKind::Reject {
                Verdict::reject(reason)
            } else {
                Verdict::Wait { reason, retry_after_ms }
            });
        }
        failure.map_or(Ok(Verdict::Approve), Err)
    }
}

impl Rego {
    fn load(&self) -> Result<Policy<'_>> {
        Policy::load(self).map_err(|problem| Error::new(format!("{}: {}", problem.path, problem.message)))
    }

    fn prepare(&self, facts: &Facts) -> Result<Policy<'_>> {
        let mut policy = self.load()?;
        policy.set_input(facts)?;
        Ok(policy)
    }
}

impl Describe for Rego {
    fn describe(&self) -> Result<Description> {
        Ok(self.load()?.describe())
    }
}

runner_plugin::export!(Rego: HealthCheck, Promotion, Describe);
