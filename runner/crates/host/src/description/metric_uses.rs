//! Compares the metrics that a plugin reads with those that its entry names. A plugin does not see its entry.

use runner_core::cluster::metrics::MetricQueries;
use serde::Deserialize;

use super::Description;
use crate::mistakes::{DOUBT_PREFIX, MISTAKE_PREFIX};
use crate::setting_problem::SettingProblem;

/// No disk or network of a working cluster is this slow, so such a limit was meant in milliseconds.
const MIN_SUSPICIOUS_SECONDS: f64 = 5.0;

/// The most problems that are reported for one plugin.
const MAX_PROBLEMS: usize = 20;

/// A place where a rule reads a metric.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "camelCase", default)]
pub(super) struct MetricUse {
    name: String,
    setting: String,
    field: Option<String>,
    /// The number that the field is compared with.
    limit: Option<f64>,
    in_check: bool,
}

impl Description {
    /// Returns the mistakes and the doubts about the metrics that the plugin reads.
    pub(crate) fn list_metric_problems(&self, queries: &MetricQueries) -> Vec<SettingProblem> {
        let mut problems = Vec::new();
        for metric in &self.metrics {
            let Some(message) = metric.find_problem(queries) else { continue };
            let problem = SettingProblem { path: metric.setting.clone(), message };
            if !problems.contains(&problem) {
                problems.push(problem);
            }
        }
        // A mistake refuses a change, so no doubt may take its place.
        problems.sort_by_key(SettingProblem::is_doubt);
        problems.truncate(MAX_PROBLEMS);
        problems
    }
}

impl MetricUse {
    fn find_problem(&self, queries: &MetricQueries) -> Option<String> {
        let name = &self.name;
        let Some(query) = queries.get(name) else {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule reads the metric `{name}`, which its entry does not have under `metrics`"
            ));
        };
        let field = self.field.as_deref()?;
        if self.in_check && matches!(field, "quantile" | "rate") {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule needs a window of `{name}` under `checks`, which never wait; move that rule to `promotion`"
            ));
        }
        if field != "quantile" {
            return None;
        }
        if query.quantile.is_none() {
            return Some(format!(
                "{MISTAKE_PREFIX}a rule reads the quantile of `{name}`, but that metric has no `quantile` in the entry"
            ));
        }
        let limit = self.limit?;
        if query.series.name.ends_with("_seconds") && limit >= MIN_SUSPICIOUS_SECONDS {
            return Some(format!(
                "{DOUBT_PREFIX}a rule compares `{name}` with {limit} seconds; for {limit} ms, write {}",
                limit / 1000.0
            ));
        }
        None
    }
}
