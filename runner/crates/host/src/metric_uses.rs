//! Compares the metrics that the rules of an entry read with those that the entry names.
//!
//! A plugin does not see its entry, so its own check of the rules cannot do this. Only the text of a call with a literal name is
//! examined. A mistake that stays hidden here still makes the rule wait or fail in a run.

use runner_core::metrics::MetricQueries;
use serde_json::Value;

use super::load::PluginConfig;
use super::mistakes::{DOUBT_PREFIX, MISTAKE_PREFIX};
use super::setting_problem::SettingProblem;

/// No disk or network of a working cluster is this slow, so such a limit was meant in milliseconds.
const MIN_SUSPICIOUS_SECONDS: f64 = 5.0;

/// One call in a rule.
struct Use<'a> {
    name: &'a str,
    /// What follows the call, such as `.quantile < 0.016`.
    rest: &'a str,
    is_in_check: bool,
}

/// Returns the mistakes and the doubts.
pub(crate) fn list_problems(plugin: &PluginConfig) -> Vec<SettingProblem> {
    let opening = match plugin.find_builtin() {
        Some("cel-rules") => ".metric(",
        Some("rego") => "runner.metric(",
        _ => return Vec::new(),
    };
    let mut problems = Vec::new();
    for (key, value) in plugin.settings.as_object().into_iter().flatten() {
        let mut uses = Vec::new();
        list_uses(value, opening, key == "checks", &mut uses);
        let messages = uses.iter().filter_map(|found| found.find_problem(&plugin.terms.metrics));
        problems.extend(messages.map(|message| SettingProblem { path: key.clone(), message }));
    }
    problems.dedup();
    problems
}

fn list_uses<'a>(value: &'a Value, opening: &str, is_in_check: bool, uses: &mut Vec<Use<'a>>) {
    match value {
        Value::String(text) => {
            let lines = text.lines().filter(|line| !line.trim_start().starts_with(['#', '/']));
            let calls = lines.flat_map(|line| line.split(opening).skip(1));
            uses.extend(calls.filter_map(|call| Use::parse(call, is_in_check)));
        }
        Value::Array(items) => items.iter().for_each(|item| list_uses(item, opening, is_in_check, uses)),
        Value::Object(fields) => fields.values().for_each(|field| list_uses(field, opening, is_in_check, uses)),
        _ => {}
    }
}

impl<'a> Use<'a> {
    /// `call` begins after the opening bracket.
    fn parse(call: &'a str, is_in_check: bool) -> Option<Self> {
        let (arguments, rest) = call.split_once(')')?;
        let last = arguments.rsplit(',').next()?.trim();
        let name = last.strip_prefix(['"', '\''])?.strip_suffix(['"', '\''])?;
        (!name.contains(['"', '\''])).then_some(Self { name, rest, is_in_check })
    }

    fn find_problem(&self, queries: &MetricQueries) -> Option<String> {
        let name = self.name;
        let Some(query) = queries.get(name) else {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule reads the metric `{name}`, which its entry does not have under `metrics`"
            ));
        };
        let after_quantile = self.rest.strip_prefix(".quantile");
        if self.is_in_check && (after_quantile.is_some() || self.rest.starts_with(".rate")) {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule needs a window of `{name}` under `checks`, which never wait; move that rule to `promotion`"
            ));
        }
        let comparison = after_quantile?;
        if query.quantile.is_none() {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule reads the quantile of `{name}`, but that metric has no `quantile` in the entry"
            ));
        }
        let operand = comparison.trim_start().strip_prefix(['<', '>'])?.trim_start_matches(['=', ' ']);
        let limit: f64 = operand.split(|it: char| !it.is_ascii_digit() && it != '.').next()?.parse().ok()?;
        let is_computed =
            operand.trim_start_matches(|it: char| it.is_ascii_digit() || ". ".contains(it)).starts_with(['/', '*', 'e']);
        if query.series.name.ends_with("_seconds") && limit >= MIN_SUSPICIOUS_SECONDS && !is_computed {
            return Some(format!(
                "{DOUBT_PREFIX}a rule compares `{name}` with {limit} seconds; for {limit} ms, write {}",
                limit / 1000.0
            ));
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use runner_core::metrics::{MetricQuery, Series};
    use serde_json::json;

    use super::*;
    use crate::PluginSource;

    #[test]
    fn what_can_never_work_is_a_mistake() {
        let series = Series { name: "fsync_seconds".to_owned(), labels: [].into() };
        let query =
            |quantile| MetricQuery { series: series.clone(), window: Duration::from_secs(10), quantile, is_awaited: true };
        for (key, rule, is_mistake) in [
            ("promotion", "candidate.metric('p99').quantile < 0.016", false),
            ("promotion", "candidate.metric('p99').quantile < 16.0 / 1000.0", false),
            ("promotion", "candidate.metric('p99').quantile * 1000.0 < 16", false),
            ("promotion", "candidate.metric(variables.name).quantile < 0.016", false),
            ("promotion", "candidate.metric('plain').rate > 16", false),
            ("checks", "cluster.members.all(m, m.metric('plain').value > 0)", false),
            (
                "modules",
                "# runner.metric(m, \"old\")\nwait if runner.metric(input.candidate, \"p99\").quantile > 0.016",
                false,
            ),
            ("promotion", "candidate.metric('p9').quantile < 0.016", true),
            ("promotion", "candidate.metric(\"plain\").quantile < 0.016", true),
            ("promotion", "candidate.metric('p99').quantile <= 16", true),
            ("checks", "cluster.members.all(m, m.metric('p99').quantile < 0.5)", true),
            ("modules", "wait if runner.metric(input.candidate, \"p9\").value > 1", true),
        ] {
            let path = if key == "modules" { "builtin:rego" } else { "builtin:cel-rules" }.into();
            let mut plugin = PluginConfig::new(PluginSource { path, name: None });
            plugin.settings = json!({ key: [rule] });
            plugin.terms.metrics = [("p99".to_owned(), query(Some(0.99))), ("plain".to_owned(), query(None))].into();
            let problems = list_problems(&plugin);
            assert_eq!(problems.len(), usize::from(is_mistake), "{rule}");
            assert_eq!(problems.iter().any(SettingProblem::is_doubt), rule.ends_with("<= 16"), "{rule}");
        }
    }
}
