#![doc = include_str!("../README.md")]

use cel::Value;
use rule_facts::Facts;
use runner_plugin::change;
use runner_plugin::description::{Describe, Description};
use runner_plugin::prelude::*;
use serde::Deserialize;

pub use definition::{Object, Variable};
pub use request::Request;
use scope::{Scope, Unjudged};

mod check;
mod definition;
mod description;
mod functions;
mod language;
mod request;
mod scope;

/// The shortest wait after a call that has asked a server. Samples come every 50 ms, which no server should feel.
const MIN_POLL_INTERVAL_MS: u32 = 1_000;

/// The shortest wait after a server has failed to answer.
const RETRY_DELAY_MS: u32 = 5_000;

/// The rules.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Cel {
    /// What expressions read as `variables.NAME`.
    pub variables: Vec<Variable>,
    /// What expressions read as `objects.NAME`.
    pub objects: Vec<Object>,
    /// What expressions read as `responses.NAME`.
    pub requests: Vec<Request>,
    /// What must be true before the join.
    pub checks: Vec<Check>,
    /// What must be true before the promotion.
    pub promotion: Vec<Criterion>,
    /// Whether a check that needs the newcomer does not apply to a removal, instead of failing.
    pub skip_newcomer_rules: bool,
}

/// A rule about the cluster.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Check {
    expression: String,
    message: Option<String>,
    message_expression: Option<String>,
    code: Option<String>,
    severity: Option<Severity>,
    remedy: Option<String>,
}

/// A rule about the learner.
#[derive(Debug, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields)]
pub struct Criterion {
    expression: String,
    message: Option<String>,
    message_expression: Option<String>,
    #[serde(default)]
    reject: bool,
    retry_after_ms: Option<u32>,
}

/// What the two kinds of rules have in common.
struct Rule<'a> {
    expression: &'a str,
    message: Option<&'a str>,
    message_expression: Option<&'a str>,
}

impl Plugin for Cel {
    fn validate(&self) -> Vec<Problem> {
        check::find_problems(self).unwrap_or_else(|error| vec![Problem::new("", error.to_string())])
    }
}

impl HealthCheck for Cel {
    fn check(&self, cluster: &Cluster, newcomer: &Newcomer) -> Result<Vec<Finding>> {
        let scope = Scope::new(self, &Facts::for_check(cluster, newcomer)?)?;
        let (mut findings, mut unknown) = (Vec::new(), None);
        for check in &self.checks {
            let severity = check.severity.unwrap_or(Severity::Error);
            let message = match check.rule().judge(&scope) {
                Ok(None) => continue,
                Ok(Some(message)) => message,
                Err(Unjudged::NoNewcomer(_)) if self.skip_newcomer_rules => {
                    let message = format!("this rule is about a newcomer, so it does not apply: {}", check.expression);
                    findings.push(Finding::info("not-judged", message));
                    continue;
                }
                // Whether this stops the join is the operator's choice: the plugin's failure policy.
                Err(error) if severity == Severity::Error => {
                    unknown = unknown.or(Some(error));
                    continue;
                }
                Err(error) => format!("cannot be judged: {error}"),
            };
            let code = check.code.clone().unwrap_or_else(|| "cel".to_owned());
            findings.push(Finding { severity, code, message, remedy: check.remedy.clone(), member: None });
        }
        let is_removal = change::current().is_some_and(|change| change.operation == "remove");
        if is_removal && !self.promotion.is_empty() && !self.skip_newcomer_rules {
            findings.push(Finding {
                severity: Severity::Warning,
                code: "promotion-not-asked".to_owned(),
                message: "the `promotion` rules do not guard a removal, in which nobody gets a vote".to_owned(),
                remedy: Some("write what a removal needs under `checks`".to_owned()),
                member: None,
            });
        }
        rule_facts::conclude_check(findings, unknown.map(|error| error.to_string()))
    }
}

impl Promotion for Cel {
    fn evaluate(&self, cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict> {
        let scope = Scope::new(self, &Facts::for_promotion(cluster, candidate, window)?)?;
        let mut failure = None;
        for criterion in &self.promotion {
            let (reason, least_ms) = match criterion.rule().judge(&scope) {
                Ok(None) => continue,
                Ok(Some(message)) if criterion.reject => return Ok(Verdict::reject(message)),
                Ok(Some(message)) => (message, None),
                Err(Unjudged::Unanswered(text)) => (text, Some(RETRY_DELAY_MS)),
                // A server's next answer may fit the expression.
                Err(error) if scope.has_fetched() => (error.to_string(), None),
                // A member that misses one request answers the next.
                Err(Unjudged::Unknown(text) | Unjudged::NoNewcomer(text)) => return Ok(Verdict::wait(text)),
                // A policy can ignore a failure, so that must not hide what a later rule says.
                Err(error) => {
                    failure = failure.or(Some(error));
                    continue;
                }
            };
            // The requests of earlier rules count, too: the next call repeats them.
            let least_ms = least_ms.or(scope.has_fetched().then_some(MIN_POLL_INTERVAL_MS));
            return Ok(Verdict::Wait { reason, retry_after_ms: criterion.retry_after_ms.max(least_ms) });
        }
        failure.map_or(Ok(Verdict::Approve), |error| Err(error.into()))
    }
}

impl Check {
    fn rule(&self) -> Rule<'_> {
        let (message, message_expression) = (self.message.as_deref(), self.message_expression.as_deref());
        Rule { expression: &self.expression, message, message_expression }
    }
}

impl Criterion {
    fn rule(&self) -> Rule<'_> {
        let (message, message_expression) = (self.message.as_deref(), self.message_expression.as_deref());
        Rule { expression: &self.expression, message, message_expression }
    }
}

impl Rule<'_> {
    /// Returns the rule's message if it is not true.
    fn judge(&self, scope: &Scope<'_>) -> Result<Option<String>, Unjudged> {
        match scope.evaluate(self.expression)? {
            Value::Bool(true) => return Ok(None),
            Value::Bool(false) => {}
            other => {
                let given = language::describe_value(&other);
                return Err(Unjudged::Failed(format!("{}: gives {given}, not true or false", self.expression)));
            }
        }
        // A rule is broken even if its message cannot be made.
        let message = self.message_expression.map(|expression| scope.evaluate(expression));
        Ok(Some(match (message, self.message) {
            (Some(Ok(Value::String(text))), _) => text.to_string(),
            (_, Some(text)) => text.to_owned(),
            _ => format!("not true: {}", self.expression),
        }))
    }
}

impl Describe for Cel {
    fn describe(&self) -> Result<Description> {
        Ok(description::describe(self))
    }
}

runner_plugin::export!(Cel: HealthCheck, Promotion, Describe);
runner_plugin::optional!(http: "requests", secrets: "requests.bearerSecret", kubernetes: "objects");

#[cfg(test)]
mod tests;
