//! What rules give: texts, or objects with `msg`.

use regorus::Value;
use runner_plugin::prelude::*;
use serde_json::Value as Json;

/// One result of a rule.
#[derive(Debug, PartialEq)]
pub(crate) struct Objection {
    message: String,
    code: Option<String>,
    remedy: Option<String>,
    pub(crate) retry_after_ms: Option<u32>,
}

impl Objection {
    /// Reads a rule's value. Only an undefined, false or empty one has no objection, so an odd value allows nothing.
    pub(crate) fn read_all(rule: &str, value: &Value) -> Result<Vec<Self>> {
        let results: Vec<&Value> = match value {
            Value::Undefined | Value::Bool(false) => Vec::new(),
            Value::Set(set) => set.iter().collect(),
            Value::Array(array) => array.iter().collect(),
            // `deny[msg] if …` makes an object whose keys are the results.
            Value::Object(object) if object.iter().all(|(_, value)| *value == Value::Bool(true)) => {
                object.iter().map(|(key, _)| key).collect()
            }
            // `deny[key] contains msg` makes an object of sets.
            Value::Object(object) if object.iter().all(|(_, value)| value.as_set().is_ok_and(|set| !set.is_empty())) => {
                object.iter().flat_map(|(_, value)| value.as_set().into_iter().flat_map(|set| set.iter())).collect()
            }
            single => vec![single],
        };
        results.into_iter().map(|result| Ok(Self::read(rule, &serde_json::to_value(result)?))).collect()
    }

    fn read(rule: &str, result: &Json) -> Self {
        let read_text = |key: &str| result[key].as_str().map(str::to_owned);
        Self {
            message: result.as_str().map(str::to_owned).or_else(|| read_text("msg")).unwrap_or(format!("{rule}: {result}")),
            code: read_text("code"),
            remedy: read_text("remedy"),
            retry_after_ms: result["retryAfterMs"].as_u64().map(|ms| u32::try_from(ms).unwrap_or(u32::MAX)),
        }
    }

    pub(crate) fn into_finding(self, severity: Severity) -> Finding {
        let code = self.code.unwrap_or_else(|| "rego".to_owned());
        Finding { severity, code, message: self.message, remedy: self.remedy, member: None }
    }
}

/// Returns all messages as one, or `None` if there are none.
pub(crate) fn join_messages(objections: &[Objection]) -> Option<String> {
    let messages: Vec<&str> = objections.iter().map(|objection| objection.message.as_str()).collect();
    (!messages.is_empty()).then(|| messages.join("; "))
}
