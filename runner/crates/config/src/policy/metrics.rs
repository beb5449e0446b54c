//! The key `metrics` of a plugin entry. It is not in [`Plugin`](super::Plugin), which other programs build field by field, so it
//! is decoded apart from the rest of the entry.

use std::collections::BTreeMap;
use std::time::Duration;

use runner_core::metrics::{MetricQueries, MetricQuery, Series};
use schemars::JsonSchema;
use serde::Deserialize;

use super::quantity::HumanDuration;
use crate::document::Diagnostic;

pub(crate) const KEY: &str = "metrics";

/// The most metrics of one entry. Each is kept for every member and every second of its window.
const MAX_METRICS: usize = 32;

const DEFAULT_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(10));

/// runner reads the metrics once a second.
const MIN_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(1));

const MAX_WINDOW: HumanDuration = HumanDuration(Duration::from_secs(10 * 60));

/// The `metrics` of a list of plugin entries. All other keys are ignored.
#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Entries {
    plugins: Vec<Entry>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Entry {
    metrics: BTreeMap<String, Metric>,
}

/// One of etcd's metrics, which runner reads from every member once a second.
#[derive(Deserialize, JsonSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct Metric {
    /// The metric's name on etcd's `/metrics` page. Write that of a histogram without `_bucket`.
    series: String,
    /// The labels that a time series must have. All time series that match are added up.
    #[serde(default)]
    labels: BTreeMap<String, String>,
    /// The time over which the rate and the quantile are computed, from `1s` to `10m`. Default: `10s`.
    window: Option<HumanDuration>,
    /// The quantile that is computed from a histogram, such as 0.99.
    quantile: Option<f64>,
}

impl Entries {
    /// Returns the queries of each entry. `diagnose` gets the keys from `plugins` on.
    pub(crate) fn check(self, diagnose: impl Fn(&[&str], String) -> Diagnostic) -> Result<Vec<MetricQueries>, Diagnostic> {
        let mut all = Vec::new();
        for (index, Entry { metrics }) in self.plugins.into_iter().enumerate() {
            let index = index.to_string();
            if metrics.len() > MAX_METRICS {
                return Err(diagnose(&["plugins", &index, KEY], format!("an entry can have at most {MAX_METRICS} metrics")));
            }
            let mut queries = MetricQueries::new();
            for (name, metric) in metrics {
                if let Some((key, what)) = metric.find_mistake() {
                    return Err(diagnose(&["plugins", &index, KEY, &name, key], what));
                }
                queries.insert(name, metric.into_query());
            }
            all.push(queries);
        }
        Ok(all)
    }
}

impl Metric {
    fn find_mistake(&self) -> Option<(&'static str, String)> {
        let series = &self.series;
        if series.is_empty() || !series.chars().all(|it| it.is_ascii_alphanumeric() || it == '_' || it == ':') {
            return Some((
                "series",
                format!("{series:?} is not a metric's name; write only the name, and labels under `labels`"),
            ));
        }
        if let Some(histogram) = series.strip_suffix("_bucket").filter(|_| !self.labels.contains_key("le")) {
            return Some(("series", format!("write a histogram's name without `_bucket`: {histogram}")));
        }
        if self.window.is_some_and(|window| window < MIN_WINDOW || window > MAX_WINDOW) {
            return Some(("window", format!("must be between {MIN_WINDOW} and {MAX_WINDOW}")));
        }
        if self.quantile.is_some_and(|quantile| !(quantile > 0.0 && quantile <= 1.0)) {
            return Some(("quantile", "must be above 0 and at most 1; the 99th percentile is 0.99".to_owned()));
        }
        None
    }

    fn into_query(self) -> MetricQuery {
        let series = Series { name: self.series, labels: self.labels };
        let is_awaited = self.window.is_some() || self.quantile.is_some();
        MetricQuery { series, window: self.window.unwrap_or(DEFAULT_WINDOW).0, quantile: self.quantile, is_awaited }
    }
}
