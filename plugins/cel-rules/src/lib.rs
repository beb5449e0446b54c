#![doc = include_str!("../README.md")]

use cel::{Context, ExecutionError, Value};
use runner_plugin::prelude::*;
use serde::Deserialize;

use facts::Facts;

mod check;
mod facts;

/// The rules.
#[derive(Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", deny_unknown_fields, default)]
pub struct Cel {
    /// What must be true before the join.
    pub checks: Vec<Check>,
    /// What must be true before the promotion.
    pub promotion: Vec<Criterion>,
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
        let checks = self
            .checks
            .iter()
            .enumerate()
            .flat_map(|(at, check)| check.rule().problems(&Facts::sample_of_a_check(), &format!("checks[{at}]")));
        let promotion = self.promotion.iter().enumerate().flat_map(|(at, criterion)| {
            criterion.rule().problems(&Facts::sample_of_a_promotion(), &format!("promotion[{at}]"))
        });
        checks.chain(promotion).collect()
    }
}

impl HealthCheck for Cel {
    fn check(&self, cluster: &Cluster, newcomer: &Newcomer) -> Result<Vec<Finding>> {
        let facts = Facts::of_a_check(cluster, newcomer).context()?;
        let (mut findings, mut unknown) = (Vec::new(), None);
        for check in &self.checks {
            let severity = check.severity.unwrap_or(Severity::Error);
            let message = match check.rule().broken(&facts) {
                Ok(None) => continue,
                Ok(Some(message)) => message,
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
        // A rule that is certainly broken counts, whatever another one needs to know.
        match unknown {
            Some(error) if findings.iter().all(|finding| finding.severity != Severity::Error) => Err(error.into()),
            _ => Ok(findings),
        }
    }
}

impl Promotion for Cel {
    fn evaluate(&self, cluster: &Cluster, candidate: &Member, window: &Samples) -> Result<Verdict> {
        let facts = Facts::of_a_promotion(cluster, candidate, window).context()?;
        for criterion in &self.promotion {
            let broken = match criterion.rule().broken(&facts) {
                // A member that misses one request answers the next.
                Err(Unjudged::Unknown(text)) => return Ok(Verdict::wait(text)),
                other => other?,
            };
            if let Some(message) = broken {
                let wait = Verdict::Wait { reason: message.clone(), retry_after_ms: criterion.retry_after_ms };
                return Ok(if criterion.reject { Verdict::reject(message) } else { wait });
            }
        }
        Ok(Verdict::Approve)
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
    /// Returns what is wrong with the rule's expressions. `path` is that of the rule.
    fn problems(&self, sample: &Facts, path: &str) -> Vec<Problem> {
        let one = |key: &str, expression: &str, wanted: &serde_json::Value| {
            let wrong = check::problem(expression, sample, wanted);
            wrong.map(|text| Problem::new(format!("{path}.{key}"), text))
        };
        let message = self.message_expression.and_then(|text| one("messageExpression", text, &"".into()));
        one("expression", self.expression, &true.into()).into_iter().chain(message).collect()
    }

    /// Returns the rule's message if it is not true.
    fn broken(&self, facts: &Context<'_, '_>) -> std::result::Result<Option<String>, Unjudged> {
        match value(self.expression, facts)? {
            Value::Bool(true) => return Ok(None),
            Value::Bool(false) => {}
            other => return Err(Unjudged::Failed(format!("{}: gives {other:?}", self.expression))),
        }
        // A rule is broken even if its message cannot be made.
        let message = self.message_expression.map(|expression| value(expression, facts));
        Ok(Some(match (message, self.message) {
            (Some(Ok(Value::String(text))), _) => text.to_string(),
            (_, Some(text)) => text.to_owned(),
            _ => format!("not true: {}", self.expression),
        }))
    }
}

/// Why a rule has no result.
#[derive(Debug)]
enum Unjudged {
    /// It needs a fact that is not known.
    Unknown(String),
    /// The expression is wrong for these facts.
    Failed(String),
}

impl std::fmt::Display for Unjudged {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Unknown(text) | Self::Failed(text) => f.write_str(text),
        }
    }
}

impl From<Unjudged> for Error {
    fn from(unjudged: Unjudged) -> Self {
        Self::new(unjudged.to_string())
    }
}

fn value(expression: &str, facts: &Context<'_, '_>) -> std::result::Result<Value, Unjudged> {
    let program = facts::program(expression).map_err(|error| Unjudged::Failed(format!("{expression}: {error}")))?;
    program.execute(facts).map_err(|error| match &error {
        ExecutionError::NoSuchKey(fact) => Unjudged::Unknown(format!("{expression}: `{fact}` is not known")),
        _ => Unjudged::Failed(format!("{expression}: {error}")),
    })
}

runner_plugin::export!(Cel: HealthCheck, Promotion);

#[cfg(test)]
mod tests;
