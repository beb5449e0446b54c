#![doc = include_str!("../README.md")]
#![cfg(target_family = "wasm")]

use rule_facts::Facts;
use runner_plugin::change;
use runner_plugin::prelude::*;
use serde::Deserialize;
use serde_json::{Map, Value};

use policy::Policy;
use rules::RuleKind;

mod check;
mod functions;
mod history;
mod metrics;
mod negations;
mod objection;
mod policy;
mod rules;
mod syntax;

/// The rules.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Rego {
    modules: Vec<Module>,
    package: Option<String>,
    rego_version: RegoVersion,
    data: Map<String, Value>,
    skip_newcomer_rules: bool,
}

#[derive(Debug, Deserialize)]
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
}

/// The syntax of the modules.
#[derive(Debug, Default, PartialEq, Eq, Deserialize)]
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
        let mut policy = self.prepare(&Facts::for_check(cluster, newcomer))?;
        let mut findings = Vec::new();
        for (kind, severity) in
            [(RuleKind::Deny, Severity::Error), (RuleKind::Violation, Severity::Error), (RuleKind::Warn, Severity::Warning)]
        {
            let objections = policy.evaluate(kind);
            match metrics::take_unknown() {
                Some(why) if kind == RuleKind::Warn => log::warn(why),
                Some(why) => return Err(Error::new(why)),
                None => findings.extend(objections?.into_iter().map(|objection| objection.into_finding(severity))),
            }
        }
        Ok(findings)
    }
}

impl Promotion for Rego {
    fn evaluate(&self, cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict> {
        let mut policy = self.prepare(&Facts::for_promotion(cluster, candidate, window))?;
        // The next reading may have the metric, so the learner waits, whatever the rules have made of its absence.
        let rejections = policy.evaluate(RuleKind::Reject);
        if let Some(why) = metrics::take_unknown() {
            return Ok(Verdict::wait(why));
        }
        if let Some(reason) = objection::join_messages(&rejections?) {
            return Ok(Verdict::reject(reason));
        }
        let waits = policy.evaluate(RuleKind::Wait);
        if let Some(why) = metrics::take_unknown() {
            return Ok(Verdict::wait(why));
        }
        let waits = waits?;
        let retry_after_ms = waits.iter().filter_map(|objection| objection.retry_after_ms).max();
        Ok(objection::join_messages(&waits).map_or(Verdict::Approve, |reason| Verdict::Wait { reason, retry_after_ms }))
    }
}

impl Rego {
    fn prepare(&self, facts: &Facts) -> Result<Policy<'_>> {
        let mut policy =
            Policy::load(self).map_err(|problem| Error::new(format!("{}: {}", problem.path, problem.message)))?;
        policy.set_input(facts)?;
        Ok(policy)
    }
}

runner_plugin::export!(Rego: HealthCheck, Promotion);
